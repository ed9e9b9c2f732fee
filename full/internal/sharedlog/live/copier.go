package live

// A Copier is a state machine that copies its state for a snapshot, so that requests continue while
// it encodes the copy.
type Copier interface {
	// StartSnapshot prepares a snapshot while the log runs, and may use the state only inside read.
	// The log then calls capture in place of the machine's Snapshot, and encode while it runs again.
	// If encode returns nil, there is no snapshot.
	StartSnapshot(read func(func())) (capture func(), encode func() []byte)
}

func (m *lockedMachine[Q, R]) Snapshot() ([]byte, bool) {
	capture := m.capture
	if capture == nil {
		return m.StateMachine.Snapshot()
	}
	m.capture = nil // lets the copy be collected after its encoding
	capture()
	return nil, true
}
