// Package live runs a state machine on a shared log. It provides everything that the pure
// sharedlog.Replica lacks: a goroutine, a clock, a lock for readers, polling, snapshots and
// shutdown.
//
//	log, err := live.Start(ctx, engine, machine, live.Options{})
//	defer log.Close()                                           // also closes the engine
//	log.PollEvery(time.Second)                                  // apply other processes' writes
//	log.KeepSnapshots(live.Snapshots{Slots: 1000, Trim: true})  // shorten the next start
//
//	result, err := log.Propose(ctx, request)                    // write
//	log.Read(func() { total = machine.total })                  // read
//
// The machine needs no lock of its own. [Problem] converts the errors that a Log returns to HTTP
// responses.
//
// If the machine cannot decode a slot or a snapshot during Start, Start fails. If decoding fails
// later, the log stops and calls serve.Abort, so that the process exits and reports the error.
//
// Writes use group commit without a timer. Requests that arrive while one slot is being written
// share the next slot.
//
// Start reading at [Log] in live.go, which has the API, and then read run.go, which has the
// goroutine that drives the replica. fresh.go and turns.go have the parts that only a shared engine
// needs.
package live

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

// An Engine stores slots. Its methods must have their own timeouts, because Log.Close waits for the
// call in progress. An engine may also implement [Exclusive], [Linearizable], [SnapshotStore] and
// [TurnStore].
type Engine interface {
	// Create stores data in a slot unless the slot exists. It returns Created, Taken, NotApplied or
	// Unknown, and the error explains the last two. An error that wraps sharedlog.ErrStopped stops
	// the Log. Neither the caller nor the engine may modify data.
	Create(ctx context.Context, slot uint64, data []byte) (sharedlog.Outcome, error)

	// Get returns the content of a slot. The error wraps sharedlog.ErrAbsent if the slot does not
	// exist, sharedlog.ErrTrimmed if it has been trimmed, and sharedlog.ErrDamaged if it is corrupt.
	// An error that wraps none of sharedlog's errors is temporary. Errors include the slot number.
	Get(ctx context.Context, slot uint64) ([]byte, error)
}

// Exclusive is implemented by an engine that can lock out other writers.
type Exclusive interface {
	// Exclusive reports whether this is the only writer for as long as the engine is open.
	Exclusive() bool
}

// Linearizable is implemented by an engine whose reads are never stale. With other shared engines,
// Log.Fresh must write a slot to be sure that it has seen the end of the log. With a linearizable
// engine it only reads, so it uses no space and still works when the store is full. Such an engine
// should also call [ReportEnd].
type Linearizable interface {
	// Linearizable reports whether Get finds every slot that was created before Get was called.
	Linearizable() bool
}

// LargeBatchBytes is the largest Options.BatchBytesMax that works in every store. It is etcd's
// request size limit, minus some space for etcd's own fields.
const LargeBatchBytes = 5 << 18 // 1.25 MiB

// These are the defaults of the Options with the same names.
const (
	BatchBytesMax    = 1 << 20
	BatchRequestsMax = 1024
	QueueMax         = 8192
)

// Options configures a Log. All fields are optional.
type Options struct {
	// Name is the log's name in the error for an unreadable slot.
	Name string
	// Now returns the time for new slots. The default is time.Now.
	Now func() time.Time
	// Writer identifies this process's batches. The default is random.
	Writer sharedlog.Writer
	// BatchBytesMax limits the size of a slot. The default is 1 MiB.
	BatchBytesMax int
	// BatchRequestsMax limits the number of requests in a slot. The default is 1024.
	BatchRequestsMax int
	// QueueMax limits the number of requests that wait for a slot. With a Linearizable engine,
	// calls of Fresh have a separate queue with the same limit. Further requests fail with
	// sharedlog.ErrBusy. The default is 8192.
	QueueMax int
	// Logger receives warnings about snapshots, clocks and outages. The default is slog.Default().
	Logger *slog.Logger
	// Pause waits before the log retries an operation that failed temporarily or has an unknown
	// outcome. It returns early if ctx is done. attempt is 1 for the first retry. The default is a
	// backoff from 10 ms to 1 s.
	Pause func(ctx context.Context, attempt int)
	// Resume is for a machine that has restored its own state; see package checkpoint. The log
	// continues after the slot of Resume, and ignores the engine's snapshots. Unless that slot is
	// 0, the log calls the machine's Restore with Resume.State.
	Resume *sharedlog.Snapshot
	// OnChange is called with the batch after a slot was applied, and with nil after a snapshot was
	// restored. It is also called during the replay in Start. It runs on the log's goroutine,
	// before the slot's requests return. The lock of Log.Read is not held, but OnChange can read
	// the state directly, because only the same goroutine changes the state. OnChange must not wait
	// for the log.
	OnChange func(slot *sharedlog.Batch)
}

var backoff = wait.Backoff{Min: 10 * time.Millisecond, Max: time.Second}

func (o Options) withDefaults() Options {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Writer == (sharedlog.Writer{}) {
		rand.Read(o.Writer[:]) // never fails
	}
	if o.Pause == nil {
		o.Pause = func(ctx context.Context, attempt int) {
			wait.Sleep(ctx, backoff.Delay(attempt-1))
		}
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	o.BatchBytesMax = cmp.Or(o.BatchBytesMax, BatchBytesMax)
	o.BatchRequestsMax = cmp.Or(o.BatchRequestsMax, BatchRequestsMax)
	o.QueueMax = cmp.Or(o.QueueMax, QueueMax)
	return o
}

// A Log is a running state machine whose commands are stored in an engine. Q is the type of its
// requests, and R is the type of their results. A Log is safe for concurrent use.
type Log[Q, R any] struct {
	engine          Engine
	ownedEngine     io.Closer // the engine, if Close must close it
	machine         *lockedMachine[Q, R]
	options         Options
	exclusive       bool // no other process writes to the engine
	linearizable    bool // the engine is Linearizable and not exclusive
	streamed        bool // the machine implements sharedlog.Streamed
	snapshotDamaged bool // a damaged snapshot was skipped

	ctx       context.Context // canceled by Close, to stop retries
	cancel    context.CancelFunc
	wake      chan struct{} // wakes run; has a buffer of one
	done      chan struct{} // closed when run has returned
	closeOnce func() error
	tickets   sync.Pool
	counters  counters
	upkeep    upkeep

	// Once run has started, only its goroutine uses these fields.
	replica      *sharedlog.Replica[Q, R]
	inDoubt      bool // the next slot may or may not hold our batch
	getFailed    bool // the last get failed with a temporary error
	turns        *turns
	checkedLead  int64     // the Replica.Lead that checkClock last investigated
	checkedEarly bool      // that investigation was within correctionDelay
	leadSince    time.Time // when the log was opened, or was last seen without a lead

	mu      sync.Mutex // guards the following fields
	queue   []*ticket[Q, R]
	reads   []*ticket[Q, R] // the fresh reads, if linearizable is set
	calls   []func()        // functions for run to call between two operations
	pollDue bool            // Poll was called
	closing bool
	frozen  chan struct{} // closed while fresh reads need no ticket; see encodeSnapshot
}

// A ticket carries a request to the log's goroutine, and the result back to the caller.
type ticket[Q, R any] struct {
	request Q
	fresh   bool // a fresh read, which has no request
	state   atomic.Int32
	done    chan struct{} // receives a value once result and err are set; has a buffer of one
	result  R
	err     error
}

// These are the states of a ticket. A queued ticket becomes either submitted or canceled, and then
// stays that way. If the caller cancels a ticket before the log submits it to the replica, the
// request was certainly not applied.
const (
	ticketQueued = iota
	ticketSubmitted
	ticketCanceled
)

// Start restores the newest snapshot, if there is one, applies the remaining slots to machine, and
// returns a running Log. If the snapshot is damaged and the log is complete, Start logs a warning,
// applies all slots and replaces the snapshot. It fails if the state cannot be loaded before ctx is
// done. After Start returns, ctx is used only for serve.Abort.
//
// The Log owns the engine. If the engine is an io.Closer, it is closed by Close or when Start fails.
func Start[Q, R any](ctx context.Context, engine Engine, machine sharedlog.StateMachine[Q, R],
	options Options) (*Log[Q, R], error) {
	closer, _ := engine.(io.Closer)
	l, err := open(ctx, engine, machine, options)
	if err != nil {
		if closer != nil {
			err = errors.Join(err, closer.Close())
		}
		return nil, err
	}
	l.ownedEngine = closer
	return l, nil
}

// Open is like Start, but the caller owns the engine, and must close it after closing the Log.
func Open[Q, R any](ctx context.Context, engine Engine, machine sharedlog.Machine[Q, R],
	options Options) (*Log[Q, R], error) {
	return open(ctx, engine, machine, options)
}

func open[Q, R any](ctx context.Context, engine Engine, machine sharedlog.StateMachine[Q, R],
	options Options) (*Log[Q, R], error) {
	l := newLog(engine, machine, options.withDefaults())
	if err := l.restoreSnapshot(ctx); err != nil {
		return nil, l.withName(err)
	}
	if err := l.replay(ctx); err != nil {
		return nil, l.withName(err)
	}
	if l.snapshotDamaged {
		l.replaceSnapshot(ctx)
	}
	l.updateCounters()
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx))
	l.upkeep.ctx, l.upkeep.cancel = context.WithCancel(context.Background())
	l.closeOnce = sync.OnceValue(l.close)
	go l.run()
	return l, nil
}

// withName adds the log's name to an error, if the log has one.
func (l *Log[Q, R]) withName(err error) error {
	if l.options.Name == "" {
		return err
	}
	return fmt.Errorf("log %q: %w", l.options.Name, err)
}

// newLog returns a Log that has not read anything and is not running yet.
func newLog[Q, R any](engine Engine, machine sharedlog.StateMachine[Q, R],
	options Options) *Log[Q, R] {
	config := sharedlog.Config{
		Writer:           options.Writer,
		BatchBytesMax:    options.BatchBytesMax,
		BatchRequestsMax: options.BatchRequestsMax,
	}
	if e, ok := engine.(Exclusive); ok {
		config.Exclusive = e.Exclusive()
	}
	if e, ok := engine.(Linearizable); ok {
		config.Linearizable = e.Linearizable()
	}
	_, streamed := machine.(sharedlog.Streamed)
	locked := &lockedMachine[Q, R]{StateMachine: machine, options: options}
	l := &Log[Q, R]{
		engine:       engine,
		machine:      locked,
		options:      options,
		exclusive:    config.Exclusive,
		linearizable: config.Linearizable && !config.Exclusive,
		streamed:     streamed,
		turns:        newTurns(engine, options.Writer),
		leadSince:    time.Now(),
		wake:         make(chan struct{}, 1),
		done:         make(chan struct{}),
		frozen:       make(chan struct{}),
		replica:      sharedlog.NewReplica(locked, config),
	}
	l.tickets.New = func() any { return &ticket[Q, R]{done: make(chan struct{}, 1)} }
	return l
}

// replay applies slots until it reaches the end of the log. With a shared engine, it retries after
// temporary errors until ctx is done, because the store's servers may be electing a leader.
func (l *Log[Q, R]) replay(ctx context.Context) error {
	attempt := 0
	for l.replica.Reading() {
		op := l.replica.Next(0)
		data, err := l.getSlot(ctx, op.Slot)
		switch {
		case errors.Is(err, sharedlog.ErrAbsent):
			l.replica.Absent()
			return nil
		case err == nil:
			attempt = 0
			if err := l.replica.Got(data); err != nil {
				return err
			}
		case errors.Is(err, sharedlog.ErrTrimmed): // another process trimmed the log meanwhile
			l.replica.GetFailed()
			if err := l.skipTrimmed(ctx, err); err != nil {
				return err
			}
		case l.exclusive || isPermanent(err) || ctx.Err() != nil:
			return err
		default:
			l.replica.GetFailed()
			attempt++
			l.options.Pause(ctx, attempt)
		}
	}
	return nil
}

// isPermanent reports whether retrying the operation that returned err cannot help.
func isPermanent(err error) bool {
	return errors.Is(err, sharedlog.ErrTrimmed) ||
		errors.Is(err, sharedlog.ErrDamaged) ||
		errors.Is(err, sharedlog.ErrStopped) ||
		errors.Is(err, sharedlog.ErrRefused) ||
		errors.Is(err, sharedlog.ErrAhead)
}

// Propose passes a request to the machine, and returns its result once its commands are in the log
// and have been applied.
//
// The error is a *sharedlog.Error. Its outcome is NotApplied if the log is busy, closed, full or
// stopped, if Prepare rejected the request, or if ctx was done while the request was still queued.
// It is Unknown if ctx was done later, or if the engine failed while it wrote the commands.
func (l *Log[Q, R]) Propose(ctx context.Context, request Q) (R, error) {
	t, err := l.enqueue(request, false)
	if err != nil {
		var zero R
		return zero, err
	}
	return l.awaitResult(ctx, t, nil)
}

// Enqueue is Propose in two steps. It queues the request and returns a function that waits for the
// result. Requests are processed in the order in which Enqueue was called. Call the returned
// function at most once.
func (l *Log[Q, R]) Enqueue(request Q) (wait func(ctx context.Context) (R, error), err error) {
	t, err := l.enqueue(request, false)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (R, error) { return l.awaitResult(ctx, t, nil) }, nil
}

// Fresh returns once the state includes every slot that was in the log when Fresh was called. It
// fails in the same cases as Propose, so it also reveals whether the log has stopped. With a
// Linearizable engine, it does not wait for requests that are still being written.
func (l *Log[Q, R]) Fresh(ctx context.Context) error {
	l.mu.Lock()
	frozen := l.frozen
	l.mu.Unlock()
	select {
	case <-frozen:
		return nil
	default:
	}
	var noRequest Q
	t, err := l.enqueue(noRequest, true)
	if err != nil {
		return err
	}
	_, err = l.awaitResult(ctx, t, frozen)
	return err
}

// Poll makes the log read and apply the slots that other processes have written. It writes nothing,
// and returns without waiting. Calls that arrive while the engine is busy are merged into one.
func (l *Log[Q, R]) Poll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return
	}
	l.pollDue = true
	wait.Wake(l.wake)
}

var errNoSnapshot = errors.New("sharedlog: the state machine did not provide a snapshot")

// Snapshot stores the current state in the engine. It returns the snapshot's slot, or 0 if the log
// is empty. Writes wait while the machine encodes the state, or while a [Copier] copies it.
// Snapshot fails if the engine is not a SnapshotStore, or if the machine provides no snapshot.
func (l *Log[Q, R]) Snapshot(ctx context.Context) (uint64, error) {
	store, ok := l.engine.(SnapshotStore)
	if !ok {
		return 0, fmt.Errorf("sharedlog: engine %T does not support snapshots", l.engine)
	}
	var capture func()
	var encode func() []byte
	if copier, ok := l.machine.StateMachine.(Copier); ok {
		capture, encode = copier.StartSnapshot(l.Read)
	}
	var snapshot *sharedlog.Snapshot
	encoded := make(chan bool, 1)
	err := l.scheduleCall(func() {
		l.machine.capture = capture
		s, ok := l.encodeSnapshot()
		snapshot = s
		encoded <- ok
	})
	if err != nil {
		return 0, err
	}
	select {
	case ok := <-encoded:
		if !ok {
			return 0, errNoSnapshot
		}
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if snapshot.Slot == 0 {
		return 0, nil
	}
	if encode != nil {
		snapshot.State = encode()
		if snapshot.State == nil {
			return 0, errNoSnapshot
		}
	}
	return snapshot.Slot, l.saveSnapshot(ctx, store, snapshot)
}

// Close stops polling, stores a last snapshot if one is due, lets waiting requests finish and
// rejects new ones. A request whose outcome is still unknown after one more try fails with Unknown.
// Close returns the error that stopped the log earlier, if any, and any error from closing the
// engine. It may be called more than once.
func (l *Log[Q, R]) Close() error { return l.closeOnce() }

// CloseAll closes logs and returns their errors. It closes them concurrently, because each takes
// seconds if its store is unreachable.
func CloseAll(logs ...io.Closer) error {
	errs := make([]error, len(logs))
	var closing sync.WaitGroup
	for i, log := range logs {
		closing.Go(func() { errs[i] = log.Close() })
	}
	closing.Wait()
	return errors.Join(errs...)
}

func (l *Log[Q, R]) close() error {
	l.upkeep.cancel()
	l.upkeep.running.Wait()
	l.mu.Lock()
	l.closing = true
	l.mu.Unlock()
	l.cancel()
	wait.Wake(l.wake)
	<-l.done
	err := l.replica.Stopped()
	if errors.Is(err, sharedlog.ErrClosed) {
		err = nil // the engine was unreachable, and the requests that waited for it have failed
	}
	if l.ownedEngine != nil {
		return errors.Join(err, l.ownedEngine.Close())
	}
	return err
}

// enqueue queues a request or a fresh read. It fails if the log is closing or the queue is full.
func (l *Log[Q, R]) enqueue(request Q, fresh bool) (*ticket[Q, R], error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return nil, &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: sharedlog.ErrClosed}
	}
	queue := &l.queue
	if fresh && l.linearizable {
		queue = &l.reads
	}
	if len(*queue) >= l.options.QueueMax {
		err := fmt.Errorf("%w: %d requests are waiting", sharedlog.ErrBusy, len(*queue))
		return nil, &sharedlog.Error{Outcome: sharedlog.NotApplied, Err: err}
	}
	t := l.tickets.Get().(*ticket[Q, R])
	t.request = request
	t.fresh = fresh
	t.state.Store(ticketQueued)
	*queue = append(*queue, t)
	wait.Wake(l.wake)
	return t, nil
}

// awaitResult waits until a ticket is complete, frozen is closed or ctx is done. It puts the ticket
// back into the pool only if it is complete, because otherwise the log's goroutine may still use it.
func (l *Log[Q, R]) awaitResult(ctx context.Context, t *ticket[Q, R],
	frozen <-chan struct{}) (R, error) {
	var zero ticket[Q, R]
	select {
	case <-t.done:
	case <-frozen:
		return zero.result, nil
	case <-ctx.Done():
		canceled := t.state.CompareAndSwap(ticketQueued, ticketCanceled)
		outcome := sharedlog.Unknown
		if canceled || t.fresh {
			outcome = sharedlog.NotApplied
		}
		return zero.result, &sharedlog.Error{Outcome: outcome, Err: l.withOutage(ctx.Err())}
	}
	result, err := t.result, t.err
	t.request, t.result, t.err = zero.request, zero.result, nil
	l.tickets.Put(t)
	return result, err
}

// scheduleCall makes the log's goroutine call f between two operations. It returns without waiting
// for the call, and fails if the log is closing.
func (l *Log[Q, R]) scheduleCall(f func()) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return sharedlog.ErrClosed
	}
	l.calls = append(l.calls, f)
	wait.Wake(l.wake)
	return nil
}
