package realm

import "dongne/full/internal/sharedlog"

// A Call is a request that waits to be written to the log.
type Call struct {
	Command     []byte // the encoded request
	Guard       *Guard // optional
	revokedUser string // the user who might lose groups or sessions through the request, or ""
}

// A Guard rejects a call with RightsLost if the call's sender has lost the right to make the call.
// The guard is checked against the state immediately before the call's slot, so a slow request
// cannot take effect after its sender's rights were revoked. Guards are not written to the log.
type Guard struct {
	User   string            // the sender
	Allows func(*State) bool // reports whether the sender still has the right
}

// NewCall encodes a request as a Call. It fails if a field exceeds its limit, and the error names
// that field.
func NewCall(req Request) (*Call, error) {
	command, err := Encode(req)
	if err != nil {
		return nil, err
	}
	return &Call{Command: command, revokedUser: revokedUser(req)}, nil
}

// revokedUser returns the user who might lose groups or sessions through the request, or "" if
// there is none.
func revokedUser(req Request) string {
	switch req := req.(type) {
	case *SetGroups:
		return req.User
	case *SetDisabled:
		return req.User
	case *RemoveUser:
		return req.User
	case *SetPassword:
		return req.User
	case *ResetPassword:
		return req.User
	case *EndSessions:
		return req.User
	}
	return ""
}

// Machine makes a State a sharedlog.StateMachine.
type Machine struct{ State *State }

// Prepare implements sharedlog.StateMachine. It only checks the guards. Apply does all other
// validation.
func (m Machine) Prepare(_ sharedlog.Position, calls []*Call) []sharedlog.Prepared[Result] {
	prepared := make([]sharedlog.Prepared[Result], len(calls))
	revokedInBatch := map[string]bool{}
	for i, call := range calls {
		switch guard := call.Guard; {
		case guard != nil && revokedInBatch[guard.User]:
			// An earlier call in this batch may revoke the sender's rights, but the state does not
			// show that yet. Postpone this call to the next slot.
			prepared[i].Later = true
		case guard != nil && !guard.Allows(m.State):
			prepared[i].Done, prepared[i].Result = true, resultOf(RightsLost)
		default:
			prepared[i].Commands = [][]byte{call.Command}
			revokedInBatch[call.revokedUser] = true
		}
	}
	return prepared
}

// Apply implements sharedlog.StateMachine.
func (m Machine) Apply(b *sharedlog.Batch) []Result {
	at := sharedlog.Position{Slot: b.Slot, Time: m.State.clock.TimeOfDay(b.Time)}
	m.State.advance(at)
	results := make([]Result, len(b.Commands))
	for i, c := range b.Commands {
		req, err := Decode(c.Data)
		if err != nil {
			b.Unreadable = err
			return nil
		}
		results[i] = m.State.Apply(at, req)
	}
	return results
}

// Snapshot implements sharedlog.StateMachine.
func (m Machine) Snapshot() ([]byte, bool) { return m.State.Snapshot(), true }

// StartSnapshot implements live.Copier.
func (m Machine) StartSnapshot(read func(func())) (capture func(), encode func() []byte) {
	var users, sessions, legacyTokens int
	read(func() { users, sessions, legacyTokens = m.State.RowCounts() })
	c := NewCopy(users, sessions, legacyTokens)
	return func() { c.Capture(m.State) }, c.Encode
}

// Restore implements sharedlog.StateMachine.
func (m Machine) Restore(state []byte) error { return m.State.Restore(state) }
