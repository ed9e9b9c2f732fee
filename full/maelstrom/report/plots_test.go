package report

import (
	"bufio"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

func render(t *testing.T, run *history.Run, drawing func(*bufio.Writer, *history.Run) error) string {
	t.Helper()
	var b strings.Builder
	w := bufio.NewWriter(&b)
	if err := drawing(w, run); err != nil {
		t.Fatal(err)
	}
	w.Flush()
	return b.String()
}

// operation returns an invocation and its completion. The arguments from and to are their times in
// milliseconds.
func operation(process int, f string, from, to int, outcome history.Type) []history.Op {
	invoked := history.Op{
		Time: time.Duration(from) * time.Millisecond, Process: process, F: f,
		Value: json.RawMessage(`"<script>"`), Node: "n1",
	}
	done := invoked
	done.Time, done.Type = time.Duration(to)*time.Millisecond, outcome
	return []history.Op{invoked, done}
}

func TestLatencyPlotsShowPointsCurvesAndFaults(t *testing.T) {
	run := &history.Run{Elapsed: 10 * time.Second, Ops: slices.Concat(
		operation(0, "read", 0, 10, history.OK), operation(0, "read", 100, 200, history.OK),
		operation(0, "read", 300, 5300, history.Info),
		nemesisOps("kill", 5500, `["killed",["n1"]]`),
		operation(1, "add", 6000, 6001, history.Fail), operation(1, "add", 7000, 7001, history.OK),
		[]history.Op{{Process: 1, F: "add", Time: 9 * time.Second}},
		nemesisOps("start", 9000, `["started",["n1"]]`))}
	all := parseElements(t, "latency-raw.svg", render(t, run, drawLatency))
	curves := parseElements(t, "latency-quantiles.svg", render(t, run, drawQuantiles))
	// Each string in marks is a color and a number of points. There is one string for each series,
	// and one for the series' symbol in the legend. The colors are #81BFFC for ok, #FF1E90 for
	// fail, and #FFA400 for info.
	var marks []string
	for _, e := range slices.Concat(selectElements(all, "path", "points"), selectElements(all, "path", "dots")) {
		marks = append(marks, fmt.Sprint(e.attributes["stroke"], " ", strings.Count(e.attributes["d"], "M")))
	}
	slices.Sort(marks)
	want := []string{
		"#81BFFC 1", "#81BFFC 1", "#81BFFC 1", "#81BFFC 2", "#FF1E90 1", "#FF1E90 1", "#FFA400 1", "#FFA400 1",
	}
	if diff := cmp.Diff(want, marks); diff != "" {
		t.Errorf("points mismatch (-want +got):\n%s", diff)
	}
	if got := len(selectElements(curves, "path", "curve")); got != 3*len(plottedQuantiles) {
		t.Errorf("%d curves, want %d: two parts of each quantile around the gap without successes, "+
			"and one in the legend",
			got, 3*len(plottedQuantiles))
	}
	singlePoint := regexp.MustCompile(`^M[\d.]+ [\d.]+h2$`)
	if got := selectElements(curves, "path", "curve")[0].attributes["d"]; !singlePoint.MatchString(got) {
		t.Errorf("the curve of a single window is %q, want one point with a short line", got)
	}
	words := texts(selectElements(append(all, curves...), "text", ""))
	for _, want := range []string{
		"read ok", "read info", "add fail", "add ok", "kill", "ok, quantile 0.95", "1", "10000",
		"latency in ms (logarithmic)", "time since the start in seconds",
	} {
		if !slices.Contains(words, want) {
			t.Errorf("no text %q in %q", want, words)
		}
	}
	band := selectElements(all, "rect", "fault")[0].attributes
	// The plot area starts at x = 64 and is 656 wide. The kill starts at 55% of the run and lasts
	// for 35% of it.
	if band["x"] != "424.8" || band["width"] != "229.6" || band["fill"] != "#E9A4A0" {
		t.Errorf("the band of the kill is %v, want x 424.8, width 229.6 and fill #E9A4A0", band)
	}
}

func TestPlotsHandleEmptyRunAndZeroLatency(t *testing.T) {
	for _, drawing := range []func(*bufio.Writer, *history.Run) error{drawLatency, drawQuantiles, drawRate} {
		all := parseElements(t, "empty.svg", render(t, &history.Run{}, drawing))
		if !slices.Contains(texts(selectElements(all, "text", "")), "No operations completed.") {
			t.Error("the plot of an empty run lacks the notice \"No operations completed.\"")
		}
	}
	all := parseElements(t, "zero.svg",
		render(t, &history.Run{Ops: operation(0, "echo", 0, 0, history.OK)}, drawLatency))
	for _, e := range all {
		if strings.Contains(fmt.Sprint(e.attributes), "Inf") || strings.Contains(fmt.Sprint(e.attributes), "NaN") {
			t.Errorf("a latency of 0 produced the element %v, want only finite coordinates", e)
		}
	}
}

func TestRatePlotCountsOperationsPerSecond(t *testing.T) {
	run := &history.Run{Elapsed: 40 * time.Second}
	for i := range 400 { // 40 operations per second, for the first 20 s
		run.Ops = append(run.Ops, operation(0, "read", 50*i+25, 50*i+26, history.OK)...)
		run.Ops = append(run.Ops, operation(0, "read", 50*i+27, 50*i+28, history.OK)...)
	}
	all := parseElements(t, "rate.svg", render(t, run, drawRate))
	curve := selectElements(all, "path", "curve")[0].attributes["d"]
	points := strings.Split(strings.TrimPrefix(curve, "M"), "L")
	// The curve starts at the top of the axis (40 per second, y = 34), and ends at 0 (y = 350).
	if len(points) != 40 || points[0] != "72.2 34.0" || points[39] != "711.8 350.0" {
		t.Errorf("the curve has %d points from %s to %s, want 40 from 72.2 34.0 to 711.8 350.0",
			len(points), points[0], points[len(points)-1])
	}
}

func TestDownsampleKeepsOutliers(t *testing.T) {
	points := make([]point, 100_000)
	for i := range points {
		points[i] = point{time.Duration(i), time.Duration(1000 + i%7)}
	}
	points[31_234].latency, points[77_777].latency = 1, 1e9
	got := downsample(points, 3000)
	if len(got) > 3000 || len(got) < 2000 || !slices.Contains(got, points[31_234]) ||
		!slices.Contains(got, points[77_777]) {
		t.Errorf("downsample kept %d points (fastest: %v, slowest: %v), want 2000 to 3000 including both",
			len(got), slices.Contains(got, points[31_234]), slices.Contains(got, points[77_777]))
	}
	if got := downsample(points[:3000], 3000); len(got) != 3000 {
		t.Errorf("downsample(3000 points, 3000) kept %d, want all", len(got))
	}
}

func TestRoundStepBucketWidthAndQuantile(t *testing.T) {
	for _, c := range []struct {
		total float64
		parts int
		want  float64
	}{
		{total: 20, parts: 40, want: 0.5},
		{total: 60, parts: 40, want: 2},
		{total: 10, parts: 8, want: 2},
		{total: 0.8, parts: 8, want: 0.1},
		{total: 1, parts: 5, want: 0.2},
		{total: 8.1, parts: 8, want: 2},
	} {
		if got := roundStep(c.total, c.parts); got != c.want {
			t.Errorf("roundStep(%g, %d) = %g, want %g", c.total, c.parts, got, c.want)
		}
	}
	if got := bucketWidth(time.Second, 40); got != minBucketWidth {
		t.Errorf("bucketWidth(1s, 40) = %s, want the minimum", got)
	}
	four := []time.Duration{1, 2, 3, 4}
	for p, want := range map[float64]time.Duration{0: 1, 0.5: 3, 0.95: 4, 1: 4} {
		if got := quantile(four, p); got != want {
			t.Errorf("quantile(%g) = %d, want %d", p, got, want)
		}
	}
}

func writeRootTimeline(w *bufio.Writer, run *history.Run) error { return writeTimeline(w, run, "") }

func TestTimelinePositionsOperationsAndFaults(t *testing.T) {
	run := &history.Run{Workload: "echo <x>", Elapsed: time.Second, Nodes: []string{"n1"}, Ops: slices.Concat(
		operation(3, "read", 0, 10, history.OK), nemesisOps("pause", 20, `["paused",["n1"]]`),
		operation(0, "add", 30, 40, history.Fail),
		nemesisOps("resume", 50, `["resumed",["n1"]]`), operation(3, "read", 60, 70, history.Info))}
	run.Ops[5].Error = history.Error{Name: "abort", Text: `"quoted"`}
	all := parseElements(t, "timeline.html", render(t, run, writeRootTimeline))
	var got []string
	for _, e := range slices.Concat(selectElements(all, "div", "op"), selectElements(all, "div", "fault")) {
		got = append(got, e.attributes["class"]+" "+e.attributes["style"])
	}
	want := []string{
		"op ok left:330px;top:24px;height:32px",    // rows 0 and 1, second column
		"op fail left:224px;top:88px;height:32px",  // rows 4 and 5, first column
		"op info left:330px;top:152px;height:32px", // row 8 to the end
		"fault top:56px;height:64px;background:#A0B1E9",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("timeline mismatch (-want +got):\n%s", diff)
	}
	op := selectElements(all, "div", "fail")[0]
	wantTooltip := "add by process 0 on n1\n" +
		"invoked 0.030000 s: \"<script>\"\n" +
		"fail 0.040000 s, after 10.0 ms: \"<script>\"\n" +
		"abort: \"quoted\""
	if op.attributes["title"] != wantTooltip || op.text != `add "<script>"` {
		t.Errorf("tooltip %q, label %q, want tooltip %q", op.attributes["title"], op.text, wantTooltip)
	}
	if got := texts(selectElements(all, "div", "why")); !slices.Equal(got, []string{"pause: n1"}) {
		t.Errorf("fault labels = %q, want only \"pause: n1\"", got)
	}
}

func TestLongTimelineIsTruncated(t *testing.T) {
	run := &history.Run{Workload: "echo"}
	for i := range maxTimelineOps + 5 {
		run.Ops = append(run.Ops, operation(i%3, "echo", i, i+1, history.OK)...)
	}
	text := render(t, run, writeRootTimeline)
	got := strings.Count(text, `<div class="op `)
	if got != maxTimelineOps || !strings.Contains(text, "first 10,000 operations") {
		t.Errorf("%d operations shown, want %d and a notice", got, maxTimelineOps)
	}
}
