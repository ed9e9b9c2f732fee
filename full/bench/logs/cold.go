package main

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"dongne/full/bench/proc"
	"dongne/full/bench/report"
	"dongne/full/internal/bucket/s3test"
)

const (
	bucketDelay = 50 * time.Millisecond // added to each request to the bucket
	// roundTripDelay replaces bucketDelay in one extra run that counts the round trips. The delay
	// is so long that the query's time, divided by the delay, is the number of round trips.
	roundTripDelay = 400 * time.Millisecond
	coldStarts     = 5

	roundTripsGoal     = 3.0 // maximum sequential requests
	fetchedPercentGoal = 1.0 // maximum percentage of the bucket's bytes that is fetched
)

// measureCold uses one logs service to fill a bucket. It then starts several new services with
// empty caches, and each of them searches the bucket for a trace ID. It returns the medians of the
// figures of those searches.
func measureCold(ctx context.Context, program, dir string, d *dataset) (report.Figures, error) {
	files := filepath.Join(dir, "bucket")
	s3, err := s3test.Start(ctx, files, d.seed)
	if err != nil {
		return nil, err
	}
	defer s3.Close()
	env := append(s3.Environ(), "STORAGE="+s3.Spec(""))
	writer, err := startService(ctx, program, filepath.Join(dir, "writer"), env...)
	if err != nil {
		return nil, err
	}
	_, err = writer.ingestAndCompact(ctx, d)
	writer.close()
	if err != nil {
		return nil, err
	}
	stored, err := proc.DiskBytes(files)
	if err != nil {
		return nil, err
	}
	queryOnce := func(searcherNumber int) (report.Figures, error) {
		searcherDir := filepath.Join(dir, fmt.Sprint("searcher", searcherNumber))
		// The first query searches for a trace ID.
		return queryCold(ctx, s3, program, searcherDir, env, d.queries[0])
	}
	s3.Delay(roundTripDelay)
	slowRun, err := queryOnce(coldStarts) // the later runs have the numbers 0 to coldStarts-1
	if err != nil {
		return nil, err
	}
	s3.Delay(bucketDelay)
	var starts report.Row
	for i := range coldStarts {
		figures, err := queryOnce(i)
		if err != nil {
			return nil, err
		}
		starts.Rounds = append(starts.Rounds, figures)
	}
	medians := report.Figures{
		"MB in the bucket": stored / 1e6,
		// Requests that run in parallel count as one round trip.
		"round trips": math.Floor(slowRun["query time"] / float64(roundTripDelay.Milliseconds())),
	}
	for name := range slowRun {
		medians[name] = starts.Median(name)
	}
	return medians, nil
}

// queryCold starts a service without local data. It counts the requests and bytes with which the
// service reads the bucket, during its startup and during one query.
func queryCold(ctx context.Context, s3 *s3test.Server, program, dir string, env []string,
	q *querySpec) (report.Figures, error) {
	before := s3.Counts()
	searcher, err := startService(ctx, program, dir, env...)
	if err != nil {
		return nil, err
	}
	defer searcher.close()
	afterStart := s3.Counts()
	elapsed, err := searcher.query(ctx, q)
	afterQuery := s3.Counts()
	return report.Figures{
		"query time":      elapsed.Seconds() * 1e3,
		"GETs":            float64(afterQuery.Requests["GET"] - afterStart.Requests["GET"]),
		"KB":              float64(afterQuery.Written-afterStart.Written) / 1e3,
		"GETs at startup": float64(afterStart.Requests["GET"] - before.Requests["GET"]),
		"KB at startup":   float64(afterStart.Written-before.Written) / 1e3,
		"MB in total":     float64(afterQuery.Written-before.Written) / 1e6,
	}, err
}

// runColdPart measures and prints the cost of a search with empty caches.
func (b *benchmark) runColdPart(ctx context.Context, d *dataset) error {
	rows := report.Rows(dongneName)
	if _, err := s3test.Find(); err != nil {
		rows[0].SkipReason = "skipped: " + err.Error()
	}
	results := b.Compare(ctx, 1, rows, func(ctx context.Context, _ int, dir string) (report.Figures, error) {
		return measureCold(ctx, b.program, dir, d)
	})
	title := fmt.Sprintf(
		"finding a trace ID with empty caches, in a bucket that takes %v per request; median of %d starts",
		bucketDelay, coldStarts)
	results.Table(title, report.Millis("query time"), report.Integer("round trips"), report.Integer("GETs"),
		report.Integer("KB"), report.Integer("GETs at startup"), report.Integer("KB at startup"),
		report.Integer("MB in the bucket"))
	if ours := results.Rows[0]; ours.SkipReason == "" {
		b.Goal("trace ID with empty caches, round trips", "≤", max(ours.Median("round trips"), 1),
			roundTripsGoal)
		b.Goal("trace ID with empty caches, % of the bucket fetched", "≤",
			100*ours.Median("MB in total")/ours.Median("MB in the bucket"), fetchedPercentGoal)
	}
	return nil
}
