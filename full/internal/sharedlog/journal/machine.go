package journal

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

// maxHeldEntries is how many entries the replay at startup holds back before it applies them. This
// lets the replay see a skip record before it applies the entry that the record discards.
const maxHeldEntries = 100_000

// ownedState is the state of a DB.
type ownedState interface {
	// canCopy reports whether the DB has Config.Copy.
	canCopy() bool
	// copyForSnapshot returns a copy that later changes do not affect.
	copyForSnapshot() (ownedState, error)
	// measure returns the size of a snapshot. It fails if the state would not survive one.
	measure() (int, error)
	// appendSnapshot appends the state to a buffer.
	appendSnapshot(buffer []byte) ([]byte, error)
	// load replaces the state with a snapshot, or with the empty state if snapshot is nil.
	load(snapshot []byte) error
}

// machine is the sharedlog.StateMachine of a journal.
//
// A change is written before it is applied, so an entry that makes apply panic is already in the
// log. Only the process that wrote the entry knows that the entry was never acknowledged. That
// process withdraws the entry, and the later entries of the same slot, by writing a skip record to
// the next slot. Any other process that panics on the entry is blocked until the record arrives. If
// another change arrives instead, some process must have applied the entry without a panic, and may
// have acknowledged it. The machine then stops.
type machine[C, R any] struct {
	apply  func(at time.Time, change C) R
	codec  *codec
	state  ownedState // nil for a journal from Open
	logger *slog.Logger
	writer sharedlog.Writer // identifies this process's slots

	// The current state equals base, with entries[:next] applied to it. The machine keeps both so
	// that it can rebuild the state after a panic. A journal from Open cannot rebuild its state, so
	// its applied entries are dropped.
	base    func() baseState // nil before the first snapshot; see snapshot.go
	entries []entry
	next    int

	snapshotErr error // why the last snapshot failed its checks

	// These fields are for the outcomes of a DB; see outcomes.go.
	isRejection     func(result R) bool
	recordsOutcomes bool   // false until the DB is open
	slot            uint64 // the last slot
	recordSlot      uint64 // the last slot with a record
	owesRecord      bool   // this process must write a record, unless another does so first
	baseOutcomes    []byte // the outcomes that base includes, and that have no record yet

	// skipVarIDs has the IDs of the entries that the operator listed in JOURNAL_SKIP.
	skipVarIDs map[string]bool
	// unwrittenSkips has the IDs of the entries for which this process must still write a skip
	// record. They come from JOURNAL_SKIP, or from withdrawAfterPanic.
	unwrittenSkips []string

	replaying    bool        // startup has not yet read the entire log
	pendingSince time.Time   // when the replay ended; unwrittenSkips have waited since then
	wantsFiller  bool        // the compactor wants a slot without an entry
	panic        *applyPanic // the panic of entries[next], if any
	stopped      error       // why no entry will be applied again
	unreadable   error       // the machine stopped because the log does not fit this program
	staleBase    bool        // the machine stopped because the log contradicts base

	// The compactor's goroutine reads these fields.
	bytesSinceBase   atomic.Int64 // total size of the commands since base
	firstCommandTime atomic.Int64 // time of the first command since base, in Unix nanoseconds
	baseBytes        atomic.Int64

	withholdsSnapshot atomic.Bool // the compactor wants no snapshot to be saved
}

// beginReplay prepares the machine for reading the log. skip is the value of JOURNAL_SKIP.
func (m *machine[C, R]) beginReplay(skip string) (err error) {
	rand.Read(m.writer[:]) // never fails
	if m.state != nil {
		m.codec.release.markWriter(&m.writer)
	}
	m.replaying = true
	m.skipVarIDs, err = parseSkipVar(skip)
	return err
}

// reset returns the machine to the empty state, for another replay. The machine must have an
// ownedState.
func (m *machine[C, R]) reset() error {
	m.stopped = nil
	m.unreadable = nil
	m.staleBase = false
	m.replaying = true
	return m.Restore(nil)
}

// endReplay applies the entries that were held back.
func (m *machine[C, R]) endReplay() {
	m.applyEntries(0, nil)
	// If a later slot has entries, the writer did not withdraw the entry that panicked.
	if m.panic != nil && m.entries[len(m.entries)-1].slot > m.entries[m.next].slot {
		m.stop(m.panic.skipAdviceError(m.skipVarIDs))
	}
	for _, id := range m.unwrittenSkips {
		m.logger.Warn("discarding a journal entry because of "+skipVar, "entry", id)
	}
	m.pendingSince = time.Now()
	m.replaying = false
}

// blockedErr returns why the machine accepts no changes, or nil. A *blockedError may be temporary.
func (m *machine[C, R]) blockedErr() error {
	switch {
	case m.stopped != nil:
		return m.stopped
	case m.panic != nil:
		return &blockedError{
			stopError: stopError{m.panic.skipAdviceError(m.skipVarIDs)},
			entry:     m.panic.id,
			since:     m.panic.at,
		}
	case len(m.unwrittenSkips) > 0:
		err := fmt.Errorf("cannot write the record that skips entry %s; check that the store is "+
			"writable and has free space", m.unwrittenSkips[0])
		return &blockedError{stopError: stopError{err}, entry: m.unwrittenSkips[0], since: m.pendingSince}
	}
	return nil
}

// stop makes the machine ignore the rest of the log.
func (m *machine[C, R]) stop(reason error) {
	if m.stopped != nil {
		return
	}
	m.stopped = stopError{reason}
	m.unwrittenSkips = nil
	if !m.replaying { // during the replay, Open or OpenDB returns the error instead
		m.logger.Error("the journal has stopped", "error", m.stopped)
	}
}

// abort is like stop, but also makes a running service exit.
func (m *machine[C, R]) abort(reason error) {
	if m.stopped == nil {
		m.unreadable = reason
	}
	m.stop(reason)
}

// Prepare implements sharedlog.StateMachine. Each change becomes one command. The first one follows
// a record of the outcomes that the log still lacks.
func (m *machine[C, R]) Prepare(_ sharedlog.Position, changes []C) []sharedlog.Prepared[R] {
	blocked := m.blockedErr()
	if m.stopped == nil && m.panic != nil {
		blocked = &failedRequest{panic: m.panic}
	}
	prepared := make([]sharedlog.Prepared[R], len(changes))
	outcomes := m.unrecordedOutcomes()
	for i := range changes {
		if blocked != nil {
			prepared[i] = sharedlog.Prepared[R]{Done: true, Err: blocked}
			continue
		}
		command, err := encodeChange(m.codec, changes[i])
		if err != nil {
			prepared[i] = sharedlog.Prepared[R]{Done: true, Err: err}
			continue
		}
		if len(outcomes) > 0 {
			prepared[i].Commands = [][]byte{encodeOutcomeRecord(outcomes)}
			outcomes = nil
		}
		prepared[i].Commands = append(prepared[i].Commands, command)
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m *machine[C, R]) Apply(b *sharedlog.Batch) []R {
	results := make([]R, len(b.Commands))
	m.slot = b.Slot
	queued := len(m.entries)
	for i, command := range b.Commands {
		m.addCommand(entry{slot: b.Slot, index: i, time: b.Time, data: command.Data})
	}
	if m.state != nil && len(m.entries) > queued {
		m.codec.release.noteWriter(b.Writer)
		m.owesRecord = m.owesRecord || b.Writer == m.writer && m.recordsOutcomes
	}
	switch {
	case m.replaying:
		m.applyEntries(maxHeldEntries, nil)
	case b.Writer != m.writer || m.panic != nil:
		// No request of this process waits for the results.
		m.applyEntries(0, nil)
	default:
		m.applyEntries(0, results)
		m.withdrawAfterPanic()
	}
	b.Unreadable = m.unreadable
	return results
}

// addCommand queues an entry. If the command is a skip record, it discards the entries named there.
func (m *machine[C, R]) addCommand(e entry) {
	if m.stopped != nil {
		return
	}
	size := int64(len(e.data))
	total := m.bytesSinceBase.Add(size)
	if total == size { // the first command since base
		m.firstCommandTime.Store(min(e.time, time.Now().UnixNano()))
	}
	if ids, ok := decodeSkipRecord(e.data); ok {
		// If this is the skip record that withdrawAfterPanic scheduled, the entry that panicked is
		// now withdrawn. The requests that wait for the entries of that slot read this flag.
		if m.panic != nil && slices.Equal(ids, m.unwrittenSkips) {
			m.panic.withdrawn = true
		}
		for _, id := range ids {
			m.skipEntry(id)
		}
		_, outcomes := cutOutcomes(e.data)
		m.addOutcomes(outcomes)
		return
	}
	// A change has arrived instead of a skip record, so the entry that panicked was not withdrawn.
	if m.panic != nil {
		m.stop(m.panic.skipAdviceError(m.skipVarIDs))
		return
	}
	// The operator asked to skip this entry. A skip record must tell the other processes to do the
	// same.
	if m.replaying && len(m.skipVarIDs) > 0 && m.skipVarIDs[e.id()] {
		e.skipped = true
		m.unwrittenSkips = append(m.unwrittenSkips, e.id())
	}
	m.entries = append(m.entries, e)
}

// skipEntry discards an entry that a skip record names, even if it has been applied.
func (m *machine[C, R]) skipEntry(id string) {
	if i := slices.Index(m.unwrittenSkips, id); i >= 0 && m.skipVarIDs[id] {
		m.unwrittenSkips = slices.Delete(m.unwrittenSkips, i, i+1) // it was never applied
		return
	}
	i := m.findEntry(id)
	if i < 0 {
		m.staleBase = m.base != nil
		m.stop(m.cannotUndo(id))
		return
	}
	m.entries[i].skipped = true
	// Without this entry, the later ones may have other outcomes, so they need a new record.
	for later := i; later < len(m.entries); later++ {
		m.entries[later].recorded = 0
	}
	// The skipped entry has caused the panic or came before it, so the panic no longer blocks the
	// machine. Only the skips from JOURNAL_SKIP remain to be written.
	if i <= m.next && m.panic != nil {
		m.panic = nil
		m.unwrittenSkips = slices.DeleteFunc(m.unwrittenSkips, func(id string) bool { return !m.skipVarIDs[id] })
	}
	if i < m.next {
		m.rebuild()
	}
}

// findEntry returns the index of an entry, or -1.
func (m *machine[C, R]) findEntry(id string) int {
	slotText, _, _ := strings.Cut(id, ".")
	slot, _ := strconv.ParseUint(slotText, 10, 64) // an invalid ID matches no entry
	for i := len(m.entries) - 1; i >= 0 && m.entries[i].slot >= slot; i-- {
		if m.entries[i].slot == slot && m.entries[i].id() == id {
			return i
		}
	}
	return -1
}

// cannotUndo returns the error for a skipped entry whose effect this process cannot remove.
func (m *machine[C, R]) cannotUndo(id string) error {
	if m.state == nil {
		return fmt.Errorf("entry %s was discarded after this process applied it; "+
			"restart with %s", id, skipSetting(m.skipVarIDs, id))
	}
	return fmt.Errorf("entry %s was discarded, but this process's snapshot includes it; "+
		"restart the process to rebuild the state", id)
}

// applyEntries applies the queued entries in order, but leaves the last holdBack entries queued. It
// stops early if an entry fails. If results is not nil, each result is stored there at the entry's
// index in its slot.
func (m *machine[C, R]) applyEntries(holdBack int, results []R) {
	for m.next < len(m.entries)-holdBack && m.panic == nil && m.stopped == nil {
		e := &m.entries[m.next]
		result, panicked := m.applyEntry(e)
		if panicked != nil {
			m.blockOnPanic(panicked)
			break
		}
		if m.stopped != nil {
			break
		}
		if results != nil && !e.skipped {
			results[e.index] = result
		}
		m.next++
	}
	if m.state == nil {
		clear(m.entries[:m.next])
		m.entries = m.entries[m.next:]
		m.next = 0
	}
}

// applyEntry applies one entry. It stops the machine if the entry cannot be decoded, or if its
// outcome contradicts the log.
func (m *machine[C, R]) applyEntry(e *entry) (result R, panicked *applyPanic) {
	if e.skipped {
		e.outcome = rejected
		return result, nil
	}
	var change C
	if err := m.codec.decode(e.data, changeKind, &change); err != nil {
		m.abort(fmt.Errorf("entry %s: %w", e.id(), err))
		return result, nil
	}
	if err := m.migrateEmptyState(e); err != nil {
		m.stop(fmt.Errorf("the empty state: %w", err))
		return result, nil
	}
	defer func() {
		if value := recover(); value != nil {
			panicked = newApplyPanic(e, value)
		}
	}()
	result = m.apply(time.Unix(0, e.time).UTC(), change)
	e.outcome = accepted
	if m.state != nil && m.isRejection(result) {
		e.outcome = rejected
	}
	m.checkOutcome(e)
	return result, nil
}

// migrateEmptyState handles a journal that has no snapshot and whose first entry, e, has an older
// version. It does nothing in any other case. That entry was originally applied to the empty state
// of the older version. migrateEmptyState therefore runs the state migrations on an empty state of
// that version. The result is the same as if the empty state had been stored in a snapshot.
func (m *machine[C, R]) migrateEmptyState(e *entry) error {
	if m.state == nil || m.base != nil || e != firstUnskipped(m.entries) {
		return nil
	}
	empty := m.emptySnapshotBefore(e)
	if empty == nil {
		return nil
	}
	return m.state.load(empty)
}

// emptySnapshotBefore returns the empty state in the version of the journal's first entry, which
// has already been decoded. It returns nil if that is the current version, or if first is nil.
func (m *machine[C, R]) emptySnapshotBefore(first *entry) []byte {
	if first == nil {
		return nil
	}
	version, _, _ := splitVersion(first.data)
	if version == m.codec.version {
		return nil
	}
	return fmt.Appendf(nil, "v%d null", version)
}

// firstUnskipped returns the first entry that was not discarded, or nil.
func firstUnskipped(entries []entry) *entry {
	for i := range entries {
		if !entries[i].skipped {
			return &entries[i]
		}
	}
	return nil
}

// blockOnPanic records that the next entry panicked, and undoes its effects if possible.
func (m *machine[C, R]) blockOnPanic(p *applyPanic) {
	if !m.replaying { // during the replay, Open or OpenDB returns the error instead
		m.logger.Error("panic while applying a journal entry",
			"entry", p.id, "panic", p.value, "stack", p.stack)
	}
	if m.state != nil {
		m.rebuild()
	}
	m.panic = p
}

// rebuild recomputes the state from base and the applied entries.
func (m *machine[C, R]) rebuild() {
	var base baseState
	if m.base != nil {
		base = m.base()
	}
	if err := m.state.load(base.snapshot); err != nil {
		m.stop(fmt.Errorf("reload the snapshot: %w", err))
		return
	}
	m.applyAgain(base.entries)
	m.applyAgain(m.entries[:m.next])
}

// applyAgain applies entries that did not panic before. It stops the machine if one does now.
func (m *machine[C, R]) applyAgain(entries []entry) {
	for i := 0; i < len(entries) && m.stopped == nil; i++ {
		if _, p := m.applyEntry(&entries[i]); p != nil {
			m.stop(p.skipAdviceError(m.skipVarIDs))
		}
	}
}

// withdrawAfterPanic schedules a skip record if an entry in this process's own slot has panicked.
// The record also discards the later entries of that slot. Their requests are then proposed again.
func (m *machine[C, R]) withdrawAfterPanic() {
	if m.panic == nil || m.stopped != nil {
		return
	}
	for i := m.next; i < len(m.entries); i++ {
		m.unwrittenSkips = append(m.unwrittenSkips, m.entries[i].id())
	}
}

// Failure returns the error for the command with the given index in the last slot, or nil if that
// command was applied. It implements sharedlog.Fallible.
func (m *machine[C, R]) Failure(command int) error {
	if m.next == len(m.entries) || command < m.entries[m.next].index {
		return nil
	}
	if m.stopped != nil {
		return m.stopped
	}
	return &failedRequest{panic: m.panic, causedPanic: command == m.entries[m.next].index}
}

// Repair returns the record or filler that this process must write next, or nil if there is
// none. It implements sharedlog.Fallible.
func (m *machine[C, R]) Repair() []byte {
	if !m.replaying && len(m.unwrittenSkips) > 0 {
		return encodeSkipRecord(m.unwrittenSkips)
	}
	nothingToWrite := !m.owesRecord && !m.wantsFiller
	if nothingToWrite || m.blockedErr() != nil {
		return nil
	}
	m.wantsFiller = false
	return encodeOutcomeRecord(m.unrecordedOutcomes())
}
