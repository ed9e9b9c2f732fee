package journal

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
)

// This file creates and restores snapshots.
//
// The invariant is that the machine can always rebuild its state from its base and its entries.
// With Config.Copy, a copy becomes the base before it has been checked and encoded:
//
//	slot 7   the state is copied   machine.base now waits for the copy's encoding
//	slot 8   a change              is applied meanwhile
//	slot 9   a change panics       the rebuild waits, loads the new snapshot, and applies slot 8
//
// If the copy fails its checks, machine.base returns the previous snapshot with the entries up to
// slot 7 instead. Nothing is saved then, so the log is not trimmed.

// largeSnapshotBytes is the size from which a snapshot is worth a garbage collection.
const largeSnapshotBytes = 8 << 20

// A baseState is the state before machine.entries.
type baseState struct {
	snapshot []byte // nil for the empty state

	// If err is set, a copy has failed its checks. The snapshot is then older, and lacks entries.
	err     error
	entries []entry
}

// StartSnapshot implements live.Copier. Without Config.Copy, capture does all the work.
func (m *machine[C, R]) StartSnapshot(func(func())) (capture func(), encode func() []byte) {
	if m.state != nil && m.state.canCopy() {
		return m.startSnapshotOfCopy()
	}
	var snapshot []byte
	capture = func() { snapshot, _ = m.Snapshot() }
	encode = func() []byte { return snapshot }
	return capture, encode
}

// Snapshot implements sharedlog.StateMachine. It frees the entries in memory even if the snapshot
// may not be saved.
func (m *machine[C, R]) Snapshot() ([]byte, bool) {
	if !m.canSnapshot() {
		return nil, false
	}
	size, err := m.state.measure()
	m.recordCheck(err)
	if err != nil {
		return nil, false
	}
	outcomes := m.unrecordedOutcomes()
	// Free the previous snapshot and the entries before allocating the next snapshot.
	m.setBase(nil)
	snapshot := encodeMeasured(m.state, size, outcomes)
	m.setBase(snapshot)
	if !m.maySaveSnapshot() {
		return nil, false
	}
	return snapshot, true
}

func (m *machine[C, R]) startSnapshotOfCopy() (capture func(), encode func() []byte) {
	var encodeCopy func() baseState
	var maySave bool
	capture = func() {
		if !m.canSnapshot() {
			return
		}
		copied, err := m.state.copyForSnapshot()
		if err != nil {
			m.recordCheck(err)
			return
		}
		m.setBaseToCopy(copied)
		encodeCopy = m.base
		maySave = m.maySaveSnapshot()
	}
	encode = func() []byte {
		if encodeCopy == nil {
			return nil
		}
		base := encodeCopy()
		m.baseBytes.Store(int64(len(base.snapshot)))
		m.recordCheck(base.err)
		if base.err != nil || !maySave {
			return nil
		}
		return base.snapshot
	}
	return capture, encode
}

// canSnapshot is false while an entry waits for a skip record, so that compaction never removes
// such an entry.
func (m *machine[C, R]) canSnapshot() bool {
	return m.state != nil && !m.replaying && m.blockedErr() == nil
}

// maySaveSnapshot is false if another release has fields that this one lacks, or if the compactor
// could not check that.
func (m *machine[C, R]) maySaveSnapshot() bool {
	return !m.codec.release.isOutdated() && !m.withholdsSnapshot.Load()
}

// recordCheck stores the result of a snapshot's checks for DB.Close, and logs a failure.
func (m *machine[C, R]) recordCheck(err error) {
	if err != nil {
		err = fmt.Errorf("journal: cannot snapshot the state: %w", err)
		m.logger.Error("the journal is not compacted, because the state would not survive a snapshot",
			"error", err)
	}
	m.snapshotErr = err
}

// encodeMeasured returns the snapshot of a state whose method measure has returned size.
func encodeMeasured(state ownedState, size int, outcomes []byte) []byte {
	if size >= largeSnapshotBytes {
		runtime.GC()
	}
	snapshot, err := state.appendSnapshot(make([]byte, 0, size+len(outcomes)))
	if err != nil {
		panic(fmt.Sprint("journal: the encoding of the state is not deterministic: ", err))
	}
	return append(snapshot, outcomes...)
}

// Restore implements sharedlog.StateMachine.
func (m *machine[C, R]) Restore(snapshot []byte) error {
	if m.state == nil {
		m.stop(errors.New("the log has a snapshot, which Open cannot read; use OpenDB"))
	} else if err := m.state.load(snapshot); err != nil {
		m.stop(fmt.Errorf("snapshot: %w", err))
	}
	if m.stopped != nil {
		return m.stopped
	}
	m.setBase(snapshot)
	m.panic, m.unwrittenSkips = nil, nil
	m.owesRecord = false
	return nil
}

// setBase records that snapshot includes all entries so far.
func (m *machine[C, R]) setBase(snapshot []byte) {
	m.base = nil
	if snapshot != nil {
		m.base = func() baseState { return baseState{snapshot: snapshot} }
	}
	_, m.baseOutcomes = cutOutcomes(snapshot)
	m.entries = nil
	m.next = 0
	m.bytesSinceBase.Store(0)
	m.baseBytes.Store(int64(len(snapshot)))
}

// setBaseToCopy is like setBase for a copy of the current state. The first call of m.base encodes
// the copy, and can run on any goroutine.
func (m *machine[C, R]) setBaseToCopy(copied ownedState) {
	previous, entries := m.base, m.entries
	if previous == nil {
		empty := m.emptySnapshotBefore(firstUnskipped(entries))
		previous = func() baseState { return baseState{snapshot: empty} }
	}
	outcomes := m.unrecordedOutcomes()
	m.setBase(nil)
	m.baseOutcomes = outcomes
	m.base = sync.OnceValue(func() baseState {
		size, err := copied.measure()
		if err != nil {
			base := previous()
			base.err = err
			base.entries = slices.Concat(base.entries, entries)
			return base
		}
		// Free the previous snapshot and the entries before allocating the next snapshot.
		previous, entries = nil, nil
		return baseState{snapshot: encodeMeasured(copied, size, outcomes)}
	})
}
