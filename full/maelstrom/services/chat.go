package services

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	roomCount = 3
	// convergencePollInterval is the wait between two checks of whether the nodes agree. Chat
	// collects changes to read positions for a short time before it writes them. The interval is
	// longer than that time, so two checks in a row cannot both miss such a change.
	convergencePollInterval = 300 * time.Millisecond
)

// A chatWorkload runs the clients of chat, and checks what they observed.
type chatWorkload struct {
	*run
	rooms   map[string][]string // the sorted members, by room ID
	writers []*writer
	readers []*reader

	stopMoving   chan struct{} // closed when the readers must stop moving between nodes
	stopReaders  func()        // stops the readers and waits for them
	observations chatObservations
}

func newChat(r *run) workload {
	return &chatWorkload{
		run:         r,
		rooms:       map[string][]string{},
		stopMoving:  make(chan struct{}),
		stopReaders: func() {},
	}
}

func (cw *chatWorkload) env(node string) []string {
	return []string{"NODE_ID=" + node, "PEERS=" + strings.Join(cw.cluster.peers(node), ","),
		fmt.Sprintf("PEER_SECRET=secret of test run %016x", cw.Seed), "SENDS_PER_SECOND=100000"}
}

// setUp creates the rooms, starts the readers, and waits until each reader has opened a stream.
func (cw *chatWorkload) setUp(ctx context.Context) error {
	if err := cw.createRooms(ctx); err != nil {
		return err
	}
	readerCtx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	cw.stopReaders = sync.OnceFunc(func() {
		cancel()
		reading.Wait()
		for _, c := range cw.clients() {
			c.http.CloseIdleConnections()
		}
	})
	started := make(chan struct{}, len(cw.readers))
	for _, reader := range cw.readers {
		reader.started = sync.OnceFunc(func() { started <- struct{}{} })
		reading.Go(func() { reader.run(readerCtx) })
	}
	timeout := time.After(setupTimeout)
	for range cw.readers {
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

func (cw *chatWorkload) runClients(ctx context.Context) {
	forEachConcurrently(cw.writers, func(w *writer) { w.run(ctx) })
}

func (cw *chatWorkload) stop() { cw.stopReaders() }

func (cw *chatWorkload) check(recovery time.Duration) checkResult {
	c := cw.count()
	c.recovery = recovery
	return checkResult{
		acknowledged: c.acknowledged,
		violations:   checkChat(&cw.observations),
		fields:       c.fields(),
	}
}
