package node

import (
	"encoding/json"
	"fmt"

	"dongne/internal/sharedlog"
)

const (
	slotBits    = 16
	commandsMax = 1<<slotBits - 2 // of a slot: each has a Seq of its own
)

// seqOf is the Seq of a command of a slot.
func seqOf(slot uint64, command int) uint64 { return slot<<slotBits | uint64(command) }

// after is the position at which a slot has had its effect.
func after(slot uint64) uint64 { return slot<<slotBits | (1<<slotBits - 1) }

// request is what somebody wants in the log.
type request struct {
	key     *digest // of the idempotency key, if it has one
	print   digest  // of the whole request
	writes  [][]byte
	still   func(write int) bool            // nil: always; whether a write is still wanted, given all slots before
	control func(*state) ([]*change, error) // instead of writes: the changes to make in this state; none: it is done
}

// answer is what came of a request.
type answer struct {
	slot     uint64
	replayed bool
	err      error
}

// machine is what the log drives: it is the node, without showing these methods to its users.
type machine struct{ *Node }

// Prepare implements sharedlog.StateMachine.
func (m machine) Prepare(_ sharedlog.Position, requests []*request) []sharedlog.Prepared[answer] {
	prepared := make([]sharedlog.Prepared[answer], len(requests))
	used, commands := map[digest]bool{}, 0
	for i, q := range requests {
		p := &prepared[i]
		if q.control != nil {
			if i > 0 {
				return later(prepared, i) // it may rest on what is before it
			}
			changes, err := q.control(m.state)
			for _, c := range changes {
				p.Commands = append(p.Commands, c.encode())
			}
			p.Done, p.Result = len(changes) == 0, answer{slot: m.state.Slot, err: err}
			continue
		}
		if q.still != nil {
			if i > 0 { // what is before it may be about the same documents
				return later(prepared, i)
			}
			for write, command := range q.writes {
				if q.still(write) {
					p.Commands = append(p.Commands, command)
				}
			}
			p.Done, p.Result = len(p.Commands) == 0, answer{slot: m.state.Slot}
			commands += len(p.Commands)
			continue
		}
		if q.key != nil {
			if use, known := m.state.Keys.by[*q.key]; known {
				p.Done, p.Result = true, answer{slot: use.slot, replayed: true}
				if use.request != q.print {
					p.Result = answer{err: ErrKeyReused}
				}
				continue
			}
			if used[*q.key] {
				return later(prepared, i)
			}
			used[*q.key] = true
			p.Commands = append(p.Commands, append(append([]byte{keyCommand}, q.key[:]...), q.print[:]...))
		}
		p.Commands = append(p.Commands, q.writes...)
		if commands += len(p.Commands); commands > commandsMax && i > 0 {
			return later(prepared, i)
		}
	}
	return prepared
}

// later puts requests off to the next slot, from one on.
func later(prepared []sharedlog.Prepared[answer], from int) []sharedlog.Prepared[answer] {
	for i := from; i < len(prepared); i++ {
		prepared[i] = sharedlog.Prepared[answer]{Later: true}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m machine) Apply(b *sharedlog.Batch) []answer {
	b.Unreadable = m.state.apply(b)
	if b.Unreadable != nil {
		return nil
	}
	answers := make([]answer, len(b.Commands))
	for i := range answers {
		answers[i] = answer{slot: b.Slot}
	}
	return answers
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
func (m machine) Correct(right, _ int64) {
	for _, t := range m.state.Tables {
		t.Since = min(t.Since, m.state.clock.TimeOfDay(right))
	}
}

// Restore implements sharedlog.StateMachine.
func (m machine) Restore(data []byte) error {
	s := newState()
	if err := json.Unmarshal(data, s); err != nil {
		return fmt.Errorf("search: decode snapshot: %w", err)
	}
	s.index()
	s.Base.guess(s.Slot)
	m.state = s
	return nil
}
