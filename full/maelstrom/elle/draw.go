package elle

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// The dimensions of a drawing, in pixels.
const (
	rowHeight   = 72
	boxHeight   = 26
	marginLeft  = 56 // leaves space for the arrow back to the first row
	marginTop   = 34
	letterWidth = 7.3 // the width of a character in a 12 px monospace font
	boxGap      = 8
	labelWidth  = 90 // how far an arrow's label can extend to the right of the boxes
)

// An arrow is the label and color of one kind of step.
type arrow struct{ label, color string }

var arrows = map[string]arrow{
	"ww":       {"ww: wrote before", "#0b62a4"},
	"wr":       {"wr: was read by", "#1a7f37"},
	"rw":       {"rw: did not see", "#c2185b"},
	"process":  {"ran before", "#666"},
	"realtime": {"finished before", "#666"},
}

// A box is the position and width of a micro-operation in the drawing.
type box struct{ x, y, width float64 }

func (b box) centerX() float64 { return b.x + b.width/2 }

// Draw returns an SVG image of a cycle. Each transaction is a row, and an arrow connects the two
// micro-operations that cause each dependency.
func (x Explainer) Draw(a Anomaly) []byte {
	var rows, steps strings.Builder
	boxes := map[At]box{}
	// The x coordinate of the first column of boxes, and the width of the widest row.
	var left, width float64
	for i, t := range a.txns() {
		label := fmt.Sprintf("T%d  %s", i+1, x.Where(t))
		left = max(left, marginLeft+float64(utf8.RuneCountInString(label)+1)*letterWidth)
		fmt.Fprintf(&rows, `<text x="%d" y="%d" class="who">%s</text>`+"\n", marginLeft,
			marginTop+i*rowHeight+17, escape(label))
	}
	for i, t := range a.txns() {
		boxX, boxY := left, float64(marginTop+i*rowHeight)
		for j, op := range x.Txns[t].Ops {
			text := x.formatOp(op)
			b := box{boxX, boxY, float64(utf8.RuneCountInString(text))*letterWidth + 14}
			boxes[At{t, j}] = b
			fmt.Fprintf(&rows,
				`<rect x="%.1f" y="%.1f" width="%.1f" height="%d" rx="4"/><text x="%.1f" y="%.1f" text-anchor="middle">%s</text>`+"\n",
				b.x, b.y, b.width, boxHeight, b.centerX(), b.y+17, escape(text))
			boxX += b.width + boxGap
		}
		// Process and real-time steps have the Op index -1, and connect to the whole row.
		boxes[At{t, -1}] = box{left, boxY, boxX - left - boxGap}
		width = max(width, boxX+labelWidth)
	}
	for i, step := range a.Cycle {
		drawStep(&steps, step, boxes[step.From], boxes[step.To], i == len(a.Cycle)-1)
	}
	height := marginTop + len(a.txns())*rowHeight
	return fmt.Appendf(nil,
		`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" viewBox="0 0 %[1]f %[2]d" role="img">
<title>%s</title>
<style>text{font:12px ui-monospace,monospace;fill:#222}.who,.step{fill:#666;stroke:#fff;stroke-width:4px;paint-order:stroke}rect{fill:#f4f4f4;stroke:#aaa}path{fill:none;stroke-width:1.6}</style>
<defs><marker id="end" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto">
<path d="M0 0L8 4L0 8z" style="fill:#444"/></marker></defs>
<path d="M0 0H%.0fV%dH0z" style="fill:#fff"/>
%s%s</svg>
`, width+boxGap, height, escape(x.Explain(a)), width+boxGap, height, steps.String(), rows.String())
}

// drawStep draws an arrow to the row below. The last arrow instead goes around the left side, back
// to the first row.
func drawStep(b *strings.Builder, s Step, from, to box, last bool) {
	a := arrows[s.Kind.String()]
	x1, y1, x2, y2 := from.centerX(), from.y+boxHeight, to.centerX(), to.y
	path := fmt.Sprintf("M%.1f %.1fC%.1f %.1f %.1f %.1f %.1f %.1f", x1, y1, x1, y1+30, x2, y2-30, x2, y2)
	x, y := (x1+x2)/2+6, (y1+y2)/2+4
	if last {
		// The arrow goes down from its source, left to x = side, and up to a point above its
		// target.
		const side, down, up = 20, 24, 30
		path = fmt.Sprintf("M%.1f %.1fv%dH%dV%.1fH%.1fV%.1f", x1, y1, down, side, y2-up, x2, y2)
		x, y = side+6, y1+down-6
	}
	fmt.Fprintf(b,
		`<path d="%s" stroke="%s" marker-end="url(#end)"/><text x="%.1f" y="%.1f" class="step" style="fill:%s">%s</text>`+"\n",
		path, a.color, x, y, a.color, a.label)
}

func escape(s string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(s)
}
