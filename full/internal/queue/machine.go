package queue

import (
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wire"
)

// Machine adapts a State to sharedlog.StateMachine. It takes requests that are already encoded with
// Encode, so that callers can encode them concurrently instead of in the log's single goroutine.
type Machine struct {
	State  *State
	Memory Memory // if nil, messages are read from the log
}

// Prepare implements sharedlog.StateMachine. If a request's ID has been used before, Prepare
// returns the result immediately, and the request is not written to the log.
func (m Machine) Prepare(_ sharedlog.Position, requests [][]byte) []sharedlog.Prepared[Result] {
	prepared := make([]sharedlog.Prepared[Result], len(requests))
	for i, req := range requests {
		r := wire.NewReader(req)
		id, fingerprint := r.Text(), r.Uint64()
		if result, known := m.State.replay(id, fingerprint); known {
			prepared[i] = sharedlog.Prepared[Result]{Done: true, Result: result}
		} else {
			prepared[i].Commands = [][]byte{req}
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m Machine) Apply(b *sharedlog.Batch) []Result {
	at := sharedlog.Position{Slot: b.Slot, Time: m.State.clock.TimeOfDay(b.Time)}
	results := make([]Result, len(b.Commands))
	for i, c := range b.Commands {
		command, err := decode(c.Data)
		if err != nil {
			b.Unreadable = err
			return nil
		}
		results[i] = m.State.apply(at, c.Offset, command)
	}
	m.State.finishSlot(at, b)
	if m.Memory != nil {
		m.Memory[b.Slot] = b.Commands
	}
	return results
}

// Snapshot implements sharedlog.StateMachine. A Machine with a Memory creates no snapshot. A
// snapshot contains no messages, and such a Machine cannot read them from the log, so they would be
// lost after a restore.
func (m Machine) Snapshot() ([]byte, bool) {
	if m.Memory != nil {
		return nil, false
	}
	return m.State.Snapshot(), true
}

// SetClock implements sharedlog.Timed. The State needs the clock to convert log times to the
// wall-clock times that it stores.
func (m Machine) SetClock(c sharedlog.Clock) { m.State.clock = c }

// Correct implements sharedlog.Timed.
func (m Machine) Correct(now, _ int64) { m.State.clampTimes(m.State.clock.TimeOfDay(now)) }

// Restore implements sharedlog.StateMachine.
func (m Machine) Restore(state []byte) error { return m.State.Restore(state) }
