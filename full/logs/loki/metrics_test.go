package loki

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
)

// point is a value at a time, as Loki's clients decode it.
type point struct {
	time  float64
	value string
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *point) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[]any{&p.time, &p.value})
}

// TestMetricWindowsAndStepAlignment checks that a window excludes its start and includes its end,
// for random steps and ranges. It also checks the times of the points. They must be multiples of
// the step, from the last multiple at or before the request's start to the first one at or after
// its end.
func TestMetricWindowsAndStepAlignment(t *testing.T) {
	server := startServer(t)
	rng := rand.New(rand.NewPCG(1, 1))
	var lines strings.Builder
	// All times and durations in this test are in milliseconds. Most are multiples of 250, so that
	// many lines are exactly on the edge of a window.
	times := map[string][]int64{}
	for range 300 {
		lineTime := now*1000 - 600_000 + rng.Int64N(600_000)/250*250
		level := []string{"info", "error"}[rng.IntN(2)]
		times[level] = append(times[level], lineTime)
		fmt.Fprintf(&lines, `{"time":%d,"level":%q}`+"\n", lineTime, level)
	}
	server.Post("/ingest", lines.String(), "Content-Type", "").Want(200)
	for range 50 {
		from := now*1000 - 700_000 + rng.Int64N(500_000)/250*250
		step, window := 250*(1+rng.Int64N(200)), 250*(1+rng.Int64N(400))
		offset := 1000 * rng.Int64N(2)
		to := from + rng.Int64N(300_000)
		q := fmt.Sprintf("sum by (level) (count_over_time({}[%dms]", window)
		if offset > 0 {
			q += " offset 1s"
		}
		want := map[string][]point{}
		for level, lineTimes := range times {
			for stepTime := from - from%step; stepTime < to+step; stepTime += step {
				n := 0
				for _, lineTime := range lineTimes {
					if lineTime > stepTime-offset-window && lineTime <= stepTime-offset {
						n++
					}
				}
				if n > 0 {
					want[level] = append(want[level], point{float64(stepTime) / 1000, strconv.Itoa(n)})
				}
			}
		}
		parameters := url.Values{
			"query": {q + "))"},
			"start": {fmt.Sprintf("%d000000", from)},
			"end":   {fmt.Sprintf("%d000000", to)},
			"step":  {fmt.Sprintf("%dms", step)},
		}
		got := servetest.Decode[struct {
			Data struct {
				Result []struct {
					Metric map[string]string
					Values []point
				}
			}
		}](server.Get("/loki/api/v1/query_range?" + parameters.Encode()))
		found := map[string][]point{}
		for _, series := range got.Data.Result {
			found[series.Metric["level"]] = series.Values
		}
		if diff := cmp.Diff(want, found, cmp.AllowUnexported(point{})); diff != "" {
			t.Fatalf("query_range with %v (-want +got):\n%s", parameters, diff)
		}
	}
}
