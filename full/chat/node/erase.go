package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/disk"
	"dongne/full/internal/gossip"
	"dongne/full/internal/history"
	"dongne/full/internal/history/checkpoint"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

// A slot cannot be modified in place, because the next slot contains its hash. Erase therefore
// writes a new log next to the old one, and swaps them with two renames. After a crash, finishErase
// recovers according to the directories that exist:
//
//	log and log.new       the new log may be incomplete, so remove it
//	log.old and log.new   the new log is complete, so rename it to log
//	log and log.old       the swap is complete, so remove log.old
const (
	logName    = chatlayout.GossipLog
	newLogName = chatlayout.NewGossipLog
	oldLogName = chatlayout.OldGossipLog

	eraseSlotBytes = 1 << 20 // approximate size of a slot in the new log

	eraseHistoryName = "erase" // name of the temporary history in which the old log is indexed
)

// An EraseResult summarizes a call to [Erase].
type EraseResult struct {
	Messages int // number of erased texts, counting each edit separately
	Entries  int // total number of entries in the log
}

// Erase permanently removes the content of deleted and expired messages from the gossip log in dir.
// Entries keep their origins and sequence numbers, because the other nodes use these to identify
// them. Erase also deletes the history files, which have a copy of every entry. It fails if dir
// contains no log, or if a process has the log open. No node can start in dir while Erase is
// running.
func Erase(
	ctx context.Context, dir string, retention room.Retention, now time.Time,
) (EraseResult, error) {
	e := eraser{dir: dir, slotBytes: eraseSlotBytes, afterStep: func() error { return nil }}
	return e.erase(ctx, retention, now)
}

// An eraser holds the state of one call to Erase.
type eraser struct {
	dir       string
	slotBytes int
	afterStep func() error // called after each change to the disk, so that tests can simulate a crash

	mu           sync.Mutex  // guards state
	state        *room.State // the state after all entries of the old log
	history      *checkpoint.Dir
	newLog       *filelog.Log
	pending      sharedlog.Batch // the next slot of the new log
	pendingBytes int
	lastHash     sharedlog.Hash // hash of the last slot that was written
	result       EraseResult
}

func (e *eraser) path(name string) string { return filepath.Join(e.dir, name) }

// erase implements Erase.
func (e *eraser) erase(
	ctx context.Context, retention room.Retention, now time.Time,
) (EraseResult, error) {
	unlock, err := lockDataDir(e.dir, disk.TryLockFile)
	if err != nil {
		return EraseResult{}, err
	}
	defer unlock()
	if err := finishErase(e.dir); err != nil {
		return EraseResult{}, err
	}
	if _, err := os.Stat(e.path(logName)); err != nil {
		return EraseResult{}, fmt.Errorf("cannot find the chat log; check DATA_DIR: %w", err)
	}
	oldLog, _, err := filelog.Open(e.path(logName), filelog.Options{Lazy: true})
	if err != nil {
		return EraseResult{}, err
	}
	rewritten, err := e.rewriteIfNeeded(ctx, oldLog, retention, now)
	err = errors.Join(err, oldLog.Close())
	if err == nil && rewritten {
		err = e.swapLogs()
	}
	return e.result, err
}

// rewriteIfNeeded writes the new log, deletes the history files and returns true. If there is
// nothing to erase, it returns false instead, and the old log and its history remain valid.
//
// The history is deleted while the old log is locked, so no node is using the history. If the
// deletion is interrupted, the old log still has the content to erase, so the next Erase repeats
// the work.
func (e *eraser) rewriteIfNeeded(
	ctx context.Context, oldLog *filelog.Log, retention room.Retention, now time.Time,
) (bool, error) {
	if err := e.openState(ctx, oldLog); err != nil {
		return false, err
	}
	e.state.ApplyRetention(retention, now)
	err := forEachBatch(ctx, oldLog, e.applyBatch)
	if err == nil {
		err = forEachBatch(ctx, oldLog, e.guarded(e.findErasable))
	}
	found := errors.Is(err, errFoundErasable)
	if found {
		err = e.rewrite(ctx, oldLog)
	}
	err = errors.Join(err, e.history.Remove())
	if err != nil || !found {
		return false, err
	}
	return true, e.removeHistories()
}

// openState creates an empty e.state whose message index is in temporary history files.
func (e *eraser) openState(ctx context.Context, log *filelog.Log) error {
	leftover := filepath.Join(e.dir, checkpoint.DirName, eraseHistoryName)
	if err := os.RemoveAll(leftover); err != nil {
		return err
	}
	var err error
	e.history, err = checkpoint.Open(ctx, checkpoint.Config{
		DataDir: e.dir,
		Name:    eraseHistoryName,
		Format:  eraseHistoryName,
		Logs:    []live.Engine{log},
		Load: func(h *history.Store, _ []byte) error {
			e.state = room.New(h)
			return nil
		},
		Lock: &e.mu,
		// This temporary checkpoint is never loaded again, so Capture saves no state.
		Capture: func() func() []byte { return func() []byte { return nil } },
		// There is no need to handle a failure here, because the next call to Guard returns it.
		OnFailure: func(error) {},
	})
	return err
}

// guarded wraps f so that it runs with e.mu held and inside the history's Guard. Any function that
// uses e.state needs this.
func (e *eraser) guarded(f func(*sharedlog.Batch) error) func(*sharedlog.Batch) error {
	return func(b *sharedlog.Batch) error {
		e.mu.Lock()
		defer e.mu.Unlock()
		var err error
		failure := e.history.Guard(func() { err = f(b) })
		return errors.Join(failure, err)
	}
}

// applyBatch applies the entries of a slot to e.state, and counts them.
func (e *eraser) applyBatch(b *sharedlog.Batch) error {
	defer e.history.Throttle()
	return e.guarded(func(b *sharedlog.Batch) error {
		for _, c := range b.Commands {
			_, event, err := decodeCommand(c.Data)
			if err != nil {
				return err
			}
			e.state.Apply(uint32(e.result.Entries), &event)
			e.result.Entries++
		}
		e.history.Applied(0, b, nil)
		return nil
	})(b)
}

// removeHistories deletes all history directories. Their parent directory has a marker file that
// makes backups skip it, and removeHistories keeps that file. If the deletion is interrupted, the
// remaining history files therefore stay out of backups.
func (e *eraser) removeHistories() error {
	root := e.path(checkpoint.DirName)
	entries, err := os.ReadDir(root)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		if err := os.RemoveAll(filepath.Join(root, entry.Name())); err != nil {
			return err
		}
	}
	return errors.Join(disk.SyncDir(root), e.afterStep())
}

// errFoundErasable stops the scan for content to erase at the first match.
var errFoundErasable = errors.New("found content to erase")

// findErasable returns errFoundErasable if a slot has content to erase.
func (e *eraser) findErasable(b *sharedlog.Batch) error {
	for _, c := range b.Commands {
		_, event, err := decodeCommand(c.Data)
		if err != nil {
			return err
		}
		if e.state.CanErase(&event) && !event.Erased {
			return errFoundErasable
		}
	}
	return nil
}

// rewrite copies the old log to the new one, without the content to erase.
func (e *eraser) rewrite(ctx context.Context, oldLog *filelog.Log) error {
	newLog, _, err := filelog.Open(e.path(newLogName), filelog.Options{Lazy: true})
	if err != nil {
		return err
	}
	e.newLog = newLog
	rand.Read(e.pending.Writer[:]) // never fails
	copyBatch := func(b *sharedlog.Batch) error { return e.copyBatch(ctx, b) }
	err = forEachBatch(ctx, oldLog, e.guarded(copyBatch))
	if err == nil {
		err = e.flush(ctx)
	}
	if err == nil { // End with an empty slot, because damage in the last one passes for a crash.
		e.pending.Time++
		err = e.flush(ctx)
	}
	return errors.Join(err, newLog.Close())
}

// forEachBatch calls f for each slot of a log, in order. It stops at the first error.
func forEachBatch(ctx context.Context, log *filelog.Log, f func(*sharedlog.Batch) error) error {
	for slot := log.First(); slot <= log.Tail(); slot++ {
		data, err := log.Get(ctx, slot)
		if err != nil {
			return err
		}
		b, err := sharedlog.DecodeBatch(data)
		if err == nil {
			err = f(b)
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("chat: slot %d: %w", slot, err)
		}
	}
	return nil
}

// decodeCommand returns the entry and the event in a command of a gossip log. For a corrupt event,
// it returns the zero event and no error, so that the caller copies the entry unchanged.
func decodeCommand(command []byte) (gossip.Entry, room.Event, error) {
	entry, err := gossip.ParseEntry(command)
	if err != nil {
		return entry, room.Event{}, err
	}
	event, err := room.DecodeEvent(entry.Data)
	if errors.Is(err, room.ErrCorrupt) {
		err = nil
	}
	return entry, event, err
}

// copyBatch adds the entries of an old slot to the pending slot, without the content to erase. It
// merges small slots, because every slot costs an fsync.
func (e *eraser) copyBatch(ctx context.Context, b *sharedlog.Batch) error {
	// A nonzero b.Ahead records a clock correction that took place at the start of this slot. Such
	// a slot must not be merged into the one before it.
	if e.pendingBytes > e.slotBytes || b.Ahead != 0 {
		if err := e.flush(ctx); err != nil {
			return err
		}
		e.pending.Ahead = b.Ahead
	}
	e.pending.Time = b.Time
	for _, c := range b.Commands {
		entry, event, err := decodeCommand(c.Data)
		if err != nil {
			return err
		}
		if e.state.CanErase(&event) {
			changed := event.Erase()
			if changed {
				entry.Data = event.Encode()
				e.result.Messages++
			}
		}
		data := entry.AppendBinary(nil)
		e.pending.Commands = append(e.pending.Commands, sharedlog.Command{Data: data})
		e.pendingBytes += len(data)
	}
	return nil
}

// flush writes the pending slot to the new log.
func (e *eraser) flush(ctx context.Context) error {
	b := &e.pending
	if b.Time == 0 { // no slot has been copied yet
		return nil
	}
	b.Slot++
	b.N++
	b.Prev = e.lastHash
	data := b.Encode()
	outcome, err := e.newLog.Create(ctx, b.Slot, data)
	if err == nil && outcome != sharedlog.Created {
		err = fmt.Errorf("chat: cannot write slot %d of the new log: %v", b.Slot, outcome)
	}
	e.lastHash = sharedlog.Sum(data)
	e.pendingBytes = 0
	b.Commands = nil
	b.Ahead = 0
	return errors.Join(err, e.afterStep())
}

// swapLogs replaces the old log with the new one. It first removes the snapshot of an earlier
// version, which refers to slots of the old log.
func (e *eraser) swapLogs() error {
	if err := removeOldSnapshot(e.dir); err != nil {
		return err
	}
	steps := []func() error{
		func() error { return disk.SyncDir(e.dir) }, // also makes the new log's name durable
		func() error { return os.Rename(e.path(logName), e.path(oldLogName)) },
		func() error { return disk.SyncDir(e.dir) },
		func() error { return finishErase(e.dir) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
		if err := e.afterStep(); err != nil {
			return err
		}
	}
	return nil
}

// lockDataDir locks a data directory by calling tryLock on it. It does nothing if the directory
// does not exist. Erase holds this lock from start to finish, because the old log's own lock does
// not protect the new log or the swap.
func lockDataDir(dir string, tryLock func(*os.File) error) (unlock func(), err error) {
	f, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	// Other errors are ignored, because some network file systems cannot lock a directory.
	if err := tryLock(f); errors.Is(err, disk.ErrLocked) {
		f.Close()
		return nil, fmt.Errorf("DATA_DIR: another process, such as chat erase, is using %s; "+
			"wait until it has finished", dir)
	}
	return func() { f.Close() }, nil
}

// finishErase completes or rolls back an unfinished Erase in dir. It does nothing if there is none.
// The caller must hold the lock from lockDataDir.
func finishErase(dir string) error {
	log := filepath.Join(dir, logName)
	newLog := filepath.Join(dir, newLogName)
	oldLog := filepath.Join(dir, oldLogName)
	if !exists(log) && exists(oldLog) && exists(newLog) {
		if err := errors.Join(os.Rename(newLog, log), disk.SyncDir(dir)); err != nil {
			return fmt.Errorf("chat: activate the erased log: %w", err)
		}
	}
	if exists(log) && (exists(newLog) || exists(oldLog)) {
		return errors.Join(os.RemoveAll(newLog), os.RemoveAll(oldLog), disk.SyncDir(dir))
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
