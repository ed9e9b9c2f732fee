package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
)

// A system is a log store to measure.
type system struct {
	name       string
	skipReason string // how to install the system; empty if it is installed
	// open loads all lines of the dataset into a new instance under dir. It returns the instance
	// and the cost of loading.
	open func(ctx context.Context, dir string, d *dataset) (*loadedSystem, ingestCost, error)
}

// A loadedSystem is a system that contains a dataset and can be queried.
type loadedSystem struct {
	// query runs q and returns its latency. It fails if the result is wrong.
	query func(ctx context.Context, q *querySpec) (time.Duration, error)
	close func()
	cpu   proc.Clock // the system's CPU time

	// addFinalCosts is called after the last query, and records disk and memory use.
	addFinalCosts func(cost *ingestCost) error
}

// An ingestCost holds the resources that a system needed to ingest a dataset.
type ingestCost struct {
	seconds            float64
	cpu                float64 // CPU seconds until the last line was acknowledged
	cpuWithMerges      float64 // CPU seconds until compaction had finished
	disk               float64 // bytes
	diskWithoutJournal float64 // bytes in permanent files; 0 if that equals disk
	peakMemory         float64 // bytes; 0 if not measured
}

// figures returns the cost of ingesting d, under the headings of the ingestion table.
func (cost ingestCost) figures(d *dataset) report.Figures {
	megabytes, lines := float64(d.bytes)/1e6, float64(d.lines)
	f := report.Figures{
		"seconds":               cost.seconds,
		"MB per CPU s":          megabytes / cost.cpu,
		"CPU s with merges":     cost.cpuWithMerges,
		"bytes per line":        cost.disk / lines,
		"bytes without journal": cmp.Or(cost.diskWithoutJournal, cost.disk),
	}
	if cost.diskWithoutJournal > 0 {
		f["bytes per line without journal"] = cost.diskWithoutJournal / lines
	}
	if cost.peakMemory > 0 {
		f["peak MiB"] = cost.peakMemory / (1 << 20)
	}
	return f
}

// measureSystem loads the dataset into a system and runs every query. The name of each query's
// figure starts with the query's name and a space.
func measureSystem(
	ctx context.Context, sys system, dir string, d *dataset, o options,
) (report.Figures, error) {
	s, cost, err := sys.open(ctx, dir, d)
	if err != nil {
		return nil, err
	}
	defer s.close()
	figures := report.Figures{}
	for _, q := range d.queries {
		queryFigures, err := s.measureQuery(ctx, q, o)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", q.name, err)
		}
		figures.Add(q.name+" ", queryFigures)
	}
	err = s.addFinalCosts(&cost)
	figures.Add("", cost.figures(d))
	return figures, err
}

// measureQuery runs a query repeatedly and returns its latency percentiles and its mean CPU time
// ("cpu"), in milliseconds.
func (s *loadedSystem) measureQuery(ctx context.Context, q *querySpec, o options) (report.Figures, error) {
	if _, err := s.query(ctx, q); err != nil { // This run only fills the caches.
		return nil, err
	}
	var latencies []time.Duration
	runQueries := func() error {
		// Run at least once, and stop after o.maxRuns runs or when the time is up.
		start := time.Now()
		for len(latencies) == 0 || (len(latencies) < o.maxRuns && time.Since(start) < o.Duration()) {
			d, err := s.query(ctx, q)
			if err != nil {
				return err
			}
			latencies = append(latencies, d)
		}
		return nil
	}
	cpu, err := proc.CPUSecondsDuring(s.cpu, runQueries)
	figures := report.Latency(latencies)
	if err != nil {
		return nil, err
	}
	figures["cpu"] = cpu * 1e3 / float64(len(latencies))
	return figures, nil
}
