package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/search/demo"
	"dongne/search/index"
	"dongne/search/segment"
	"dongne/search/shard"
)

const (
	routeShards  = 16
	filteredGoal = 0.55 // maximum ratio to the CPU time of one index with a filter
	scatterGoal  = 0.16 // maximum ratio to the CPU time of searching all shards
)

// A shardedIndex holds the same listings twice: once in a single index, and once divided into
// shards. Each shard holds neighboring regions.
type shardedIndex struct {
	unsharded *index.Index
	shards    []*index.Index
	table     *shard.Table
	lexicon   *segment.Lexicon
}

func (c *shardedIndex) close() (err error) {
	for _, x := range append(c.shards, c.unsharded) {
		err = errors.Join(err, x.Close())
	}
	return err
}

func openShardedIndex(dir string, seed uint64, n int, regions []shard.Region) (*shardedIndex, error) {
	plan, err := shard.Compute(regions, routeShards, shard.Weights{}, nil)
	if err != nil {
		return nil, err
	}
	c := &shardedIndex{table: shard.NewTable(1, plan, []string{"n1"}, 1, nil)}
	for i := range routeShards + 1 {
		x, err := index.Open(filepath.Join(dir, strconv.Itoa(i)), index.Options{})
		if err != nil {
			return nil, err
		}
		c.shards = append(c.shards, x)
	}
	// The last index is the unsharded one.
	c.unsharded = c.shards[routeShards]
	c.shards = c.shards[:routeShards:routeShards]
	next, seq := listingGenerator(seed, regions), uint64(0)
	for first := 0; first < n; first += batchTitles {
		writes, all := make([][]index.Write, routeShards), []index.Write{}
		for range min(batchTitles, n-first) {
			seq++
			w := newWrite(seq, next())
			shardNumber := c.table.Shard(w.Document.Region)
			writes[shardNumber] = append(writes[shardNumber], w)
			all = append(all, w)
		}
		for i, x := range c.shards {
			x.Apply(seq, writes[i])
		}
		c.unsharded.Apply(seq, all)
	}
	for _, x := range c.shards {
		if _, err := waitForMerges(x); err != nil {
			return nil, err
		}
	}
	c.lexicon, err = waitForMerges(c.unsharded)
	return c, err
}

// relevantShards returns the shards that hold a query's regions.
func (c *shardedIndex) relevantShards(q searchQuery) []*index.Index {
	numbers := map[int]bool{}
	for _, region := range q.Regions {
		numbers[c.table.Shard(region)] = true
	}
	var relevant []*index.Index
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		relevant = append(relevant, c.shards[number])
	}
	return relevant
}

// runRoutePart measures the CPU time that is saved by searching only the shards of a query's regions.
func (b *benchmark) runRoutePart(ctx context.Context) error {
	regions := demo.Regions(b.seed, demo.DefaultRegions)
	b.Step("indexing %s listings twice", report.FormatCount(b.documents))
	c, err := openShardedIndex(b.Dir, b.seed, b.documents, regions)
	if err != nil {
		return err
	}
	defer c.close()
	queries := b.liveQuerySets(regions)[1].queries // the search box queries
	rows := report.Rows("only the relevant shards", "one index with a filter", "all shards")
	shardSelectors := []func(searchQuery) []*index.Index{
		c.relevantShards,
		func(searchQuery) []*index.Index { return []*index.Index{c.unsharded} },
		func(searchQuery) []*index.Index { return c.shards },
	}
	var want [][]hit // the hits of the first measurement, which all others must match
	measure := func(ctx context.Context, i int, _ string) (report.Figures, error) {
		got, cpu, err := c.timeQueries(queries, shardSelectors[i], b.Duration())
		if err != nil {
			return nil, err
		}
		if want == nil {
			want = got
		}
		for q := range got {
			if !slices.Equal(got[q], want[q]) {
				return nil, fmt.Errorf("%q: the results depend on which shards are searched: %v and %v",
					queries[q], want[q], got[q])
			}
		}
		return report.Figures{"CPU µs": cpu * 1e6}, nil
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table(fmt.Sprintf("search box text, in a region and its neighbors, %d shards", routeShards),
		report.Integer("CPU µs"))
	b.Goal("CPU time on the relevant shards ÷ one index with a filter", "≤",
		results.Ratio(rows[0].Name, rows[1].Name, "CPU µs"), filteredGoal)
	b.Goal("CPU time on the relevant shards ÷ all shards", "≤",
		results.Ratio(rows[0].Name, rows[2].Name, "CPU µs"), scatterGoal)
	return nil
}

// timeQueries runs the queries repeatedly on the selected shards. It returns the hits of each query
// and the mean CPU seconds per query.
func (c *shardedIndex) timeQueries(queries []searchQuery, selectShards func(searchQuery) []*index.Index,
	d time.Duration) (hits [][]hit, cpu float64, err error) {
	hits = make([][]hit, len(queries))
	cpu, err = proc.CPUSecondsPerCall(proc.OwnCPU, d, func(int) error {
		for i, q := range queries {
			collector, err := searchShards(selectShards(q), c.lexicon, q, topK, false)
			if err != nil {
				return err
			}
			hits[i], err = appendHits(collector, nil)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return hits, cpu / float64(len(queries)), err
}
