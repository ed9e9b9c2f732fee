package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dongne/full/chat/room"
	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/wire"
)

// A node has one checkpoint for all of its logs (see package checkpoint). The checkpoint has two
// parts. The history files contain the journal and the indexes of package room. The in-memory state
// is encoded with package wire, as follows:
//
//	the number of corrupt entries
//	for each log: its highest event ID (8 bytes)
//	the number of origins, and for each: node, incarnation
//	the rooms and users (see room.Snapshot)
const (
	checkpointName = "chat"
	// checkpointFormat identifies the encoding above and the journal's encoding. Increase it when
	// either changes.
	checkpointFormat = 1
	gossipLayout     = "gossip" // the layout of a node without a shared store

	snapshotBytesPerLock = 64 << 10 // bytes of rooms to copy each time Node.mu is held

	// oldSnapshotName is the file in which earlier versions saved their state.
	oldSnapshotName = "snapshot"
)

// openCheckpoint loads the node's state from its checkpoint, or starts with an empty state. The
// layout argument identifies the set of logs, and becomes part of the checkpoint's format string.
// n.progress must have one element for each log.
func (n *Node) openCheckpoint(ctx context.Context, layout string, logs []live.Engine) error {
	if err := removeOldSnapshot(n.config.Dir); err != nil {
		n.config.Logger.Warn("cannot delete the snapshot of an earlier version", "err", err)
	}
	dir, err := checkpoint.Open(ctx, checkpoint.Config{
		DataDir: n.config.Dir,
		Name:    checkpointName,
		Format:  fmt.Sprintf("chat %d.%d, %s", checkpointFormat, room.Format, layout),
		Logs:    logs,
		Load:    n.loadState,
		Lock:    &n.mu,
		Capture: n.captureState,
		OnFailure: func(err error) {
			serve.Abort(ctx, err)
			n.closeStreams()
		},
		// A checkpoint is ahead of its log if the log has lost entries. A gossip node can rebuild
		// its history and fetch those entries from its peers. A shared store has no such second
		// copy, so the node must not start.
		RebuildIfAhead: layout == gossipLayout,
		SaveBytes:      n.config.saveBytes,
		Logger:         n.config.Logger,
	})
	if err != nil {
		return fmt.Errorf("chat: %w", err)
	}
	n.checkpoint = dir
	for i, p := range n.progress {
		p.number = i
		p.ids.Observe(p.latest)
	}
	n.config.Logger.Info("history opened", "dir", dir.Path(), "entries", n.entryCount())
	return nil
}

// entryCount returns the length of the journal. It takes n.mu, because a checkpoint that is saved in
// the background moves records from memory to files.
func (n *Node) entryCount() int {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.journal.len()
}

// removeOldSnapshot deletes the snapshot of an earlier version, including an unfinished one.
func removeOldSnapshot(dir string) error {
	for _, name := range []string{oldSnapshotName, oldSnapshotName + ".tmp"} {
		err := os.Remove(filepath.Join(dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// loadState implements checkpoint.Config.Load.
func (n *Node) loadState(h *history.Store, state []byte) error {
	n.journal = newJournal(h)
	n.activity = newActivity(n.journal.len())
	if state == nil {
		n.state = room.New(h)
		n.corruptEntries = 0
		for _, p := range n.progress {
			p.latest = 0
		}
		return nil
	}
	r := wire.NewReader(state)
	n.corruptEntries = int(r.Uvarint())
	for _, p := range n.progress {
		p.latest = room.ID(r.Uint64())
	}
	n.journal.readOrigins(r)
	snapshot := r.Next(r.Len())
	if err := r.Close(); err != nil {
		return err
	}
	var err error
	n.state, err = room.Restore(h, snapshot)
	return err
}

// captureState implements checkpoint.Config.Capture.
func (n *Node) captureState() (encode func() []byte) {
	b := binary.AppendUvarint(nil, uint64(n.corruptEntries))
	for _, p := range n.progress {
		b = binary.LittleEndian.AppendUint64(b, uint64(p.latest))
	}
	b = n.journal.appendOrigins(b)
	snapshot := n.state.Snapshot()
	return func() []byte {
		for more := true; more; { // release the lock regularly, so that writes can continue
			n.mu.Lock()
			more = snapshot.Copy(snapshotBytesPerLock)
			n.mu.Unlock()
		}
		return snapshot.AppendBinary(b)
	}
}

// view takes n.mu for reading, and calls n.guard(f).
func (n *Node) view(f func() error) error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.guard(f)
}

// guard calls f and returns its error. All code that reads messages, idempotency keys or records
// must run inside guard, and must copy any bytes that it uses afterwards. The caller must hold
// n.mu.
//
// If the history is damaged, guard interrupts f. That call and all later calls then fail with an
// error that wraps history.ErrDamaged and sharedlog.ErrClosed, and the node must be opened again.
func (n *Node) guard(f func() error) error {
	var err error
	failure := n.checkpoint.Guard(func() { err = f() })
	if failure != nil {
		return fmt.Errorf("%w: %w", sharedlog.ErrClosed, failure)
	}
	return err
}
