package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/pay/ledger"
)

// storedLedger is the state machine of one shard. It adds a lock and a checkpoint directory to
// ledger.Machine.
//
// Access the state only through the methods of storedLedger, because the history is in
// memory-mapped files. Those files can be unmapped once the lock is released. Reading a damaged
// file also causes a panic, which the methods turn into an error.
type storedLedger struct {
	mu    sync.RWMutex
	state *ledger.State
	dir   *checkpoint.Dir // nil if the history stays in memory

	// onApply, unless nil, is called after each slot, while mu is held.
	onApply func(s *ledger.State, b *sharedlog.Batch)

	// The log calls Correct and SetClock before it applies the slot that contains a clock
	// correction. Their arguments are kept here until Apply. Otherwise a checkpoint that is saved
	// in between would contain the correction without the rest of its slot.
	clock         sharedlog.Clock
	cutoff, delay int64
}

// checkpointConfig returns the settings that identify a shard's checkpoint.
func checkpointConfig(dataDir string, shard int, engine live.Engine) checkpoint.Config {
	return checkpoint.Config{
		DataDir: dataDir,
		Name:    logName(shard),
		Format:  ledger.Format,
		Logs:    []live.Engine{engine},
	}
}

// open loads the checkpoint that config describes, or else starts with an empty state.
func (l *storedLedger) open(ctx context.Context, shard, shards int, config checkpoint.Config) error {
	config.Lock = &l.mu
	config.Capture = func() func() []byte { return l.state.Capture() }
	config.Load = func(h *history.Store, live []byte) (err error) {
		l.state, err = ledger.Load(shard, shards, h, live)
		return err
	}
	var err error
	l.dir, err = checkpoint.Open(ctx, config)
	if err != nil {
		return err
	}
	l.clock = l.dir.Position(0).Clock
	l.machine().SetClock(l.clock)
	return nil
}

func (l *storedLedger) machine() ledger.Machine { return ledger.Machine{State: l.state} }

// guard calls f, and returns an error if the history was already unusable or fails during f. The
// caller must hold mu.
func (l *storedLedger) guard(f func()) error {
	if l.dir == nil {
		f()
		return nil
	}
	return l.dir.Guard(f)
}

// read calls f with the state, which does not change until f returns. It fails if the history is
// damaged or closed. In that case, f was either not called or interrupted. The error is a
// *sharedlog.Error with the outcome NotApplied.
func (l *storedLedger) read(f func(s *ledger.State)) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if err := l.guard(func() { f(l.state) }); err != nil {
		return notApplied(err)
	}
	return nil
}

// Prepare implements sharedlog.StateMachine.
func (l *storedLedger) Prepare(
	at sharedlog.Position, calls []*ledger.Call,
) []sharedlog.Prepared[[]ledger.Result] {
	var prepared []sharedlog.Prepared[[]ledger.Result]
	err := l.read(func(*ledger.State) { prepared = l.machine().Prepare(at, calls) })
	if err != nil {
		failed := sharedlog.Prepared[[]ledger.Result]{Done: true, Err: errors.Unwrap(err)}
		return slices.Repeat([]sharedlog.Prepared[[]ledger.Result]{failed}, len(calls))
	}
	return prepared
}

// Apply implements sharedlog.StateMachine. If the history fails, the log stops, and the requests in
// the slot have an unknown outcome.
func (l *storedLedger) Apply(b *sharedlog.Batch) [][]ledger.Result {
	results := l.lockAndApply(b)
	if l.dir != nil {
		l.dir.Throttle()
	}
	return results
}

func (l *storedLedger) lockAndApply(b *sharedlog.Batch) [][]ledger.Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	var results [][]ledger.Result
	err := l.guard(func() {
		if b.Ahead != 0 {
			l.machine().Correct(l.cutoff, l.delay)
			l.machine().SetClock(l.clock)
		}
		results = l.machine().Apply(b)
	})
	b.Unreadable = cmp.Or(err, b.Unreadable)
	if b.Unreadable != nil {
		return nil
	}
	if l.dir != nil {
		l.dir.Applied(0, b, l.clock)
	}
	if l.onApply != nil {
		l.onApply(l.state, b)
	}
	return results
}

// Correct implements sharedlog.Timed.
func (l *storedLedger) Correct(cutoff, delay int64) { l.cutoff, l.delay = cutoff, delay }

// SetClock implements sharedlog.Timed.
func (l *storedLedger) SetClock(c sharedlog.Clock) { l.clock = c }

// Snapshot implements sharedlog.StateMachine. It returns no snapshot, because the state is saved in
// checkpoints instead.
func (l *storedLedger) Snapshot() ([]byte, bool) { return nil, false }

// Restore implements sharedlog.StateMachine. It has nothing to do, because open has loaded the state.
func (l *storedLedger) Restore([]byte) error { return nil }

// explain replaces a non-nil err with the history's error, if the history has failed. The log
// reports a failed history as an unreadable slot, which would wrongly suggest that the log is at
// fault.
func (l *storedLedger) explain(err error) error {
	if err == nil || l.dir == nil {
		return err
	}
	return cmp.Or(l.dir.Err(), err)
}
