package blocks

import (
	"fmt"
	"math"
	"strings"

	"dongne/full/geo/dataset"
	"dongne/full/geo/outline"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

const (
	pictureWidth, pictureHeight = 1200, 800 // in pixels
	colorCount                  = 7
	minPointGap                 = 10 // in tenths of a pixel; closer points of a line are skipped
)

// A picture is an SVG under construction.
type picture struct {
	strings.Builder
	window     plane.Box
	pixelSize  float64 // the size of a pixel, in units of latitude
	zoom       int     // the zoom level whose detail matches the pixel size
	projection localProjection
}

func newPicture(window plane.Box) *picture {
	p := &picture{window: window, pixelSize: (float64(window.Max.Y) - float64(window.Min.Y)) / pictureHeight}
	p.zoom = outline.ZoomOf(p.pixelSize * plane.UnitMeters)
	p.projection = localProjection{pictureWidth * p.pixelSize / (float64(window.Max.X) - float64(window.Min.X))}
	fmt.Fprintf(p, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d"><style>%s</style>`,
		pictureWidth, pictureHeight, style)
	fmt.Fprintf(p, `<rect width="%d" height="%d" fill="var(--paper)"/>`, pictureWidth, pictureHeight)
	return p
}

// toPixels converts a point to picture coordinates.
func (p *picture) toPixels(q plane.Point) (x, y float64) {
	return (float64(q.X) - float64(p.window.Min.X)) * p.projection.lonScale / p.pixelSize,
		(float64(p.window.Max.Y) - float64(q.Y)) / p.pixelSize
}

// drawPath draws lines as one SVG path with the given CSS class. It skips the lines that are
// outside the window.
func (p *picture) drawPath(class string, lines ...[]plane.Point) {
	if d := p.pathData(lines...); d != "" {
		fmt.Fprintf(p, `<path class="%s" d="%s"/>`, class, d)
	}
}

// pathData returns the d attribute of an SVG path. The path consists of relative steps. Each point
// is first rounded to a tenth of a pixel, so that the steps do not accumulate rounding errors.
func (p *picture) pathData(lines ...[]plane.Point) string {
	var d strings.Builder
	for _, line := range lines {
		if !p.window.Intersects(plane.EmptyBox.Add(line...)) {
			continue
		}
		closed, lastX, lastY := line[0] == line[len(line)-1], 0, 0
		for i, q := range line {
			fx, fy := p.toPixels(q)
			x, y := int(math.Round(fx*10)), int(math.Round(fy*10))
			dx, dy, last := x-lastX, y-lastY, i == len(line)-1
			switch {
			case i == 0:
				d.WriteString("M" + formatTenths(x) + " " + formatTenths(y))
			case last && closed:
				d.WriteString("z")
			case max(dx, -dx)+max(dy, -dy) < minPointGap && !last:
				continue
			default:
				d.WriteString("l" + formatTenths(dx) + " " + formatTenths(dy))
			}
			lastX, lastY = x, y
		}
	}
	return d.String()
}

func formatTenths(n int) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(n)/10), ".0") }

// drawRegions fills the regions of the finest layer. Each region gets the color that its neighbors
// use least.
func (p *picture) drawRegions(c *region.Coverage) {
	colorOf := map[int32]int{}
	for r := range c.Within(0, p.window) {
		var used [colorCount]int
		for _, n := range c.Neighbors(0, r) {
			if color, ok := colorOf[n.Region]; ok {
				used[color]++
			}
		}
		best := int(r) % colorCount
		for i := range colorCount {
			if j := (int(r) + i) % colorCount; used[j] < used[best] {
				best = j
			}
		}
		colorOf[r] = best
		p.drawPath(fmt.Sprintf("edge c%d", best), c.Rings(0, r, p.zoom)...)
	}
}

// drawBorders draws the borders of the finest layer.
func (p *picture) drawBorders(c *region.Coverage) {
	var lines [][]plane.Point
	for i := range int32(c.Arcs()) {
		arc := c.Arc(i)
		var line []plane.Point
		for j, q := range arc.Points {
			if int(arc.Zooms[j]) <= p.zoom {
				line = append(line, q)
			}
		}
		lines = append(lines, line)
	}
	p.drawPath("border", lines...)
}

// drawNames writes the name of each region that is wide enough for a label.
func (p *picture) drawNames(c *region.Coverage) {
	for r := range c.Within(0, p.window) {
		f, name := c.Measurements(0, r), c.Region(0, r).Name
		left, _ := p.toPixels(f.Box.Min)
		right, _ := p.toPixels(f.Box.Max)
		x, y := p.toPixels(f.Label)
		if right-left > minLabeledWidth && p.window.Contains(f.Label) {
			fmt.Fprintf(p, `<text x="%.0f" y="%.0f">%s</text>`, x, y, escapeXML(name))
		}
	}
}

const minLabeledWidth = 60 // in pixels

// escapeXML escapes text for XML, and removes the characters that XML does not allow.
func escapeXML(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0xfffe || r == 0xffff {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, ""))
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(s)
}

// finish closes the SVG and returns it.
func (p *picture) finish(name string) dataset.Picture {
	p.WriteString("</svg>")
	return dataset.Picture{Name: name, SVG: p.String()}
}
