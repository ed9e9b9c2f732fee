package store

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// faultySearches are searches with a deliberate bug. Each runs a different query from the requested
// one.
var faultySearches = []struct {
	name       string
	wrongQuery func(*query.Node) *query.Node
	findsAll   bool // the faulty search still finds every line that matches
}{
	{"every line matches", func(*query.Node) *query.Node { return &query.Node{Op: query.All} }, true},
	{"the other lines match", query.Negate, false},
}

func withFaultySearch(wrongQuery func(*query.Node) *query.Node) func(*Options) {
	return func(o *Options) {
		o.findCandidates = func(
			view *split.BlockView, ctx context.Context, q *split.Filter, _ uint8, prefetch bool,
		) ([]split.Row, error) {
			wrong := split.Filter{Root: wrongQuery(q.Root), From: math.MinInt64, To: math.MaxInt64}
			return view.Find(ctx, &wrong, math.MaxUint8, prefetch)
		}
	}
}

func sampleRows(t *testing.T) []row {
	gen := generator{rand.New(rand.NewPCG(1, 3))}
	rows := make([]row, 300)
	for i := range rows {
		rows[i] = rowOf(t, gen.programLine(i), arrivedAt)
	}
	return rows
}

func isPay(r *row) bool { return strings.Contains(r.raw, `"service":"pay"`) }

// TestDeletionWithLyingIndex checks that a faulty search cannot delete a line that does not match.
// The preview's count must also equal the number of lines that are deleted.
func TestDeletionWithLyingIndex(t *testing.T) { synctest.Test(t, deletionWithLyingIndex) }

func deletionWithLyingIndex(t *testing.T) {
	rows, q := sampleRows(t), parse(t, "service:pay")
	from, to := rows[50].time, rows[250].time
	for _, faulty := range faultySearches {
		for _, layout := range layouts {
			s := openWithRows(t, rows, layout, withFaultySearch(faulty.wrongQuery))
			preview, err := s.PreviewDelete(t.Context(), q, from, to)
			testcheck.NoError(t, err)
			_, err = s.Delete(t.Context(), q, from, to)
			testcheck.NoError(t, err)
			publish(t, s)
			checkRemaining(t, s, faulty.name+" in "+layout, rows, func(r *row) bool {
				return faulty.findsAll && isPay(r) && from <= r.time && r.time < to
			})
			if deleted := int64(len(rows)) - s.Stats().Lines; preview.Lines != deleted {
				t.Errorf("%s in %s: the preview counts %d lines, but %d were deleted",
					faulty.name, layout, preview.Lines, deleted)
			}
		}
	}
}

// TestRetentionWithLyingIndex checks that a faulty search cannot remove a line that has not
// expired. It uses a rule that expires some lines early, and a rule that keeps some lines longer.
func TestRetentionWithLyingIndex(t *testing.T) { synctest.Test(t, retentionWithLyingIndex) }

func retentionWithLyingIndex(t *testing.T) {
	rows := sampleRows(t)
	for _, faulty := range faultySearches {
		// Each retention setting maps to the lines that expire within 10 hours: true means those of
		// the service pay, and false means all others.
		for rules, payExpires := range map[string]bool{"service:pay=1h": true, "1h, service:pay=100h": false} {
			now := time.Unix(0, arrivedAt)
			s := openWithRows(t, rows, "splits", func(o *Options) {
				withFaultySearch(faulty.wrongQuery)(o)
				o.Retention, o.Now = mustParseRetention(t, rules), func() time.Time { return now }
			})
			now = now.Add(10 * time.Hour)
			testcheck.NoError(t, s.Retain(t.Context()))
			checkRemaining(t, s, faulty.name+" with "+rules, rows, func(r *row) bool {
				return faulty.findsAll && isPay(r) == payExpires
			})
			for _, r := range rows[:20] { // arriving lines are checked without any search
				cells, err := line.Scan([]byte(r.raw), nil)
				testcheck.NoError(t, err)
				if err := s.Check([]byte(r.raw), cells); errors.Is(err, ErrTooOld) != (isPay(&r) == payExpires) {
					t.Errorf("%s with %s: Check(%s) = %v, want ErrTooOld only if its rule has expired",
						faulty.name, rules, r.raw, err)
				}
			}
		}
	}
}

// TestRetentionWithLyingManifest checks that a split is not dropped only because the manifest
// lists it as old.
func TestRetentionWithLyingManifest(t *testing.T) { synctest.Test(t, retentionWithLyingManifest) }

func retentionWithLyingManifest(t *testing.T) {
	rows := sampleRows(t)
	s := openWithRows(t, rows, "merged split", nil)
	last := rows[100].time
	// Make the manifest claim that row 100 is the split's newest line, and choose a maximum age
	// that this row has just exceeded.
	s.catalog.Manifest().Splits[0].Max = last
	s.options.Retention = Retention{{parse(t, "*"), time.Duration(arrivedAt - last - 1)}}
	testcheck.NoError(t, s.Retain(t.Context()))
	checkRemaining(t, s, "after retention", rows, func(r *row) bool { return r.time <= last })
}

// TestDamagedSplitsExpire checks that splits whose lines cannot be read do not stay forever.
func TestDamagedSplitsExpire(t *testing.T) { synctest.Test(t, damagedSplitsExpire) }

func damagedSplitsExpire(t *testing.T) {
	s := openWithRows(t, sampleRows(t), "splits", nil)
	files, err := filepath.Glob(filepath.Join(s.options.Dir, "splits", "splits", "*"))
	if len(files) != 2 || err != nil {
		t.Fatalf("splits: %q, %v; want two", files, err)
	}
	data, err := os.ReadFile(files[0])
	testcheck.NoError(t, err)
	// Corrupt one split, and remove the file of the other.
	slices.Reverse(data[100:200])
	testcheck.NoError(t, errors.Join(os.WriteFile(files[0], data, 0o600), os.Remove(files[1])))
	s.options.Retention = mustParseRetention(t, "1s")
	testcheck.NoError(t, s.Retain(t.Context()))
	if stats := s.Stats(); stats.Splits != 0 || stats.Retained != 2 {
		t.Errorf("Stats() = %+v, want 0 splits and 2 removed by retention", stats)
	}
}

// TestUnstorableDeletion checks that a query is rejected if its stored text would be parsed as a
// different query.
func TestUnstorableDeletion(t *testing.T) {
	s := open(t, t.TempDir(), nil)
	_, err := s.Delete(t.Context(), parse(t, `*\ *`), math.MinInt64, math.MaxInt64)
	if _, ok := errors.AsType[*query.Error](err); !ok || len(s.Deletions()) > 0 {
		t.Errorf("Delete() = %v and stored %d deletions, want a *query.Error and none",
			err, len(s.Deletions()))
	}
}
