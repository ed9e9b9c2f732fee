package elastic

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

// scanningEngine rejects every grouping, so that aggregations are computed from decoded lines.
type scanningEngine struct{ *store.Store }

func (e scanningEngine) Aggregate(
	ctx context.Context, q store.Aggregation,
) (store.AggregationResult, error) {
	if q.Lossless {
		return store.AggregationResult{}, store.ErrLimitExceeded
	}
	return e.Store.Aggregate(ctx, q)
}

// countingEngine counts the scans.
type countingEngine struct {
	*store.Store
	scans atomic.Int64
}

func (e *countingEngine) ScanValues(
	ctx context.Context, q store.Scan, newVisitor func() func([]int64, []byte) error,
) (store.Coverage, error) {
	e.scans.Add(1)
	return e.Store.ScanValues(ctx, q, newVisitor)
}

// newComparison stores lines in a split. It returns a function that checks that a search has the
// same result with and without groups, and reports whether the search ran without a scan.
func newComparison(t *testing.T, lines ...string) func(search string) (grouped bool) {
	t.Helper()
	s := newStore(t, lines...)
	testcheck.NoError(t, s.Compact(t.Context()))
	newClient := func(e Engine) servetest.Client {
		all := routes(e, func() time.Time { return now })
		maps.Copy(all, ship.Routes(s, ship.Keys{}, all))
		return serveRoutes(t, all, "")
	}
	engine := &countingEngine{Store: s}
	grouping, scanning := newClient(engine), newClient(scanningEngine{s})
	return func(search string) bool {
		t.Helper()
		scans := engine.scans.Load()
		got, _ := runSearch(grouping, "_all", search)
		want, _ := runSearch(scanning, "_all", search)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: result mismatch (-scan +groups):\n%s", search, diff)
		}
		return !got.Rejected && engine.scans.Load() == scans
	}
}

func TestGroupsAgreeWithScan(t *testing.T) {
	g := newGenerator(testsize.Seed(t))
	compare := newComparison(t, g.documents(200)...)
	grouped := 0
	for range 200 {
		aggregations := object{"a": g.aggregation(g.IntN(3))}
		g.maybeSet(aggregations, "b", g.aggregation(g.IntN(2)))
		body := object{"aggs": aggregations}
		g.maybeSet(body, "query", g.query(0))
		if compare(toJSON(body)) {
			grouped++
		}
	}
	if grouped == 0 {
		t.Error("no search was computed from groups, want some")
	}
}

func TestGroupsOfUnusualValues(t *testing.T) {
	var manyColumns strings.Builder // such a line is stored verbatim
	for i := range 2000 {
		fmt.Fprintf(&manyColumns, `"k%d":1,`, i)
	}
	const (
		terms     = `{"terms":{"field":"a"}}`
		keywords  = `{"terms":{"field":"a.keyword","missing":"none"}}`
		levels    = `{"terms":{"field":"level.keyword"}}`
		stats     = `{"stats":{"field":"a"}}`
		twoFields = `{"terms":{"field":"b"},"aggs":{"x":` + stats + `,"y":{"sum":{"field":"c"}}}}`
		medians   = `{"terms":{"field":"b"},"aggs":{"x":{"percentiles":{"field":"a"}}}},` +
			`"all":{"percentiles":{"field":"a"}},"again":{"percentiles":{"field":"a"}}`
		days      = `{"date_histogram":{"field":"time","fixed_interval":"1d","offset":"-1h"}}`
		localDays = `{"date_histogram":{"field":"time","fixed_interval":"1d","time_zone":"Europe/Paris"}}`
	)
	for _, test := range []struct {
		name, aggregation string
		members           []string
		wantGrouped       bool
	}{
		{"spellings", terms, []string{`"a":1`, `"a":1.0`, `"a":"1"`, `"a":"\u0031"`, `"a":true`}, true},
		{"no value", keywords, []string{`"a":null`, `"a":[ ]`, `"a":{}`, `"b":1`, `"a":""`, `"a":1`}, true},
		{"long string", keywords, []string{`"a":"` + strings.Repeat("x", ignoreAbove+1) + `"`}, true},
		{"array", terms, []string{`"a":["x","y"]`, `"a":"y"`}, false},
		{"array of two types", terms, []string{`"a":["x",1]`}, false},
		{"member named keyword", keywords, []string{`"a":{"keyword":"x"}`}, false},
		{"verbatim line", terms, []string{manyColumns.String() + `"a":["x","y"]`}, false},
		{"no name", `{"terms":{"field":".keyword"}}`, []string{`"a":"x"`}, true},
		{"levels", levels, []string{`"level":"ERR"`, `"level":"error"`, `"level":""`}, true},
		{"detected level", levels, []string{`"severity":"warn"`, `"msg":"ERROR: x"`}, true},
		{"index", `{"terms":{"field":"_index"}}`, []string{`"_index":"x"`, `"a":1`}, true},
		{"numbers", stats, []string{`"a":-1.5`, `"a":2e3`, `"b":1`}, true},
		{"infinite number", `{"value_count":{"field":"a"}}`, []string{`"a":1`, `"a":1e999`}, false},
		{"number in a string", stats, []string{`"a":1`, `"a":"2"`}, false},
		{"boolean", stats, []string{`"a":2`, `"a":true`}, false},
		{"array of numbers", stats, []string{`"a":[1,2]`}, false},
		{"keyword of a number", `{"sum":{"field":"a.keyword"}}`, []string{`"a":"2"`}, false},
		{"two fields", twoFields, []string{`"a":1,"b":1,"c":4`, `"a":2,"b":1`, `"b":2,"c":8`}, false},
		{"percentiles", medians, []string{`"a":1,"b":1`, `"a":5,"b":2`, `"a":9,"b":3`, `"b":4`}, true},
		{"offset", days, []string{`"time":"2026-01-01T22:30:00Z"`, `"time":"2026-01-01T23:30:00Z"`}, true},
		{"time zone", localDays, []string{`"time":"2025-07-01T22:30:00Z"`}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			var lines []string
			for _, members := range test.members {
				lines = append(lines, "{"+members+"}")
			}
			// With repeated lines, the footer has the counts of some columns.
			compare := newComparison(t, slices.Repeat(lines, 20)...)
			if got := compare(`{"aggs":{"a":` + test.aggregation + `}}`); got != test.wantGrouped {
				t.Errorf("computed from groups = %v, want %v", got, test.wantGrouped)
			}
		})
	}
}
