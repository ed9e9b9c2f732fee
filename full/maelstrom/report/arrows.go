package report

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"dongne/full/maelstrom/history"
)

// drawArrow draws a message from the row in which it was sent to the row in which it was received.
// If the message was never received, its arrow stops short of the destination.
func (d *diagram) drawArrow(row int, e history.Event) {
	kind, members := parseBody(e)
	class, label := arrowClass(kind, e), arrowLabel(kind, members)
	if members == nil {
		label = truncate(e.Body, maxLabelChars)
	}
	srcColumn, destColumn := d.column[e.Src], d.column[e.Dest]
	receivedRow, received := d.receivedRow[e.ID]
	x1, y1 := d.x(srcColumn), d.y(row)
	x2, y2 := d.x(destColumn), d.y(receivedRow)
	// If the diagram is truncated, a message that was sent shortly before the last row might still
	// have arrived later, so it is not marked as lost.
	mayStillArrive := d.partial && e.Time+d.maxLatency >= d.rows[len(d.rows)-1].at
	lost := !received && !mayStillArrive
	groupClass := class
	status := fmt.Sprintf("received %.3f s", d.rows[receivedRow].at.Seconds())
	if !received {
		groupClass += " lost"
		status = "never received"
		if d.partial {
			status = "not received within this diagram"
		}
		x2, y2 = x1+(x2-x1)*0.6, y1+lostArrowDrop
	}
	tooltip := fmt.Sprintf("%s → %s, sent %.3f s, %s\n%s",
		e.Src, e.Dest, e.Time.Seconds(), status, truncate(e.Body, maxTooltipChars))
	pathData := fmt.Sprintf("M%.1f %.1fL%.1f %.1f", x1, y1, x2, y2)
	if e.Src == e.Dest {
		pathData = fmt.Sprintf("M%.1f %.1fC%.1f %.1f %.1f %.1f %.1f %.1f",
			x1, y1, x1+40, y1, x1+40, y2, x2, y2)
	}
	fmt.Fprintf(d, `<g class="%s" data-m="%d" data-from="%s" data-to="%s" data-kind="%s" data-sent="%d"`,
		groupClass, e.ID, escape(d.names[srcColumn]), escape(d.names[destColumn]),
		escape(truncate(kind, maxLabelChars)), row)
	if received {
		fmt.Fprintf(d, ` data-received="%d"`, receivedRow)
	}
	if cause, known := d.findCause(e, members); known {
		fmt.Fprintf(d, ` data-cause="%d"`, cause)
	}
	fmt.Fprintf(d, `><title>%s</title><path d="%s"/></g>`+"\n", escape(tooltip), pathData)
	if lost {
		fmt.Fprintf(&d.labels, `<text class="x" data-m="%d" x="%.1f" y="%.1f">×</text>`+"\n", e.ID, x2, y2+6)
	}
	x, anchor := d.placeLabel(x1, destColumn < srcColumn, utf8.RuneCountInString(label)*labelCharWidth)
	fmt.Fprintf(&d.labels, `<text class="%s" data-m="%d" x="%.1f" y="%.1f" text-anchor="%s">%s</text>`+"\n",
		class, e.ID, x, y1-4, anchor, escape(label))
}

// findCause returns the ID of the message that probably caused the message e. If e is a reply, the
// cause is its request. Otherwise, the cause is the last message that e's sender received. A
// client's request has no cause. If e is a request, findCause also remembers it for later calls, so
// call findCause in the order of the events.
func (d *diagram) findCause(e history.Event, members map[string]json.RawMessage) (id int64, known bool) {
	if msgID := members["msg_id"]; msgID != nil {
		d.requests[request{e.Src, e.Dest, string(msgID)}] = e.ID
	}
	id, known = d.requests[request{e.Dest, e.Src, string(members["in_reply_to"])}]
	if known || history.IsClient(e.Src) {
		return id, known
	}
	id, known = d.lastReceived[e.Src]
	return id, known
}

// placeLabel returns the position and the SVG text-anchor of an arrow's label. The label goes next
// to the column at x, on the side to which the arrow points. It is moved if it would cover the time
// axis or cross the right edge. No two labels share a row, so labels cannot overlap. placeLabel in
// messages.js must use the same rules.
func (d *diagram) placeLabel(x float64, pointsLeft bool, width int) (labelX float64, anchor string) {
	const gap = 6
	switch {
	case pointsLeft && x-gap-float64(width) > timeGutter:
		return x - gap, "end"
	case pointsLeft:
		return timeGutter, "start"
	case x+gap+float64(width) < d.width:
		return x + gap, "start"
	}
	return d.width - 2, "end"
}

// parseBody returns the type and the members of a message's body. It returns "" and nil if the body
// is not an object with a type.
func parseBody(e history.Event) (kind string, members map[string]json.RawMessage) {
	if json.Unmarshal(e.Body, &members) != nil || json.Unmarshal(members["type"], &kind) != nil {
		return "", nil
	}
	return kind, members
}

// arrowClass returns a message's CSS class: "e" for an error, "c" for a message from or to a
// client, and "m" for any other.
func arrowClass(kind string, e history.Event) string {
	switch {
	case kind == "error":
		return "e"
	case history.IsClient(e.Src) || history.IsClient(e.Dest):
		return "c"
	}
	return "m"
}

// omittedMembers are the members of a body that an arrow's label does not list.
var omittedMembers = []string{"type", "msg_id", "in_reply_to", "create_if_not_exists"}

// arrowLabel returns a short form of a body, which starts with the body's type. For an error, the
// error's text follows. For any other type, the body's other members follow.
func arrowLabel(kind string, members map[string]json.RawMessage) string {
	var text string
	if kind == "error" && json.Unmarshal(members["text"], &text) == nil {
		return truncate(kind+": "+text, maxLabelChars)
	}
	label := kind
	for _, key := range slices.Sorted(maps.Keys(members)) {
		if !slices.Contains(omittedMembers, key) {
			label += " " + key + ": " + truncate(members[key], maxLabelChars)
		}
	}
	return truncate(label, maxLabelChars)
}
