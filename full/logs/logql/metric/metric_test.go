package metric

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/logql"
)

// labelsOf returns a label set. Its arguments are alternating names and values.
func labelsOf(pairs ...string) (labels Labels) {
	for pair := range slices.Chunk(pairs, 2) {
		labels = labels.with(pair[0], pair[1])
	}
	return labels
}

type testSample struct {
	Labels Labels
	Point
}

// testSource is a Source with fixed samples. A query gets the samples whose key is the value of its
// selector's first matcher. Read distributes them over three accumulators. Reserve fails once more
// than maxBytes are reserved, unless maxBytes is 0.
type testSource struct {
	samples            map[string][]testSample
	reserved, maxBytes int
}

var errMemory = errors.New("out of memory")

func (s *testSource) Reserve(bytes int) error {
	s.reserved += bytes
	if s.maxBytes > 0 && s.reserved > s.maxBytes {
		return errMemory
	}
	return nil
}

func (s *testSource) Read(r *Range) error {
	workers := []*Accumulator{r.NewAccumulator(), r.NewAccumulator(), r.NewAccumulator()}
	for i, sample := range s.samples[r.Aggregation.Query.Selector[0].Value] {
		if err := workers[i%3].Add([]byte(sample.Labels), sample.Time, sample.Value); err != nil {
			return err
		}
	}
	return nil
}

func evaluateQuery(t testing.TB, query string, steps Steps, source Source) ([]Series, error) {
	t.Helper()
	expr, err := logql.Parse(query)
	testcheck.NoError(t, err)
	return Evaluate(expr, steps, source)
}

// naiveFunctions compute each function from the values in a window, which are sorted by time.
var naiveFunctions = map[string]func(values []float64, seconds float64) float64{
	"count_over_time":  func(v []float64, _ float64) float64 { return float64(len(v)) },
	"sum_over_time":    func(v []float64, _ float64) float64 { return naiveSum(v) },
	"bytes_over_time":  func(v []float64, _ float64) float64 { return naiveSum(v) },
	"rate":             func(v []float64, s float64) float64 { return naiveSum(v) / s },
	"bytes_rate":       func(v []float64, s float64) float64 { return naiveSum(v) / s },
	"avg_over_time":    func(v []float64, _ float64) float64 { return naiveSum(v) / float64(len(v)) },
	"min_over_time":    func(v []float64, _ float64) float64 { return slices.Min(v) },
	"max_over_time":    func(v []float64, _ float64) float64 { return slices.Max(v) },
	"first_over_time":  func(v []float64, _ float64) float64 { return v[0] },
	"last_over_time":   func(v []float64, _ float64) float64 { return v[len(v)-1] },
	"stdvar_over_time": func(v []float64, _ float64) float64 { return naiveVariance(v) },
	"stddev_over_time": func(v []float64, _ float64) float64 { return math.Sqrt(naiveVariance(v)) },
	"quantile_over_time": func(v []float64, _ float64) float64 {
		slices.Sort(v)
		rank := 0.3 * float64(len(v)-1) // drawRange always uses the quantile 0.3
		low, high := v[int(math.Floor(rank))], v[int(math.Ceil(rank))]
		return low + (high-low)*(rank-math.Floor(rank))
	},
}

func naiveSum(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum
}

func naiveVariance(values []float64) (variance float64) {
	n := float64(len(values))
	for _, v := range values {
		variance += math.Pow(v-naiveSum(values)/n, 2) / n
	}
	return variance
}

// naiveWindow returns the values of each series in the window (end-length, end].
func naiveWindow(samples []testSample, end, length int64) map[Labels][]float64 {
	samples = slices.Clone(samples)
	slices.SortFunc(samples, func(a, b testSample) int { return comparePoints(a.Point, b.Point) })
	window := map[Labels][]float64{}
	for _, s := range samples {
		if end-length < s.Time && s.Time <= end {
			window[s.Labels] = append(window[s.Labels], s.Value)
		}
	}
	return window
}

// drawSamples generates samples whose times are so close together that many are on the edge of a
// window.
var drawSamples = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) testSample {
	value := rapid.SampledFrom([]string{"", "x", "y"})
	return testSample{
		labelsOf("a", value.Draw(t, "a"), "b", value.Draw(t, "b")),
		Point{rapid.Int64Range(-20, 80).Draw(t, "time"), float64(rapid.IntRange(-9, 9).Draw(t, "value"))},
	}
}), 0, 200)

var drawSteps = rapid.Custom(func(t *rapid.T) Steps {
	return Steps{
		Start:    rapid.Int64Range(-10, 40).Draw(t, "start"),
		Interval: rapid.Int64Range(1, 12).Draw(t, "interval"),
		Count:    rapid.IntRange(1, 15).Draw(t, "count"),
	}
})

func drawRange(t *rapid.T, op string) *logql.RangeAggregation {
	return &logql.RangeAggregation{
		Op: op, Quantile: 0.3,
		Query:  &logql.LogQuery{Selector: []*logql.Matcher{{Name: "job", Value: "a"}}},
		Range:  time.Duration(rapid.IntRange(1, 40).Draw(t, "range")),
		Offset: time.Duration(rapid.IntRange(-5, 5).Draw(t, "offset")),
	}
}

func checkPoints(t *rapid.T, expr logql.Expr, steps Steps, samples []testSample, want map[Labels][]Point) {
	series, err := Evaluate(expr, steps, &testSource{samples: map[string][]testSample{"a": samples}})
	if err != nil {
		t.Fatal(err)
	}
	got := map[Labels][]Point{}
	for _, s := range series {
		got[s.Labels] = s.Points
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-9, 1e-6)); diff != "" {
		t.Fatalf("Evaluate (-want +got):\n%s", diff)
	}
}

func TestRangeAggregationsAgreeWithNaive(t *testing.T) {
	for op, function := range naiveFunctions {
		t.Run(op, rapid.MakeCheck(func(t *rapid.T) {
			samples, steps, expr := drawSamples.Draw(t, "samples"), drawSteps.Draw(t, "steps"), drawRange(t, op)
			want := map[Labels][]Point{}
			for step := range steps.Count {
				now := steps.Time(step)
				for labels, values := range naiveWindow(samples, now-int64(expr.Offset), int64(expr.Range)) {
					want[labels] = append(want[labels], Point{now, function(values, expr.Range.Seconds())})
				}
			}
			checkPoints(t, expr, steps, samples, want)
		}))
	}
}

func TestVectorAggregationsAgreeWithNaive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		samples, steps := drawSamples.Draw(t, "samples"), drawSteps.Draw(t, "steps")
		inner := drawRange(t, "sum_over_time")
		op := rapid.SampledFrom(strings.Fields("sum avg min max count stddev stdvar")).Draw(t, "op")
		grouping := logql.Grouping{Labels: []string{"a"}, Without: rapid.Bool().Draw(t, "without")}
		kept := "a" // the label that the grouping keeps
		if grouping.Without {
			kept = "b"
		}
		want := map[Labels][]Point{}
		for step := range steps.Count {
			now := steps.Time(step)
			groups := map[Labels][]float64{}
			for labels, values := range naiveWindow(samples, now-int64(inner.Offset), int64(inner.Range)) {
				group := labelsOf(kept, labels.Get(kept))
				groups[group] = append(groups[group], naiveSum(values))
			}
			for group, values := range groups {
				want[group] = append(want[group], Point{now, naiveFunctions[op+"_over_time"](values, 0)})
			}
		}
		checkPoints(t, &logql.VectorAggregation{Op: op, Grouping: grouping, Operand: inner}, steps, samples, want)
	})
}

// TestOperators checks results that follow from the "Binary operators" and "Metric queries"
// sections of Loki's documentation. In a query, $name stands for the last values of the series in
// samples[name]. A wanted result lists each series as its labels and its value.
func TestOperators(t *testing.T) {
	sampleAt := func(seconds int64, value float64, pairs ...string) testSample {
		return testSample{labelsOf(pairs...), Point{seconds * 1e9, value}}
	}
	samples := map[string][]testSample{
		"errors": {
			sampleAt(60, 6, "app", "a", "code", "500"), sampleAt(60, 2, "app", "a", "code", "503"),
			sampleAt(60, 5, "app", "b", "code", "500"),
		},
		"total": {sampleAt(60, 20, "app", "a", "team", "x"), sampleAt(60, 0, "app", "c", "team", "y")},
		"nan":   {sampleAt(60, math.NaN(), "n", "1"), sampleAt(60, 2, "n", "2"), sampleAt(60, 1, "n", "3")},
		"counter": {sampleAt(10, 100), sampleAt(20, 110), sampleAt(30, 120), sampleAt(40, 10),
			sampleAt(50, 20), sampleAt(60, 30)},
		"none": nil,
	}
	for query, want := range map[string]string{
		`1 + 2 * 3`:             `{} 7`,
		`2 > bool 1`:            `{} 1`,
		`vector(1) + vector(1)`: `{} 2`,
		`2 ^ 3 ^ 2 % 10`:        `{} 2`,
		`10 - sum($errors)`:     `{} -3`,
		`1 / $total`:            `{app="a", team="x"} 0.05; {app="c", team="y"} NaN`,
		`$errors > 5`:           `{app="a", code="500"} 6`,
		`5 > $errors`:           `{app="a", code="503"} 2`,
		`$total != bool 0`:      `{app="a", team="x"} 1; {app="c", team="y"} 0`,
		`$errors / $total`:      ``,

		`sum by (app) ($errors) / on (app) $total`:           `{app="a"} 0.4`,
		`sum by (app) ($errors) <= ignoring (team) $total`:   `{app="a"} 8`,
		`$errors / on (app) group_left (team) $total`:        `{app="a", code="500", team="x"} 0.3; {app="a", code="503", team="x"} 0.1`,
		`$total - on (app) group_right $errors`:              `{app="a", code="500"} 14; {app="a", code="503"} 18`,
		`$total >= on (app) group_right $errors`:             `{app="a", code="500"} 20; {app="a", code="503"} 20`,
		`$errors / on (app) $total`:                          `error: several matches for / give the labels {app="a"}`,
		`$total / on (app) $errors`:                          `error: several series on the right side of /`,
		`$total and on (app) $errors`:                        `{app="a", team="x"} 20`,
		`$total unless on (app) $errors`:                     `{app="c", team="y"} 0`,
		`sum by (app) ($total) or sum by (app) ($errors)`:    `{app="a"} 20; {app="b"} 5; {app="c"} 0`,
		`sum($none) or vector(0)`:                            `{} 0`,
		`sum($errors) or vector(0)`:                          `{} 13`,
		`topk(2, $errors)`:                                   `{app="a", code="500"} 6; {app="b", code="500"} 5`,
		`bottomk by (app) (1, $errors)`:                      `{app="a", code="503"} 2; {app="b", code="500"} 5`,
		`sort($nan)`:                                         `{n="3"} 1; {n="2"} 2; {n="1"} NaN`,
		`sort_desc($nan)`:                                    `{n="2"} 2; {n="3"} 1; {n="1"} NaN`,
		`max($nan) + min($nan)`:                              `{} 3`,
		`label_replace($total, "team", "$1!", "app", "(a)")`: `{app="a", team="a!"} 20; {app="c", team="y"} 0`,
		`label_replace($errors, "code", "", "app", ".*")`:    `error: the result has two series with the labels {app="a"}`,

		`absent_over_time({job="none", a="1", a="2", b=~"x"}[1m])`: `{job="none"} 1`,
		`absent_over_time({job="total"}[1m])`:                      ``,
		`rate_counter({job="counter"} | unwrap v [100s])`:          `{} 0.5`,
	} {
		text := query
		for name := range maps.Keys(samples) {
			text = strings.ReplaceAll(text, "$"+name, `last_over_time({job="`+name+`"} | unwrap v [1m])`)
		}
		steps := Steps{Start: 60e9, Interval: 1, Count: 1}
		series, err := evaluateQuery(t, text, steps, &testSource{samples: samples})
		var results []string
		for _, s := range series {
			results = append(results, fmt.Sprint(s.Labels, " ", s.Points[0].Value))
		}
		got := strings.Join(results, "; ")
		if err != nil {
			got = "error: " + err.Error()
		}
		hasWantedError := err != nil && want != "" && strings.HasPrefix(got, want)
		if got != want && !hasWantedError {
			t.Errorf("Evaluate(%s)\n got %s\nwant %s", query, got, want)
		}
	}
}

func TestMemoryAndSeriesLimits(t *testing.T) {
	var oneSeries, manySeries []testSample
	for i := range 20_000 {
		oneSeries = append(oneSeries, testSample{Point: Point{int64(i) * 1e6, 1}})
		manySeries = append(manySeries, testSample{labelsOf("id", fmt.Sprint(i)), Point{1, 1}})
	}
	samples := map[string][]testSample{"one": oneSeries, "many": manySeries}
	// Each nested label_replace makes the label 20 times as long.
	growing := `label_replace(vector(1), "a", "xx", "", "")`
	for range 8 {
		growing = `label_replace(` + growing + `, "a", "` + strings.Repeat("$1", 20) + `", "a", "(.*)")`
	}
	for _, test := range []struct {
		query    string
		maxBytes int
		want     string // the start of the error message, or "<nil>" for success
	}{
		{`stddev_over_time({job="one"} | unwrap v [5s])`, 10_000, "<nil>"},
		{`quantile_over_time(0.5, {job="one"} | unwrap v [5s])`, 10_000, "out of memory"},
		{`rate({job="many"}[5s])`, 10_000, "out of memory"},
		{`rate({job="many"}[5s])`, 0, "maximum number of series (10000)"},
		{`topk(3, rate({job="many"}[5s]))`, 0, "<nil>"},
		{growing, 100_000, "out of memory"},
	} {
		source := &testSource{samples: samples, maxBytes: test.maxBytes}
		_, err := evaluateQuery(t, test.query, Steps{Start: 1, Interval: 2e9, Count: 10}, source)
		if !strings.HasPrefix(fmt.Sprint(err), test.want) {
			t.Errorf("Evaluate(%.60s) returned the error %v, want %s", test.query, err, test.want)
		}
	}
}

func TestWindowsMustNotOverflow(t *testing.T) {
	steps := Steps{Start: -4e18, Interval: 1, Count: 1}
	_, err := evaluateQuery(t, `rate({job="a"}[100y] offset 100y)`, steps, &testSource{})
	if _, ok := errors.AsType[*Error](err); !ok {
		t.Errorf("Evaluate returned the error %v, want an *Error", err)
	}
}
