package node

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/metrics"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/wait"
	"dongne/full/search/index"
	"dongne/full/search/shard"
)

const (
	maintainEvery = 100 * time.Millisecond
	pollEvery     = 50 * time.Millisecond // how often a shared log is read for other nodes' writes
	countEvery    = time.Second           // how often changed words are recounted
	snapshotEvery = time.Minute
	markEvery     = 10 * time.Second // how often expireHistory records the log's position

	quietPollEvery = 2 * time.Second // replaces pollEvery while there are no requests or new slots

	// historyRetention is how long replaced versions stay searchable, which limits the age of a
	// cursor.
	historyRetention = 5 * time.Minute
	// readyTimeout is how long a new table waits for slow replicas, once at least one replica of
	// every shard is ready.
	readyTimeout      = 10 * time.Second
	oldTableRetention = time.Minute // how long a replaced table stays live, for searches in progress
	maxStartupWait    = time.Minute // how long startup waits for shards to catch up
)

// startLoops starts the background goroutines.
func (n *Node) startLoops(ctx context.Context) {
	wait.Wake(n.maintenanceDue)
	n.loops.Go(func() { wait.Lazily(ctx, maintainEvery, markEvery, n.maintenanceDue, n.maintain) })
	n.loops.Go(func() { wait.Lazily(ctx, countEvery, markEvery, n.recountDue, n.recount) })
	n.runEvery(ctx, snapshotEvery, func(ctx context.Context) { n.attempt(ctx, "snapshot", n.checkpoint) })
	n.runEvery(ctx, markEvery, n.expireHistory)
	if len(n.config.Peers) > 0 {
		// The next round retries after an error.
		n.runEvery(ctx, countEvery, func(ctx context.Context) { n.fetchRemoteWords(ctx) })
	}
	n.log.KeepSnapshots(live.Snapshots{
		Every: snapshotEvery,
		Due:   func(slots uint64, _ bool) bool { return slots > 0 }, // also when the node closes
	})
	n.log.PollAdaptively(pollEvery, quietPollEvery)
	if n.log.Shared() {
		n.loops.Go(func() { n.store.Watch(ctx, n.config.Logger) })
	}
}

// CatchUp reads the newest slots of a shared log if the node has been idle, because an idle node
// polls the log only rarely. Call it before you serve a client's request. See [live.Log.CatchUp].
func (n *Node) CatchUp(ctx context.Context) { n.log.CatchUp(ctx) }

// maintain calls runMaintenance. It schedules another call if runMaintenance fails, or if a table
// is being replaced.
func (n *Node) maintain(ctx context.Context) {
	ok := n.attempt(ctx, "cannot maintain the shards", n.runMaintenance)
	var replacing bool
	n.log.Read(func() { replacing = len(n.state.Tables) > 1 })
	if !ok || replacing {
		wait.Wake(n.maintenanceDue)
	}
}

// recount calls recountIfDue, and schedules another call if the counts are still out of date.
func (n *Node) recount(ctx context.Context) {
	n.attempt(ctx, "cannot count words", n.recountIfDue)
	if n.words.position.Load() != n.position.Load() {
		wait.Wake(n.recountDue)
	}
}

// invalidateCounts makes the node count its words again, although the log has no new slot.
func (n *Node) invalidateCounts() {
	n.words.position.Store(0)
	wait.Wake(n.recountDue)
}

// runEvery starts a goroutine that calls f periodically until ctx is done.
func (n *Node) runEvery(ctx context.Context, every time.Duration, f func(context.Context)) {
	n.loops.Go(func() { wait.Every(ctx, every, f) })
}

// attempt runs a background task and reports whether it succeeded. If the task fails, attempt logs
// the error with the given message. Tasks are retried up to ten times a second, so attempt does not
// log the same error twice in a row.
func (n *Node) attempt(ctx context.Context, message string, f func(context.Context) error) bool {
	err := f(ctx)
	if err == nil {
		n.lastErrors.Delete(message)
	} else if ctx.Err() == nil {
		if previous, _ := n.lastErrors.Swap(message, err.Error()); previous != err.Error() {
			n.config.Logger.Warn(message, "err", err)
		}
	}
	return err == nil
}

// openShards opens the local shards, and waits for the preexisting ones to catch up. A node without
// peers waits for all shards.
func (n *Node) openShards(ctx context.Context) error {
	if err := errors.Join(n.reconcileShards(), n.removeStaleShardDirs()); err != nil {
		return err
	}
	start := n.config.Now()
	for lagging := true; lagging && n.config.Now().Sub(start) < maxStartupWait; {
		if _, err := n.catchUp(ctx); err != nil {
			return err
		}
		if err := n.reconcileShards(); err != nil { // catchUp may have marked some shards to be rebuilt
			return err
		}
		lagging = slices.ContainsFunc(n.shards(), func(local *localShard) bool {
			return (local.preexisting || len(n.config.Peers) == 0) && !local.live.Load()
		})
	}
	// A failure does not stop the startup. If a shard is damaged, its words are counted later,
	// after it is rebuilt.
	n.attempt(ctx, "cannot count words", func(context.Context) error { return n.mergeWordCounts() })
	return nil
}

// runMaintenance reconciles the local shards with the tables, lets them catch up, and advances
// table changes. When nothing is left to do, it compacts the log.
func (n *Node) runMaintenance(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := errors.Join(n.reconcileShards(), n.saveTable()); err != nil {
			return err
		}
		more, err := n.catchUp(ctx)
		if err != nil {
			return err
		}
		if more {
			continue
		}
		if err := n.warmNewShards(); err != nil {
			return err
		}
		var steps []*change
		n.log.Read(func() { steps, _ = n.nextTableSteps(n.state) })
		if len(steps) == 0 { // even an empty proposal would use up a slot
			return n.compact(ctx)
		}
		if _, err := n.propose(ctx, &proposal{control: n.nextTableSteps}); err != nil {
			return err
		}
	}
	return nil
}

// warmNewShards counts the words of new shards before they are searched, which also flushes their
// writes to segments.
func (n *Node) warmNewShards() error {
	for _, local := range n.shards() {
		if local.lexicon.Load() == nil {
			if _, err := n.countShardWords(local); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveTable writes the signed active table to table.json, for clients that do their own routing.
func (n *Node) saveTable() error {
	t := n.activeTable().Table
	if t == n.savedTable {
		return nil
	}
	path := filepath.Join(n.config.Dir, "table.json")
	err := disk.WriteFile(path, mustMarshal(t), disk.Options{Suffix: ".new"})
	if err != nil {
		return err
	}
	n.savedTable = t
	// A generated secret changes with the data directory, for example after a restore.
	if err := t.Verify(n.deriveKey("table")); err != nil && len(n.config.Secret) > 0 {
		n.config.Logger.Warn("the shard table was signed with a different PEER_SECRET; "+
			"set the same secret on all nodes", "table", t.Version, "err", err)
	}
	if unknown := n.unknownNodes(t); len(unknown) > 0 {
		n.config.Logger.Warn("some shards are assigned to nodes that are not in PEERS; "+
			"compute and activate a new plan to reassign them", "nodes", unknown)
	}
	return nil
}

// unknownNodes returns the nodes in a table that are neither this node nor its peers.
func (n *Node) unknownNodes(t *shard.Table) []string {
	var all []string
	for _, s := range t.Shards {
		all = append(all, s.Nodes...)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(node string) bool {
		return node == n.config.Name || n.config.Peers[node] != ""
	})
}

// nextTableSteps returns the table changes that are due: reporting this node as ready, activating a
// ready table, and dropping an old one.
func (n *Node) nextTableSteps(s *state) (steps []*change, err error) {
	since := func(t *table) time.Duration { return n.config.Now().Sub(time.Unix(0, t.Since)) }
	for _, t := range s.Tables {
		switch {
		case t.State == old && since(t) > oldTableRetention:
			steps = append(steps, &change{Drop: true, Version: t.Table.Version})
		case t.State != preparing:
		case n.shouldReportReady(t):
			steps = append(steps, &change{Holds: n.config.Name, Version: t.Table.Version})
		case t.canActivate(since(t) > readyTimeout):
			steps = append(steps, &change{Activate: true, Version: t.Table.Version})
		}
	}
	return steps, nil
}

// shouldReportReady reports whether this node has built all its shards of t, and has not yet
// recorded that in the log.
func (n *Node) shouldReportReady(t *table) bool {
	built := map[string]bool{}
	for _, local := range n.shards() {
		built[local.key] = local.live.Load() && local.lexicon.Load() != nil
	}
	assigned := 0
	for i, s := range t.Table.Shards {
		if slices.Contains(s.Nodes, n.config.Name) {
			assigned++
			if !built[t.keys[i]] {
				return false
			}
		}
	}
	return assigned > 0 && !slices.Contains(t.Ready, n.config.Name)
}

// canActivate reports whether all replicas of every shard are ready. If oneReplicaSuffices is set,
// one ready replica of each shard is enough.
func (t *table) canActivate(oneReplicaSuffices bool) bool {
	for _, s := range t.Table.Shards {
		notReady := slices.DeleteFunc(slices.Clone(s.Nodes), func(node string) bool {
			return slices.Contains(t.Ready, node)
		})
		noneReady := len(notReady) == len(s.Nodes)
		if noneReady || (len(notReady) > 0 && !oneReplicaSuffices) {
			return false
		}
	}
	return true
}

// A positionMark records the log's position at a point in time.
type positionMark struct {
	at       time.Time
	position uint64
}

// expireHistory lets the indexes discard the versions that were replaced more than historyRetention
// ago.
func (n *Node) expireHistory(context.Context) {
	now := n.config.Now()
	n.positionMarks = append(n.positionMarks, positionMark{now, n.position.Load()})
	for len(n.positionMarks) > 1 && now.Sub(n.positionMarks[1].at) > historyRetention {
		n.positionMarks = n.positionMarks[1:]
	}
	if now.Sub(n.positionMarks[0].at) <= historyRetention {
		return
	}
	n.earliest.Store(n.positionMarks[0].position)
	for _, local := range n.shards() {
		local.withIndex(func(x *index.Index) { x.Forget(n.positionMarks[0].position) })
	}
}

// checkpoint makes the shards durable, so that the next startup has fewer slots to replay.
func (n *Node) checkpoint(context.Context) error {
	var errs []error
	for _, local := range n.shards() {
		local.withIndex(func(x *index.Index) {
			_, err := x.Checkpoint()
			errs = append(errs, err)
		})
	}
	return errors.Join(errs...)
}

// withIndex calls f with the shard's index, unless the index is closed.
func (s *localShard) withIndex(f func(*index.Index)) {
	s.indexMu.RLock()
	defer s.indexMu.RUnlock()
	if s.index != nil {
		f(s.index)
	}
}

// Metrics writes the node's metrics in the Prometheus text format.
func (n *Node) Metrics(w io.Writer) {
	shards, live, searches := n.shards(), 0, int64(0)
	for _, local := range shards {
		searches += local.searches.Load()
		if local.live.Load() {
			live++
		}
	}
	metrics.Gauge(w, "search_documents", "Number of listings in all shards.").Sample(n.words.documents())
	metrics.Counter(w, "search_slots_total", "Number of log slots that this node has applied.").
		Sample(n.position.Load() >> slotBits)
	metrics.Gauge(w, "search_shards", "Number of shards that this node holds.").Sample(len(shards))
	metrics.Gauge(w, "search_shards_live", "Number of shards on this node that are up to date.").Sample(live)
	metrics.Counter(w, "search_shard_searches_total",
		"Searches on this node, counted once for each shard that was searched.").Sample(searches)
	n.logs().Metrics(w)
	n.store.Metrics(w)
}
