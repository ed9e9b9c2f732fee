// Package chatlayout names chat's logs and settings, and converts chat's data when it moves between
// files and a shared store. It is separate from chat so that the gateway can use it too.
//
// In files, chat has one gossip log, and each of its commands is a gossip entry. In a shared store,
// chat has one log per shard, and each command is a bare event. A shard counts as a gossip origin,
// and its nth command has the sequence number n.
//
// Stream positions, read positions and the notifier's position are version vectors, which refer to
// events by origin and sequence number. A conversion therefore preserves the origin, sequence
// number and bytes of every event:
//
//   - From files to a shared store, the gossip log becomes [ImportedLog]. The shards start empty.
//   - From a shared store to files, ImportedLog and then each shard become the gossip log.
//
// Events are never decoded, so corrupt events and unknown kinds are copied like any other. The logs
// of package notify mean the same in both layouts, and are not changed.
//
// Start reading at [Convert]. merge.go builds the new log, and names.go has the stored settings.
// route.go tells the gateway which shard a request writes to.
package chatlayout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dongne/full/internal/gossip"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
)

// Convert is chat's [store.Converter]. The result depends only on the source. The result's logs are
// converted while they are being read, so only a few slots are in memory at a time. If the source
// is damaged, either Convert or a later read of its result fails.
func Convert(ctx context.Context, from *store.Source) (*store.Source, error) {
	to := &store.Source{Shared: !from.Shared, Settings: map[string]string{}}
	maps.Copy(to.Settings, from.Settings)
	delete(to.Settings, ShardsSetting)
	delete(to.Settings, ShardsAfterImportSetting)
	eventLogs := map[string]*store.SourceLog{}
	for _, log := range from.Logs {
		switch {
		case log.Name == NewGossipLog || log.Name == OldGossipLog:
			return nil, fmt.Errorf("`chat erase` was interrupted and left the directory %s; "+
				"run it again, or start chat once, before you move the data", log.Name)
		case log.Name == GossipLog || log.Name == ImportedLog || IsShardLog(log.Name):
			eventLogs[log.Name] = log
		default:
			to.Logs = append(to.Logs, log)
		}
	}
	inputs, err := selectInputs(from, eventLogs)
	if err != nil || len(inputs) == 0 {
		return to, err
	}
	merged := &store.SourceLog{Name: GossipLog, First: 1, Read: inputs.read}
	if to.Shared {
		imported, err := planImport(ctx, from, inputs)
		if err != nil {
			return nil, err
		}
		merged.Name = ImportedLog
		to.Settings[ShardsSetting] = imported.String()
	}
	to.Logs = append(to.Logs, merged)
	return to, nil
}

// selectInputs returns the event logs in the order in which a node applies them. It fails if a
// required log is missing, or if eventLogs has a log that does not belong to the source's layout.
func selectInputs(from *store.Source, eventLogs map[string]*store.SourceLog) (inputs, error) {
	wanted := inputs{{name: GossipLog}}
	if from.Shared {
		var err error
		wanted, err = sharedInputs(from.Settings)
		if err != nil {
			return nil, err
		}
	}
	var found inputs
	unused := maps.Clone(eventLogs)
	for _, in := range wanted {
		in.log = eventLogs[in.name]
		delete(unused, in.name)
		if in.log != nil {
			found = append(found, in)
		} else if in.wantSlots > 0 {
			return nil, fmt.Errorf("%w: the log %s is missing", sharedlog.ErrDamaged, in.name)
		}
	}
	if len(unused) > 0 {
		return nil, fmt.Errorf("the logs %v do not belong to this chat's data",
			slices.Sorted(maps.Keys(unused)))
	}
	return found, nil
}

// sharedInputs returns the event logs that the settings of a shared store describe.
func sharedInputs(settings map[string]string) (inputs, error) {
	var described inputs
	setting := settings[ShardsSetting]
	if imported, ok := ParseImport(setting); ok {
		described = append(described, input{name: ImportedLog, wantSlots: imported.Slots})
		setting = settings[ShardsAfterImportSetting]
	}
	if setting == "" { // no node has started on the store yet
		return described, nil
	}
	shards, err := ParseShards(setting)
	if err != nil {
		return nil, err
	}
	for i := range shards.Count {
		described = append(described, input{name: ShardLog(i), shard: new(shards.Origin(i))})
	}
	return described, nil
}

var errNotFirstNode = errors.New("this is the data of a node in a cluster, and it has no push " +
	"subscriptions or webhooks; move the data of the node whose NODE_ID sorts first. " +
	"To move this data without them, first start this node once without PEERS")

// planImport reads a gossip log and describes the ImportedLog that it will become. In a cluster,
// only the first node stores push subscriptions and webhooks. planImport fails if the log is from
// any other node, because they would be lost.
func planImport(ctx context.Context, from *store.Source, gossipLog inputs) (Import, error) {
	// This is a dry run, which discards the slots.
	m := &merger{have: gossip.Vector{}, emit: func(uint64, []byte) error { return nil }}
	if err := m.merge(ctx, gossipLog); err != nil {
		return Import{}, err
	}
	imported := Import{Slots: m.slot}
	nodes := map[string]bool{}
	for origin := range m.have {
		imported.Incarnation = max(imported.Incarnation, origin.Incarnation)
		nodes[origin.Node] = true
	}
	hasNotifyLog := slices.ContainsFunc(from.Logs, func(log *store.SourceLog) bool {
		return log.Name == notifyLog
	})
	if len(nodes) > 1 && !hasNotifyLog {
		return Import{}, errNotFirstNode
	}
	return imported, nil
}
