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

// ErrSignature says that a table is not signed, or not with this key, or that it was changed since.
var ErrSignature = errors.New("shard: the table is not signed with this key")

// Table says which shard a region's documents are in, and which nodes hold the shard. NewTable makes it, or JSON; then it does not
// change, but for its signature. Every node holds it, so nobody is asked at query time.
type Table struct {
	Version   uint64   `json:"version"`
	Shards    []Placed `json:"shards"`
	Signature string   `json:"signature,omitempty"`

	shardByRegion map[string]int // region → its number in Shards
}

// Placed is a shard and where it is.
type Placed struct {
	Regions []string `json:"regions"` // sorted
	Nodes   []string `json:"nodes"`   // who hold it; the first is asked first
}

// NewTable returns the table of a plan, each shard on so many of the nodes, or on all if there are fewer. Against the table before, which
// may be nil, it moves as few shards as it can. A plan may have no regions: then all go by their hash.
func NewTable(version uint64, p *Plan, nodes []string, replicas int, before *Table) *Table {
	loads := slices.Repeat([]float64{1}, p.K)
	copy(loads, p.Loads)
	t := &Table{Version: version, Shards: placeShards(loads, nodes, replicas, before)}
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

// Shard returns the number of a region's shard. A region that the table does not name goes by its hash.
func (t *Table) Shard(region string) int {
	i, _ := t.lookup(region)
	return i
}

// lookup also says whether the table names the region.
func (t *Table) lookup(region string) (int, bool) {
	shardByRegion := t.shardByRegion
	if shardByRegion == nil { // somebody put the table together: slow, but right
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

// Keys returns of each shard a text that says which regions' documents it has: where the keys of shards of two tables are equal, so are
// the shards, and the other way round. If no region were named, a shard would have those whose hash is its number. So its key says how
// many shards there are, its number, which regions it has besides, and which of those another shard has.
func (t *Table) Keys() []string {
	added, removed := make([][]string, len(t.Shards)), make([][]string, len(t.Shards))
	for i, s := range t.Shards {
		for _, region := range s.Regions {
			if h := t.byHash(region); h != i {
				added[i], removed[h] = append(added[i], region), append(removed[h], region)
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

// Verify returns ErrSignature unless the table is as it was when it was signed with the key.
func (t *Table) Verify(key []byte) error {
	signature, err := hex.DecodeString(t.Signature)
	if err != nil || !hmac.Equal(signature, t.mac(key)) {
		return ErrSignature
	}
	return nil
}

func (t *Table) mac(key []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(mustMarshal([]any{"search table", t.Version, t.Shards})) // with what it is, so that nothing else that the key signs passes for it
	return mac.Sum(nil)
}

// UnmarshalJSON also refuses what could not route.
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

// mustMarshal returns the one JSON text of something that has one.
func mustMarshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic("shard: " + err.Error())
	}
	return data
}
