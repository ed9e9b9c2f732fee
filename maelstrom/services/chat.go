package services

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	roomCount               = 3
	convergencePollInterval = 300 * time.Millisecond // more than chat gathers read positions for
)

// A chatWorkload is the load of chat.
type chatWorkload struct {
	*run
	rooms   map[string][]string // id → members, sorted
	writers []*writer
	readers []*reader

	stopMoving   chan struct{} // closed when readers are to stay where they are
	stopReaders  func()        // ends the readers
	observations chatObservations
}

func newChat(r *run) workload {
	return &chatWorkload{run: r, rooms: map[string][]string{}, stopMoving: make(chan struct{}), stopReaders: func() {}}
}

func (r *chatWorkload) env(node string) []string {
	return []string{"NODE_ID=" + node, "PEERS=" + strings.Join(r.cluster.peers(node), ","),
		fmt.Sprintf("PEER_SECRET=of this run alone %016x", r.Seed), "SENDS_PER_SECOND=100000"}
}

// setUp opens the rooms, and lets the readers follow their streams, each of which it waits for.
func (r *chatWorkload) setUp(ctx context.Context) error {
	if err := r.createRooms(ctx); err != nil {
		return err
	}
	readerCtx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	r.stopReaders = sync.OnceFunc(func() {
		cancel()
		reading.Wait()
		for _, c := range r.clients() {
			c.http.CloseIdleConnections()
		}
	})
	started := make(chan struct{}, len(r.readers))
	for _, reader := range r.readers {
		reader.started = sync.OnceFunc(func() { started <- struct{}{} })
		reading.Go(func() { reader.run(readerCtx) })
	}
	timeout := time.After(setupTimeout)
	for range r.readers {
		select {
		case <-started:
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout:
			return fmt.Errorf("some readers could not open a stream within %v", setupTimeout)
		}
	}
	return nil
}

func (r *chatWorkload) runClients(ctx context.Context) {
	forEachConcurrently(r.writers, func(w *writer) { w.run(ctx) })
}

func (r *chatWorkload) stop() { r.stopReaders() }

func (r *chatWorkload) check(recovery time.Duration) checkResult {
	c := r.count()
	c.recovery = recovery
	return checkResult{acknowledged: c.acknowledged, violations: checkChat(&r.observations), fields: c.fields()}
}
