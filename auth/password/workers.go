package password

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
)

// QueuePerWorker is how many callers may wait for each worker when [NewWorkers] is not told.
const QueuePerWorker = 32

var (
	// ErrBusy: the queue is full. Nothing was done; try again in a second.
	ErrBusy = errors.New("password: too many passwords are being hashed")
	// ErrClosed: the workers were closed before the answer was known.
	ErrClosed = errors.New("password: the workers are closed")
)

// Workers hash and verify for a bounded number of callers at a time, in order of arrival. All methods may be called
// concurrently.
//
// A hash is a tenth of a second or more of pure computing, and a hundred people who log in at once must not slow those
// who have logged in. Two things see to that.
//
// There are at most half as many workers as processors, so that Go's scheduler, which knows no priorities, always has
// the other half for the rest of the process. A worker computes without a pause and keeps its P, so never let n reach
// GOMAXPROCS: then the others would wait for the scheduler's 10 ms slices, and for the kernel's on top. On a machine
// with one processor, where the single worker would be that, call runtime.GOMAXPROCS(2) first.
//
// On Linux each worker also owns a thread of a lower priority (see [Workers.Priority]). When other threads want the
// processor on which it computes, of this process or of the gateway and the services beside it, which verify tokens,
// the kernel prefers them. The worker's P waits with it, which nobody misses: what is queued there is stolen by the Ps
// that run, and the garbage collector, for which every worker must stop, stops the others first and so frees a
// processor. The thread belongs to its worker alone and ends with it, since a process without privileges cannot raise a
// priority again; and Go starts no thread from a locked one, so that none inherits it.
type Workers struct {
	hasher      *Hasher
	jobs        chan func()
	closing     chan struct{}
	signalClose func() // once
	running     sync.WaitGroup
	priorityErr error // of the first worker that has none
}

// NewWorkers starts n workers (0: half of GOMAXPROCS, which knows the container's limit; at least one) in front of
// which queue callers may wait (0: 32 for each worker).
func NewWorkers(h *Hasher, n, queueSize int) *Workers {
	n = cmp.Or(max(n, 0), max(1, runtime.GOMAXPROCS(0)/2))
	w := &Workers{hasher: h, jobs: make(chan func(), cmp.Or(max(queueSize, 0), n*QueuePerWorker)),
		closing: make(chan struct{})}
	w.signalClose = sync.OnceFunc(func() { close(w.closing) })
	started := make(chan error)
	for range n {
		w.running.Go(func() { runOnLowPriorityThread(started, w.runJobs) })
	}
	for range n {
		w.priorityErr = cmp.Or(w.priorityErr, <-started)
	}
	return w
}

// runOnLowPriorityThread calls f on a thread that f's goroutine owns, that ends with it, and that has a lower priority if it can be;
// what hinders it goes to started.
func runOnLowPriorityThread(started chan<- error, f func()) {
	runtime.LockOSThread() // and never unlocked
	if onMainThread() {
		// The main thread does not end with its goroutine, and its priority is what people take for that of the process.
		done := make(chan struct{})
		go func() {
			defer close(done)
			runOnLowPriorityThread(started, f)
		}()
		<-done // until then this goroutine keeps the main thread, or the other one might land there, too
		runtime.UnlockOSThread()
		return
	}
	started <- lowerPriority()
	f()
}

// Priority returns nil if every worker runs at a lower priority, and otherwise why not. They work all the same.
func (w *Workers) Priority() error { return w.priorityErr }

// Close ends the workers after what they have begun, and returns when they have ended. Who still waits gets ErrClosed.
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
				return // a select with two choices picks either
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

// submit has a worker call work. The error is ErrTooLong, ErrBusy, ErrClosed, ctx's, or work's.
func submit[T any](ctx context.Context, w *Workers, password string, work func() (T, error)) (T, error) {
	var zero, result T
	if len(password) > MaxBytes {
		return zero, ErrTooLong // before it takes a place in the queue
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

// Hash is [Hasher.Hash] by a worker. The error may also be ErrBusy, ErrClosed or ctx's.
func (w *Workers) Hash(ctx context.Context, password string) (string, error) {
	return submit(ctx, w, password, func() (string, error) { return w.hasher.Hash(password) })
}

// Verify is [Hasher.Verify] by a worker. The error may also be ErrBusy, ErrClosed or ctx's.
func (w *Workers) Verify(ctx context.Context, stored, password string) (bool, error) {
	return submit(ctx, w, password, func() (bool, error) { return w.hasher.Verify(stored, password) })
}

// VerifyUnknown does the work of Verify for a user who does not exist, and fails like it.
func (w *Workers) VerifyUnknown(ctx context.Context, password string) error {
	_, err := w.Verify(ctx, w.hasher.dummy, password)
	return err
}

// NeedsRehash is [Hasher.NeedsRehash].
func (w *Workers) NeedsRehash(stored string) bool { return w.hasher.NeedsRehash(stored) }
