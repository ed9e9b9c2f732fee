package node

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"time"

	"dongne/internal/disk"
	"dongne/internal/metrics"
	"dongne/internal/sharedlog/live"
	"dongne/internal/wait"
	"dongne/search/index"
	"dongne/search/shard"
)

const (
	maintainEvery = 100 * time.Millisecond
	pollEvery     = 50 * time.Millisecond // for what other nodes have written
	countEvery    = time.Second           // words of the collection, if there is news
	snapshotEvery = time.Minute
	markEvery     = 10 * time.Second

	quietPollEvery = 2 * time.Second // while the node has no requests and no new slots

	historyRetention  = 5 * time.Minute  // how documents were: as old as a cursor may get
	readyTimeout      = 10 * time.Second // a table waits for nodes that do not say that they are ready, if the others have all shards
	oldTableRetention = time.Minute      // a table that was replaced stays live, for searches under way
	maxStartupWait    = time.Minute      // a start waits for shards to catch up
)

// startLoops starts what happens in the background.
func (n *Node) startLoops(ctx context.Context) {
	wait.Wake(n.maintenanceDue)
	n.loops.Go(func() { wait.Lazily(ctx, maintainEvery, markEvery, n.maintenanceDue, n.maintain) })
	n.loops.Go(func() { wait.Lazily(ctx, countEvery, markEvery, n.recountDue, n.recount) })
	n.runEvery(ctx, snapshotEvery, func(ctx context.Context) { n.attempt(ctx, "snapshot", n.checkpoint) })
	n.runEvery(ctx, markEvery, n.expireHistory)
	if len(n.config.Peers) > 0 {
		n.runEvery(ctx, countEvery, func(ctx context.Context) { n.fetchRemoteWords(ctx) }) // who does not answer is asked again; coverage tells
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

// CatchUp reads a shared log if it was quiet, and therefore polled rarely. Call it before you use
// the node for a client. See [live.Log.CatchUp].
func (n *Node) CatchUp(ctx context.Context) { n.log.CatchUp(ctx) }

// maintain calls tend, and schedules another call if that fails or a table is being replaced.
func (n *Node) maintain(ctx context.Context) {
	ok := n.attempt(ctx, "cannot maintain the shards", n.runMaintenance)
	var replacing bool
	n.log.Read(func() { replacing = len(n.state.Tables) > 1 })
	if !ok || replacing {
		wait.Wake(n.maintenanceDue)
	}
}

// recount calls count, and schedules another call if the counts are still out of date.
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

// runEvery calls f every so often until ctx ends.
func (n *Node) runEvery(ctx context.Context, every time.Duration, f func(context.Context)) {
	n.loops.Go(func() { wait.Every(ctx, every, f) })
}

// attempt does what will be tried again anyway, perhaps ten times a second: what fails in the same way as before is not told again.
// It reports whether f succeeded.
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

// openShards opens the shards, and waits until those that were there before have caught up.
func (n *Node) openShards(ctx context.Context) error {
	if err := errors.Join(n.reconcileShards(), n.removeStaleShardDirs()); err != nil {
		return err
	}
	for start, lagging := n.config.Now(), true; lagging && n.config.Now().Sub(start) < maxStartupWait; {
		if _, err := n.catchUp(ctx); err != nil {
			return err
		}
		if err := n.reconcileShards(); err != nil { // some may have to begin anew
			return err
		}
		lagging = slices.ContainsFunc(n.shards(), func(h *localShard) bool { return (h.preexisting || len(n.config.Peers) == 0) && !h.live.Load() })
	}
	// The words of a damaged shard are counted later, after it is rebuilt.
	n.attempt(ctx, "cannot count words", func(context.Context) error { return n.mergeWordCounts() })
	return nil
}

// runMaintenance brings what is here in line with the tables, and the tables forward, until there is nothing to do.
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
		if len(steps) == 0 { // a request that needs nothing would still cost a shared log a slot
			return n.compact(ctx)
		}
		if _, err := n.propose(ctx, &proposal{control: n.nextTableSteps}); err != nil {
			return err
		}
	}
	return nil
}

// warmNewShards counts the words of shards that are new, before anybody searches them: then all their documents are in segments.
func (n *Node) warmNewShards() error {
	for _, h := range n.shards() {
		if h.lexicon.Load() == nil {
			if _, err := n.countShardWords(h); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveTable writes the table in force to a file, signed, for whoever routes writes or searches by himself.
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
	if err := t.Verify(n.deriveKey("table")); err != nil {
		n.config.Logger.Warn("the shard table was signed with a different PEER_SECRET; "+
			"set the same secret on all nodes", "table", t.Version, "err", err)
	}
	if unknown := n.unknownNodes(t); len(unknown) > 0 {
		n.config.Logger.Warn("some shards are assigned to nodes that are not in PEERS; "+
			"compute and activate a new plan to reassign them", "nodes", unknown)
	}
	return nil
}

// unknownNodes returns the nodes of a table that are neither this one nor its peers.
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

// nextTableSteps returns the steps that tables can take: this node says that it is ready, a table that is ready takes over, an old one
// goes.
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

// shouldReportReady: this node has all that a table gives it, which the log does not know yet.
func (n *Node) shouldReportReady(t *table) bool {
	live := map[string]bool{}
	for _, h := range n.shards() {
		live[h.key] = h.live.Load() && h.lexicon.Load() != nil
	}
	assigned := 0
	for i, s := range t.Table.Shards {
		if slices.Contains(s.Nodes, n.config.Name) {
			if assigned++; !live[t.keys[i]] {
				return false
			}
		}
	}
	return assigned > 0 && !slices.Contains(t.Ready, n.config.Name)
}

// canActivate: all nodes of a table are ready; or, if that is enough, one of each shard is.
func (t *table) canActivate(oneReplicaSuffices bool) bool {
	for _, s := range t.Table.Shards {
		missing := slices.DeleteFunc(slices.Clone(s.Nodes), func(node string) bool { return slices.Contains(t.Ready, node) })
		if len(missing) == len(s.Nodes) || len(missing) > 0 && !oneReplicaSuffices {
			return false
		}
	}
	return true
}

// positionMark is where the log stood at some time.
type positionMark struct {
	at       time.Time
	position uint64
}

// expireHistory lets the indexes forget what nobody may ask for any more.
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
	for _, h := range n.shards() {
		h.withIndex(func(x *index.Index) { x.Forget(n.positionMarks[0].position) })
	}
}

// checkpoint makes the shards durable, so that the next start has few slots to read.
func (n *Node) checkpoint(context.Context) error {
	var errs []error
	for _, h := range n.shards() {
		h.withIndex(func(x *index.Index) {
			_, err := x.Checkpoint()
			errs = append(errs, err)
		})
	}
	return errors.Join(errs...)
}

// withIndex calls f with the index of the shard, unless that is closed.
func (h *localShard) withIndex(f func(*index.Index)) {
	h.indexMu.RLock()
	defer h.indexMu.RUnlock()
	if h.index != nil {
		f(h.index)
	}
}

// Metrics writes what the node holds as Prometheus text.
func (n *Node) Metrics(w io.Writer) {
	shards, live, searches := n.shards(), 0, int64(0)
	for _, h := range shards {
		searches += h.searches.Load()
		if h.live.Load() {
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
