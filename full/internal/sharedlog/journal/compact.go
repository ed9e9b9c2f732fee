package journal

import (
	"context"
	"sync"
	"time"

	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

const (
	// minCompactBytes is the least amount of new entries that triggers a snapshot because of their
	// size. The new entries must also be at least half as large as the last snapshot. The machine
	// keeps both in memory, so together with the state it needs about 2.5 times the state's size.
	minCompactBytes = 256 << 10

	compactCheckInterval = time.Second
	compactRetryInterval = time.Minute

	// readListTimeout limits how long a snapshot waits for the list of releases. If the store is
	// down, the shutdown is delayed by this much.
	readListTimeout = 2 * time.Second
)

// A compactor decides when to save a snapshot, and removes the entries before it.
type compactor[C, R any] struct {
	journal      *Journal[C, R]
	files        *filelog.Log // nil in a shared store
	compactAfter time.Duration
	retryAt      time.Time // not zero while a snapshot that was due has not been saved
	warned       bool      // the log has the warning that the release is outdated
}

// startCompacting compacts a journal in the background. Call stop before closing the journal.
func startCompacting[C, R any](j *Journal[C, R], compactAfter time.Duration) (stop func()) {
	c := &compactor[C, R]{journal: j, compactAfter: compactAfter}
	c.files, _ = j.engine.(*filelog.Log)
	j.KeepSnapshots(live.Snapshots{
		Every: min(compactCheckInterval, compactAfter),
		Due:   c.prepareIfDue,
		Trim:  true,
		Saved: c.onSaved,
	})

	// A shared store distributes the snapshots and trims the log itself.
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { j.store.Watch(ctx, j.machine.logger) })
	return func() {
		cancel()
		watching.Wait()
	}
}

// prepareIfDue reports whether to save a snapshot now. If so, it also starts a new segment file.
// The argument slots is the number of slots written since the last snapshot.
func (c *compactor[C, R]) prepareIfDue(slots uint64, closing bool) bool {
	nothingToCompact := slots == 0 && !c.hasOldEntries()
	if nothingToCompact || c.journal.blockedErr() != nil {
		return false
	}
	m := c.journal.machine
	isLarge := m.bytesSinceBase.Load() >= max(minCompactBytes, m.baseBytes.Load()/2)
	isOld := time.Since(time.Unix(0, m.firstCommandTime.Load())) >= c.compactAfter
	due := isLarge || isOld
	if !c.retryAt.IsZero() {
		due = time.Now().After(c.retryAt)
	}
	if !due && !closing {
		return false
	}
	retrying := !c.retryAt.IsZero()
	c.retryAt = time.Now().Add(compactRetryInterval)
	if !c.keepsAllFields() {
		if isLarge {
			// No snapshot is saved, but this call frees the applied entries in memory.
			m.withholdsSnapshot.Store(true)
			c.journal.Snapshot(context.Background())
			m.withholdsSnapshot.Store(false)
		}
		return false
	}
	if retrying && !closing {
		return true // a new segment for every failed attempt would fill the disk
	}
	if err := c.startSegment(); err != nil {
		m.logger.Warn("old journal entries stay on disk until the next compaction", "error", err)
	}
	return true
}

// keepsAllFields reports whether a snapshot from this release would preserve every stored value. It
// returns false if the store does not respond.
func (c *compactor[C, R]) keepsAllFields() bool {
	r := c.journal.machine.codec.release
	ctx, cancel := context.WithTimeout(context.Background(), readListTimeout)
	defer cancel()
	err := r.readList(ctx)
	if r.isOutdated() && !c.warned {
		c.warned = true
		r.warnOutdated()
	}
	return err == nil && !r.isOutdated()
}

func (c *compactor[C, R]) onSaved(uint64) error {
	c.retryAt = time.Time{}
	return nil
}

// startSegment starts a new segment file, and writes a filler to it, which is a slot without any
// effect. Trimming deletes only entire files, and keeps the file that contains the snapshot's slot.
// The filler becomes that slot, so that all files with real entries can be deleted. Without the
// filler, the newest entries of an idle service would stay on disk forever.
func (c *compactor[C, R]) startSegment() error {
	if c.files == nil {
		return nil
	}
	if err := c.files.Rotate(); err != nil {
		return err
	}
	if err := c.journal.Update(func() { c.journal.machine.wantsFiller = true }); err != nil {
		return err
	}
	return c.journal.Fresh(context.Background()) // returns after the filler has been written
}

// hasOldEntries reports whether the files hold more than one slot. A complete compaction leaves
// only the filler slot. More slots remain if a change or a crash interrupted the compaction.
func (c *compactor[C, R]) hasOldEntries() bool {
	return c.files != nil && c.files.FirstOnDisk() < c.files.Tail()
}
