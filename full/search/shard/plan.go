// Package shard assigns regions to shards and shards to nodes. It puts nearby regions on the same
// shard, so that a local search queries only one or two shards.
//
// Start reading at Compute, which divides a list of regions into a Plan with the algorithm in
// cut.go. A Table adds the nodes that hold each shard, and routes listings and searches. SVG and
// GeoJSON draw a plan.
package shard

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
)

// The limits of a plan.
const (
	MaxShards  = 256
	MaxRegions = 20_000
)

// A Region is a neighborhood, with the data that the planner needs.
type Region struct {
	ID     string  `json:"id"`
	Name   string  `json:"name,omitempty"`
	Parent string  `json:"parent,omitempty"`
	Lon    float64 `json:"lon"` // of the center, in degrees
	Lat    float64 `json:"lat"`
	// Neighbors has the IDs of the adjacent regions. If no region has any, the planner derives them
	// from the regions' centers.
	Neighbors []string `json:"neighbors,omitempty"`
	Documents float64  `json:"documents"`
	Queries   float64  `json:"queries"`
	Users     float64  `json:"users"`
}

// Weights specifies how much documents, queries and users contribute to a shard's load. The zero
// value counts only documents.
type Weights struct {
	Documents float64 `json:"documents"`
	Queries   float64 `json:"queries"`
	Users     float64 `json:"users"`
}

// A Plan divides regions into K shards. It is immutable.
type Plan struct {
	ID      string     `json:"id"` // depends only on Shards
	K       int        `json:"k"`
	Weights Weights    `json:"weights"`
	Shards  [][]string `json:"shards"` // the sorted region IDs of each shard
	Loads   []float64  `json:"loads"`  // the load of each shard, scaled so that the mean is 1
	// FanOut has, for each shard, the average number of shards that a query around one of its
	// regions needs.
	FanOut   []float64   `json:"fan_out"`
	Measures PlanQuality `json:"measures"`
}

// PlanQuality describes the quality of a plan.
type PlanQuality struct {
	// MaxOverMean is the highest load divided by the mean. A single heavy region raises it, because
	// regions cannot be split.
	MaxOverMean float64 `json:"max_over_mean"`
	// ShardsPerQuery is the average number of shards that a search needs if it covers a circle of 6
	// km around a region. The average is weighted by each region's number of queries.
	ShardsPerQuery float64 `json:"shards_per_query"`
	DocumentsMoved float64 `json:"documents_moved"` // the share of documents that change their shard
	// Islands is the number of connected areas in all shards, minus one for each shard that has
	// regions. It is 0 if every shard is one connected area.
	Islands int `json:"islands"`
}

// Check returns an error if there are too many regions, or if one has a missing or duplicate ID,
// invalid coordinates or invalid weights.
func Check(regions []Region) error {
	if len(regions) > MaxRegions {
		return fmt.Errorf("%d regions exceed the limit of %d", len(regions), MaxRegions)
	}
	known := map[string]bool{}
	for i, r := range regions {
		switch {
		case r.ID == "":
			return fmt.Errorf("region %d has no ID", i+1)
		case known[r.ID]:
			return fmt.Errorf("region %q appears more than once", r.ID)
		case !(math.Abs(r.Lon) <= 180 && math.Abs(r.Lat) <= 90): // also true for NaN
			return fmt.Errorf("region %q has invalid coordinates: lon %g, lat %g", r.ID, r.Lon, r.Lat)
		case !validWeights(r.Documents, r.Queries, r.Users):
			return fmt.Errorf(
				"region %q has a negative or too large value for documents, queries or users", r.ID)
		}
		known[r.ID] = true
	}
	return nil
}

// validWeights reports whether all weights are non-negative, and small enough to be summed.
func validWeights(weights ...float64) bool {
	return !slices.ContainsFunc(weights, func(w float64) bool { return !(w >= 0 && w < 1e18) })
}

// Compute divides the regions into k shards with balanced loads and few borders through cities. If
// there is a previous table, it moves documents out of their current shards only where the gain
// outweighs the cost. The result does not depend on the order of the regions. Compute fails if an
// argument is invalid.
func Compute(regions []Region, k int, w Weights, previous *Table) (*Plan, error) {
	if err := Check(regions); err != nil {
		return nil, err
	}
	if k < 1 || k > min(MaxShards, len(regions)) {
		return nil, fmt.Errorf("cannot divide %d regions into %d shards; "+
			"k must be between 1 and %d, and at most the number of regions", len(regions), k, MaxShards)
	}
	if !validWeights(w.Documents, w.Queries, w.Users) {
		return nil, errors.New("a weight is negative or too large")
	}
	g := newRegionGraph(regions, w)
	best := g.buildPlan(g.renumber(g.partition(k), k, previous), k, previous)
	if start := g.partitionFrom(previous, k); start != nil {
		refined := g.buildPlan(g.refine(start, k), k, previous)
		if refined.Measures.Islands <= best.Measures.Islands && refined.cost() <= best.cost() {
			best = refined
		}
	}
	return best, nil
}

// cost returns the value that Compute minimizes.
func (p *Plan) cost() float64 {
	cost := p.Measures.ShardsPerQuery + moveCost*p.Measures.DocumentsMoved
	for _, load := range p.Loads {
		cost += (load - 1) * (load - 1)
	}
	return cost
}

// Plan describes the table as a plan, and measures it with the given regions and their current
// loads.
func (t *Table) Plan(regions []Region, w Weights) *Plan {
	g := newRegionGraph(regions, w)
	return g.buildPlan(g.shardsIn(t), len(t.Shards), nil)
}

// buildPlan returns the Plan in which region i belongs to shard[i]. It computes the measures from
// their definitions, independently of the annealer's estimates.
func (g *regionGraph) buildPlan(shard []int32, k int, previous *Table) *Plan {
	p := &Plan{
		K:       k,
		Weights: g.weights,
		Shards:  make([][]string, k),
		Loads:   make([]float64, k),
		FanOut:  make([]float64, k),
	}
	queries := make([]float64, k)
	components := newUnionFind(len(shard))
	seen := make([]int, k) // seen[s] is set to i+1 once shard s was counted for region i
	for i, s := range shard {
		p.Shards[s] = append(p.Shards[s], g.regions[i].ID)
		p.Loads[s] += g.loads[i] * float64(k)
		for _, other := range g.near[i] {
			if seen[shard[other]] <= i {
				seen[shard[other]] = i + 1
				p.FanOut[s] += g.queries[i]
			}
		}
		queries[s] += g.queries[i]
		for _, other := range g.neighbors[i] {
			if shard[other] == s {
				components.union(int32(i), other)
			}
		}
		if previous != nil && previous.Shard(g.regions[i].ID) != int(s) {
			p.Measures.DocumentsMoved += g.documents[i]
		}
	}
	p.Measures.MaxOverMean = slices.Max(p.Loads)
	p.Measures.Islands = components.count
	for s, ids := range p.Shards {
		p.Measures.ShardsPerQuery += p.FanOut[s]
		p.FanOut[s] /= cmp.Or(queries[s], 1)
		if ids == nil {
			p.Shards[s] = []string{}
		} else {
			p.Measures.Islands--
		}
	}
	sum := sha256.Sum256(mustMarshal(p.Shards))
	p.ID = fmt.Sprintf("k%d-%s", k, hex.EncodeToString(sum[:6]))
	return p
}
