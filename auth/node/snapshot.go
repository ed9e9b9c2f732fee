package node

import (
	"math"
	"time"

	"dongne/auth/realm"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/sharedlog/live"
)

const (
	snapshotEvery    = time.Minute
	slotsPerSnapshot = 10_000 // a snapshot is due after this many new slots

	// erasingSnapshots is the number of snapshots that it takes to erase a deleted user from a
	// file-based log. The log never trims its last slot, so the file with that slot survives the
	// first snapshot, and the log only starts a new file. The second snapshot removes the old file.
	erasingSnapshots = 2
)

// snapshotPolicy returns the policy that decides when the log saves a snapshot: after
// slotsPerSnapshot new slots, on Close, and soon after a user was deleted.
func (n *Node) snapshotPolicy() live.Snapshots {
	countDeleted := func() (count uint64) {
		n.Read(func(s *realm.State) { _, count, _ = s.Deletions(math.MaxUint64) })
		return count
	}
	// pendingSnapshots counts the snapshots that are still needed to erase the last deleted user.
	deleted, pendingSnapshots := countDeleted(), 0
	if deleted > 0 {
		pendingSnapshots = 1 // the previous process may have stopped before the second snapshot
	}
	due := func(newSlots uint64, closing bool) bool {
		if count := countDeleted(); count != deleted {
			deleted, pendingSnapshots = count, erasingSnapshots
		}
		return newSlots >= slotsPerSnapshot || newSlots > 0 && (closing || pendingSnapshots > 0)
	}
	saved := func(uint64) error {
		if files, ok := n.engine.(*filelog.Log); ok && pendingSnapshots == erasingSnapshots {
			if err := files.Purge(); err != nil {
				return err
			}
		}
		pendingSnapshots = max(0, pendingSnapshots-1)
		return nil
	}
	return live.Snapshots{Every: snapshotEvery, Due: due, Trim: true, Saved: saved}
}
