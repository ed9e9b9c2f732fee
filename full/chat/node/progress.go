package node

import (
	"dongne/full/chat/room"
	"dongne/full/internal/sharedlog"
)

// A progress holds the state that is needed to continue one log. gossipLog and shard embed it, and
// it provides the clock and snapshot methods that package live calls on them.
type progress struct {
	number int     // index in Node.progress, and of the log in the checkpoint
	latest room.ID // the highest event ID in the log; guarded by Node.mu

	// Only the log's goroutine uses these fields.
	ids       *room.Clock // generates event IDs
	liveClock sharedlog.Clock
	prepared  []*room.Event // one per prepared command; nil for a command from another node
}

// SetClock implements [sharedlog.Timed].
func (p *progress) SetClock(c sharedlog.Clock) { p.liveClock = c }

// Correct implements [sharedlog.Timed]. It does nothing, because there are no deadlines to adjust.
func (p *progress) Correct(_, _ int64) {}

// Snapshot returns false, so that package live never saves a snapshot of a single log. The node
// saves one checkpoint for all of its logs.
func (p *progress) Snapshot() ([]byte, bool) { return nil, false }

// Restore does nothing, because Node.loadState has already restored the state.
func (p *progress) Restore([]byte) error { return nil }
