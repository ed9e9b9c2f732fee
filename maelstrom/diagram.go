// This file draws an excerpt of the message log as a sequence diagram, in which time runs down.

package main

import (
	"cmp"
	_ "embed"
	"encoding/xml"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

//go:embed diagram.css
var diagramStyle string

// These sizes are in pixels.
const (
	margin    = 16
	gutter    = 130 // for the lines' numbers and times
	minWidth  = 1000
	rowHeight = 36
)

var (
	titleLine   = regexp.MustCompile(`(?m).{1,128}( |$)|.{128}`)
	messageLine = regexp.MustCompile(`^\S+ (\S+) -> (\S+) (.*)`)
	faultLine   = regexp.MustCompile(`FAULT: \[?(.*?)\]? (cannot reach|is killed)`)
)

// A diagram is the content of an SVG image, which grows by rows.
type diagram struct {
	strings.Builder
	x        map[string]int // by lane
	width, y int
	cutOff   []string // the nodes that are behind a partition at y
}

// drawDiagram returns an image of log lines, which highlights the line with the number failing.
func drawDiagram(title string, nodes []string, lines excerpt, failing int) []byte {
	d := &diagram{x: map[string]int{}, width: gutter, y: margin}
	for _, line := range titleLine.FindAllString(title, -1) {
		d.y += 18
		d.text("name", margin, 0, line)
	}
	lanes := slices.Concat(lines.clients(), nodes, []string{"seq-kv", "lin-kv"})
	for _, lane := range lanes {
		width := max((minWidth-gutter)/len(lanes)+1, textWidth(lane)+10)
		d.x[lane] = d.width + width/2
		d.width += width
		fmt.Fprintf(d, `<line x1="%d" x2="%[1]d" y1="%d" y2="100%%"/>`+"\n", d.x[lane], d.y+rowHeight)
	}
	for i, number := range lines.numbers() {
		if i%20 == 0 { // The names stay in view while you scroll.
			d.addRow()
			for _, lane := range lanes {
				d.text("name", d.x[lane]-textWidth(lane)/2, -4, lane)
			}
		}
		if number == failing {
			d.path("failing", 0, rowHeight/2+2, fmt.Sprint("h", d.width+margin))
		}
		d.addLine(number, lines[number])
	}
	const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %d">` +
		"\n<style>\n%s</style>\n%s</svg>\n"
	return fmt.Appendf(nil, svg, d.width+margin, d.y+margin, diagramStyle, d)
}

// addRow moves y down, and shades the lanes that are cut off.
func (d *diagram) addRow() {
	for _, node := range d.cutOff {
		d.path("cut", d.x[node], 0, fmt.Sprint("v", rowHeight))
	}
	d.y += rowHeight
}

// addLine draws a message, a request to a store with its reply, or a fault.
func (d *diagram) addLine(number int, line string) {
	seconds, text, _ := strings.Cut(line, " ")
	d.text("time", margin, rowHeight-8, fmt.Sprint(number, " ", seconds))
	if m := messageLine.FindStringSubmatch(line); m != nil {
		request, reply, hasReply := strings.Cut(m[3], " => ")
		d.addArrow(m[1], m[2], request)
		if hasReply {
			d.addArrow(m[2], m[1], reply)
		}
		return
	}
	d.addRow()
	switch m := faultLine.FindStringSubmatch(line); {
	case m == nil: // A partition has ended.
		d.cutOff = nil
	case m[2] == "is killed":
		d.path("fault", d.x[m[1]], -rowHeight+2, "v14")
	default:
		d.cutOff = strings.Fields(m[1])
	}
	d.text("fault", gutter, -6, text)
}

// addArrow draws a message. A lost one is dashed, and ends in a cross.
func (d *diagram) addArrow(src, dest, text string) {
	d.addRow()
	from, to := d.x[src], d.x[dest]
	back := 8 * cmp.Compare(from, to) // from the tip toward the sender
	tip := fmt.Sprintf("m%d -4 l%d 4 l%[1]d 4", back, -back)
	class, _, _ := strings.Cut(text, " ")
	switch {
	case class == "LOST":
		to += 2 * back
		tip = "m-5 -5 l10 10 m0 -10 l-10 10"
	case class == "STALE" || class == "error":
	case isClient(src) || isClient(dest):
		class = "client"
	default:
		class = "node"
	}
	d.path(class, from, -6, fmt.Sprint("H", to))
	d.path(class+" tip", to, -6, tip)
	label := clip(src+" → "+dest+" "+text, 116)
	d.text(class, min(from+4, to+4, d.width-textWidth(label)), -15, label)
}

// path draws SVG's path commands, from x and a distance from y.
func (d *diagram) path(class string, x, dy int, commands string) {
	fmt.Fprintf(d, `<path class="%s" d="M%d %d %s"/>`+"\n", class, x, d.y+dy, commands)
}

// text writes a text at x and a distance from y. Nothing that a node has sent becomes markup.
func (d *diagram) text(class string, x, dy int, text string) {
	fmt.Fprintf(d, `<text class="%s" x="%d" y="%d">`, class, x, d.y+dy)
	xml.EscapeText(d, []byte(text))
	d.WriteString("</text>\n")
}

func textWidth(text string) int { return utf8.RuneCountInString(text) * 73 / 10 }
