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

const (
	MaxShards  = 256 // shards
	MaxRegions = 20_000
)

// Region is a neighbourhood, and what the planner knows of it.
type Region struct {
	ID        string   `json:"id"`
	Name      string   `json:"name,omitempty"`
	Parent    string   `json:"parent,omitempty"`
	Lon       float64  `json:"lon"` // of its centre, in degrees
	Lat       float64  `json:"lat"`
	Neighbors []string `json:"neighbors,omitempty"` // where no region has any, they are derived from the centres
	Documents float64  `json:"documents"`
	Queries   float64  `json:"queries"`
	Users     float64  `json:"users"`
}

// Weights are shares of the load. The zero value is documents alone.
type Weights struct {
	Documents float64 `json:"documents"`
	Queries   float64 `json:"queries"`
	Users     float64 `json:"users"`
}

// Plan is a cut of the country. It does not change.
type Plan struct {
	ID       string     `json:"id"` // the same shards have the same
	K        int        `json:"k"`
	Weights  Weights    `json:"weights"`
	Shards   [][]string `json:"shards"`  // ids of regions, sorted
	Loads    []float64  `json:"loads"`   // their mean is 1
	FanOut   []float64  `json:"fan_out"` // of a query around a region of the shard: how many shards it needs
	Measures Measures   `json:"measures"`
}

// Measures say how good a plan is.
type Measures struct {
	MaxOverMean    float64 `json:"max_over_mean"`    // of the loads. A region that is heavier than the mean cannot be cut
	ShardsPerQuery float64 `json:"shards_per_query"` // of a circle of 6 km around a region, weighted by queries
	DocumentsMoved float64 `json:"documents_moved"`  // share, against the table before
	Islands        int     `json:"islands"`          // pieces beyond one of each shard
}

// Check says what is wrong with regions.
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
		case !(math.Abs(r.Lon) <= 180 && math.Abs(r.Lat) <= 90): // also when it is no number
			return fmt.Errorf("region %q has invalid coordinates: lon %g, lat %g", r.ID, r.Lon, r.Lat)
		case !validWeights(r.Documents, r.Queries, r.Users):
			return fmt.Errorf("region %q has a negative or too large value for documents, queries or users", r.ID)
		}
		known[r.ID] = true
	}
	return nil
}

// validWeights: such numbers can be summed and divided.
func validWeights(weights ...float64) bool {
	return !slices.ContainsFunc(weights, func(w float64) bool { return !(w >= 0 && w < 1e18) })
}

// Compute cuts the country into k shards, as even and with as few borders through cities as it can; it moves documents of the table before,
// which may be nil, only where that is worth it. The same regions, in any order, give the same plan.
func Compute(regions []Region, k int, w Weights, before *Table) (*Plan, error) {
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
	c := newRegionGraph(regions, w)
	best := c.buildPlan(c.renumber(c.partition(k), k, before), k, before)
	if start := c.partitionFrom(before, k); start != nil {
		if refined := c.buildPlan(c.refine(start, k), k, before); refined.Measures.Islands <= best.Measures.Islands && refined.cost() <= best.cost() {
			best = refined
		}
	}
	return best, nil
}

// cost is what Compute keeps low.
func (p *Plan) cost() float64 {
	cost := p.Measures.ShardsPerQuery + moveCost*p.Measures.DocumentsMoved
	for _, load := range p.Loads {
		cost += (load - 1) * (load - 1)
	}
	return cost
}

// Plan returns a table as a plan: what it is worth with these regions and their loads of today.
func (t *Table) Plan(regions []Region, w Weights) *Plan {
	c := newRegionGraph(regions, w)
	return c.buildPlan(c.shardsIn(t), len(t.Shards), nil)
}

// buildPlan describes a cut, which gives each region its shard: from what its words mean, not from what the planner believed on its way.
func (c *regionGraph) buildPlan(shard []int32, k int, before *Table) *Plan {
	p := &Plan{K: k, Weights: c.weights, Shards: make([][]string, k), Loads: make([]float64, k), FanOut: make([]float64, k)}
	queries := make([]float64, k)
	components := newUnionFind(len(shard))
	seen := make([]int, k) // the last query, from 1, that needed it
	for i, s := range shard {
		p.Shards[s] = append(p.Shards[s], c.regions[i].ID)
		p.Loads[s] += c.loads[i] * float64(k)
		for _, o := range c.near[i] {
			if seen[shard[o]] <= i {
				seen[shard[o]] = i + 1
				p.FanOut[s] += c.queries[i]
			}
		}
		queries[s] += c.queries[i]
		for _, o := range c.neighbors[i] {
			if shard[o] == s {
				components.union(int32(i), o)
			}
		}
		if before != nil && before.Shard(c.regions[i].ID) != int(s) {
			p.Measures.DocumentsMoved += c.documents[i]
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
