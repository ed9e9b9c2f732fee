package main

import (
	"context"
	"fmt"
	"math"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/text"
)

// The goals beside the peers.
const (
	andBleveGoal, andFTS5Goal     = 5.0, 9.0 // times the questions per CPU second, at least
	orBleveGoal, orFTS5Goal       = 10.0, 60.0
	indexBleveGoal, indexFTS5Goal = 4.0, 0.5 // times the titles per CPU second, at least
	memoryGoal                    = 0.5      // of Bleve's, at most
	partsGoal                     = 2.0      // of the cost of whole words, at most
)

// The systems, by the names in the tables.
const oursName, bleveName, fts5Name = "dongne", "Bleve " + bleveVersion, "SQLite FTS5"

var engines = map[string]func(dir string) (engine, error){oursName: openOurs, bleveName: openBleve, fts5Name: openSQLite}

// kind is questions of one kind, with their true answers.
type kind struct {
	name      string
	questions []question
	answers   []answer
}

const (
	all       = iota // of the words
	any              // one of the words
	parts            // all, also as parts of others: only ours
	peerKinds = parts
)

func (b *benchmark) kinds(ctx context.Context) ([]kind, *truth, error) {
	titles, err := b.source().titles()
	if err != nil {
		return nil, nil, err
	}
	b.documents = len(titles) // those of a file
	t := learn(titles)
	kinds := []kind{
		all:   {name: "AND", questions: ask(b.seed, titles, b.asks, false)},
		any:   {name: "OR", questions: ask(b.seed, titles, b.asks, true)},
		parts: {name: "AND with partial matches", questions: ask(b.seed, titles, b.asks, false)},
	}
	for k := range kinds {
		for i := range kinds[k].questions {
			if ctx.Err() != nil {
				return nil, nil, ctx.Err()
			}
			if k == parts {
				kinds[k].questions[i].Mode = text.Parts
			}
			kinds[k].answers = append(kinds[k].answers, t.answer(kinds[k].questions[i]))
		}
	}
	return kinds, t, nil
}

// titles compares all systems on titles alone.
func (b *benchmark) titles(ctx context.Context) error {
	b.Step("computing the expected results")
	kinds, t, err := b.kinds(ctx)
	if err != nil {
		return err
	}
	rows := withPeers(bleveName, fts5Name)
	answers := make([][][]found, len(rows))
	results := b.Compare(ctx, b.Rounds, rows, func(ctx context.Context, i int, dir string) (report.Figures, error) {
		name, asked := rows[i].Name, kinds
		job := task{System: name, Dir: dir, Titles: b.source(), Length: b.Duration(), Profile: b.profile}
		if name != oursName {
			asked, job.Profile = kinds[:peerKinds], ""
		}
		job.Questions = questionsOf(asked)
		m, err := proc.RunInWorker[measured](ctx, job)
		if err != nil {
			return nil, err
		}
		for k := range asked {
			for q, f := range m.Answers[k] {
				// Bleve has another BM25.
				if err := t.check(asked[k].questions[q], asked[k].answers[q], f, name != bleveName); err != nil {
					return nil, fmt.Errorf("%s %q: %w", asked[k].name, asked[k].questions[q], err)
				}
			}
		}
		answers[i] = m.Answers
		return m.Figures, nil
	})
	results.Table(fmt.Sprintf("indexing %s titles in batches of %d", report.FormatCount(b.documents), batchTitles),
		report.Number("seconds", "%.2f"), report.Number("CPU s", "%.2f"), report.Integer("titles per CPU s"),
		report.Number("CPU s with merges", "%.2f"), report.Number("MB on disk", "%.1f"),
		report.Number("disk ÷ text size", "%.2f"), report.Number("peak MiB", "%.0f"),
		report.Number("MiB afterwards", "%.0f"))
	results.Table("top ten results; every result is verified", answerColumns(kinds)...)
	if results.Row(oursName).SkipReason != "" {
		return nil
	}
	b.noteTitleGoals(results)
	if results.Row(fts5Name).SkipReason == "" {
		b.Goal("largest difference from FTS5's scores, in millionths", "≤",
			1e6*furthest(answers[0], answers[2]), 1e6*scoreTolerance)
	}
	return nil
}

// withPeers returns the rows of ours, Bleve and SQLite.
func withPeers(bleve, sqlite string) []report.Row {
	rows := report.Rows(oursName, bleve, sqlite)
	if sqliteVersion() == "" {
		rows[2].SkipReason = "skipped: run apt-get install sqlite3"
	}
	return rows
}

func questionsOf(kinds []kind) (lists [][]question) {
	for _, k := range kinds {
		lists = append(lists, k.questions)
	}
	return lists
}

func answerColumns(kinds []kind) (columns []report.Column) {
	for i, k := range kinds {
		columns = append(columns, report.Integer(k.name+": CPU µs").Of(figure(i, "CPU")),
			report.Integer("p50 µs").Of(figure(i, "p50")), report.Integer("p99 µs").Of(figure(i, "p99")))
	}
	return columns
}

func (b *benchmark) noteTitleGoals(results report.Results) {
	andCPU, orCPU := figure(all, "CPU"), figure(any, "CPU")
	b.Goal("AND queries per CPU second ÷ Bleve", "≥", results.Ratio(bleveName, oursName, andCPU), andBleveGoal)
	b.Goal("AND queries per CPU second ÷ FTS5", "≥", results.Ratio(fts5Name, oursName, andCPU), andFTS5Goal)
	b.Goal("OR queries per CPU second ÷ Bleve", "≥", results.Ratio(bleveName, oursName, orCPU), orBleveGoal)
	b.Goal("OR queries per CPU second ÷ FTS5", "≥", results.Ratio(fts5Name, oursName, orCPU), orFTS5Goal)
	b.Goal("CPU time of AND with partial matches ÷ whole words", "≤",
		results.Median(oursName, figure(parts, "CPU"))/results.Median(oursName, andCPU), partsGoal)
	b.Goal("titles indexed per CPU second ÷ Bleve", "≥",
		results.Ratio(bleveName, oursName, "CPU s"), indexBleveGoal)
	b.Goal("titles indexed per CPU second ÷ FTS5", "≥",
		results.Ratio(fts5Name, oursName, "CPU s"), indexFTS5Goal)
	b.Goal("peak memory ÷ Bleve", "≤", results.Ratio(oursName, bleveName, "peak MiB"), memoryGoal)
}

// furthest returns the greatest difference between scores at the same place of the same answer.
func furthest(a, b [][]found) (most float64) {
	for k := range peerKinds {
		for q := range a[k] {
			for i, h := range a[k][q].Hits {
				most = max(most, math.Abs(h.Score-b[k][q].Hits[i].Score))
			}
		}
	}
	return most
}
