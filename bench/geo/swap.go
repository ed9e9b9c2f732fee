package main

import (
	"context"
	"time"

	"dongne/bench/load"
	"dongne/bench/report"
	"dongne/geo/dataset"
)

const (
	swapP99Goal  = 1.5 // maximum ratio to the p99 without replacements
	swapInterval = 50 * time.Millisecond
	secondDay    = "2026-01-02"
)

// runSwapsPart measures lookup latency while a second dataset is repeatedly activated and rolled
// back.
func (b *benchmark) runSwapsPart(ctx context.Context) error {
	s, err := b.startService(ctx)
	if err != nil {
		return err
	}
	defer s.Stop()
	next := dataset.Encode(&dataset.Dataset{ValidFrom: secondDay, Coverage: b.country.coverage})
	if err := s.uploadDataset(ctx, next); err != nil {
		return err
	}
	version := dataset.VersionOf(next)
	swaps := (b.swaps + b.Rounds - 1) / b.Rounds // per round
	rows := report.Rows("no replacements", report.FormatCount(swaps)+" replacements")
	windows := []load.Window{
		load.For(b.Duration()),
		func(ctx context.Context) error { return s.swap(ctx, version, swaps) },
	}
	measure := func(ctx context.Context, i int, _ string) (report.Figures, error) {
		return s.measurePaths(ctx, b.lookupPaths(), windows[i])
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table("lookups while the active dataset is replaced 20 times per second", report.Millis("p99"))
	b.Goal("p99 of lookups during replacements ÷ without replacements", "≤",
		results.Ratio(rows[1].Name, rows[0].Name, "p99"), swapP99Goal)
	return nil
}

// swap alternately rolls back and activates the given dataset version. It takes n steps in total,
// one per swapInterval. If n is odd, it adds one more step, so that the version is active at the
// end.
func (s *service) swap(ctx context.Context, version string, n int) error {
	conn, err := load.DialHTTP(ctx, s.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	ticks := time.Tick(swapInterval)
	for i := range n + n%2 {
		select {
		case <-ticks:
		case <-ctx.Done():
			return ctx.Err()
		}
		action := [...]string{"rollback", "activate"}[i%2]
		path := "/datasets/" + version + "/" + action
		if _, err := conn.Post(path, load.JSON, []byte(`{"force":true}`)); err != nil {
			return err
		}
	}
	return nil
}
