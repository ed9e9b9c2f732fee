package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
)

// system is something to measure.
type system struct {
	name       string
	skipReason string // how to get it
	// open takes all lines of the dataset into a folder and returns what answers questions on them.
	open func(ctx context.Context, dir string, d *dataset) (*loadedSystem, ingestCost, error)
}

// loadedSystem answers questions.
type loadedSystem struct {
	// query returns how long the answer took. It fails when that is not the true one, and with errors.ErrUnsupported when the question
	// is not for this system.
	query func(ctx context.Context, q *querySpec) (time.Duration, error)
	close func()
	cpu   proc.Clock // that the system has spent; nil: not known

	// What only ours can say, or nil. end is called after the last question, and adds what is known then. spent is the time that went
	// into requests like a question's.
	addFinalCosts func(cost *ingestCost) error
	serverTime    func(ctx context.Context, q *querySpec) (seconds, count float64, err error)
}

// ingestCost is what taking the lines has cost.
type ingestCost struct {
	seconds            float64
	cpu                float64 // seconds, until the last line was acknowledged
	cpuWithMerges      float64 // CPU seconds until the lines had their final form
	disk               float64 // bytes
	diskWithoutJournal float64 // bytes of it in files that stay; 0: all
	peakMemory         float64 // bytes of memory; 0: not measured
}

// figures returns the cost of taking a dataset, under the headings of its table.
func (cost ingestCost) figures(d *dataset) report.Figures {
	megabytes, lines := float64(d.bytes)/1e6, float64(d.lines)
	f := report.Figures{
		"seconds": cost.seconds, "MB/s": megabytes / cost.seconds,
		"CPU s": cost.cpu, "MB per CPU s": megabytes / cost.cpu, "CPU s with merges": cost.cpuWithMerges,
		"MB on disk": cost.disk / 1e6, "bytes per line": cost.disk / lines,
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

// measureSystem loads a system and asks it everything. The names of a question's figures begin with
// its name and a space.
func measureSystem(ctx context.Context, sys system, dir string, d *dataset, o options) (report.Figures, error) {
	s, cost, err := sys.open(ctx, dir, d)
	if err != nil {
		return nil, err
	}
	defer s.close()
	figures := report.Figures{}
	for _, q := range d.queries {
		queryFigures, err := s.measureQuery(ctx, q, o)
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return nil, fmt.Errorf("%s: %w", q.name, err)
		}
		figures.Add(q.name+" ", queryFigures)
	}
	if s.addFinalCosts != nil {
		err = s.addFinalCosts(&cost)
	}
	figures.Add("", cost.figures(d))
	return figures, err
}

// measureQuery returns the latency of a question and, if the store can tell, the means of its CPU time
// ("cpu") and of the time within the server ("inside"), all in milliseconds.
func (s *loadedSystem) measureQuery(ctx context.Context, q *querySpec, o options) (_ report.Figures, err error) {
	var seconds, count float64
	if s.serverTime != nil {
		if seconds, count, err = s.serverTime(ctx, q); err != nil {
			return nil, err
		}
	}
	var latencies []time.Duration
	runQueries := func() error {
		for start := time.Now(); len(latencies) == 0 || len(latencies) < o.maxRuns && time.Since(start) < o.Duration(); {
			d, err := s.query(ctx, q)
			if err != nil {
				return err
			}
			latencies = append(latencies, d)
		}
		return nil
	}
	if s.cpu == nil {
		err := runQueries()
		return report.Latency(latencies), err
	}
	cpu, err := proc.CPUSecondsDuring(s.cpu, runQueries)
	figures := report.Latency(latencies)
	if err != nil {
		return nil, err
	}
	figures["cpu"] = cpu * 1e3 / float64(len(latencies))
	if s.serverTime != nil {
		secondsNow, countNow, err := s.serverTime(ctx, q)
		if err != nil {
			return nil, err
		}
		figures["inside"] = (secondsNow - seconds) * 1e3 / (countNow - count)
	}
	return figures, nil
}
