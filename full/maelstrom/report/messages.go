package report

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"maps"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
)

const (
	messagesWidth   = 1200 // pixels
	minColumnWidth  = 40   // the diagram grows wider if it has many endpoints
	rowHeight       = 20
	messagesTop     = 50
	timeGutter      = 60
	noticeHeight    = 40
	maxDrawnEvents  = 10_000
	rowsPerHeading  = 50 // the column names are repeated after this many rows
	maxLabelChars   = 48
	maxTooltipChars = 400
	labelCharWidth  = 6 // approximate, in pixels
	lostArrowDrop   = 4 // how many pixels the arrow of a lost message descends
)

// serviceNames are the built-in services, whose columns come last in the diagram.
var serviceNames = network.ServiceNames()

// A diagram is a Lamport diagram. It has a column for each endpoint. It has a row for each event,
// and a row for the start of each fault. A run with many failed operations has thousands of
// clients, so clients that are not active at the same time share a column. The label of a shared
// column ends in an ellipsis, as in "c1…".
type diagram struct {
	canvas
	rows        []row
	eventCount  int            // the number of rows that are events
	names       []string       // the headings of the columns
	column      map[string]int // the index in names, by endpoint
	width       float64
	receivedRow map[int64]int // by message ID
	maxLatency  time.Duration // the highest latency of any received message
	partial     bool          // the run had more events than the diagram shows
	// lastReceived has, for each node, the ID of the last message that the node received in the
	// rows that have been drawn so far.
	lastReceived map[string]int64
	requests     map[request]int64 // the message IDs of the requests so far
	labels       strings.Builder   // drawn last, so that no line crosses them

	rowsPerTimeLabel int
}

type request struct{ from, to, id string } // id is the request's msg_id

// A row of the diagram has either an event or a fault.
type row struct {
	at    time.Duration
	event *history.Event
	fault *history.Fault
}

// newDiagram lays out a diagram of the events and faults. It has a column for each of the given
// nodes, and for the other endpoints in the events. Set partial if the run had more events than
// these.
func newDiagram(
	w *bufio.Writer, events []history.Event, faults []history.Fault, nodes []string, partial bool,
) *diagram {
	d := &diagram{
		canvas:           canvas{w},
		eventCount:       len(events),
		partial:          partial,
		column:           map[string]int{},
		receivedRow:      map[int64]int{},
		lastReceived:     map[string]int64{},
		requests:         map[request]int64{},
		rowsPerTimeLabel: 5,
	}
	d.rows = buildRows(events, faults, partial)
	sentAt := map[int64]time.Duration{}
	firstRow, lastRow := map[string]int{}, map[string]int{}
	for _, name := range nodes {
		lastRow[name] = 0
	}
	for i, r := range d.rows {
		e := r.event
		if e == nil {
			continue
		}
		for _, name := range []string{e.Src, e.Dest} {
			if _, known := lastRow[name]; !known {
				firstRow[name] = i
			}
			lastRow[name] = i
		}
		if e.Received {
			d.receivedRow[e.ID] = i
			d.maxLatency = max(d.maxLatency, e.Time-sentAt[e.ID])
		} else {
			sentAt[e.ID] = e.Time
		}
	}
	d.assignColumns(firstRow, lastRow)
	d.width = float64(max(messagesWidth, timeGutter+minColumnWidth*len(d.names)))
	return d
}

// x returns the horizontal center of a column.
func (d *diagram) x(column int) float64 {
	return timeGutter + (d.width-timeGutter)/float64(len(d.names))*(float64(column)+0.5)
}

// assignColumns gives each endpoint a column. A client reuses the column of another client whose
// last row is before its own first row.
func (d *diagram) assignColumns(firstRow, lastRow map[string]int) {
	// usedUntil has, for each column, the last row of the client that occupies it. The value is
	// MaxInt for the column of a node or a service, which cannot be shared.
	var usedUntil []int
	for _, name := range slices.SortedFunc(maps.Keys(lastRow), compareNames) {
		column, until := -1, math.MaxInt
		if history.IsClient(name) {
			column = slices.IndexFunc(usedUntil, func(row int) bool { return row < firstRow[name] })
			until = lastRow[name]
		}
		if column < 0 {
			column = len(usedUntil)
			usedUntil = append(usedUntil, 0)
			d.names = append(d.names, name)
		} else {
			d.names[column] = strings.TrimSuffix(d.names[column], "…") + "…"
		}
		usedUntil[column] = until
		d.column[name] = column
	}
}

// buildRows merges the events with the starts of the faults, in chronological order. If partial is
// true, it omits the faults that start after the last event.
func buildRows(events []history.Event, faults []history.Fault, partial bool) []row {
	var rows []row
	for i := range events {
		for len(faults) > 0 && faults[0].From <= events[i].Time {
			rows = append(rows, row{at: faults[0].From, fault: &faults[0]})
			faults = faults[1:]
		}
		rows = append(rows, row{at: events[i].Time, event: &events[i]})
	}
	for i := range faults {
		if !partial {
			rows = append(rows, row{at: faults[i].From, fault: &faults[i]})
		}
	}
	return rows
}

// compareNames orders endpoint names by their letters and then by their number, so n2 precedes n10.
// The built-in services come last.
func compareNames(a, b string) int {
	if c := cmp.Compare(slices.Index(serviceNames, a), slices.Index(serviceNames, b)); c != 0 {
		return c
	}
	aLetters, aNumber := splitName(a)
	bLetters, bNumber := splitName(b)
	return cmp.Or(cmp.Compare(aLetters, bLetters), cmp.Compare(aNumber, bNumber), cmp.Compare(a, b))
}

func splitName(name string) (letters string, number uint64) {
	letters = strings.TrimRight(name, "0123456789")
	number, _ = strconv.ParseUint(name[len(letters):], 10, 64)
	return letters, number
}

func drawMessages(w *bufio.Writer, run *history.Run) error {
	events := run.Journal.Events[:min(len(run.Journal.Events), maxDrawnEvents)]
	partial := run.Journal.Truncated || len(events) < len(run.Journal.Events)
	d := newDiagram(w, events, run.Faults(), run.Nodes, partial)
	d.draw("Messages between nodes, in the order in which they were sent and received", run.Nodes, d.notice())
	return nil
}

// draw writes the diagram as SVG, with an optional notice at the bottom.
func (d *diagram) draw(title string, nodes []string, notice string) {
	w, bottom := d.canvas, d.y(len(d.rows))
	footerHeight := 0
	if notice != "" {
		footerHeight = noticeHeight
	}
	d.begin(int(d.width), int(bottom)+footerHeight, title, "diagram.css")
	// Define an arrowhead for each class that arrowClass returns.
	for _, class := range []string{"m", "c", "e"} {
		fmt.Fprintf(w,
			`<marker id="%s" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">`+
				`<path d="M0 0L8 4L0 8z"/></marker>`+"\n", class)
	}
	w.WriteString(`<g class="rows" data-times="`) // the time of each row, for messages.js
	for i, r := range d.rows {
		if i > 0 {
			w.WriteByte(' ')
		}
		fmt.Fprintf(w, "%.3f", r.at.Seconds())
	}
	w.WriteString(`"/>` + "\n")
	for i, r := range d.rows {
		if r.fault != nil {
			d.drawFaultBand(i, *r.fault, nodes)
		}
	}
	for column := range d.names {
		fmt.Fprintf(w, `<path class="node" d="M%.1f %dL%.1[1]f %.1[3]f"/>`+"\n",
			d.x(column), messagesTop-15, bottom)
	}
	for i, r := range d.rows {
		if i%d.rowsPerTimeLabel == 0 {
			fmt.Fprintf(w, `<text class="time" x="4" y="%.1f">%.3f s</text>`+"\n", d.y(i)+4, r.at.Seconds())
		}
		switch {
		case r.event == nil:
		case r.event.Received:
			d.lastReceived[r.event.Dest] = r.event.ID
		default:
			d.drawArrow(i, *r.event)
		}
	}
	for i := 0; i <= len(d.rows); i += rowsPerHeading {
		for column, name := range d.names {
			fmt.Fprintf(w, `<text class="name" x="%.1f" y="%.1f">%s</text>`+"\n",
				d.x(column), d.y(i)-20, escape(name))
		}
	}
	w.WriteString(d.labels.String())
	if notice != "" {
		d.drawText(timeGutter, bottom+20, "start", notice)
	}
	d.end()
}

// writeMessages writes messages.html, which has the diagram and the controls that filter it.
func writeMessages(w *bufio.Writer, run *history.Run) error {
	var diagram strings.Builder
	drawing := bufio.NewWriter(&diagram)
	if err := errors.Join(drawMessages(drawing, run), drawing.Flush()); err != nil {
		return err
	}
	return pages.ExecuteTemplate(w, "messages.html", struct {
		Workload string
		Diagram  template.HTML
	}{run.Workload, template.HTML(diagram.String())})
}

func (d *diagram) y(row int) float64 { return float64(messagesTop + rowHeight*row) }

func (d *diagram) notice() string {
	switch {
	case d.partial:
		return "The diagram shows only the first " + units.Grouped(d.eventCount) + " events."
	case len(d.rows) == 0:
		return "No messages."
	}
	return "End of the run."
}

// drawFaultBand shades the rows during which a fault was active, starting at firstRow, and labels
// them.
func (d *diagram) drawFaultBand(firstRow int, f history.Fault, nodes []string) {
	endRow := max(firstRow+1, sort.Search(len(d.rows), func(i int) bool { return d.rows[i].at >= f.To }))
	d.canvas.drawBand(0, d.y(firstRow)-rowHeight/2, d.width, float64(endRow-firstRow)*rowHeight, f.Name)
	fmt.Fprintf(&d.labels, `<text class="why" data-row="%d" x="%d" y="%.1f">%s</text>`+"\n",
		firstRow, timeGutter, d.y(firstRow)+4, escape(f.Name+": "+describeFault(f, nodes)))
}
