package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/search/demo"
	"dongne/search/index"
	"dongne/search/segment"
	"dongne/search/shard"
)

const (
	latencyGoalMillis = 0.5 // maximum in-process p99, in ms
	diskGoal          = 1.3 // maximum ratio to the size of the listings as JSON lines
	// One in every changeInterval listings is deleted or replaced. The old versions of these
	// listings stay in the index.
	changeInterval = 10
)

// A liveIndex is a shard of complete listings, some of which have been deleted or replaced.
type liveIndex struct {
	*dongneEngine
	disk float64 // size in bytes, before the deletions and replacements
}

func openLiveIndex(dir string, seed uint64, n int, regions []shard.Region) (*liveIndex, error) {
	e, err := openDongne(dir)
	if err != nil {
		return nil, err
	}
	l := &liveIndex{dongneEngine: e.(*dongneEngine)}
	next, seq := listingGenerator(seed, regions), uint64(0)
	for first := 0; first < n; first += batchTitles {
		var writes []index.Write
		for range min(batchTitles, n-first) {
			seq++
			writes = append(writes, newWrite(seq, next()))
		}
		l.Apply(seq, writes)
	}
	if err := l.optimize(); err != nil {
		return nil, err
	}
	l.disk, err = proc.DiskBytes(dir)
	if err != nil {
		return nil, err
	}
	var changes []index.Write
	for number := 0; number < n; number += changeInterval {
		seq++
		changes = append(changes, index.Write{
			Seq:      seq,
			ID:       strconv.Itoa(number),
			Document: replacementFor(next, number),
		})
	}
	l.Apply(seq, changes)
	_, checkpointErr := l.Checkpoint()
	l.lexicon, err = l.Lexicon()
	return l, errors.Join(err, checkpointErr)
}

// replacementFor returns the new version of a changed listing. For every second changed listing, it
// returns nil, which means that the listing is deleted.
func replacementFor(next func() segment.Document, number int) *segment.Document {
	if number%(2*changeInterval) == 0 {
		return nil
	}
	d := next()
	d.ID = strconv.Itoa(number)
	return &d
}

// newLiveReference returns a reference index with the same listings and changes as openLiveIndex.
func newLiveReference(seed uint64, n int, regions []shard.Region) *referenceIndex {
	t, next := newReferenceIndex(n), listingGenerator(seed, regions)
	for number := range n {
		d := next()
		t.set(number, &d)
	}
	for number := 0; number < n; number += changeInterval {
		t.set(number, replacementFor(next, number))
	}
	return t
}

// liveQuerySets returns two sets of queries: words with a filter, and search box text in a few
// regions.
func (b *benchmark) liveQuerySets(regions []shard.Region) []querySet {
	filtered := querySet{name: "2-3 words and a filter"}
	searchBox := querySet{name: "search box text in a few regions"}
	for i, q := range randomQueries(b.seed, generateTitles(b.seed, b.documents), b.queryCount, allWords) {
		low, high := int64(10_000), int64(100_000)
		q.Filter = fmt.Sprintf("price:%d..%d", low, high)
		q.matchesFilter = func(d *segment.Document) bool { return d.Price >= low && d.Price <= high }
		// Every second query has a different filter, which excludes new items (새상품).
		if i%2 == 0 {
			q.Filter = "-fields.condition:새상품"
			q.matchesFilter = func(d *segment.Document) bool {
				return !slices.ContainsFunc(d.Fields,
					func(f segment.Field) bool { return f.Name == "condition" && f.Value == "새상품" })
			}
		}
		filtered.queries = append(filtered.queries, q)
	}
	for next := demo.Queries(b.seed, regions); len(searchBox.queries) < b.queryCount; {
		if q := next(); q.Near == nil {
			searchBox.queries = append(searchBox.queries, searchBoxQuery(q))
		}
	}
	return []querySet{filtered, searchBox}
}

// runLivePart measures queries with filters and regions, on an index that has deletions.
func (b *benchmark) runLivePart(ctx context.Context) error {
	regions := demo.Regions(b.seed, demo.DefaultRegions)
	sets := b.liveQuerySets(regions)
	var got [][]searchResult
	results := b.Compare(ctx, b.Rounds, report.Rows(dongneName),
		func(_ context.Context, _ int, dir string) (report.Figures, error) {
			l, err := openLiveIndex(dir, b.seed, b.documents, regions)
			if err != nil {
				return nil, err
			}
			defer l.Close()
			m := workerResult{Figures: report.Figures{"disk": l.disk}}
			t := task{
				Queries:     queryLists(sets),
				Duration:    b.Duration(),
				Profile:     b.profile,
				profileName: "live",
			}
			err = t.measureQueries(l, &m)
			got = m.Results
			return m.Figures, err
		})
	ours := results.Rows[0]
	if ours.SkipReason == "" {
		b.Step("verifying the results")
		if err := checkResults(ctx, newLiveReference(b.seed, b.documents, regions), sets, got); err != nil {
			return err
		}
	}
	title := fmt.Sprintf(
		"%s listings with all fields, one in %d deleted or replaced; every result is verified",
		report.FormatCount(b.documents), changeInterval)
	results.Table(title, queryColumns(sets)...)
	for i, set := range sets {
		b.Goal(set.name+": p99 in ms", "≤", ours.Median(figureName(i, "p99"))/1e3, latencyGoalMillis)
	}
	lines, err := b.generate(ctx, "listings", b.documents)
	if err != nil {
		return err
	}
	b.Goal("disk use ÷ size of the listings as JSON lines", "≤",
		ours.Median("disk")/float64(len(lines)), diskGoal)
	return nil
}

// checkResults compares the result of every query with the reference index. got[k][i] is the result
// of query i in set k.
func checkResults(ctx context.Context, ref *referenceIndex, sets []querySet, got [][]searchResult) error {
	for k := range sets {
		for i, q := range sets[k].queries {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			// Check the scores too.
			if err := ref.check(q, ref.search(q), got[k][i], true); err != nil {
				return fmt.Errorf("%s %q: %w", sets[k].name, q, err)
			}
		}
	}
	return nil
}
