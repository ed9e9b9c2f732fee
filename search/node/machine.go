package node

import (
	"encoding/json"
	"fmt"

	"dongne/internal/sharedlog"
)

const (
	slotBits        = 16
	maxSlotCommands = 1<<slotBits - 2 // of a slot: each has a Seq of its own
)

// seqOf is the Seq of a command of a slot.
func seqOf(slot uint64, command int) uint64 { return slot<<slotBits | uint64(command) }

// endOfSlot is the position at which a slot has had its effect.
func endOfSlot(slot uint64) uint64 { return slot<<slotBits | (1<<slotBits - 1) }

// proposal is what somebody wants in the log.
type proposal struct {
	key         *digest // of the idempotency key, if it has one
	fingerprint digest  // of the whole request
	writes      [][]byte
	stillWanted func(write int) bool            // nil: always; whether a write is still wanted, given all slots before
	control     func(*state) ([]*change, error) // instead of writes: the changes to make in this state; none: it is done
}

// proposalResult is what came of a request.
type proposalResult struct {
	slot     uint64
	replayed bool
	err      error
}

// machine is what the log drives: it is the node, without showing these methods to its users.
type machine struct{ *Node }

// Prepare implements sharedlog.StateMachine.
func (m machine) Prepare(_ sharedlog.Position, proposals []*proposal) []sharedlog.Prepared[proposalResult] {
	prepared := make([]sharedlog.Prepared[proposalResult], len(proposals))
	used, commands := map[digest]bool{}, 0
	for i, q := range proposals {
		p := &prepared[i]
		if q.control != nil {
			if i > 0 {
				return postponeFrom(prepared, i) // it may rest on what is before it
			}
			changes, err := q.control(m.state)
			for _, c := range changes {
				p.Commands = append(p.Commands, c.encode())
			}
			p.Done, p.Result = len(changes) == 0, proposalResult{slot: m.state.Slot, err: err}
			continue
		}
		if q.stillWanted != nil {
			if i > 0 { // what is before it may be about the same documents
				return postponeFrom(prepared, i)
			}
			for write, command := range q.writes {
				if q.stillWanted(write) {
					p.Commands = append(p.Commands, command)
				}
			}
			p.Done, p.Result = len(p.Commands) == 0, proposalResult{slot: m.state.Slot}
			commands += len(p.Commands)
			continue
		}
		if q.key != nil {
			if use, known := m.state.Keys.uses[*q.key]; known {
				p.Done, p.Result = true, proposalResult{slot: use.slot, replayed: true}
				if use.request != q.fingerprint {
					p.Result = proposalResult{err: ErrKeyReused}
				}
				continue
			}
			if used[*q.key] {
				return postponeFrom(prepared, i)
			}
			used[*q.key] = true
			p.Commands = append(p.Commands, append(append([]byte{keyCommand}, q.key[:]...), q.fingerprint[:]...))
		}
		p.Commands = append(p.Commands, q.writes...)
		if commands += len(p.Commands); commands > maxSlotCommands && i > 0 {
			return postponeFrom(prepared, i)
		}
	}
	return prepared
}

// postponeFrom puts requests off to the next slot, from one on.
func postponeFrom(prepared []sharedlog.Prepared[proposalResult], from int) []sharedlog.Prepared[proposalResult] {
	for i := from; i < len(prepared); i++ {
		prepared[i] = sharedlog.Prepared[proposalResult]{Later: true}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m machine) Apply(b *sharedlog.Batch) []proposalResult {
	b.Unreadable = m.state.apply(b)
	if b.Unreadable != nil {
		return nil
	}
	results := make([]proposalResult, len(b.Commands))
	for i := range results {
		results[i] = proposalResult{slot: b.Slot}
	}
	return results
}

// Snapshot implements sharedlog.StateMachine.
func (m machine) Snapshot() ([]byte, bool) { return mustMarshal(m.state), true }

// mustMarshal returns the JSON of a value. It panics if there is none, which is a bug.
func mustMarshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic("search: " + err.Error())
	}
	return data
}

// SetClock implements sharedlog.Timed: all times of the state are times of day.
func (m machine) SetClock(c sharedlog.Clock) {
	m.state.clock = c
}

// Correct implements sharedlog.Timed: nobody waits for a table until a clock has caught up that was ahead.
func (m machine) Correct(correctTime, _ int64) {
	for _, t := range m.state.Tables {
		t.Since = min(t.Since, m.state.clock.TimeOfDay(correctTime))
	}
}

// Restore implements sharedlog.StateMachine.
func (m machine) Restore(data []byte) error {
	s := newState()
	if err := json.Unmarshal(data, s); err != nil {
		return fmt.Errorf("search: decode snapshot: %w", err)
	}
	s.rebuildDerived()
	s.Base.estimateSince(s.Slot)
	m.state = s
	return nil
}
