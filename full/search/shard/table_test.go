package shard_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/shard"
)

// allRegionIDs has the IDs of all test regions. A generated table lists some of them.
var allRegionIDs = func() (ids []string) {
	for i := range 12 {
		ids = append(ids, fmt.Sprint("region ", i))
	}
	return ids
}()

var genTable = rapid.Custom(func(t *rapid.T) *shard.Table {
	p := &shard.Plan{K: rapid.IntRange(1, 4).Draw(t, "k")}
	p.Shards = make([][]string, p.K)
	for _, id := range allRegionIDs {
		// The value -1 leaves the region unlisted.
		if s := rapid.IntRange(-1, p.K-1).Draw(t, id); s >= 0 {
			p.Shards[s] = append(p.Shards[s], id)
		}
	}
	return shard.NewTable(rapid.Uint64().Draw(t, "version"), p, []string{"n1", "n2"}, 2, nil)
})

func TestTableSurvivesJSONRoundTrip(t *testing.T) {
	key := []byte("key")
	rapid.Check(t, func(t *rapid.T) {
		table := genTable.Draw(t, "table")
		table.Sign(key)
		data, err := json.Marshal(table)
		testcheck.NoError(t, err)
		var decoded shard.Table
		testcheck.NoError(t, json.Unmarshal(data, &decoded))
		if err := decoded.Verify(key); err != nil {
			t.Errorf("Verify after a JSON round trip = %v, want nil", err)
		}
		again, _ := json.Marshal(&decoded)
		if diff := cmp.Diff(string(data), string(again)); diff != "" {
			t.Errorf("JSON of the decoded table (-want +got):\n%s", diff)
		}
		literal := shard.Table{Shards: table.Shards}
		for _, id := range allRegionIDs {
			got := table.Shard(id)
			listsRegion := func(p shard.Placement) bool { return slices.Contains(p.Regions, id) }
			if s := slices.IndexFunc(table.Shards, listsRegion); s >= 0 && s != got {
				t.Errorf("Shard(%q) = %d, want %d", id, got, s)
			}
			if got != decoded.Shard(id) || got != literal.Shard(id) || got >= len(table.Shards) {
				t.Errorf("Shard(%q) = %d, but %d in the decoded table and %d in a struct literal; "+
					"want the same valid shard",
					id, got, decoded.Shard(id), literal.Shard(id))
			}
		}
	})
}

// Two shards have the same key if and only if they have the same regions, including unlisted ones.
func TestKeysAreEqualExactlyForEqualShards(t *testing.T) {
	equalPairs := 0
	rapid.Check(t, func(t *rapid.T) {
		a, b := genTable.Draw(t, "a"), genTable.Draw(t, "b")
		if rapid.Bool().Draw(t, "one region moves") { // otherwise equal shards would be rare
			shards := withRegionMoved(a, rapid.SampledFrom(allRegionIDs).Draw(t, "region"))
			b = shard.NewTable(2, &shard.Plan{K: len(a.Shards), Shards: shards}, nil, 0, nil)
		}
		all := slices.Clone(allRegionIDs)
		for i := range 100 { // regions that no table lists
			all = append(all, fmt.Sprint("later ", i))
		}
		for i, key := range a.Keys() {
			for j, other := range b.Keys() {
				same := !slices.ContainsFunc(all, func(id string) bool {
					return (a.Shard(id) == i) != (b.Shard(id) == j)
				})
				if same != (key == other) {
					t.Errorf("shard %d of %v and %d of %v: the same regions: %v; the same key: %v",
						i, a.Shards, j, b.Shards, same, key == other)
				}
				if same {
					equalPairs++
				}
			}
		}
	})
	if equalPairs == 0 {
		t.Error("no generated pair of shards was equal, so the test missed that case")
	}
}

// withRegionMoved returns the regions of each shard of t, after moving one region to the next
// shard.
func withRegionMoved(t *shard.Table, region string) [][]string {
	shards := make([][]string, len(t.Shards))
	for i, s := range t.Shards {
		for _, id := range s.Regions {
			if id != region {
				shards[i] = append(shards[i], id)
			}
		}
	}
	next := (t.Shard(region) + 1) % len(shards)
	shards[next] = append(shards[next], region)
	slices.Sort(shards[next])
	return shards
}

// These values are hashes of JSON. Keys name the shards on disk, and other processes verify the
// signature, so neither may change with the release or with the version of Go.
func TestKeysAndSignatureAreStable(t *testing.T) {
	regions := []string{"<&>", "a\"\\/\b\x7f", "동네", "\u2028\u2029", "\ufffd", "\U0001FAE9"}
	plan := &shard.Plan{K: 3, Shards: [][]string{regions[:3], regions[3:], {}}}
	table := shard.NewTable(7, plan, []string{"n1", "n2"}, 1, nil)
	table.Sign([]byte("key"))
	want := []string{
		"3cce41dd70de49bc0e33ed1dfa9be26e",
		"3b14428ff0b397fa932607eb1a801e3a",
		"36d73cc566fe3958e68d65ab80f16fde",
	}
	if diff := cmp.Diff(want, table.Keys()); diff != "" {
		t.Errorf("Keys() (-want +got):\n%s", diff)
	}
	const signature = "21945a8d6766b7d9fb93d1be54f0c637b762c5505e065e045760f6fc6ae8e562"
	if table.Signature != signature {
		t.Errorf("Signature = %s, want %s", table.Signature, signature)
	}
}

func TestVerifyRejectsModifiedTable(t *testing.T) {
	key := []byte("key")
	signed := func() *shard.Table {
		table := shard.NewTable(7, &shard.Plan{K: 2, Shards: [][]string{{"a", "b"}, {"c"}}},
			[]string{"n1", "n2"}, 1, nil)
		table.Sign(key)
		return table
	}
	if err := signed().Verify(key); err != nil {
		t.Errorf("Verify: %v", err)
	}
	if err := signed().Verify([]byte("another")); !errors.Is(err, shard.ErrSignature) {
		t.Errorf("Verify with another key = %v, want ErrSignature", err)
	}
	for name, change := range map[string]func(*shard.Table){
		"unsigned":       func(t *shard.Table) { t.Signature = "" },
		"no hex":         func(t *shard.Table) { t.Signature = "?" + t.Signature },
		"cut":            func(t *shard.Table) { t.Signature = t.Signature[:2] },
		"version":        func(t *shard.Table) { t.Version++ },
		"region renamed": func(t *shard.Table) { t.Shards[0].Regions[0] = "d" },
		"region moved": func(t *shard.Table) {
			t.Shards[0].Regions, t.Shards[1].Regions = []string{"a"}, []string{"b", "c"}
		},
		"node": func(t *shard.Table) { t.Shards[1].Nodes = []string{"n3"} },
	} {
		table := signed()
		change(table)
		if err := table.Verify(key); !errors.Is(err, shard.ErrSignature) {
			t.Errorf("%s: Verify = %v, want ErrSignature", name, err)
		}
	}
	for _, bad := range []string{`{"version":1}`, `{"version":1,"shards":[]}`, `{"shards":7}`} {
		if err := json.Unmarshal([]byte(bad), new(shard.Table)); err == nil {
			t.Errorf("Unmarshal(%s) succeeded, want an error", bad)
		}
	}
}

// Each shard has the requested number of replicas, the nodes' loads are balanced, and placing the
// same plan again moves nothing.
func TestPlacementIsBalancedAndStable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var table *shard.Table
		for version := range uint64(4) {
			p := &shard.Plan{K: rapid.IntRange(1, 40).Draw(t, "k")}
			for range p.K {
				p.Loads = append(p.Loads, rapid.Float64Range(0.8, 1.2).Draw(t, "load"))
			}
			// Any distinct strings can serve as node names.
			nodes := allRegionIDs[:rapid.IntRange(1, 6).Draw(t, "nodes")]
			replicas := rapid.IntRange(1, 3).Draw(t, "replicas")
			table = shard.NewTable(version, p, nodes, replicas, table)
			nodeLoads := map[string]float64{}
			for i, s := range table.Shards {
				distinct := len(slices.Compact(slices.Sorted(slices.Values(s.Nodes))))
				if distinct != min(replicas, len(nodes)) || distinct != len(s.Nodes) {
					t.Fatalf("shard %d should have %d distinct replicas if possible, but is on %q of the nodes %q",
						i, replicas, s.Nodes, nodes)
				}
				for _, node := range s.Nodes {
					nodeLoads[node] += p.Loads[i]
				}
			}
			least, most := nodeLoads[nodes[0]], nodeLoads[nodes[0]]
			for _, node := range nodes {
				least, most = min(least, nodeLoads[node]), max(most, nodeLoads[node])
			}
			if most-least > 1.2+0.5+1e-9 { // the heaviest possible shard plus the tolerated imbalance
				t.Errorf("node loads = %v, want a spread of at most 1.7", nodeLoads)
			}
			again := shard.NewTable(version, p, nodes, replicas, table)
			if !cmp.Equal(again.Shards, table.Shards) {
				t.Errorf("placing the same plan again moved shards (-want +got):\n%s",
					cmp.Diff(table.Shards, again.Shards))
			}
		}
	})
}

// Each node is the first replica of about the same number of shards.
func TestFirstReplicasAreBalanced(t *testing.T) {
	for nodes := 1; nodes <= 6; nodes++ {
		first := map[string]int{}
		for _, s := range shard.NewTable(1, &shard.Plan{K: 6 * nodes}, allRegionIDs[:nodes], 2, nil).Shards {
			first[s.Nodes[0]]++
		}
		for _, node := range allRegionIDs[:nodes] {
			if n := first[node]; n < 5 || n > 7 {
				t.Errorf("with %d shards on %d nodes, %s is the first replica of %d, want 5 to 7",
					6*nodes, nodes, node, n)
			}
		}
	}
}
