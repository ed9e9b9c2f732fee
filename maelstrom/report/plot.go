package report

import (
	"bufio"
	"fmt"
	"math"
	"strings"
	"time"

	"dongne/maelstrom/history"
)

// The plots' sizes in pixels.
const (
	plotWidth, plotHeight             = 900, 400
	plotLeft, plotTop                 = 64, 34
	plotRight, plotBottom             = 720, 350
	legendLeft, legendLine, legendMax = plotRight + 16, 17, plotHeight - plotTop - 10
)

const (
	bucketMin     = 500 * time.Millisecond
	ticksAbout    = 5
	secondsTicks  = 8
	legendNameMax = 24
)

// length is how long a run was, its last entry included.
func length(run *history.Run) time.Duration {
	last := max(run.Elapsed, time.Millisecond)
	for i := range run.Ops {
		last = max(last, run.Ops[i].Time)
	}
	return last
}

// step is the least of 1, 2 and 5 times a power of ten of which at most so many are needed for the whole.
func step(whole float64, parts int) float64 {
	power := math.Pow(10, math.Floor(math.Log10(whole/float64(parts))))
	for _, times := range []float64{1, 2, 5} {
		if times*power*float64(parts) >= whole*(1-1e-9) {
			return times * power
		}
	}
	return 10 * power
}

// bucket is the width of a bucket if there are to be about so many.
func bucket(whole time.Duration, about int) time.Duration {
	return max(bucketMin, time.Duration(step(whole.Seconds(), about)*float64(time.Second)))
}

// plot is a diagram over the run's time, with a legend on the right.
type plot struct {
	canvas
	whole  time.Duration
	legend []func(x, y float64)
}

func newPlot(w *bufio.Writer, run *history.Run, title, yLabel string) *plot {
	p := &plot{canvas: canvas{w}, whole: length(run)}
	p.begin(plotWidth, plotHeight, title, "plot.css")
	fmt.Fprintf(p, `<text class="title" x="%d" y="20">%s</text>`+"\n", plotLeft, escape(title))
	shown := map[string]bool{}
	for _, f := range run.Faults() {
		from := p.x(f.From)
		p.band(from, plotTop, max(1, p.x(f.To)-from), plotBottom-plotTop, f.Name)
		if !shown[f.Name] {
			shown[f.Name] = true
			p.explain(f.Name, func(x, y float64) { p.band(x, y-5, 16, 10, f.Name) })
		}
	}
	every := step(p.whole.Seconds(), secondsTicks)
	for i := 0; float64(i)*every <= p.whole.Seconds(); i++ {
		x := plotLeft + float64(i)*every/p.whole.Seconds()*(plotRight-plotLeft)
		fmt.Fprintf(p, `<path class="grid" d="M%.1f %dV%d"/>`+"\n", x, plotTop, plotBottom)
		p.text(x, plotBottom+16, "middle", fmt.Sprintf("%g", float64(i)*every))
	}
	p.text((plotLeft+plotRight)/2, plotBottom+36, "middle", "time since the start in seconds")
	fmt.Fprintf(p, `<text transform="translate(16 %d) rotate(-90)" text-anchor="middle">%s</text>`+"\n",
		(plotTop+plotBottom)/2, escape(yLabel))
	return p
}

func (p *plot) x(at time.Duration) float64 {
	return plotLeft + min(1, at.Seconds()/p.whole.Seconds())*(plotRight-plotLeft)
}

func coordinates(x, y float64) string { return fmt.Sprintf("%.1f %.1f", x, y) }

// notice writes a text in the middle of an empty plot.
func (p *plot) notice(text string) {
	p.text((plotLeft+plotRight)/2, (plotTop+plotBottom)/2, "middle", text)
}

// tick draws a line across at y, and what it stands for.
func (p *plot) tick(y float64, label string) {
	fmt.Fprintf(p, `<path class="grid" d="M%d %.1fH%d"/>`+"\n", plotLeft, y, plotRight)
	p.text(plotLeft-6, y+4, "end", label)
}

// explain puts an entry into the legend: a name, and something that draws its mark.
func (p *plot) explain(name string, mark func(x, y float64)) {
	p.legend = append(p.legend, func(x, y float64) {
		mark(x, y)
		p.text(x+24, y+4, "start", cut(name, legendNameMax))
	})
}

func (p *plot) explainLine(name, colour, dash string) {
	p.explain(name, func(x, y float64) {
		p.curve([]string{coordinates(x, y), coordinates(x+16, y)}, colour, dash)
	})
}

func (p *plot) curve(points []string, colour, dash string) {
	path := strings.Join(points, "L")
	if len(points) == 1 {
		path += "h2" // else it would not show
	}
	fmt.Fprintf(p, `<path class="curve" d="M%s" stroke="%s" stroke-dasharray="%s"/>`+"\n", path, colour, dash)
}

func (p *plot) finish() {
	fmt.Fprintf(p, `<path class="axis" d="M%d %dV%dH%d"/>`+"\n", plotLeft, plotTop, plotBottom, plotRight)
	line := min(legendLine, legendMax/float64(max(1, len(p.legend))))
	for i, entry := range p.legend {
		entry(legendLeft, plotTop+6+line*float64(i))
	}
	p.end()
}

// linear draws an axis from 0 on, and returns where on it a value stands.
func (p *plot) linear(highest float64) (y func(float64) float64) {
	if highest <= 0 {
		highest = 1
	}
	every := step(highest, ticksAbout)
	top := every * math.Ceil(highest/every)
	y = func(value float64) float64 { return plotBottom - value/top*(plotBottom-plotTop) }
	for i := 0; float64(i)*every <= top*(1+1e-9); i++ {
		p.tick(y(float64(i)*every), fmt.Sprintf("%.4g", float64(i)*every))
	}
	return y
}
