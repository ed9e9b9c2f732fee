package node

import (
	"dongne/full/auth/realm"
	"dongne/full/internal/backup"
)

// Counter implements backup.Counter. It counts the users and sessions in a backup of auth.
type Counter struct {
	state  *realm.State
	replay func(backup.Item) error
}

// NewCounter returns a Counter for an empty realm.
func NewCounter() *Counter {
	state := realm.New()
	return &Counter{state, backup.Replay(realm.Machine{State: state})}
}

// Add implements backup.Counter.
func (c *Counter) Add(item backup.Item) error {
	if item.Kind == backup.File || item.Name != "realm" {
		return nil
	}
	return c.replay(item)
}

// Summary implements backup.Counter.
func (c *Counter) Summary() (string, error) {
	counts := c.state.Counts()
	return backup.Count(counts.Users, "user") + ", " + backup.Count(counts.Sessions, "session"), nil
}
