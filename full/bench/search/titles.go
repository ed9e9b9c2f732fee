package main

import (
	"context"
	"fmt"
	"math"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// The goals. A speedup is the ratio of a peer's CPU time to dongne's. AND queries must match all
// of their words, and OR queries any of them.
const (
	minANDSpeedupOverBleve   = 4.0
	minANDSpeedupOverFTS5    = 9.0
	minORSpeedupOverBleve    = 10.0
	minORSpeedupOverFTS5     = 60.0
	minIndexSpeedupOverBleve = 4.0
	minIndexSpeedupOverFTS5  = 0.5

	maxMemoryRatioToBleve = 0.5
)

// The names of the systems in the tables.
const dongneName, bleveName, fts5Name = "dongne", "Bleve " + bleveVersion, "SQLite FTS5"

var engines = map[string]func(dir string) (engine, error){
	dongneName: openDongne,
	bleveName:  openBleve,
	fts5Name:   openSQLite,
}

// A querySet holds queries of one kind, with their expected results.
type querySet struct {
	name     string
	queries  []searchQuery
	expected []expectedResult
}

// The indexes of the query sets.
const (
	andSet = iota // all words must match
	orSet         // one matching word is enough
)

func (b *benchmark) titleQuerySets(ctx context.Context) ([]querySet, *referenceIndex, error) {
	titles, err := b.titleSource().load()
	if err != nil {
		return nil, nil, err
	}
	b.documents = len(titles) // a file can have any number of titles
	ref := newTitleReference(titles)
	sets := []querySet{
		andSet: {name: "AND", queries: randomQueries(b.seed, titles, b.queryCount, allWords)},
		orSet:  {name: "OR", queries: randomQueries(b.seed, titles, b.queryCount, anyWord)},
	}
	for k := range sets {
		for i := range sets[k].queries {
			if ctx.Err() != nil {
				return nil, nil, ctx.Err()
			}
			sets[k].expected = append(sets[k].expected, ref.search(sets[k].queries[i]))
		}
	}
	return sets, ref, nil
}

// runTitlesPart compares all engines on documents that have only a title.
func (b *benchmark) runTitlesPart(ctx context.Context) error {
	b.Step("computing the expected results")
	sets, ref, err := b.titleQuerySets(ctx)
	if err != nil {
		return err
	}
	rows := withPeers(bleveName, fts5Name)
	got := make([][][]searchResult, len(rows)) // by row, query set and query
	measure := func(ctx context.Context, i int, dir string) (report.Figures, error) {
		name := rows[i].Name
		job := task{
			System:   name,
			Dir:      dir,
			Titles:   b.titleSource(),
			Duration: b.Duration(),
			Queries:  queryLists(sets),
		}
		m, err := proc.RunInWorker[workerResult](ctx, job)
		if err != nil {
			return nil, err
		}
		// Bleve uses a different variant of BM25, so its scores are not checked.
		checkScores := name != bleveName
		for k, set := range sets {
			for q, result := range m.Results[k] {
				if err := ref.check(set.queries[q], set.expected[q], result, checkScores); err != nil {
					return nil, fmt.Errorf("%s %q: %w", set.name, set.queries[q], err)
				}
			}
		}
		got[i] = m.Results
		return m.Figures, nil
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table(fmt.Sprintf("indexing %s titles in batches of %d",
		report.FormatCount(b.documents), batchTitles),
		report.Number("CPU s with merges", "%.2f"), report.Number("MB on disk", "%.1f"),
		report.Number("peak MiB", "%.0f"))
	results.Table("top ten results of newly drawn queries", queryColumns(sets)...)
	if results.Row(dongneName).SkipReason != "" {
		return nil
	}
	b.recordTitleGoals(results)
	if results.Row(fts5Name).SkipReason == "" {
		// Row 0 is dongne, and row 2 is FTS5.
		b.Goal("largest difference from FTS5's scores, in millionths", "≤",
			1e6*maxScoreDifference(got[0], got[2]), 1e6*scoreTolerance)
	}
	return nil
}

// withPeers returns the rows for dongne, Bleve and SQLite, in that order. The arguments are the
// names of the last two rows.
func withPeers(bleve, sqlite string) []report.Row {
	rows := report.Rows(dongneName, bleve, sqlite)
	if sqliteVersion() == "" {
		rows[2].SkipReason = "skipped: run apt-get install sqlite3"
	}
	return rows
}

func queryLists(sets []querySet) (lists [][]searchQuery) {
	for _, set := range sets {
		lists = append(lists, set.queries)
	}
	return lists
}

func queryColumns(sets []querySet) (columns []report.Column) {
	for i, set := range sets {
		columns = append(columns, report.Integer(set.name+": CPU µs").Of(figureName(i)))
	}
	return columns
}

func (b *benchmark) recordTitleGoals(results report.Results) {
	andCPU, orCPU := figureName(andSet), figureName(orSet)
	speedupGoal := func(label, peer, cpuFigure string, want float64) {
		b.Goal(label, "≥", results.Ratio(peer, dongneName, cpuFigure), want)
	}
	speedupGoal("AND queries per CPU second ÷ Bleve", bleveName, andCPU, minANDSpeedupOverBleve)
	speedupGoal("AND queries per CPU second ÷ FTS5", fts5Name, andCPU, minANDSpeedupOverFTS5)
	speedupGoal("OR queries per CPU second ÷ Bleve", bleveName, orCPU, minORSpeedupOverBleve)
	speedupGoal("OR queries per CPU second ÷ FTS5", fts5Name, orCPU, minORSpeedupOverFTS5)
	speedupGoal("titles indexed per CPU second ÷ Bleve", bleveName, "CPU s", minIndexSpeedupOverBleve)
	speedupGoal("titles indexed per CPU second ÷ FTS5", fts5Name, "CPU s", minIndexSpeedupOverFTS5)
	b.Goal("peak memory ÷ Bleve", "≤", results.Ratio(dongneName, bleveName, "peak MiB"), maxMemoryRatioToBleve)
}

// maxScoreDifference returns the largest difference between two engines' scores for the same query
// and rank.
func maxScoreDifference(a, b [][]searchResult) (largest float64) {
	for k := range a {
		for q := range a[k] {
			for i, h := range a[k][q].Hits {
				largest = max(largest, math.Abs(h.Score-b[k][q].Hits[i].Score))
			}
		}
	}
	return largest
}
