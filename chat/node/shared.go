package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/sharedlog/store"
)

// Shared is the logs that all nodes share.
type Shared struct {
	// Incarnation tells these logs from all others, so that no position of another store is taken for one of this.
	Incarnation uint64
	// Engines has one for each shard, in the same order on every node; a room stays in its shard, so their number never
	// changes.
	Engines []live.Engine
	// Store is where they are, if this package opened it; it is watched.
	Store *store.Store
	// Close is called when the logs are no longer used; it may be nil.
	Close func() error
}

// openShared opens the shared logs that STORE names; nil for a log of this node's own. The first node that opens them fixes
// their number and their incarnation, its present time in milliseconds: the store's setting "shards", two numbers.
func openShared(ctx context.Context, config Config) (*Shared, error) {
	if config.Shared != nil {
		return config.Shared, nil
	}
	s, err := store.Open(config.Store, config.Dir, "chat")
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	if err := s.Await(ctx, config.Logger); err != nil {
		return nil, err
	}
	if !s.Shared() {
		return nil, nil
	}
	mine := fmt.Sprint(config.Shards, config.Now().UnixMilli())
	stands, err := s.Setting(ctx, "shards", mine)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	count, since, _ := strings.Cut(stands, " ")
	incarnation, err := strconv.ParseUint(since, 10, 64)
	switch {
	case err != nil:
		return nil, fmt.Errorf("STORE: the setting of its shards is %q, which chat did not write", stands)
	case count != strconv.Itoa(config.Shards):
		return nil, fmt.Errorf("SHARDS: %d, but this store was begun with %s, for ever", config.Shards, count)
	}
	shared := &Shared{Incarnation: incarnation, Store: s}
	var logs []store.Log
	shared.Close = func() error {
		var all []error
		for _, l := range logs {
			all = append(all, l.Close())
		}
		return errors.Join(all...)
	}
	for i := range config.Shards {
		l, _, err := s.Log(ctx, shardName(i))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("STORE: %w", err), shared.Close())
		}
		logs = append(logs, l)
		shared.Engines = append(shared.Engines, l)
	}
	return shared, nil
}

func shardName(i int) string { return fmt.Sprintf("shard-%d", i) }

// share puts a snapshot into the store now and then, for nodes that have none. It is of all logs, and stands beside the first one.
func (s *sharded) share(ctx context.Context, at *sharedlog.Snapshot, data []byte) {
	if s.shared.Store == nil || at.Slot == 0 {
		return
	}
	shared := &sharedlog.Snapshot{Position: at.Position, Hash: at.Hash, Clock: at.Clock, State: data}
	if err := s.shared.Store.Share(ctx, s.node.config.Logger, shardName(0), shared); err != nil && ctx.Err() == nil {
		s.node.config.Logger.Warn("snapshot not shared", "err", err)
	}
}

// orShared returns the snapshot of this node, or that of another if it has none.
func (s *sharded) orShared(ctx context.Context, own func() (*saved, error)) func() (*saved, error) {
	return func() (*saved, error) {
		if found, err := own(); found != nil || err != nil || s.shared.Store == nil {
			return found, err
		}
		shared, err := s.shared.Store.LoadShared(ctx, shardName(0))
		if errors.Is(err, sharedlog.ErrAbsent) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return parseSnapshot(shared.State)
	}
}
