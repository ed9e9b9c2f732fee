package store

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/metrics"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/wait"
)

const (
	watchInterval = time.Minute
	// maxSilence is how long a store may be unresponsive, such as during an election, before its
	// logs are reported as unavailable.
	maxSilence = 5 * time.Second
)

// Logs maps the names of a service's logs to their statistics.
type Logs map[string]live.Stats

// sortedNames returns the names of the logs in order, so that reports are deterministic.
func (l Logs) sortedNames() []string { return slices.Sorted(maps.Keys(l)) }

// Lost returns the reason why writes fail, or "" if they succeed. The text is safe to show to any
// client.
func (l Logs) Lost() string {
	for _, name := range l.sortedNames() {
		if reason := l.writeFailure(name); reason != "" {
			return reason
		}
	}
	return ""
}

// writeFailure returns the reason why writes to one log fail, or "".
func (l Logs) writeFailure(name string) string {
	s := l[name]
	writtenSinceFailure := slices.ContainsFunc(l.sortedNames(), func(other string) bool {
		return l[other].LastWrite < s.Failed // both values are ages, so the smaller one is more recent
	})
	if writtenSinceFailure {
		s.Failure = nil // all logs are in one store, which has accepted a write since the failure
	}
	switch {
	case s.Stopped != nil:
		return "a log has stopped and accepts no writes; this process has logged the cause"
	case errors.Is(s.Failure, sharedlog.ErrFull):
		return "the last write failed because the store is full"
	case errors.Is(s.Failure, sharedlog.ErrRefused):
		return "the store rejected the last write"
	case s.Behind > maxSilence:
		return "the store is not responding"
	case s.Failure != nil:
		return "the store did not complete the last write; this process has logged the cause"
	}
	return ""
}

// Readable returns nil if the service can serve reads that reflect all earlier writes, including
// the writes of other processes. Otherwise it returns a serve.Problem with status 503 and the
// reason.
func (l Logs) Readable() error {
	for _, name := range l.sortedNames() {
		switch s := l[name]; {
		case s.Stopped != nil:
			return serve.Problem(http.StatusServiceUnavailable, "log-stopped", "%s", l.writeFailure(name))
		case s.Behind > maxSilence:
			return serve.Problem(http.StatusServiceUnavailable, "store-unreachable",
				"the store is not responding")
		}
	}
	return nil
}

// Metrics writes the statistics of the logs in the Prometheus text format.
func (l Logs) Metrics(w io.Writer) {
	sampleEachLog := func(m metrics.Metric, value func(log string) any) {
		for _, log := range l.sortedNames() {
			m.Sample(value(log), "log", log)
		}
	}
	sampleEachLog(metrics.Gauge(w, "shared_log_slots",
		"Number of the log's slots that this process has applied."),
		func(log string) any { return l[log].Slots })
	sampleEachLog(metrics.Counter(w, "shared_log_bytes_total",
		"Total size of the slots that this process has read or written since it started."),
		func(log string) any { return l[log].Bytes })
	sampleEachLog(metrics.Gauge(w, "shared_log_behind_seconds",
		"Seconds since this process was last known to be up to date with the log."),
		func(log string) any { return l[log].Behind.Seconds() })
	sampleEachLog(metrics.Gauge(w, "shared_log_last_write_seconds",
		"Seconds since this process last wrote to the log, or since it started if it has not."),
		func(log string) any { return l[log].LastWrite.Seconds() })
	sampleEachLog(metrics.Gauge(w, "shared_log_writes_lost",
		"1 while writes to the log fail, otherwise 0. /ready reports the reason."),
		func(log string) any { return l.writeFailure(log) != "" })
}

// Watch maintains a shared store every minute. It checks the format, measures and compacts a store
// that has a quota, shares snapshots, and trims the logs that were opened with Trim. It returns when
// ctx ends, or immediately if the store is not shared.
func (s *Store) Watch(ctx context.Context, logger *slog.Logger) {
	if !s.Shared() {
		return
	}
	round := func(ctx context.Context) {
		s.noticeMove(ctx)
		s.watchFormat(ctx)
		if quota, ok := s.backend.(limited); ok {
			quota.maintain(ctx, logger)
		}
		s.shareSnapshots(ctx, logger)
	}
	round(ctx)
	wait.Every(ctx, watchInterval, round)
}

// Metrics writes Prometheus text about the size of a store that has a quota.
func (s *Store) Metrics(w io.Writer) {
	if quota, ok := s.backend.(limited); ok {
		quota.metrics(w)
	}
}
