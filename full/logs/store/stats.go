package store

import (
	"cmp"
	"context"
	"io"
	"slices"

	"dongne/full/internal/metrics"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// Stats returns the store's sizes and counters.
func (s *Store) Stats() Stats {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := Stats{
		Splits:    len(s.manifest.Splits),
		Published: s.splitsPublished.Load(),
		Merged:    s.splitsMerged.Load(),
		Retained:  s.splitsRemoved.Load(),
	}
	for _, split := range s.manifest.Splits {
		out.Lines += split.Rows
		out.Bytes += split.RawBytes
		out.StoredBytes += split.Bytes
	}
	for _, g := range s.generations {
		out.MemoryLines += g.lines
		out.JournalBytes += g.bytes
	}
	out.Lines += out.MemoryLines
	out.Bytes += out.JournalBytes
	return out
}

// Splits lists the published splits, newest first.
func (s *Store) Splits(context.Context) ([]SplitInfo, error) {
	splits := s.currentManifest().Splits
	out := make([]SplitInfo, 0, len(splits))
	for _, info := range splits {
		out = append(out, SplitInfo{
			ID:       info.ID,
			Rows:     info.Rows,
			Bytes:    info.Bytes,
			RawBytes: info.RawBytes,
			Min:      info.Min,
			Max:      info.Max,
			Blocks:   info.Blocks,
		})
	}
	slices.SortFunc(out, func(a, b SplitInfo) int {
		return cmp.Or(cmp.Compare(b.Max, a.Max), cmp.Compare(a.ID, b.ID))
	})
	return out, nil
}

const (
	maxFieldSplits = 100    // Fields reads only this many of the newest splits
	maxFields      = 10_000 // limits the result, because lines may use IDs as field names
)

// Fields lists the fields that occur in the lines in memory and in the newest splits. It returns at
// most maxFields fields, and those with the most values come first.
func (s *Store) Fields(ctx context.Context) ([]Field, error) {
	run, ctx, finish := s.startQuery(ctx, &query.Node{Op: query.All}, 0, 0)
	defer finish()
	found := map[string]*Field{}
	addField := func(path, kind string, cells int) {
		f := found[path]
		if f == nil && len(found) == maxFields {
			return
		}
		if f == nil {
			f = &Field{Path: path}
			found[path] = f
		}
		f.Rows += int64(cells)
		if !slices.Contains(f.Kinds, kind) {
			f.Kinds = append(f.Kinds, kind)
		}
	}
	sets := []split.Set{run.memory}
	newest := newestFirst(run.splits)
	for i := range newest[:min(len(newest), maxFieldSplits)] {
		run.runStep(ctx, newest[i].ID, func() {
			if file, err := s.openSplit(ctx, &newest[i]); err == nil { // searches report unreadable splits
				sets = append(sets, file)
			}
		})
	}
	for _, set := range sets {
		for i := range set.Len() {
			set.View(i).Fields(addField)
		}
	}
	out := make([]Field, 0, len(found))
	for _, f := range found {
		slices.Sort(f.Kinds)
		out = append(out, *f)
	}
	slices.SortFunc(out, func(a, b Field) int {
		return cmp.Or(cmp.Compare(b.Rows, a.Rows), cmp.Compare(a.Path, b.Path))
	})
	return out, context.Cause(ctx)
}

// Metrics writes the store's statistics in the Prometheus text format.
func (s *Store) Metrics(w io.Writer) {
	stats := s.Stats()
	metrics.Gauge(w, "logs_lines", "Number of searchable lines.").Sample(stats.Lines)
	metrics.Gauge(w, "logs_bytes", "Original size of all searchable lines, in bytes.").Sample(stats.Bytes)
	metrics.Gauge(w, "logs_stored_bytes", "Size of the published splits, in bytes.").Sample(stats.StoredBytes)
	metrics.Gauge(w, "logs_splits", "Number of published splits.").Sample(stats.Splits)
	metrics.Gauge(w, "logs_memory_lines", "Number of lines in the journal that are not published yet.").
		Sample(stats.MemoryLines)
	metrics.Counter(w, "logs_published_total", "Splits published by this process.").Sample(stats.Published)
	metrics.Counter(w, "logs_merged_total", "Splits that this process merged into larger splits.").
		Sample(stats.Merged)
	metrics.Counter(w, "logs_retained_total",
		"Splits that this process removed because of retention.").Sample(stats.Retained)
}
