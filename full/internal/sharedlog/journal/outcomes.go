package journal

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
)

// This file keeps a changed Apply from rewriting the past.
//
// The log holds requests, so a replay decides again whether to accept each one. The slot after an
// entry therefore starts with a record of its outcome, from whichever process writes that slot. The
// invariant is that Propose returns only outcomes that the log has recorded, and that a process
// stops if it computes a different one. For example, process A allows one item, and B allows two:
//
//	slot 1, by A   create
//	slot 2, by A   record: accepted; create
//	slot 3, by A   record: rejected           A now returns its error, and B stops
//
// Had B written slot 3, A would have stopped instead, without returning its error.

// Outcomes are stored as white space, which is all that releases 0.3.0 and 0.4.0 ignore in a skip
// record or after a snapshot.
const (
	accepted     = '\t'
	rejected     = '\n' // also for an entry that was discarded
	outcomeChars = "\t\n"
)

const (
	// maxRecordOutcomes limits a record that follows the many entries of an earlier release.
	maxRecordOutcomes = 1 << 16

	// recordTimeout is how long Propose waits for the record. The change is already stored, so
	// Propose then returns its result anyway. Otherwise the last change that fits into a full store
	// would take effect but fail.
	recordTimeout = 2 * time.Second
)

// cutOutcomes splits a skip record or a snapshot before the outcomes at its end.
func cutOutcomes(data []byte) (content, outcomes []byte) {
	content = bytes.TrimRight(data, outcomeChars)
	return content, data[len(content):]
}

// unrecordedOutcomes returns this process's outcomes for the entries since the last record. They
// are valid only if the machine is not blocked.
func (m *machine[C, R]) unrecordedOutcomes() []byte {
	if !m.recordsOutcomes {
		return nil
	}
	first := len(m.entries)
	for first > 0 && m.entries[first-1].recorded == 0 {
		first--
	}
	outcomes := slices.Clone(m.baseOutcomes)
	for _, e := range m.entries[first:] {
		outcomes = append(outcomes, e.outcome)
	}
	return outcomes[max(0, len(outcomes)-maxRecordOutcomes):]
}

func encodeOutcomeRecord(outcomes []byte) []byte { return append([]byte(skipPrefix), outcomes...) }

// addOutcomes handles a record, which has the outcomes of the last entries before it.
func (m *machine[C, R]) addOutcomes(outcomes []byte) {
	// A skip that is about to be written voids the record; see skipEntry.
	if len(outcomes) == 0 || m.state == nil || len(m.unwrittenSkips) > 0 {
		return
	}
	inBase := max(0, len(outcomes)-len(m.entries))
	overlap := min(inBase, len(m.baseOutcomes))
	if !bytes.HasSuffix(m.baseOutcomes, outcomes[inBase-overlap:inBase]) {
		m.staleBase = true
		m.abort(fmt.Errorf("the snapshot contradicts the outcomes in slot %d, because two releases "+
			"with different rules ran together; restart the process to rebuild the state", m.slot))
		return
	}
	outcomes = outcomes[inBase:]
	entries := m.entries[len(m.entries)-len(outcomes):]
	for i := range entries {
		entries[i].recorded = outcomes[i]
		m.checkOutcome(&entries[i])
	}
	if m.stopped == nil {
		m.baseOutcomes = nil
		m.recordSlot = m.slot
		m.owesRecord = false
	}
}

// checkOutcome stops the machine if an entry's outcome differs from the recorded one. It does
// nothing until both are known.
func (m *machine[C, R]) checkOutcome(e *entry) {
	if e.outcome == 0 || e.recorded == 0 || e.outcome == e.recorded {
		return
	}
	difference := "was accepted, but this program rejects it"
	if e.recorded == rejected {
		difference = "was rejected, but this program accepts it"
	}
	m.abort(fmt.Errorf("entry %s %s, so a rule in the apply function has changed; to keep the data, "+
		"run the release that wrote last, stop all its processes cleanly, and then start this one "+
		`(if that release logs "the journal is not compacted", first give it the missing fields); `+
		"or to discard the entry and apply this program's rules to all later ones, start once with %s",
		e.id(), difference, skipSetting(m.skipVarIDs, e.id())))
}

// startRecording turns the records on, after a successful start. It also records the outcomes that
// are missing because of a crash, a skip or an earlier release, because readers will now see them.
func (j *Journal[C, R]) startRecording(ctx context.Context) error {
	m := j.machine
	var slot uint64
	err := j.Update(func() {
		m.recordsOutcomes = true
		m.owesRecord = len(m.unrecordedOutcomes()) > 0
		slot = m.slot
	})
	if err != nil {
		return err
	}
	return j.awaitRecord(ctx, slot)
}

// awaitRecord waits until the log has the record that this process owes for a slot, for at most
// recordTimeout. It fails if the journal has stopped before that.
func (j *Journal[C, R]) awaitRecord(ctx context.Context, slot uint64) error {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	for {
		changed := j.Changed()
		var waiting bool
		var stopped error
		j.Read(func() {
			waiting = j.machine.owesRecord && j.machine.recordSlot <= slot
			stopped = j.machine.stopped
		})
		if waiting && stopped != nil {
			return toProblem(&sharedlog.Error{Outcome: sharedlog.Unknown, Err: stopped})
		}
		if !waiting || ctx.Err() != nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
