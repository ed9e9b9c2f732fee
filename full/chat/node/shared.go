package node

import (
	"context"
	"errors"
	"fmt"
	"io"

	"dongne/full/internal/chatlayout"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

// SharedLogs is the set of logs that all nodes use.
type SharedLogs struct {
	// Incarnation identifies this set of logs, so that a stream position from another store is
	// never mistaken for a position in this one.
	Incarnation uint64
	// Engines has one engine per shard, in the same order on every node. The number of shards can
	// never change, because rooms do not move between shards.
	Engines []live.Engine

	imported      live.Engine // nil unless the data was moved from files; see importedLog
	importedSlots uint64
	opened        []io.Closer // the engines, if this package opened them
}

// openSharedLogs waits for the store and opens its logs. If the store is not shared, it returns
// config.Shared, which is nil for a node with a gossip log.
func openSharedLogs(ctx context.Context, s *store.Store, config Config) (*SharedLogs, error) {
	if err := s.Await(ctx, config.Logger); err != nil {
		return nil, err
	}
	if !s.Shared() {
		return config.Shared, nil
	}
	shards, imported, err := readLayout(ctx, s, config)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	if shards.Count != config.Shards {
		return nil, fmt.Errorf("SHARDS: %d, but this store was created with %d; "+
			"the number cannot be changed", config.Shards, shards.Count)
	}
	shared := &SharedLogs{Incarnation: shards.Incarnation, importedSlots: imported.Slots}
	var names []string
	for i := range shards.Count {
		names = append(names, chatlayout.ShardLog(i))
	}
	if imported.Slots > 0 {
		names = append(names, chatlayout.ImportedLog)
	}
	for _, name := range names {
		log, _, err := s.Log(ctx, name)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("STORE: %w", err), live.CloseAll(shared.opened...))
		}
		shared.opened = append(shared.opened, log)
		if name == chatlayout.ImportedLog {
			shared.imported = log
		} else {
			shared.Engines = append(shared.Engines, log)
		}
	}
	return shared, nil
}

// readLayout returns the store's shards, and the description of its imported log if it has one. The
// first node that uses a store determines the shards. That node stores config.Shards as the number
// of shards, and the current time in milliseconds as their incarnation.
func readLayout(
	ctx context.Context, s *store.Store, config Config,
) (chatlayout.Shards, chatlayout.Import, error) {
	proposed := chatlayout.Shards{Count: config.Shards, Incarnation: uint64(config.Now().UnixMilli())}
	stored, err := s.Setting(ctx, chatlayout.ShardsSetting, proposed.String())
	imported, hasImport := chatlayout.ParseImport(stored)
	if hasImport {
		// In a store with imported data, the first setting describes the import, and a second
		// setting describes the shards. Their incarnation must exceed every imported one.
		proposed.Incarnation = max(proposed.Incarnation, imported.Incarnation+1)
		stored, err = s.Setting(ctx, chatlayout.ShardsAfterImportSetting, proposed.String())
	}
	if err != nil {
		return chatlayout.Shards{}, imported, err
	}
	shards, err := chatlayout.ParseShards(stored)
	return shards, imported, err
}
