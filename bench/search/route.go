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
	filteredGoal = 0.55 // of the CPU of one index with a filter, at most
	scatterGoal  = 0.16 // of asking every shard, at most
)

// country is the same listings twice: in one index, and in shards of neighbouring regions.
type country struct {
	whole   *index.Index
	shards  []*index.Index
	table   *shard.Table
	lexicon *segment.Lexicon
}

func (c *country) close() (err error) {
	for _, x := range append(c.shards, c.whole) {
		err = errors.Join(err, x.Close())
	}
	return err
}

func openCountry(dir string, seed uint64, n int, regions []shard.Region) (*country, error) {
	plan, err := shard.Compute(regions, routeShards, shard.Weights{}, nil)
	if err != nil {
		return nil, err
	}
	c := &country{table: shard.NewTable(1, plan, []string{"n1"}, 1, nil)}
	for i := range routeShards + 1 {
		x, err := index.Open(filepath.Join(dir, strconv.Itoa(i)), index.Options{})
		if err != nil {
			return nil, err
		}
		c.shards = append(c.shards, x)
	}
	c.whole, c.shards = c.shards[routeShards], c.shards[:routeShards:routeShards]
	next, seq := listings(seed, regions), uint64(0)
	for first := 0; first < n; first += batchTitles {
		writes, all := make([][]index.Write, routeShards), []index.Write{}
		for range min(batchTitles, n-first) {
			seq++
			w := write(seq, next())
			at := c.table.Shard(w.Document.Region)
			writes[at], all = append(writes[at], w), append(all, w)
		}
		for i, x := range c.shards {
			x.Apply(seq, writes[i])
		}
		c.whole.Apply(seq, all)
	}
	for _, x := range c.shards {
		if _, err := settled(x); err != nil {
			return nil, err
		}
	}
	c.lexicon, err = settled(c.whole)
	return c, err
}

// needed returns the shards of the regions of a question.
func (c *country) needed(q question) []*index.Index {
	numbers := map[int]bool{}
	for _, region := range q.Regions {
		numbers[c.table.Shard(region)] = true
	}
	var needed []*index.Index
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		needed = append(needed, c.shards[number])
	}
	return needed
}

// route measures what it saves to ask only the shards of the regions that a question is about.
func (b *benchmark) route(ctx context.Context) error {
	regions := demo.Regions(b.seed, demo.RegionsUsual)
	b.Step("indexing %s listings twice", report.FormatCount(b.documents))
	c, err := openCountry(b.Dir, b.seed, b.documents, regions)
	if err != nil {
		return err
	}
	defer c.close()
	questions := b.liveKinds(regions)[1].questions
	rows := report.Rows("only the relevant shards", "one index with a filter", "all shards")
	ways := []func(question) []*index.Index{
		c.needed,
		func(question) []*index.Index { return []*index.Index{c.whole} },
		func(question) []*index.Index { return c.shards },
	}
	var truth [][]hit // what the first way found
	results := b.Compare(ctx, b.Rounds, rows, func(ctx context.Context, i int, _ string) (report.Figures, error) {
		answers, cpu, err := c.time(questions, ways[i], b.Duration())
		if err != nil {
			return nil, err
		}
		if truth == nil {
			truth = answers
		}
		for q := range answers {
			if !slices.Equal(answers[q], truth[q]) {
				return nil, fmt.Errorf("%q: the results depend on which shards are searched: %v and %v",
					questions[q], truth[q], answers[q])
			}
		}
		return report.Figures{"CPU µs": cpu * 1e6}, nil
	})
	results.Table(fmt.Sprintf("search box text, in a region and its neighbors, %d shards", routeShards),
		report.Integer("CPU µs"))
	b.Goal("CPU time on the relevant shards ÷ one index with a filter", "≤",
		results.Ratio(rows[0].Name, rows[1].Name, "CPU µs"), filteredGoal)
	b.Goal("CPU time on the relevant shards ÷ all shards", "≤",
		results.Ratio(rows[0].Name, rows[2].Name, "CPU µs"), scatterGoal)
	return nil
}

// time answers the questions again and again, and returns the answers and the CPU seconds of one.
func (c *country) time(questions []question, of func(question) []*index.Index,
	d time.Duration) (answers [][]hit, cpu float64, err error) {
	answers = make([][]hit, len(questions))
	cpu, err = proc.CPUSecondsPerCall(proc.OwnCPU, d, func(int) error {
		for i, q := range questions {
			f, err := search(of(q), c.lexicon, q, top, false)
			if err != nil {
				return err
			}
			if answers[i], err = numbered(f, nil); err != nil {
				return err
			}
		}
		return nil
	})
	return answers, cpu / float64(len(questions)), err
}
