package report

import (
	"bufio"
	"fmt"
	"math"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
)

// The plots' sizes in pixels.
const (
	plotWidth        = 900
	plotHeight       = 400
	plotLeft         = 64
	plotTop          = 34
	plotRight        = 720
	plotBottom       = 350
	legendLeft       = plotRight + 16
	legendLineHeight = 17
	maxLegendHeight  = plotHeight - plotTop - 10
)

const (
	minBucketWidth = 500 * time.Millisecond
	// The approximate numbers of grid lines on the two axes.
	valueTicks     = 5
	timeTicks      = 8
	maxLegendChars = 24
)

// runDuration returns the length of a run, including its last history entry. It is at least 1 ms.
func runDuration(run *history.Run) time.Duration {
	last := max(run.Elapsed, time.Millisecond)
	for i := range run.Ops {
		last = max(last, run.Ops[i].Time)
	}
	return last
}

// roundStep returns the smallest round step that divides total into at most the given number of
// parts. A round step is 1, 2 or 5 times a power of ten.
func roundStep(total float64, parts int) float64 {
	power := math.Pow(10, math.Floor(math.Log10(total/float64(parts))))
	for _, factor := range []float64{1, 2, 5} {
		// The tolerance of 1e-9 absorbs floating-point errors.
		if factor*power*float64(parts) >= total*(1-1e-9) {
			return factor * power
		}
	}
	return 10 * power
}

// bucketWidth returns a round width that divides duration into about the given number of buckets.
func bucketWidth(duration time.Duration, buckets int) time.Duration {
	return max(minBucketWidth, time.Duration(roundStep(duration.Seconds(), buckets)*float64(time.Second)))
}

// A plot is a chart with the run's time on the x-axis, and a legend on the right.
type plot struct {
	canvas
	duration time.Duration
	legend   []func(x, y float64)
}

func newPlot(w *bufio.Writer, run *history.Run, title, yLabel string) *plot {
	p := &plot{canvas: canvas{w}, duration: runDuration(run)}
	p.begin(plotWidth, plotHeight, title, "plot.css")
	fmt.Fprintf(p, `<text class="title" x="%d" y="20">%s</text>`+"\n", plotLeft, escape(title))
	inLegend := map[string]bool{}
	for _, f := range run.Faults() {
		from := p.x(f.From)
		p.drawBand(from, plotTop, max(1, p.x(f.To)-from), plotBottom-plotTop, f.Name)
		if !inLegend[f.Name] {
			inLegend[f.Name] = true
			p.addLegend(f.Name, func(x, y float64) { p.drawBand(x, y-5, 16, 10, f.Name) })
		}
	}
	step := roundStep(p.duration.Seconds(), timeTicks)
	for i := 0; float64(i)*step <= p.duration.Seconds(); i++ {
		x := plotLeft + float64(i)*step/p.duration.Seconds()*(plotRight-plotLeft)
		fmt.Fprintf(p, `<path class="grid" d="M%.1f %dV%d"/>`+"\n", x, plotTop, plotBottom)
		p.drawText(x, plotBottom+16, "middle", fmt.Sprintf("%g", float64(i)*step))
	}
	p.drawText((plotLeft+plotRight)/2, plotBottom+36, "middle", "time since the start in seconds")
	fmt.Fprintf(p, `<text transform="translate(16 %d) rotate(-90)" text-anchor="middle">%s</text>`+"\n",
		(plotTop+plotBottom)/2, escape(yLabel))
	return p
}

func (p *plot) x(at time.Duration) float64 {
	return plotLeft + min(1, at.Seconds()/p.duration.Seconds())*(plotRight-plotLeft)
}

func coordinates(x, y float64) string { return fmt.Sprintf("%.1f %.1f", x, y) }

// drawNotice writes a text in the middle of an empty plot.
func (p *plot) drawNotice(text string) {
	p.drawText((plotLeft+plotRight)/2, (plotTop+plotBottom)/2, "middle", text)
}

// drawGridLine draws a horizontal line at y, with a label on the y-axis.
func (p *plot) drawGridLine(y float64, label string) {
	fmt.Fprintf(p, `<path class="grid" d="M%d %.1fH%d"/>`+"\n", plotLeft, y, plotRight)
	p.drawText(plotLeft-6, y+4, "end", label)
}

// addLegend adds an entry to the legend. drawMark draws its symbol.
func (p *plot) addLegend(name string, drawMark func(x, y float64)) {
	p.legend = append(p.legend, func(x, y float64) {
		drawMark(x, y)
		p.drawText(x+24, y+4, "start", truncate(name, maxLegendChars))
	})
}

func (p *plot) addLegendLine(name, color, dash string) {
	p.addLegend(name, func(x, y float64) {
		p.drawCurve([]string{coordinates(x, y), coordinates(x+16, y)}, color, dash)
	})
}

func (p *plot) drawCurve(points []string, color, dash string) {
	path := strings.Join(points, "L")
	if len(points) == 1 {
		path += "h2" // a single point would be invisible
	}
	fmt.Fprintf(p, `<path class="curve" d="M%s" stroke="%s" stroke-dasharray="%s"/>`+"\n", path, color, dash)
}

func (p *plot) finish() {
	fmt.Fprintf(p, `<path class="axis" d="M%d %dV%dH%d"/>`+"\n", plotLeft, plotTop, plotBottom, plotRight)
	lineHeight := min(legendLineHeight, maxLegendHeight/float64(max(1, len(p.legend))))
	for i, entry := range p.legend {
		entry(legendLeft, plotTop+6+lineHeight*float64(i))
	}
	p.end()
}

// drawLinearAxis draws a y-axis from 0 to at least highest. It returns a function that maps a value
// to its y-coordinate.
func (p *plot) drawLinearAxis(highest float64) (y func(float64) float64) {
	if highest <= 0 {
		highest = 1
	}
	step := roundStep(highest, valueTicks)
	top := step * math.Ceil(highest/step)
	y = func(value float64) float64 { return plotBottom - value/top*(plotBottom-plotTop) }
	for i := 0; float64(i)*step <= top*(1+1e-9); i++ {
		p.drawGridLine(y(float64(i)*step), fmt.Sprintf("%.4g", float64(i)*step))
	}
	return y
}
