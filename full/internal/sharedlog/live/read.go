package live

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

// Read calls f while the machine's state does not change. Any number of calls may run concurrently.
// f must not call Read or wait for the log. Read also works after Close.
//
// Read takes a read lock. The log holds the write lock while it calls the machine's Apply, Restore,
// RestoreFrom, SetClock and Correct. The machine's Prepare, Abandon, Snapshot, Failure and Repair
// run without the lock, so they must not change any data that f reads.
func (l *Log[Q, R]) Read(f func()) {
	l.machine.mu.RLock()
	defer l.machine.mu.RUnlock()
	f()
}

// Update calls f on the log's goroutine with the write lock held, and waits for it. It is for a
// machine that has work to do between two slots. It fails if the log is closed.
func (l *Log[Q, R]) Update(f func()) error {
	done := make(chan struct{})
	err := l.scheduleCall(func() {
		defer close(done)
		l.machine.withWriteLock(f)
	})
	if err == nil {
		<-done
	}
	return err
}

// Changed returns a channel that is closed after the next change of the state. To avoid missing a
// change, call Changed before Read, or in the function that you pass to Read.
func (l *Log[Q, R]) Changed() <-chan struct{} {
	m := l.machine
	m.changedMu.Lock()
	defer m.changedMu.Unlock()
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return m.changed
}

// A lockedMachine wraps a state machine. It locks out readers while the state changes, and notifies
// them afterwards. It implements all optional interfaces of a state machine. If the wrapped machine
// lacks one of them, the corresponding methods do nothing.
type lockedMachine[Q, R any] struct {
	sharedlog.StateMachine[Q, R]
	options Options
	mu      sync.RWMutex
	slot    atomic.Uint64 // the last applied slot
	capture func()        // from a Copier, for the next Snapshot; only the log's goroutine sets it

	changedMu sync.Mutex
	changed   chan struct{} // nil while no goroutine waits; guarded by changedMu
}

func (m *lockedMachine[Q, R]) withWriteLock(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// notifyChange tells OnChange and the callers of Changed that the state has reached a slot. b is
// the slot's batch, or nil if a snapshot was restored.
func (m *lockedMachine[Q, R]) notifyChange(slot uint64, b *sharedlog.Batch) {
	m.slot.Store(slot)
	if m.options.OnChange != nil {
		m.options.OnChange(b)
	}
	m.changedMu.Lock()
	defer m.changedMu.Unlock()
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

func (m *lockedMachine[Q, R]) Apply(b *sharedlog.Batch) []R {
	var results []R
	m.withWriteLock(func() { results = m.StateMachine.Apply(b) })
	if b.Unreadable == nil {
		m.notifyChange(b.Slot, b)
	}
	return results
}

func (m *lockedMachine[Q, R]) Abandon() {
	if inner, ok := m.StateMachine.(sharedlog.Abandoner); ok {
		inner.Abandon()
	}
}

func (m *lockedMachine[Q, R]) Failure(command int) error {
	if inner, ok := m.StateMachine.(sharedlog.Fallible); ok {
		return inner.Failure(command)
	}
	return nil
}

func (m *lockedMachine[Q, R]) Repair() []byte {
	if inner, ok := m.StateMachine.(sharedlog.Fallible); ok {
		return inner.Repair()
	}
	return nil
}

func (m *lockedMachine[Q, R]) Restore(state []byte) error {
	var err error
	m.withWriteLock(func() { err = m.StateMachine.Restore(state) })
	return err
}

// RestoreFrom is called only if the machine is sharedlog.Streamed; see openSnapshot.
func (m *lockedMachine[Q, R]) RestoreFrom(state io.Reader, size int64) error {
	var err error
	m.withWriteLock(func() { err = m.StateMachine.(sharedlog.Streamed).RestoreFrom(state, size) })
	return err
}

func (m *lockedMachine[Q, R]) SetClock(c sharedlog.Clock) {
	if inner, ok := m.StateMachine.(sharedlog.Timed); ok {
		m.withWriteLock(func() { inner.SetClock(c) })
	}
}

func (m *lockedMachine[Q, R]) Correct(now, shift int64) {
	if inner, ok := m.StateMachine.(sharedlog.Timed); ok {
		m.options.Logger.Warn("correcting the log's times, because a writer's clock was ahead",
			"ahead", time.Duration(shift).String())
		m.withWriteLock(func() { inner.Correct(now, shift) })
	}
}
