package main

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/internal/bucket/s3test"
)

const (
	requestTime = 50 * time.Millisecond  // that each request to the bucket takes
	countTime   = 400 * time.Millisecond // that it takes while rounds are counted: all else is little beside it
	coldStarts  = 5

	roundsGoal = 3.0 // at most, one after the other
	shareGoal  = 1.0 // at most, % of the bytes in the bucket
)

// measureCold has one service fill a bucket and others, each new, look for the needle there.
// It returns the medians of their figures.
func measureCold(ctx context.Context, program, dir string, d *dataset) (report.Figures, error) {
	files := filepath.Join(dir, "bucket")
	s3, err := s3test.Start(ctx, files, d.seed)
	if err != nil {
		return nil, err
	}
	defer s3.Close()
	env := append(s3.Environ(), "STORAGE="+s3.Spec(""))
	writer, err := start(ctx, program, filepath.Join(dir, "writer"), env...)
	if err != nil {
		return nil, err
	}
	_, err = writer.load(ctx, d)
	writer.close()
	if err != nil {
		return nil, err
	}
	stored, err := proc.DiskBytes(files)
	if err != nil {
		return nil, err
	}
	ask := func(i int) (report.Figures, error) {
		return askCold(ctx, s3, program, filepath.Join(dir, fmt.Sprint("searcher", i)), env, d.questions[0])
	}
	s3.Delay(countTime)
	counted, err := ask(coldStarts)
	if err != nil {
		return nil, err
	}
	s3.Delay(requestTime)
	var starts report.Row
	for i := range coldStarts {
		figures, err := ask(i)
		if err != nil {
			return nil, err
		}
		starts.Rounds = append(starts.Rounds, figures)
	}
	medians := report.Figures{
		"MB in the bucket": stored / 1e6,
		// Requests that run in parallel count as one round trip.
		"round trips": math.Floor(counted["query time"] / float64(countTime.Milliseconds())),
	}
	for name := range counted {
		medians[name] = starts.Median(name)
	}
	return medians, nil
}

// askCold starts a service without local data, and counts what it reads from the bucket during its
// start and during one query.
func askCold(ctx context.Context, s3 *s3test.Server, program, dir string, env []string,
	q *question) (report.Figures, error) {
	before := s3.Counts()
	searcher, err := start(ctx, program, dir, env...)
	if err != nil {
		return nil, err
	}
	defer searcher.close()
	started := s3.Counts()
	took, err := searcher.ask(ctx, q)
	answered := s3.Counts()
	return report.Figures{
		"query time":      took.Seconds() * 1e3,
		"GETs":            float64(answered.Requests["GET"] - started.Requests["GET"]),
		"KB":              float64(answered.Written-started.Written) / 1e3,
		"GETs at startup": float64(started.Requests["GET"] - before.Requests["GET"]),
		"KB at startup":   float64(started.Written-before.Written) / 1e3,
		"MB in total":     float64(answered.Written-before.Written) / 1e6,
	}, err
}

// cold measures and prints what a new searcher needs.
func (b *benchmark) cold(ctx context.Context, d *dataset) error {
	rows := report.Rows(oursName)
	if _, err := s3test.Find(); err != nil {
		rows[0].SkipReason = "skipped: " + err.Error()
	}
	results := b.Compare(ctx, 1, rows, func(ctx context.Context, _ int, dir string) (report.Figures, error) {
		return measureCold(ctx, b.program, dir, d)
	})
	title := fmt.Sprintf(
		"finding a trace ID with empty caches, in a bucket that takes %v per request; median of %d starts",
		requestTime, coldStarts)
	results.Table(title, report.Millis("query time"), report.Integer("round trips"), report.Integer("GETs"),
		report.Integer("KB"), report.Integer("GETs at startup"), report.Integer("KB at startup"),
		report.Integer("MB in the bucket"))
	if ours := results.Rows[0]; ours.SkipReason == "" {
		b.Goal("trace ID with empty caches, round trips", "≤", max(ours.Median("round trips"), 1), roundsGoal)
		b.Goal("trace ID with empty caches, % of the bucket fetched", "≤",
			100*ours.Median("MB in total")/ours.Median("MB in the bucket"), shareGoal)
	}
	return nil
}
