package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/chatlayout"
	"dongne/full/internal/gossip"
	"dongne/full/internal/metrics"
	"dongne/full/internal/peer"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/wire"
)

const (
	// MaxShards is the maximum number of shared logs. Every stream position lists all of them.
	MaxShards = chatlayout.MaxShards
	// writeTimeout is the default for Config.StoreTimeout, and also limits the last writes in
	// Close. Before a write, Node.CatchUp can wait for up to half a second, so a request fails
	// within 3 seconds in total.
	writeTimeout = 2500 * time.Millisecond
	// refreshTimeout is how long Node.Refresh waits for the store.
	refreshTimeout = time.Second
	// pollInterval is how often a node checks for other nodes' writes. Nodes also notify each other
	// of new slots with a hint message, but a hint can get lost.
	pollInterval = 200 * time.Millisecond
	// quietPollInterval replaces pollInterval while the node has no requests, no streams and no new
	// slots.
	quietPollInterval = 2 * time.Second
)

// ErrStoreUnavailable means that a shared log did not respond in time. It is returned together with
// a [*sharedlog.Error], which reports whether the write took effect.
var ErrStoreUnavailable = errors.New("the shared store is unavailable")

// A shardedLog is an eventLog that consists of shared logs. Each command is an event. Each shard is
// an origin, and its nth command has sequence number n on every node.
//
// Each shard has a clock that has observed all earlier IDs in the shard. The clock generates an
// event's ID from the time of the event's slot. IDs are therefore in the same order as the log, and
// so is each room's history.
type shardedLog struct {
	node         *Node
	shared       *SharedLogs
	shards       []*shard
	spread       atomic.Uint64 // a counter that distributes the events that can go to any shard
	failedWrites atomic.Int64  // writes that failed with ErrStoreUnavailable
}

// A shard is one shared log, and the state machine that package live runs for it.
type shard struct {
	progress
	node            *Node
	origin          gossip.Origin
	live            *live.Log[*request, result]
	writer          sharedlog.Writer // identifies the slots that this process writes
	appliedCommands uint64           // used only by the log's goroutine
	lastSlot        atomic.Uint64    // the last applied slot
	refreshFailed   atomic.Bool      // the last refresh did not reach the store
}

// openShardedLog applies all entries of the shared logs to the node.
func openShardedLog(ctx context.Context, n *Node, shared *SharedLogs) (eventLog, error) {
	if count := len(shared.Engines); count < 1 || count > MaxShards {
		return nil, fmt.Errorf("chat: got %d shared logs, want 1 to %d", count, MaxShards)
	}
	s := &shardedLog{node: n, shared: shared}
	if err := s.open(ctx); err != nil {
		return nil, errors.Join(err, s.close())
	}
	n.shards = s.shards
	return s, nil
}

// open loads the checkpoint, and then reads the imported log and the shards to their ends.
func (s *shardedLog) open(ctx context.Context) error {
	n, shared := s.node, s.shared
	layout := chatlayout.Shards{Count: len(shared.Engines), Incarnation: shared.Incarnation}
	for i := range shared.Engines {
		sh := &shard{progress: progress{ids: room.NewShardClock(i)}, node: n, origin: layout.Origin(i)}
		rand.Read(sh.writer[:]) // never fails
		s.shards = append(s.shards, sh)
		n.progress = append(n.progress, &sh.progress)
	}
	engines := slices.Clone(shared.Engines)
	imported := &importedLog{progress: progress{ids: new(room.Clock)}, node: n}
	if shared.imported != nil {
		engines = append(engines, shared.imported)
		n.progress = append(n.progress, &imported.progress)
	}
	if err := n.openCheckpoint(ctx, "shards "+layout.String(), engines); err != nil {
		return err
	}
	if shared.imported != nil {
		if err := imported.applyAll(ctx, shared.imported, shared.importedSlots); err != nil {
			return fmt.Errorf("chat: read the imported log: %w", err)
		}
	}
	for i, sh := range s.shards {
		sh.ids.Observe(imported.latest) // new events must sort after the imported ones
		if err := sh.open(ctx, engines[i]); err != nil {
			return fmt.Errorf("chat: read shared log %d: %w", i, err)
		}
	}
	return nil
}

// open applies the slots that follow the checkpoint, and starts the shard's goroutine.
func (sh *shard) open(ctx context.Context, engine live.Engine) error {
	n := sh.node
	from := n.checkpoint.Position(sh.number)
	sh.appliedCommands = n.journal.have[sh.origin]
	sh.lastSlot.Store(from.Slot)
	var err error
	sh.live, err = live.Open(ctx, engine, sh, live.Options{
		Name:   chatlayout.ShardLog(sh.number),
		Now:    n.config.Now,
		Writer: sh.writer,
		Resume: from,
		Logger: n.config.Logger,
	})
	if err != nil {
		return err
	}
	n.config.Logger.Info("shared log opened",
		"shard", sh.number, "slots", sh.lastSlot.Load(), "entries", sh.appliedCommands)
	return nil
}

func (s *shardedLog) start(ctx context.Context) {
	for _, sh := range s.shards {
		sh.live.PollAdaptively(pollInterval, quietPollInterval)
	}
	s.node.loops.Go(func() { s.node.store.Watch(ctx, s.node.config.Logger) })
}

func (s *shardedLog) write(ctx context.Context, req *request) (room.Result, error) {
	spread := s.spread.Add(1)
	sh := s.shards[req.event.Shard(req.key, spread, len(s.shards))]
	writeCtx, cancel := context.WithTimeout(ctx, cmp.Or(s.node.config.StoreTimeout, writeTimeout))
	defer cancel()
	res, err := sh.live.Propose(writeCtx, req)
	if err == nil {
		return res.Result, res.err
	}
	if ctx.Err() != nil || isLogError(err) {
		return room.Result{}, err
	}
	s.failedWrites.Add(1)
	return room.Result{}, fmt.Errorf("%w: %w", ErrStoreUnavailable, err)
}

func (s *shardedLog) refresh(ctx context.Context, e *room.Event) error {
	// Shard uses its first two arguments only for an event that creates a room. Such events are
	// never passed to refresh, so the arguments can be empty.
	sh := s.shards[e.Shard("", 0, len(s.shards))]
	readCtx, cancel := context.WithTimeout(ctx, cmp.Or(s.node.config.StoreTimeout, writeTimeout))
	defer cancel()
	err := sh.live.Fresh(readCtx)
	if err == nil || ctx.Err() != nil || isLogError(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrStoreUnavailable, err)
}

// refresh implements Node.Refresh for one shard. After a failure, it fails without waiting until a
// poll succeeds, so that an outage of the store does not slow down every read.
func (sh *shard) refresh(ctx context.Context) error {
	if sh.refreshFailed.Load() && sh.live.Stats().Behind >= refreshTimeout {
		return fmt.Errorf("%w: %w", ErrStoreUnavailable, notApplied(context.DeadlineExceeded))
	}
	readCtx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	err := sh.live.Fresh(readCtx)
	if ctx.Err() != nil || isLogError(err) {
		return err
	}
	sh.refreshFailed.Store(err != nil)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStoreUnavailable, err)
	}
	return nil
}

// isLogError reports whether an error is caused by the request or by the state of the log, rather
// than by an unreachable store.
func isLogError(err error) bool {
	return errors.Is(err, sharedlog.ErrFull) ||
		errors.Is(err, sharedlog.ErrBusy) ||
		errors.Is(err, sharedlog.ErrClosed) ||
		errors.Is(err, sharedlog.ErrStopped) ||
		errors.Is(err, sharedlog.ErrTooLarge)
}

func (s *shardedLog) seenVector() string { return "" }

func (s *shardedLog) shardCount() int { return len(s.shards) }

func (s *shardedLog) mayLag(o gossip.Origin) bool {
	return slices.ContainsFunc(s.shards, func(sh *shard) bool { return sh.origin == o })
}

// hint returns a message with the last slot that this node has applied in each shard.
func (s *shardedLog) hint() []byte {
	b := []byte{kindHint}
	for _, sh := range s.shards {
		b = binary.AppendUvarint(b, sh.lastSlot.Load())
	}
	return b
}

// receive handles a hint by polling the shards in which the sender is ahead of this node.
func (s *shardedLog) receive(_ context.Context, _ string, kind byte, body []byte) error {
	if kind != kindHint {
		return fmt.Errorf("%w: unexpected kind %q for a node with a shared store; "+
			"all nodes must use the same STORE", peer.ErrMessage, kind)
	}
	r := wire.NewReader(body)
	slots := make([]uint64, len(s.shards))
	for i := range slots {
		slots[i] = r.Uvarint()
	}
	if err := r.Close(); err != nil {
		return fmt.Errorf("%w: want a hint for %d shared logs: %v", peer.ErrMessage, len(slots), err)
	}
	for i, sh := range s.shards {
		if slots[i] > sh.lastSlot.Load() {
			sh.live.Poll()
		}
	}
	return nil
}

func (s *shardedLog) writeMetrics(w io.Writer) {
	var slots uint64
	for _, sh := range s.shards {
		slots += sh.lastSlot.Load()
	}
	metrics.Gauge(w, "chat_shared_log_slots", "Slots applied from all shared logs.").Sample(slots)
	metrics.Counter(w, "chat_shared_log_failures_total",
		"Writes that the store did not complete in time.").Sample(s.failedWrites.Load())
	s.node.store.Metrics(w)
}

func (s *shardedLog) stats() store.Logs {
	logs := store.Logs{}
	for i, sh := range s.shards {
		logs[chatlayout.ShardLog(i)] = sh.live.Stats()
	}
	return logs
}

// ready returns nil, because openShardedLog has already read every log to its end.
func (s *shardedLog) ready() error { return nil }

func (s *shardedLog) close() error {
	var logs []io.Closer
	for _, sh := range s.shards {
		if sh.live != nil {
			logs = append(logs, sh.live)
		}
	}
	err := live.CloseAll(logs...)
	if s.node.checkpoint != nil {
		err = errors.Join(err, s.node.checkpoint.Close())
	}
	return errors.Join(err, live.CloseAll(s.shared.opened...))
}

// Prepare validates requests against the state before the given slot, and returns the commands for
// the accepted ones.
func (sh *shard) Prepare(at sharedlog.Position, requests []*request) []sharedlog.Prepared[result] {
	sh.node.mu.RLock()
	defer sh.node.mu.RUnlock()
	outcomes := make([]sharedlog.Prepared[result], len(requests))
	batch := newBatchState(time.Unix(0, sh.liveClock.TimeOfDay(at.Time)), sh.ids)
	sh.prepared = sh.prepared[:0]
	for i, req := range requests {
		e, outcome := sh.node.acceptGuarded(req, batch)
		if e != nil {
			outcome.Commands = [][]byte{e.Encode()}
			sh.prepared = append(sh.prepared, e)
		}
		outcomes[i] = outcome
	}
	return outcomes
}

// Abandon discards the prepared events after another node has won the slot or the write has failed.
func (sh *shard) Abandon() { sh.prepared = sh.prepared[:0] }

// Apply applies a slot from any node. If this node wrote the slot, it sends a hint to its peers.
func (sh *shard) Apply(b *sharedlog.Batch) []result {
	b.Unreadable = sh.decodeEvents(b)
	if b.Unreadable != nil {
		return nil
	}
	results := sh.node.applyBatch(&sh.progress, b, func(command []byte) (entryID, []byte) {
		sh.appliedCommands++
		return entryID{sh.origin, sh.appliedCommands}, command
	})
	if b.Unreadable != nil {
		return nil
	}
	sh.lastSlot.Store(b.Slot)
	if b.Writer == sh.writer && len(b.Commands) > 0 {
		sh.node.peers.SendHint()
	}
	return results
}

// decodeEvents puts the events of another node's slot into sh.prepared, where applyBatch finds
// them. It fails if an event is invalid or of an unknown kind. A gossip node would store and ignore
// such an event, because gossip nodes are allowed to disagree for a while. Nodes that share a store
// must always agree, so this node stops reading the log instead.
func (sh *shard) decodeEvents(b *sharedlog.Batch) error {
	// If this node wrote the slot, its events are already in sh.prepared and are skipped.
	for _, c := range b.Commands[min(len(sh.prepared), len(b.Commands)):] {
		e, err := room.DecodeEvent(c.Data)
		if err != nil {
			return err
		}
		if !e.Kind.Known() {
			return fmt.Errorf("unknown event kind %d", e.Kind)
		}
		sh.prepared = append(sh.prepared, &e)
	}
	return nil
}
