package shard_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/shard"
)

func compute(t rapid.TB, regions []shard.Region, k int, w shard.Weights, previous *shard.Table) *shard.Plan {
	t.Helper()
	p, err := shard.Compute(regions, k, w, previous)
	testcheck.NoError(t, err)
	return p
}

// genGrid generates a grid of regions with neighbor lists, in which some squares are missing.
var genGrid = rapid.Custom(func(t *rapid.T) []shard.Region {
	const side = 7
	weight := rapid.Float64Range(0, 100)
	var regions []shard.Region
	id := func(x, y int) string { return fmt.Sprint("region ", x, " ", y) }
	for square := range side * side {
		x, y := square%side, square/side
		if rapid.IntRange(0, 3).Draw(t, "sea") == 0 && square > 0 {
			continue
		}
		regions = append(regions, shard.Region{
			ID:        id(x, y),
			Lon:       127 + 0.04*float64(x),
			Lat:       37 + 0.03*float64(y),
			Neighbors: []string{id(x+1, y), id(x, y+1)}, // the reverse direction is implied
			Documents: weight.Draw(t, "documents"),
			Queries:   weight.Draw(t, "queries"),
			Users:     weight.Draw(t, "users"),
		})
	}
	return regions
})

var genWeights = rapid.Custom(func(t *rapid.T) shard.Weights {
	weight := rapid.Float64Range(0, 1)
	return shard.Weights{
		Documents: weight.Draw(t, "documents"), Queries: weight.Draw(t, "queries"), Users: weight.Draw(t, "users"),
	}
})

func TestCompute(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		regions, w := genGrid.Draw(t, "regions"), genWeights.Draw(t, "weights")
		k := rapid.IntRange(1, min(6, len(regions))).Draw(t, "k")
		var previous *shard.Table
		if previousK := rapid.IntRange(0, min(6, len(regions))).Draw(t, "k before"); previousK > 0 {
			previous = shard.NewTable(1, compute(t, regions, previousK, shard.Weights{}, nil), nil, 0, nil)
		}
		p := compute(t, regions, k, w, previous)
		if diff := cmp.Diff(remeasure(regions, p, previous), p, cmpopts.EquateApprox(0, 1e-9)); diff != "" {
			t.Errorf("Compute's measures differ from their definitions (-want +got):\n%s", diff)
		}
		if p.Measures.Islands > countComponents(regions, nil)-1 {
			t.Errorf("the plan has %d islands, want fewer than the graph's %d components",
				p.Measures.Islands, countComponents(regions, nil))
		}
		shuffled := rapid.Permutation(regions).Draw(t, "shuffled")
		if diff := cmp.Diff(p, compute(t, shuffled, k, w, previous)); diff != "" {
			t.Errorf("Compute of shuffled regions (-want +got):\n%s", diff)
		}
	})
}

// remeasure returns a copy of p whose loads and measures are computed directly from their
// definitions.
func remeasure(regions []shard.Region, p *shard.Plan, previous *shard.Table) *shard.Plan {
	q := &shard.Plan{
		ID: p.ID, K: p.K, Weights: p.Weights, Shards: make([][]string, p.K),
		Loads: make([]float64, p.K), FanOut: make([]float64, p.K),
	}
	shardByID, total, queries := map[string]int{}, shard.Region{}, make([]float64, p.K)
	for s, ids := range p.Shards {
		for _, id := range ids {
			shardByID[id] = s
		}
	}
	for _, r := range regions {
		total.Documents += r.Documents
		total.Queries += r.Queries
		total.Users += r.Users
	}
	share := func(a, total float64) float64 {
		if total == 0 {
			return 1 / float64(len(regions))
		}
		return a / total
	}
	w := p.Weights
	if w == (shard.Weights{}) {
		w.Documents = 1
	}
	for _, r := range regions {
		s := shardByID[r.ID]
		q.Shards[s] = append(q.Shards[s], r.ID)
		load := w.Documents*share(r.Documents, total.Documents) +
			w.Queries*share(r.Queries, total.Queries) + w.Users*share(r.Users, total.Users)
		q.Loads[s] += float64(p.K) * load / (w.Documents + w.Queries + w.Users)
		needs := map[int]bool{}
		for _, o := range regions {
			if haversine(r, o) <= 6 {
				needs[shardByID[o.ID]] = true
			}
		}
		queries[s] += share(r.Queries, total.Queries)
		q.FanOut[s] += share(r.Queries, total.Queries) * float64(len(needs))
		if previous != nil && previous.Shard(r.ID) != s {
			q.Measures.DocumentsMoved += share(r.Documents, total.Documents)
		}
	}
	for s, ids := range q.Shards {
		slices.Sort(ids)
		q.Measures.ShardsPerQuery += q.FanOut[s]
		if queries[s] > 0 {
			q.FanOut[s] /= queries[s]
		}
	}
	q.Measures.MaxOverMean = slices.Max(q.Loads)
	q.Measures.Islands = countComponents(regions, shardByID) - p.K
	return q
}

// haversine returns the distance between the centers of two regions in km.
func haversine(a, b shard.Region) float64 {
	haversineOfDifference := func(a, b float64) float64 { return math.Pow(math.Sin((a-b)*math.Pi/360), 2) }
	return 2 * 6371.009 * math.Asin(math.Sqrt(haversineOfDifference(a.Lat, b.Lat)+
		math.Cos(a.Lat*math.Pi/180)*math.Cos(b.Lat*math.Pi/180)*haversineOfDifference(a.Lon, b.Lon)))
}

// countComponents returns the number of connected components, using only edges within a shard.
func countComponents(regions []shard.Region, shardByID map[string]int) int {
	neighbors, seen, count := map[string][]string{}, map[string]bool{}, 0
	for _, r := range regions {
		neighbors[r.ID] = nil
	}
	for _, r := range regions {
		for _, o := range r.Neighbors {
			if _, ok := neighbors[o]; ok && shardByID[r.ID] == shardByID[o] {
				neighbors[r.ID], neighbors[o] = append(neighbors[r.ID], o), append(neighbors[o], r.ID)
			}
		}
	}
	var visit func(id string)
	visit = func(id string) {
		seen[id] = true
		for _, o := range neighbors[id] {
			if !seen[o] {
				visit(o)
			}
		}
	}
	for _, r := range regions {
		if !seen[r.ID] {
			count++
			visit(r.ID)
		}
	}
	return count
}

// Planning again with changed loads must keep the shards mostly as they are.
func TestReplanningMovesFewDocuments(t *testing.T) {
	t.Parallel()
	regions := syntheticRegions(3, 1000)
	table := shard.NewTable(1, compute(t, regions, 8, shard.Weights{}, nil), nil, 0, nil)
	if again := compute(t, regions, 8, shard.Weights{}, table); again.Measures.DocumentsMoved > 0.02 {
		t.Errorf("replanning with the same loads gave %+v, want at most 2%% of the documents moved",
			again.Measures)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range regions {
		regions[i].Documents *= math.Exp(0.3 * rng.NormFloat64())
	}
	regions = regions[5:]
	later := compute(t, regions, 8, shard.Weights{}, table)
	if later.Measures.DocumentsMoved > 0.1 || later.Measures.MaxOverMean > 1.1 {
		t.Errorf("replanning with changed loads gave %+v, "+
			"want at most 10%% moved and MaxOverMean at most 1.1",
			later.Measures)
	}
	more := compute(t, regions, 16, shard.Weights{}, table)
	if more.Measures.DocumentsMoved > 0.75 { // half of them must move
		t.Errorf("replanning with twice as many shards gave %+v, want at most 75%% moved", more.Measures)
	}
	t.Log(later.Measures, more.Measures)
}

func TestComputeRejectsInvalidInput(t *testing.T) {
	good := []shard.Region{{ID: "a"}, {ID: "b"}}
	with := func(r shard.Region) []shard.Region { return append(slices.Clone(good), r) }
	// Each case has the regions, the number of shards, the weights, and part of the expected error.
	for _, test := range []struct {
		regions []shard.Region
		k       int
		w       shard.Weights
		want    string
	}{
		{good, 0, shard.Weights{}, "cannot divide 2 regions into 0 shards; k must be between 1 and 256"},
		{good, 3, shard.Weights{}, "3 shards"},
		{nil, 1, shard.Weights{}, "0 regions into 1 shards"},
		{good, 1, shard.Weights{Users: -1}, "a weight is negative"},
		{with(shard.Region{ID: "a"}), 1, shard.Weights{}, `"a" appears more than once`},
		{with(shard.Region{}), 1, shard.Weights{}, "region 3 has no ID"},
		{with(shard.Region{ID: "c", Lat: 91}), 1, shard.Weights{}, `"c" has invalid coordinates: lon 0, lat 91`},
		{with(shard.Region{ID: "c", Lon: math.NaN()}), 1, shard.Weights{}, "lon NaN"},
		{with(shard.Region{ID: "c", Queries: math.Inf(1)}), 1, shard.Weights{},
			`"c" has a negative or too large value`},
		{make([]shard.Region, shard.MaxRegions+1), 1, shard.Weights{}, "exceed the limit of 20000"},
	} {
		_, err := shard.Compute(test.regions, test.k, test.w, nil)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Compute(%d regions, %d) = %v, want %q", len(test.regions), test.k, err, test.want)
		}
	}
}
