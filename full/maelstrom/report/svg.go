package report

import (
	"bufio"
	"encoding/xml"
	"fmt"
	"math"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
)

// The colors of operation outcomes and of faults.
var (
	outcomeColors = map[history.Type]string{
		history.OK:   "#81BFFC",
		history.Info: "#FFA400",
		history.Fail: "#FF1E90",
	}
	faultColors = map[string]string{
		"partition": "#E9DCA0", "store-partition": "#A9DCC0", "kill": "#E9A4A0", "pause": "#A0B1E9",
	}
)

func faultColor(name string) string {
	if color := faultColors[name]; color != "" {
		return color
	}
	return "#CFCFCF"
}

// canvas writes SVG.
type canvas struct{ *bufio.Writer }

// begin writes the start of the SVG document, including the embedded style sheet styleFile.
func (c canvas) begin(width, height int, title, styleFile string) {
	fmt.Fprintf(c,
		`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>%s</title>
<style>%s</style>
<rect class="paper" width="100%%" height="100%%" fill="#fff"/>
`, width, height, escape(title), style("svg.css", styleFile))
}

func (c canvas) end() { c.WriteString("</svg>\n") }

// drawBand shades a rectangle in the color of a fault.
func (c canvas) drawBand(x, y, width, height float64, fault string) {
	fmt.Fprintf(c,
		`<rect class="fault" x="%.1f" y="%.1f" width="%.1f" height="%.1f" fill="%s" fill-opacity=".4"/>`+"\n",
		x, y, width, height, faultColor(fault))
}

// drawText draws one line of text. The anchor is "start", "middle" or "end".
func (c canvas) drawText(x, y float64, anchor, s string) {
	fmt.Fprintf(c, `<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, escape(s))
}

// escape escapes s for use in an XML or HTML element or attribute. It replaces characters that XML
// does not allow with U+FFFD.
func escape(s string) string {
	var b strings.Builder
	xml.EscapeText(&b, []byte(s)) // a Builder does not fail
	return b.String()
}

// truncate shortens text to at most maxChars characters. If the text was too long, the result ends
// in an ellipsis.
func truncate[T ~string | ~[]byte](text T, maxChars int) string {
	// Convert only a prefix of a long text. A character has at most 4 bytes.
	s := string(text[:min(len(text), 4*maxChars+4)])
	n, last := 0, 0
	for i := range s {
		n++
		switch n {
		case maxChars:
			last = i
		case maxChars + 1:
			return s[:last] + "…"
		}
	}
	return s
}

// seconds formats a duration in seconds, such as "1.50 s".
func seconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// formatLatency formats a duration in milliseconds, such as "1.5 ms".
func formatLatency(d time.Duration) string {
	ms := float64(d) / float64(time.Millisecond)
	switch {
	case ms >= 100:
		return units.Grouped(int(math.Round(ms))) + " ms"
	case ms >= 1:
		return fmt.Sprintf("%.1f ms", ms)
	}
	return fmt.Sprintf("%.2f ms", ms)
}
