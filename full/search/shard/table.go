package shard

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash/fnv"
	"slices"
)

// ErrSignature means that a table is unsigned, was signed with another key, or was modified after
// signing.
var ErrSignature = errors.New("shard: the table is not signed with this key")

// A Table maps regions to shards, and shards to nodes. It is created by NewTable or decoded from
// JSON, and only its signature may change afterwards. Every node has a copy, so routing a query
// needs no request.
type Table struct {
	Version   uint64      `json:"version"`
	Shards    []Placement `json:"shards"`
	Signature string      `json:"signature,omitempty"`

	shardByRegion map[string]int // each listed region's index in Shards
}

// Placement has the regions of a shard, and the nodes that hold it.
type Placement struct {
	Regions []string `json:"regions"` // sorted
	Nodes   []string `json:"nodes"`   // the first is queried first
}

// NewTable returns the table for a plan. It assigns each shard to as many nodes as replicas
// specifies, or to all nodes if there are fewer. It moves as few shards as possible away from their
// nodes in the previous table, which may be nil. If the plan has no regions, all regions are routed
// by their hash.
func NewTable(version uint64, p *Plan, nodes []string, replicas int, previous *Table) *Table {
	loads := slices.Repeat([]float64{1}, p.K)
	copy(loads, p.Loads)
	t := &Table{Version: version, Shards: placeShards(loads, nodes, replicas, previous)}
	for i, regions := range p.Shards {
		t.Shards[i].Regions = append(t.Shards[i].Regions, regions...)
	}
	t.shardByRegion = t.indexRegions()
	return t
}

func (t *Table) indexRegions() map[string]int {
	shardByRegion := map[string]int{}
	for i, s := range t.Shards {
		for _, region := range s.Regions {
			shardByRegion[region] = i
		}
	}
	return shardByRegion
}

// Shard returns the index of a region's shard. A region that the table does not list is routed by
// its hash.
func (t *Table) Shard(region string) int {
	i, _ := t.lookup(region)
	return i
}

// lookup returns a region's shard, and whether the table lists the region.
func (t *Table) lookup(region string) (int, bool) {
	shardByRegion := t.shardByRegion
	if shardByRegion == nil { // the table is a struct literal; this is slow but correct
		shardByRegion = t.indexRegions()
	}
	if i, ok := shardByRegion[region]; ok {
		return i, true
	}
	return t.byHash(region), false
}

func (t *Table) byHash(region string) int {
	h := fnv.New64a()
	h.Write([]byte(region))
	return int(h.Sum64() % uint64(len(t.Shards)))
}

// Keys returns a key for each shard that identifies its set of regions, including those that are
// routed by hash. Shards of two tables have the same key if and only if they have the same regions.
//
// A key describes the shard as a difference from pure hash routing. It is a hash of the number of
// shards, the shard's index, the regions that the table adds to the shard, and the regions that it
// moves to other shards.
func (t *Table) Keys() []string {
	added, removed := make([][]string, len(t.Shards)), make([][]string, len(t.Shards))
	for i, s := range t.Shards {
		for _, region := range s.Regions {
			if h := t.byHash(region); h != i {
				added[i] = append(added[i], region)
				removed[h] = append(removed[h], region)
			}
		}
	}
	keys := make([]string, len(t.Shards))
	for i := range t.Shards {
		slices.Sort(added[i])
		slices.Sort(removed[i])
		sum := sha256.Sum256(mustMarshal([]any{len(t.Shards), i, added[i], removed[i]}))
		keys[i] = hex.EncodeToString(sum[:16])
	}
	return keys
}

// Sign signs the table with HMAC-SHA256.
func (t *Table) Sign(key []byte) { t.Signature = hex.EncodeToString(t.mac(key)) }

// Verify returns ErrSignature unless the table was signed with key and has not changed since.
func (t *Table) Verify(key []byte) error {
	signature, err := hex.DecodeString(t.Signature)
	if err != nil || !hmac.Equal(signature, t.mac(key)) {
		return ErrSignature
	}
	return nil
}

func (t *Table) mac(key []byte) []byte {
	mac := hmac.New(sha256.New, key)
	// The prefix keeps a table's signature from being valid for other data.
	mac.Write(mustMarshal([]any{"search table", t.Version, t.Shards}))
	return mac.Sum(nil)
}

// UnmarshalJSON decodes a table. It rejects a table without shards, which could not route anything.
func (t *Table) UnmarshalJSON(data []byte) error {
	type plain Table
	var p plain
	if err := json.Unmarshal(data, &p); err != nil {
		return err
	}
	if len(p.Shards) == 0 {
		return errors.New("shard: the table has no shards")
	}
	*t = Table(p)
	t.shardByRegion = t.indexRegions()
	return nil
}

// mustMarshal returns the JSON encoding of v, and panics on an error.
func mustMarshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic("shard: " + err.Error())
	}
	return data
}
