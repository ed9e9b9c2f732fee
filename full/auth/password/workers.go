package password

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
)

// QueuePerWorker is the default queue size per worker; see [NewWorkers].
const QueuePerWorker = 32

var (
	// ErrBusy means that the queue is full. Nothing was hashed, and the caller can retry in a
	// second.
	ErrBusy = errors.New("password: too many passwords are being hashed")
	// ErrClosed means that the workers were closed before the result was available.
	ErrClosed = errors.New("password: the workers are closed")
)

// Workers is a pool of goroutines that hash and verify passwords in order of arrival. It is safe
// for concurrent use.
//
// A hash takes at least 100 ms of CPU time, and a burst of logins must not slow down other
// requests much.
//
// By default, there are thus half as many workers as processors. Go's scheduler has GOMAXPROCS
// slots, called Ps, and no priorities. A worker keeps its P while it hashes, so the rest of the
// process needs the other half of the Ps. Always use fewer workers than GOMAXPROCS. Otherwise,
// other goroutines must wait until a worker has used up its time slice, both in Go's scheduler (10
// ms) and in the kernel's. On a machine with one processor, call runtime.GOMAXPROCS(2) first.
//
// The workers have the normal priority. With a lower one, logins starve next to busy processes.
type Workers struct {
	hasher      *Hasher
	jobs        chan func()
	closing     chan struct{}
	signalClose func() // closes the closing channel, at most once
	running     sync.WaitGroup
}

// NewWorkers starts n workers, with a queue that holds up to queueSize waiting callers. If n is 0,
// the number of workers is half of GOMAXPROCS (which respects a container's CPU limit), but at
// least one. If queueSize is 0, the queue holds QueuePerWorker callers for each worker.
func NewWorkers(h *Hasher, n, queueSize int) *Workers {
	n = cmp.Or(max(n, 0), max(1, runtime.GOMAXPROCS(0)/2))
	queueSize = cmp.Or(max(queueSize, 0), n*QueuePerWorker)
	w := &Workers{hasher: h, jobs: make(chan func(), queueSize), closing: make(chan struct{})}
	w.signalClose = sync.OnceFunc(func() { close(w.closing) })
	for range n {
		w.running.Go(w.runJobs)
	}
	return w
}

// Close stops the workers and waits for running jobs to finish. Waiting callers get ErrClosed.
func (w *Workers) Close() {
	w.signalClose()
	w.running.Wait()
}

func (w *Workers) runJobs() {
	for {
		select {
		case <-w.closing:
			return
		case job := <-w.jobs:
			if w.isClosed() {
				return // select picks at random if both channels are ready
			}
			job()
		}
	}
}

func (w *Workers) isClosed() bool {
	select {
	case <-w.closing:
		return true
	default:
		return false
	}
}

// submit runs the given function on a worker and returns its result. It can also fail with
// ErrTooLong, ErrBusy, ErrClosed or the context's error. It uses the password only to check its
// length.
func submit[T any](ctx context.Context, w *Workers, password string, work func() (T, error)) (T, error) {
	var zero, result T
	if len(password) > MaxBytes {
		return zero, ErrTooLong // reject it before it occupies the queue
	}
	if w.isClosed() {
		return zero, ErrClosed
	}
	done := make(chan error, 1)
	job := func() {
		err := ctx.Err() // the caller may have stopped waiting
		if err == nil {
			result, err = work()
		}
		done <- err
	}
	select {
	case w.jobs <- job:
	default:
		return zero, ErrBusy
	}
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return zero, ctx.Err()
	case <-w.closing:
		return zero, ErrClosed
	}
}

// Hash runs [Hasher.Hash] on a worker. It can also fail with ErrBusy, ErrClosed or the context's
// error.
func (w *Workers) Hash(ctx context.Context, password string) (string, error) {
	return submit(ctx, w, password, func() (string, error) { return w.hasher.Hash(password) })
}

// Verify runs [Hasher.Verify] on a worker. It can also fail with ErrBusy, ErrClosed or the
// context's error.
func (w *Workers) Verify(ctx context.Context, stored, password string) (bool, error) {
	return submit(ctx, w, password, func() (bool, error) { return w.hasher.Verify(stored, password) })
}

// VerifyUnknown handles a login attempt for a user who does not exist. It verifies the password
// against a dummy hash, so it does the same work as Verify and can return the same errors.
func (w *Workers) VerifyUnknown(ctx context.Context, password string) error {
	_, err := w.Verify(ctx, w.hasher.dummyHash, password)
	return err
}

// NeedsRehash calls [Hasher.NeedsRehash].
func (w *Workers) NeedsRehash(stored string) bool { return w.hasher.NeedsRehash(stored) }
