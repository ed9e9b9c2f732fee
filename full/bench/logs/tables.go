package main

import (
	"context"
	"fmt"

	"dongne/full/bench/report"
)

// The goals for ingestion. The goals for queries are in their querySpec.
const (
	rateGoal   = 34.0  // minimum MB per CPU second
	diskGoal   = 66.0  // maximum bytes per line, which is 330 MB for 5,000,000 lines
	memoryGoal = 480.0 // maximum MiB
)

const dongneName = "dongne"

// A benchmark holds the state of one run.
type benchmark struct {
	*report.Report
	options
	program string // the logs service's executable
}

// measureAll measures the systems in turn on the same lines, and prints the cost of ingestion.
func (b *benchmark) measureAll(ctx context.Context, all []system, d *dataset) report.Results {
	var rows []report.Row
	for _, sys := range all {
		rows = append(rows, report.Row{Name: sys.name, SkipReason: sys.skipReason})
	}
	measure := func(ctx context.Context, i int, dir string) (report.Figures, error) {
		return measureSystem(ctx, all[i], dir, d, b.options)
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	bytes := float64(d.bytes)
	title := fmt.Sprintf("ingestion of %s lines with an average of %.0f bytes, %.0f MB in total",
		report.FormatCount(d.lines), bytes/float64(d.lines), bytes/1e6)
	results.Table(title, report.Number("seconds", "%.1f"),
		report.Number("CPU s with merges", "%.1f"),
		report.Number("bytes per line", "%.1f"),
		report.Number("bytes per line without journal", "%.1f"), report.Number("peak MiB", "%.0f"))
	return results
}

// columns returns one column per query, for the given figure.
func (d *dataset) columns(figure string) (columns []report.Column) {
	for _, q := range d.queries {
		columns = append(columns, report.Number(q.name, "%.2f").Of(q.name+" "+figure))
	}
	return columns
}

// runOursPart measures only dongne. It prints the time of each query, and records the goals.
func (b *benchmark) runOursPart(ctx context.Context, d *dataset) error {
	results := b.measureAll(ctx, []system{dongneSystem(b.program)}, d)
	results.Table("median query times with warm caches, in ms; every result is verified",
		d.columns("p50")...)
	ours := results.Rows[0]
	if ours.SkipReason == "" {
		b.recordGoals(ours, d)
	}
	return nil
}

func (b *benchmark) recordGoals(ours report.Row, d *dataset) {
	b.Goal("ingestion, MB per CPU second", "≥", ours.Median("MB per CPU s"), rateGoal)
	b.Goal("disk, bytes per line", "≤", ours.Median("bytes per line"), diskGoal)
	b.Goal("peak memory, MiB", "≤", ours.Median("peak MiB"), memoryGoal)
	for _, q := range d.queries {
		if q.goalMillis > 0 {
			b.Goal(q.name+", ms", "≤", ours.Median(q.name+" p50"), q.goalMillis)
		}
	}
}
