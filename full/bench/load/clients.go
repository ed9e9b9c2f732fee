package load

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

// RunConcurrently calls f(0) to f(n-1) concurrently, and returns the error with the lowest index.
// It drops the other errors, because one client's failure usually makes the other clients fail too.
func RunConcurrently(n int, f func(i int) error) error {
	errs := make([]error, n)
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { errs[i] = f(i) })
	}
	group.Wait()
	return cmp.Or(errs...)
}

// RunClients calls f concurrently for n clients, and gives each client its own connection to addr.
// It returns the error of the failed client with the lowest number.
func RunClients(ctx context.Context, addr string, n int, f func(conn *HTTP, client int) error) error {
	return RunConcurrently(n, func(client int) error {
		conn, err := DialHTTP(ctx, addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		return f(conn, client)
	})
}

// Conns are the connections of several clients.
type Conns []*HTTP

// DialAll opens n connections. If one fails, it closes the others and returns the error.
func DialAll(ctx context.Context, addr string, n int) (Conns, error) {
	var conns Conns
	for range n {
		conn, err := DialHTTP(ctx, addr)
		if err != nil {
			conns.Close()
			return nil, err
		}
		conns = append(conns, conn)
	}
	return conns, nil
}

// Close closes all connections.
func (conns Conns) Close() {
	for _, conn := range conns {
		conn.Close()
	}
}

// A Window defines the duration of a measurement. It blocks until the clients should stop or ctx is
// canceled.
type Window func(ctx context.Context) error

// For returns a window of a fixed length.
func For(d time.Duration) Window {
	return func(ctx context.Context) error { return wait.Sleep(ctx, d) }
}

// Repeat runs concurrent clients in a closed loop, in which a client starts its next call as soon
// as its previous call returns. Each client calls step with i = 0, 1, 2 and so on, at least once,
// until the window ends or a step fails. Repeat returns how long each call took.
func Repeat(
	ctx context.Context, clients int, window Window, step func(client, i int) error,
) ([]time.Duration, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	latencies := make([][]time.Duration, clients)
	var stopped atomic.Bool
	var group sync.WaitGroup
	for client := range clients {
		group.Go(func() {
			for i := 0; i == 0 || !stopped.Load(); i++ {
				start := time.Now()
				if err := step(client, i); err != nil {
					fail(err)
					return
				}
				latencies[client] = append(latencies[client], time.Since(start))
			}
		})
	}
	err := window(ctx)
	stopped.Store(true)
	group.Wait()
	return slices.Concat(latencies...), cmp.Or(context.Cause(ctx), err)
}
