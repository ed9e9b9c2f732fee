package report

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

const (
	maxDrawnPoints  = 20_000 // in latency-raw.svg
	rateBuckets     = 40     // the approximate number of time buckets in rate.svg
	quantileWindows = 20     // the approximate number of time windows in latency-quantiles.svg
	// A logarithmic axis cannot show 0, which occurs in a simulation, so any latency below
	// minLatency is drawn as minLatency.
	minLatency = 10 * time.Microsecond
	minDecades = 2 // the latency axis spans at least this many powers of ten
)

// shapes distinguish the kinds of operations in a scatter plot. They are a dot, a plus, a square, a
// triangle, a cross and a diamond. Each is SVG path data that draws the shape around the current
// point.
var shapes = []string{
	"h0", "m-3 0h6m-3-3v6", "m-2.5-2.5h5v5h-5z", "m-3 2.5h6l-3-5.5z", "m-2.5-2.5l5 5m0-5l-5 5",
	"m0-3.5l3 3.5l-3 3.5l-3-3.5z",
}

// dashes are the SVG dash patterns that distinguish lines of the same color.
var dashes = []string{"none", "6 3", "2 2", "9 2 2 2", "12 3", "1 3"}

// plottedQuantiles are the lines in latency-quantiles.svg.
var plottedQuantiles = []struct {
	p     float64
	color string
}{{0.5, "#2B8A3E"}, {0.95, "#7048C6"}, {0.99, "#9C2A7A"}, {1, "#343A40"}}

type point struct{ at, latency time.Duration } // at is the time of the invocation

// A series has the operations of one kind with one outcome, in order of completion.
type series struct {
	operation  string
	outcome    history.Type
	styleIndex int // selects the shape or dash pattern; the same for all series of an operation
	points     []point
}

func (s series) name() string { return s.operation + " " + s.outcome.String() }

// completedSeries returns the clients' completed operations, grouped and sorted by kind and
// outcome.
func completedSeries(run *history.Run) []series {
	type key struct {
		f       string
		outcome history.Type
	}
	byKey := map[key][]point{}
	counterpart := history.Completions(run.Ops)
	for i, op := range run.ClientOps() {
		if op.Type == history.Invoke || counterpart[i] < 0 {
			continue
		}
		invoked := run.Ops[counterpart[i]].Time
		byKey[key{op.F, op.Type}] = append(byKey[key{op.F, op.Type}], point{invoked, op.Time - invoked})
	}
	var all []series
	for k, points := range byKey {
		all = append(all, series{operation: k.f, outcome: k.outcome, points: points})
	}
	slices.SortFunc(all, func(a, b series) int {
		return cmp.Or(cmp.Compare(a.operation, b.operation), cmp.Compare(a.outcome, b.outcome))
	})
	for i := 1; i < len(all); i++ {
		all[i].styleIndex = all[i-1].styleIndex
		if all[i].operation != all[i-1].operation {
			all[i].styleIndex++
		}
	}
	return all
}

// newLatencyPlot returns a plot with a logarithmic y-axis that covers all latencies, and a function
// that maps a latency to its y-coordinate.
func newLatencyPlot(
	w *bufio.Writer, run *history.Run, title string, all []series,
) (p *plot, y func(time.Duration) float64) {
	low, high := time.Duration(math.MaxInt64), minLatency
	for _, s := range all {
		for _, pt := range s.points {
			low, high = min(low, pt.latency), max(high, pt.latency)
		}
	}
	// bottom and top are the ends of the axis. Each is the base-10 logarithm of a latency in
	// milliseconds.
	bottom := math.Floor(math.Log10(max(min(low, high), minLatency).Seconds() * 1000))
	top := max(math.Ceil(math.Log10(high.Seconds()*1000)), bottom+minDecades)
	p = newPlot(w, run, title, "latency in ms (logarithmic)")
	for e := bottom; e <= top; e++ {
		p.drawGridLine(plotBottom-(e-bottom)/(top-bottom)*(plotBottom-plotTop),
			fmt.Sprintf("%g", math.Pow(10, e)))
	}
	if len(all) == 0 {
		p.drawNotice("No operations completed.")
	}
	return p, func(latency time.Duration) float64 {
		decades := math.Log10(max(latency, minLatency).Seconds()*1000) - bottom
		return plotBottom - decades/(top-bottom)*(plotBottom-plotTop)
	}
}

// drawLatency draws latency-raw.svg.
func drawLatency(w *bufio.Writer, run *history.Run) error {
	all := completedSeries(run)
	p, y := newLatencyPlot(w, run, "Latency of operations", all)
	total, drawn := 0, 0
	for _, s := range all {
		total += len(s.points)
		drawn += p.drawPoints(s, y, maxDrawnPoints/len(all))
	}
	if drawn < total {
		p.drawText(plotRight, 20, "end",
			fmt.Sprintf("showing %s of %s points, including the slowest and fastest",
				units.Grouped(drawn), units.Grouped(total)))
	}
	p.finish()
	return nil
}

// drawPoints draws a series, downsampled to about maxPoints, and returns how many points it drew.
func (p *plot) drawPoints(s series, y func(time.Duration) float64, maxPoints int) int {
	points := downsample(s.points, maxPoints)
	shape := shapes[s.styleIndex%len(shapes)]
	class := "points"
	// The shape "h0" is the dot, which has its own style.
	if shape == "h0" {
		class = "dots"
	}
	fmt.Fprintf(p, `<path class="%s" stroke="%s" d="`, class, outcomeColors[s.outcome])
	for _, pt := range points {
		fmt.Fprintf(p, "M%.1f %.1f%s", p.x(pt.at), y(pt.latency), shape)
	}
	p.WriteString(`"/>` + "\n")
	p.addLegend(s.name(), func(x, y float64) {
		fmt.Fprintf(p, `<path class="%s" stroke="%s" d="M%.1f %.1f%s"/>`,
			class, outcomeColors[s.outcome], x+8, y, shape)
	})
	return len(points)
}

// downsample reduces points to about maxPoints. From each chunk of consecutive points it keeps the
// first, the fastest and the slowest, so that outliers remain visible.
func downsample(points []point, maxPoints int) []point {
	if len(points) <= maxPoints {
		return points
	}
	// Each chunk contributes three points. The division rounds up.
	chunkSize := (3*len(points) + maxPoints - 1) / max(1, maxPoints)
	var kept []point
	for chunk := range slices.Chunk(points, chunkSize) {
		byLatency := func(a, b point) int { return cmp.Compare(a.latency, b.latency) }
		kept = append(kept, chunk[0], slices.MinFunc(chunk, byLatency), slices.MaxFunc(chunk, byLatency))
	}
	return kept
}

// drawQuantiles draws latency-quantiles.svg, which shows the latency quantiles of the successful
// operations in each time window.
func drawQuantiles(w *bufio.Writer, run *history.Run) error {
	all := completedSeries(run)
	p, y := newLatencyPlot(w, run, "Latency quantiles of successful operations", all)
	width := bucketWidth(p.duration, quantileWindows)
	windows := map[int][]time.Duration{}
	for _, s := range all {
		for _, pt := range s.points {
			if s.outcome == history.OK {
				windows[int(pt.at/width)] = append(windows[int(pt.at/width)], pt.latency)
			}
		}
	}
	for _, latencies := range windows {
		slices.Sort(latencies)
	}
	indexes := slices.Sorted(maps.Keys(windows))
	for _, q := range plottedQuantiles {
		var points []string
		for k, window := range indexes {
			points = append(points, coordinates(p.x(bucketCenter(window, width, p.duration)),
				y(quantile(windows[window], q.p))))
			// End the line before a window without operations.
			if k == len(indexes)-1 || indexes[k+1] != window+1 {
				p.drawCurve(points, q.color, "none")
				points = nil
			}
		}
		p.addLegendLine(fmt.Sprintf("ok, quantile %g", q.p), q.color, "none")
	}
	p.finish()
	return nil
}

// quantile returns the p-quantile of sorted values, with the same rounding as Jepsen.
func quantile(sorted []time.Duration, p float64) time.Duration {
	return sorted[min(len(sorted)-1, int(float64(len(sorted))*p))]
}

// bucketCenter returns the time at the center of bucket i. The last bucket ends at duration.
func bucketCenter(i int, width, duration time.Duration) time.Duration {
	from := time.Duration(i) * width
	return from + min(width, max(0, duration-from))/2
}

// drawRate draws rate.svg.
func drawRate(w *bufio.Writer, run *history.Run) error {
	all := completedSeries(run)
	p := newPlot(w, run, "Operations completed per second", "operations per second")
	width := bucketWidth(p.duration, rateBuckets)
	buckets := int((p.duration-1)/width) + 1
	counts := make([][]int, len(all))
	maxCount := 0
	for i, s := range all {
		counts[i] = make([]int, buckets)
		for _, pt := range s.points {
			b := min(buckets-1, int((pt.at+pt.latency)/width))
			counts[i][b]++
			maxCount = max(maxCount, counts[i][b])
		}
	}
	// The last bucket may be shorter than the others, but its count is still divided by the full
	// width. Otherwise one operation in a very short bucket would look like a spike.
	rate := func(n int) float64 { return float64(n) / width.Seconds() }
	y := p.drawLinearAxis(max(rate(maxCount), 1))
	for i, s := range all {
		points := make([]string, buckets)
		for b, n := range counts[i] {
			points[b] = coordinates(p.x(bucketCenter(b, width, p.duration)), y(rate(n)))
		}
		color := outcomeColors[s.outcome]
		dash := dashes[s.styleIndex%len(dashes)]
		p.drawCurve(points, color, dash)
		p.addLegendLine(s.name(), color, dash)
	}
	if len(all) == 0 {
		p.drawNotice("No operations completed.")
	}
	p.finish()
	return nil
}
