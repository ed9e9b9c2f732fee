package report

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
)

const (
	lineBuckets = 200 // the number of values in each line of a plot
	maxLines    = 12  // per plot; the lines with the highest peaks are chosen
)

// lineColors are the colors of lines that represent a key or a client.
var lineColors = []string{
	"#3B82C4", "#D97706", "#2B8A3E", "#C2410C", "#7048C6", "#0E8A8A", "#C02672", "#7A6A2F",
}

// kafkaPlots returns the plots that upstream Maelstrom draws for the kafka workload
// (jepsen/tests/kafka.clj). For each lag plot, upstream also writes a directory with a separate
// image for each key or client. We omit those directories. Each of our plots shows only the lines
// with the highest peaks.
func kafkaPlots(run *history.Run) []file {
	lags, waits := check.KafkaTimes(run)
	workers := len(run.Nodes)
	for _, s := range run.Settings {
		if n, err := strconv.Atoi(s.Value); err == nil && s.Name == "concurrency" && n > 0 {
			workers = n
		}
	}
	client := func(l check.Lag) string { return fmt.Sprint("client ", l.Process%max(1, workers)) }
	key := func(l check.Lag) string { return "key " + l.Key }
	lagPlot := func(groupName string, group func(check.Lag) string) func(*bufio.Writer, *history.Run) error {
		return func(w *bufio.Writer, run *history.Run) error {
			return drawLags(w, run, "Poll lag by "+groupName, lags, group)
		}
	}
	return []file{
		{"unseen.svg", func(w *bufio.Writer, run *history.Run) error { return drawUnseen(w, run, waits) }},
		{"realtime-lag-key.svg", lagPlot("key", key)},
		{"realtime-lag-thread.svg", lagPlot("client", client)},
		{"realtime-lag-thread-key.svg", lagPlot("client and key", func(l check.Lag) string {
			return client(l) + ", " + key(l)
		})},
	}
}

// drawUnseen plots the number of messages that were acknowledged, but that no poll had returned
// yet.
func drawUnseen(w *bufio.Writer, run *history.Run, waits []check.Wait) error {
	p := newPlot(w, run, "Acknowledged messages that no poll had returned yet", "messages")
	byKey := map[string][]float64{}
	for _, wait := range waits {
		name := "key " + wait.Key
		if byKey[name] == nil {
			byKey[name] = make([]float64, lineBuckets)
		}
		for i := p.bucketIndex(wait.From); i <= p.bucketIndex(wait.To); i++ {
			byKey[name][i]++
		}
	}
	p.drawLines(byKey, "No acknowledged message was waiting to be polled.")
	return nil
}

// drawLags plots the maximum lag of each group over time.
func drawLags(
	w *bufio.Writer, run *history.Run, title string, lags []check.Lag, group func(check.Lag) string,
) error {
	p := newPlot(w, run, title, "lag in seconds")
	byGroup := map[string][]float64{}
	for _, l := range lags {
		name := group(l)
		if byGroup[name] == nil {
			byGroup[name] = slices.Repeat([]float64{math.NaN()}, lineBuckets)
		}
		maxLag := &byGroup[name][p.bucketIndex(l.At)]
		if math.IsNaN(*maxLag) || l.By.Seconds() > *maxLag {
			*maxLag = l.By.Seconds()
		}
	}
	p.drawLines(byGroup, "No poll lagged behind.")
	return nil
}

// bucketIndex divides the run into lineBuckets equal intervals, and returns the index of the
// interval that contains the given time.
func (p *plot) bucketIndex(at time.Duration) int {
	return min(lineBuckets-1, int(float64(at)/float64(p.duration)*lineBuckets))
}

// drawLines draws the series with the highest peaks and finishes the plot. Each series has
// lineBuckets values, with NaN for a missing one. If no series rises above 0, it draws emptyNotice
// instead.
func (p *plot) drawLines(series map[string][]float64, emptyNotice string) {
	highest := func(name string) (top float64) {
		for _, value := range series[name] {
			if value > top {
				top = value
			}
		}
		return top
	}
	maps.DeleteFunc(series, func(name string, _ []float64) bool { return highest(name) == 0 })
	names := slices.SortedFunc(maps.Keys(series), func(a, b string) int {
		return cmp.Or(cmp.Compare(highest(b), highest(a)), compareNames(a, b))
	})
	if len(names) == 0 {
		p.drawNotice(emptyNotice)
		p.finish()
		return
	}
	if len(names) > maxLines {
		p.drawText(plotRight, 20, "end", fmt.Sprintf("showing the highest %d of %d", maxLines, len(names)))
	}
	y := p.drawLinearAxis(highest(names[0]))
	for i, name := range names[:min(len(names), maxLines)] {
		color := lineColors[i%len(lineColors)]
		dash := dashes[i/len(lineColors)%len(dashes)] // changes when the colors run out
		var points []string
		for bucket, value := range series[name] {
			if !math.IsNaN(value) {
				x := plotLeft + (float64(bucket)+0.5)/lineBuckets*(plotRight-plotLeft)
				points = append(points, coordinates(x, y(value)))
			}
		}
		p.drawCurve(points, color, dash)
		p.addLegendLine(name, color, dash)
	}
	p.finish()
}
