package chatlayout

import (
	"fmt"
	"strconv"
	"strings"

	"dongne/full/internal/gossip"
)

// These are the names of chat's logs and settings. The function ShardLog returns the shards' names.
const (
	// GossipLog is the event log when chat stores its data in files.
	GossipLog = "log"
	// NewGossipLog and OldGossipLog exist only while `chat erase` is replacing GossipLog.
	NewGossipLog = "log.new"
	OldGossipLog = "log.old"
	// ImportedLog is a log in a shared store. It holds the entries that chat had written before its
	// data was moved to that store.
	ImportedLog = "imported"
	// ShardsSetting holds a store's Shards value. If the store has an ImportedLog, this setting
	// holds an Import value instead.
	ShardsSetting = "shards"
	// ShardsAfterImportSetting holds the Shards of a store that has an ImportedLog.
	ShardsAfterImportSetting = "shards-after-import"

	shardLogPrefix = "shard-"
	notifyLog      = "notify" // see notify.OpenInStore
)

// ShardLog returns the name of shard i's log.
func ShardLog(i int) string { return shardLogPrefix + strconv.Itoa(i) }

// IsShardLog reports whether name is the name of a shard's log.
func IsShardLog(name string) bool { return strings.HasPrefix(name, shardLogPrefix) }

// MaxShards is the maximum number of shards. It is small because every stream position has an entry
// for each shard.
const MaxShards = 16

// Shards describes the shards of a store. The first node that uses the store chooses the values.
type Shards struct {
	Count int
	// Incarnation distinguishes the origins of these shards from the origins of any other store.
	Incarnation uint64
}

// String returns the stored form of s, such as "4 1798310400000".
func (s Shards) String() string { return fmt.Sprint(s.Count, s.Incarnation) }

// ParseShards parses the result of Shards.String, and rejects any other text.
func ParseShards(text string) (Shards, error) {
	var s Shards
	_, err := fmt.Sscan(text, &s.Count, &s.Incarnation)
	if err != nil || s.Count < 1 || s.Count > MaxShards || s.String() != text {
		return Shards{}, fmt.Errorf("the stored shard setting %q was not written by this version of chat",
			text)
	}
	return s, nil
}

// Origin returns the origin of shard i's entries.
func (s Shards) Origin(i int) gossip.Origin {
	return gossip.Origin{Node: "s" + strconv.Itoa(i), Incarnation: s.Incarnation}
}

// An Import describes the ImportedLog of a store.
type Import struct {
	Slots uint64
	// Incarnation is the highest incarnation of any origin in the log. The store's shards get a
	// higher incarnation, so their origins are new.
	Incarnation uint64
}

const importFormat = "imported slots=%d,incarnation=%d"

// String returns the stored form of i, which goes into ShardsSetting. Versions of chat that do not
// know the ImportedLog cannot parse this form. They therefore exit, instead of starting without the
// imported messages.
func (i Import) String() string { return fmt.Sprintf(importFormat, i.Slots, i.Incarnation) }

// ParseImport parses the result of Import.String. ok is false for any other text.
func ParseImport(text string) (i Import, ok bool) {
	_, err := fmt.Sscanf(text, importFormat, &i.Slots, &i.Incarnation)
	if err != nil || i.String() != text {
		return Import{}, false
	}
	return i, true
}
