package store

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// These tests use a fake clock, so the store does no maintenance in the background.
func TestRetentionByAgeAndSize(t *testing.T)      { synctest.Test(t, retentionByAgeAndSize) }
func TestMergedLinesStillExpire(t *testing.T)     { synctest.Test(t, mergedLinesStillExpire) }
func TestFutureLineIsDatedByArrival(t *testing.T) { synctest.Test(t, futureLineIsDatedByArrival) }

func mustParseRetention(t *testing.T, text string) Retention {
	t.Helper()
	r, err := ParseRetention(text)
	testcheck.NoError(t, err)
	return r
}

// retentionByAgeAndSize checks that splits are deleted when they are too old or exceed the size limit, oldest
// first. No other split is deleted, and none reappears after a restart.
func retentionByAgeAndSize(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	dir := t.TempDir()
	var logged strings.Builder
	s := open(t, dir, func(o *Options) {
		o.Now, o.Retention = func() time.Time { return now }, mustParseRetention(t, "1h")
		o.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	})
	add := func(age time.Duration) string {
		t.Helper()
		line := fmt.Sprintf(`{"time":%q,"msg":"a line of its time"}`, now.Add(-age).Format(time.RFC3339))
		publish(t, s, line)
		return line
	}
	retain := func() { testcheck.NoError(t, s.Retain(t.Context())) }
	old, young, fresh := add(61*time.Minute), add(59*time.Minute), add(0)
	wantLines(t, s, "before", old, young, fresh)
	retain()
	wantLines(t, s, "by age", young, fresh)
	s.options.RetentionBytes = s.Stats().StoredBytes
	retain()
	wantLines(t, s, "by bytes, exactly at the limit", young, fresh)
	s.options.RetentionBytes--
	retain()
	wantLines(t, s, "by bytes, the split that crosses the limit", young, fresh)
	s.options.RetentionBytes = 1
	retain()
	wantLines(t, s, "by bytes, less than the newest split", fresh)
	for _, want := range []string{
		`setting=RETENTION split=\S+ lines=1 from=2026`, `setting=RETENTION_BYTES split=\S+ lines=1 from=2026`,
	} {
		if !regexp.MustCompile(want).MatchString(logged.String()) {
			t.Errorf("the log is %q, want a match for %s", &logged, want)
		}
	}
	if got := s.Stats().Retained; got != 2 {
		t.Errorf("Stats().Retained = %d, want 2", got)
	}
	testcheck.NoError(t, s.Close())
	s = open(t, dir, nil)
	wantLines(t, s, "started again", fresh)
}

// mergedLinesStillExpire checks that a line expires even if it is repeatedly merged with new lines.
func mergedLinesStillExpire(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	s := open(t, t.TempDir(), func(o *Options) {
		o.Now = func() time.Time { return now }
		o.Retention = mustParseRetention(t, "8h")
	})
	for range 12 {
		appendLines(t, s, `{"msg":"each hour has one"}`)
		testcheck.NoError(t, errors.Join(s.Compact(t.Context()), s.Retain(t.Context())))
		now = now.Add(time.Hour)
	}
	if got := s.Stats().Lines; got < 8 || got > 10 {
		t.Errorf("Stats().Lines = %d, want 8 to 10 with a retention of 8 hours", got)
	}
}

// futureLineIsDatedByArrival checks that a line dated 2099 is sorted and expired by its arrival time.
func futureLineIsDatedByArrival(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	s := open(t, t.TempDir(), func(o *Options) {
		o.Now = func() time.Time { return now }
		o.Retention = mustParseRetention(t, "1h")
	})
	const (
		farFuture = `{"time":"2099-01-01T00:00:00Z","msg":"wrong clock"}`
		untimed   = `{"msg":"came later"}`
		// Close enough to keep its time.
		nearFuture = `{"time":"2026-12-18T12:31:00Z","msg":"clocks differ"}`
	)
	appendLines(t, s, farFuture)
	now = now.Add(time.Minute)
	appendLines(t, s, untimed)
	appendLines(t, s, nearFuture)
	wantLines(t, s, "in memory", farFuture, untimed, nearFuture)
	publish(t, s)
	wantLines(t, s, "published", farFuture, untimed, nearFuture)
	now = now.Add(time.Minute)
	appendLines(t, s, untimed)
	testcheck.NoError(t, s.Compact(t.Context()))
	wantLines(t, s, "merged", farFuture, untimed, untimed, nearFuture)
	now = now.Add(90 * time.Minute)
	publish(t, s, farFuture)
	now = now.Add(time.Minute)
	appendLines(t, s, untimed)
	testcheck.NoError(t, errors.Join(s.publishAll(t.Context()), s.Retain(t.Context())))
	wantLines(t, s, "by age", farFuture, untimed)
	s.options.RetentionBytes = 1
	testcheck.NoError(t, s.Retain(t.Context()))
	wantLines(t, s, "by bytes", untimed)
}
