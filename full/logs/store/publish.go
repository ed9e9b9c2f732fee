package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/bits"
	"slices"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
	"dongne/full/logs/catalog"
	"dongne/full/logs/line"
	"dongne/full/logs/split"
)

const (
	// pollInterval is the time between two calls of poll, which reloads a shared manifest and
	// checks the age of the lines in memory.
	pollInterval = time.Second
	// idlePollInterval replaces pollInterval while needsFrequentPolls is false.
	idlePollInterval = 5 * time.Second

	mergeInterval   = 10 * time.Second // how often merging and retention run
	collectInterval = 5 * time.Minute  // how often unused files are deleted
	purgeInterval   = time.Hour        // how often published lines are purged from the journal's files
	retryPause      = time.Second      // the pause after a failure to publish

	minMergeSplits = 8  // a merge needs this many splits of similar size
	maxMergeSplits = 64 // the most splits in one merge

	// retentionWindows is the number of time windows that a retention period is divided into.
	// Only splits in the same window are merged; see chooseMerge.
	retentionWindows = 8
)

// publishLoop publishes generations, oldest first, until the store is closed.
func (s *Store) publishLoop() {
	for {
		select {
		case <-s.publishDue:
		case <-s.closeCtx.Done():
			return
		}
		for {
			published, err := s.publishOldest(s.closeCtx)
			if err == nil {
				err = s.trimJournal()
			}
			if err != nil && s.closeCtx.Err() == nil {
				s.options.Logger.Error(
					"cannot publish lines or trim the journal; the lines are safe in the journal",
					"error", err)
				wait.Sleep(s.closeCtx, retryPause)
				continue
			}
			if !published || s.closeCtx.Err() != nil {
				break
			}
		}
	}
}

// publishOldest publishes the oldest generation if it is closed and compressed. It reports whether
// it made progress.
func (s *Store) publishOldest(ctx context.Context) (bool, error) {
	s.mu.RLock()
	g := s.generations[0]
	ready := g.closed
	var blocks []*split.Sealed
	for _, block := range g.blocks {
		ready = ready && block.sealed != nil
		blocks = append(blocks, block.sealed)
	}
	m := s.manifest
	s.mu.RUnlock()
	if !ready {
		return false, nil
	}
	blocks, removed, err := s.applyDeletions(ctx, m, blocks)
	if err != nil {
		return false, err
	}
	var splits []catalog.PendingSplit
	if len(blocks) > 0 {
		data, footer := split.Write(blocks)
		splits = []catalog.PendingSplit{newSplit(data, footer, blocks)}
		splits[0].Deletions = m.LastDeletion
	}
	err = s.catalog.Publish(ctx, s.writerName, g.after, g.upto, splits)
	latest := s.catalog.Manifest()
	slotsForgotten := latest.Published[s.writerName] == 0 && latest.Numbers[s.writerName] < g.first
	if errors.Is(err, catalog.ErrOutOfSequence) && slotsForgotten {
		// The manifest was rebuilt, so it no longer records this journal's last published slot.
		// Record that slot again. The caller then retries the generation.
		return true, s.catalog.Adopt(ctx, s.writerName, g.after)
	}
	if err != nil {
		return false, err
	}
	s.installManifest()
	if removed > 0 {
		s.mu.Lock()
		s.lastPublished = nil // Tail must not return the lines that were removed
		s.mu.Unlock()
	}
	s.splitsPublished.Add(int64(len(splits)))
	return true, nil
}

// newSplit describes a new split for the catalog. blocks must not be empty.
func newSplit(data []byte, footer int64, blocks []*split.Sealed) catalog.PendingSplit {
	n := catalog.PendingSplit{Data: data, Split: catalog.Split{Footer: footer, Min: blocks[0].Min, Max: blocks[0].Max}}
	for _, b := range blocks {
		addBlock(&n.Split, &b.Block)
	}
	return n
}

// addBlock adds a block to the description of its split.
func addBlock(s *catalog.Split, b *split.Block) {
	s.Blocks++
	s.Rows += int64(b.Lines)
	s.RawBytes += b.Bytes
	s.Min, s.Max = min(s.Min, b.Min), max(s.Max, b.Max)
}

// currentManifest returns the manifest that queries currently use. installManifest replaces it.
func (s *Store) currentManifest() *catalog.Manifest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.manifest
}

// installManifest switches to the newest manifest and its deletions. Under the same lock, it
// removes the generations that this manifest lists as published, so that a query sees each line
// exactly once.
func (s *Store) installManifest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.catalog.Manifest()
	if m.Version < s.manifest.Version {
		return
	}
	if m.LastDeletion > s.manifest.LastDeletion {
		s.lastPublished = nil // Tail must not return deleted lines from it
		wait.Wake(s.pollDue)
	}
	s.manifest = m
	if !slices.Equal(m.Deletions, s.active.Load().deletions) {
		s.activateDeletions()
	}
	for s.generations[0].closed && s.generations[0].upto <= m.Published[s.writerName] {
		s.lastPublished, s.generations = s.generations[0], s.generations[1:]
	}
	s.notifyChanged()
}

// trimJournal removes the published slots from the journal, if there are any. It first saves the
// slots' line IDs and idempotency keys in a snapshot, so that duplicates are still detected after a
// restart.
func (s *Store) trimJournal() error {
	s.mu.RLock()
	g := s.generations[0]
	upto := g.after
	if g.lines == 0 {
		upto = max(upto, g.upto) // the generation's slots have no new lines, so they can be trimmed too
	}
	if upto < s.journal.First() {
		s.mu.RUnlock()
		return nil
	}
	snapshot := sharedlog.Snapshot{
		Position: sharedlog.Position{Slot: upto},
		State:    s.dedup.encodeState(g.first),
	}
	s.mu.RUnlock()
	if err := s.journal.SaveSnapshot(context.Background(), upto, snapshot.Encode()); err != nil {
		return err
	}
	return s.journal.Trim(upto + 1)
}

// maintain merges splits and removes old data until the store is closed.
func (s *Store) maintain() {
	started := time.Now()
	lastMerge, lastCollect, lastPurge := started, started, started
	wait.Wake(s.pollDue)
	wait.Lazily(s.closeCtx, pollInterval, idlePollInterval, s.pollDue, func(ctx context.Context) {
		if s.needsFrequentPolls() {
			wait.Wake(s.pollDue)
		}
		s.advanceRetention()
		now := time.Now()
		err := s.poll(ctx)
		if now.Sub(lastMerge) > mergeInterval {
			_, mergeErr := s.mergeOnce(ctx, minMergeSplits)
			err = errors.Join(err, mergeErr, s.retain(ctx))
			lastMerge = now
		}
		if now.Sub(lastCollect) > collectInterval {
			_, collectErr := s.catalog.Collect(ctx)
			err = errors.Join(err, collectErr)
			lastCollect = now
		}
		if now.Sub(lastPurge) > purgeInterval {
			err = errors.Join(err, s.journal.Purge())
			lastPurge = now
		}
		if err != nil && ctx.Err() == nil {
			s.options.Logger.Warn("storage maintenance failed", "error", err)
		}
	})
}

// needsFrequentPolls reports whether poll may have work to do before idlePollInterval has passed.
func (s *Store) needsFrequentPolls() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.options.Remote ||
		s.options.PublishAfter <= idlePollInterval ||
		s.isOverdue(s.currentGeneration(), s.options.Now().Add(idlePollInterval).UnixNano())
}

// poll loads the changes that other processes made to the manifest. It also starts publishing the
// lines in memory if they have waited long enough, or if one of them might match a new deletion.
func (s *Store) poll(ctx context.Context) (err error) {
	if s.options.Remote {
		_, err = s.catalog.Refresh(ctx)
		s.installManifest()
	}
	s.mu.RLock()
	g := s.currentGeneration()
	due := len(s.generations) == 1 && g.lines > 0 &&
		(s.isOverdue(g, s.options.Now().UnixNano()) || g.startTime < s.recheckUntil)
	s.mu.RUnlock()
	if due {
		s.submit(&request{}) // a request to publish; if the store is busy, the next poll tries again
	}
	return err
}

// Compact publishes the lines in memory, and then merges small splits until no more can be merged.
func (s *Store) Compact(ctx context.Context) error {
	if err := s.publishAll(ctx); err != nil {
		return err
	}
	for {
		if merged, err := s.mergeOnce(ctx, 2); !merged || err != nil {
			return err
		}
	}
}

// publishAll publishes the lines in memory, and waits until they are published.
func (s *Store) publishAll(ctx context.Context) error {
	if _, err := s.submit(&request{}); err != nil {
		return err
	}
	s.mu.RLock()
	upto := s.currentGeneration().after // do not wait for lines that arrive later
	s.mu.RUnlock()
	for {
		s.mu.RLock()
		changed, published := s.changed, s.generations[0].after >= upto
		s.mu.RUnlock()
		if published {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-s.closeCtx.Done():
			return ErrStopped
		}
	}
}

// mergeOnce merges one group of at least minSplits splits of similar size, and reports whether it
// found such a group. It is not an error if another process merges those splits first.
func (s *Store) mergeOnce(ctx context.Context, minSplits int) (bool, error) {
	return s.rewrite(ctx, split.Merge, func(intact []catalog.Split) []catalog.Split {
		now := time.Unix(0, s.retentionTime.Load())
		return chooseMerge(intact, s.options.PublishBytes, s.options.Retention, now, minSplits)
	})
}

// fixFutureTimes rewrites the splits that contain lines dated in the future. Earlier versions of
// the service published such lines, which would otherwise sort as the newest lines forever.
func (s *Store) fixFutureTimes(ctx context.Context) error {
	for {
		// This process's clock may be behind, so use the time in the manifest if that is later.
		now := max(s.options.Now().UnixNano(), s.currentManifest().Mark.At)
		redate := func(ctx context.Context, files [][]byte) ([]byte, int64, []*split.Sealed, error) {
			return split.Redate(ctx, files[0], now)
		}
		again, err := s.rewrite(ctx, redate, func(intact []catalog.Split) []catalog.Split {
			futureSplits := slices.DeleteFunc(intact, func(o catalog.Split) bool {
				return !line.IsTooFarAhead(o.Max, now)
			})
			return futureSplits[:min(1, len(futureSplits))]
		})
		if !again || err != nil {
			return err
		}
	}
}

// rewriteFunc builds one split from the contents of one or more splits. [split.Merge] is an
// example.
type rewriteFunc func(
	ctx context.Context, files [][]byte,
) (data []byte, footer int64, blocks []*split.Sealed, err error)

// rewrite replaces some splits with a new one. The function choose selects them from all undamaged
// splits, and the function write builds their replacement. rewrite returns true if the caller
// should look for more work, because the splits have changed or one of them turned out to be
// damaged.
func (s *Store) rewrite(
	ctx context.Context, write rewriteFunc, choose func(intact []catalog.Split) []catalog.Split,
) (bool, error) {
	s.merging.Lock()
	defer s.merging.Unlock()
	splits := s.currentManifest().Splits
	intact := slices.DeleteFunc(slices.Clone(splits), func(o catalog.Split) bool { return s.damaged[o.ID] })
	old := choose(intact)
	if len(old) == 0 {
		return false, nil
	}
	var ids []string
	var files [][]byte
	for _, info := range old {
		data, err := s.catalog.Read(ctx, info.ID, 0, -1)
		if err == nil {
			err = split.Verify(data)
		}
		if isDamage(err) {
			s.damaged[info.ID] = true // searches report it, and later merges skip it
			s.options.Logger.Error("a split is damaged", "split", info.ID, "error", err)
			return true, nil
		}
		if err != nil {
			return false, err
		}
		ids = append(ids, info.ID)
		files = append(files, data)
	}
	data, footer, blocks, err := write(ctx, files)
	if err != nil {
		return false, err
	}
	var written []catalog.PendingSplit
	if len(blocks) > 0 {
		written = []catalog.PendingSplit{newSplit(data, footer, blocks)}
		// A deletion counts as applied to the new split only if it was applied to all of the old
		// splits.
		leastClean := slices.MinFunc(old, func(a, b catalog.Split) int {
			return cmp.Compare(a.Deletions, b.Deletions)
		})
		written[0].Deletions = leastClean.Deletions
	}
	err = s.catalog.Replace(ctx, ids, written)
	s.installManifest()
	if errors.Is(err, catalog.ErrGone) {
		return true, nil
	}
	if err == nil && len(old) > 1 {
		s.splitsMerged.Add(int64(len(old)))
	}
	return true, err
}

// chooseByID returns a function for rewrite that chooses one split.
func chooseByID(id string) func([]catalog.Split) []catalog.Split {
	return func(intact []catalog.Split) []catalog.Split {
		return slices.DeleteFunc(intact, func(o catalog.Split) bool { return o.ID != id })
	}
}

// chooseMerge returns splits to merge, or nil. The chosen splits are adjacent in time, their sizes
// are within a factor of 8, and their total size is not much more than targetBytes. Compact passes
// a minSplits of 2, and in that case the sizes need not be similar.
//
// With retention, the newest lines of the splits must also be in the same time window. The window's
// length is the next retention age that the lines will reach, divided by retentionWindows. This is
// needed because a line is kept as long as the newest line of its split, so an old line would never
// expire if it were merged with new lines again and again.
func chooseMerge(
	splits []catalog.Split, targetBytes int64, retention Retention, now time.Time, minSplits int,
) []catalog.Split {
	// Only splits in the same tier are merged. A tier is a size class and a time window.
	type tier struct{ sizeClass, windowLength, window int64 }
	tiers := map[tier][]catalog.Split{}
	for _, split := range splits {
		if split.RawBytes >= targetBytes/2 {
			continue
		}
		var t tier
		if minSplits > 2 {
			// Each size class spans three bits of the size, which is a factor of 8.
			t.sizeClass = int64(bits.Len64(uint64(split.RawBytes)) / 3)
		}
		t.windowLength = int64(retention.nextAge(split.Max, now.UnixNano()) / retentionWindows)
		if t.windowLength > 0 {
			t.window = split.Max / t.windowLength
		}
		tiers[t] = append(tiers[t], split)
	}
	order := func(a, b tier) int {
		return cmp.Or(cmp.Compare(a.sizeClass, b.sizeClass), cmp.Compare(a.windowLength, b.windowLength),
			cmp.Compare(a.window, b.window))
	}
	for _, t := range slices.SortedFunc(maps.Keys(tiers), order) {
		candidates := tiers[t]
		slices.SortFunc(candidates, func(a, b catalog.Split) int { return cmp.Compare(a.Min, b.Min) })
		// Take at least two splits, and then as many more as fit in targetBytes.
		n, bytes := 0, int64(0)
		for n < min(len(candidates), maxMergeSplits) &&
			(n < 2 || bytes+candidates[n].RawBytes <= targetBytes) {
			bytes += candidates[n].RawBytes
			n++
		}
		reachedTarget := n >= 2 && n < len(candidates) && n < maxMergeSplits
		if n >= minSplits || reachedTarget {
			return candidates[:n]
		}
	}
	return nil
}

// Retain deletes the lines that exceed the retention limits for age or size, and the lines that
// deletions match. It is an operator's request, so it trusts the clock even after a jump.
func (s *Store) Retain(ctx context.Context) error {
	s.retentionTime.Store(s.options.Now().UnixNano())
	return s.retain(ctx)
}

func (s *Store) retain(ctx context.Context) error {
	if err := s.fixFutureTimes(ctx); err != nil {
		return err
	}
	return errors.Join(s.dropSplits(ctx), s.cleanSplits(ctx))
}

// dropSplits removes entire splits. It removes a split if all of its lines have expired, or if
// newer splits already fill RetentionBytes. The split that crosses that limit stays, because it may
// hold nearly all of the newest lines. dropSplits runs before cleanSplits rewrites any split,
// because removing a split works even if the disk is full.
func (s *Store) dropSplits(ctx context.Context) error {
	var errs []error
	limit, newerBytes := s.options.RetentionBytes, int64(0)
	for _, info := range newestFirst(s.currentManifest().Splits) {
		expiredRules, expired := s.options.Retention.expiredFilter(info.Max, s.retentionTime.Load())
		if limit > 0 && newerBytes >= limit {
			errs = append(errs, s.removeSplit(ctx, &info, "RETENTION_BYTES"))
		} else if expiredRules > 0 && expiredRules == len(s.options.Retention) {
			errs = append(errs, s.dropExpired(ctx, &info, expired))
		}
		newerBytes += info.Bytes
	}
	return errors.Join(errs...)
}

// dropExpired removes a split if every line in it has expired. Otherwise it leaves the split for
// cleanSplits to rewrite. It also removes a damaged split, whose lines cannot be checked. That is
// safe because the caller has found that the split's time range has expired.
func (s *Store) dropExpired(ctx context.Context, info *catalog.Split, expired split.Filter) error {
	allExpired, err := s.hasOnlyDiscarded(ctx, info, []split.Filter{expired})
	if allExpired || isDamage(err) {
		return s.removeSplit(ctx, info, "RETENTION")
	}
	return err
}

// isDamage reports whether an error in reading a split means that it is damaged or missing.
func isDamage(err error) bool {
	return errors.Is(err, split.ErrDamaged) || errors.Is(err, bucket.ErrAbsent) ||
		errors.Is(err, bucket.ErrShort)
}

// removeSplit takes a split out of the manifest. It logs the removal, along with the name of the
// setting that required it.
func (s *Store) removeSplit(ctx context.Context, info *catalog.Split, setting string) error {
	err := s.catalog.Drop(ctx, info.ID)
	s.installManifest()
	if errors.Is(err, catalog.ErrGone) {
		return nil // another process has merged or removed it
	}
	if err == nil {
		s.splitsRemoved.Add(1)
		s.options.Logger.Info("retention deleted a split", "setting", setting, "split", info.ID,
			"lines", info.Rows, "from", time.Unix(0, info.Min), "to", time.Unix(0, info.Max))
	}
	return err
}

// newestFirst returns a copy of splits, sorted by the time of their newest line.
func newestFirst(splits []catalog.Split) []catalog.Split {
	return slices.SortedFunc(slices.Values(splits), func(a, b catalog.Split) int {
		return cmp.Compare(b.Max, a.Max)
	})
}
