package report

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

// A testMessage is a message with its send and receive times in milliseconds. If received is 0, it
// never arrives.
type testMessage struct {
	src, dest      string
	sent, received int
	body           string
}

func newJournal(messages ...testMessage) history.Journal {
	var journal history.Journal
	for id, m := range messages {
		e := history.Event{
			Time: time.Duration(m.sent) * time.Millisecond, ID: int64(id), Src: m.src, Dest: m.dest,
			Body: json.RawMessage(m.body),
		}
		journal.Events = append(journal.Events, e)
		if m.received > 0 {
			e.Received = true
			e.Time = time.Duration(m.received) * time.Millisecond
			journal.Events = append(journal.Events, e)
		}
	}
	slices.SortStableFunc(journal.Events, func(a, b history.Event) int { return int(a.Time - b.Time) })
	return journal
}

// nemesisOps returns the two history entries with which the nemesis starts or ends a fault at the
// given time in milliseconds.
func nemesisOps(f string, ms int, value string) []history.Op {
	op := history.Op{
		Time: time.Duration(ms) * time.Millisecond, Type: history.Info, Process: history.Nemesis, F: f,
		Value: json.RawMessage(value),
	}
	return []history.Op{op, op}
}

func texts(all []element) []string {
	var list []string
	for _, e := range all {
		list = append(list, e.text)
	}
	return list
}

func TestDiagramShowsArrowsLabelsAndFaults(t *testing.T) {
	run := &history.Run{Nodes: []string{"n10", "n2"}, Elapsed: time.Second, Journal: newJournal(
		testMessage{"c1", "n2", 1, 2, `{"type":"echo","msg_id":1,"echo":"hi <script>"}`},
		testMessage{"n2", "c1", 3, 6, `{"type":"error","in_reply_to":1,"code":11,"text":"<script>busy"}`},
		testMessage{"n2", "n10", 4, 0, `{"type":"gossip","b":[1,2],"a":{"x":1}}`},
		testMessage{"n10", "lin-kv", 5, 7, `{"type":"read","key":"` + strings.Repeat("k", 60) + `"}`},
		testMessage{"n2", "n2", 8, 9, `"no object"`},
	), Ops: slices.Concat(nemesisOps("start-partition", 3, `["isolated",{"n2":["n10"],"n10":["n2"]}]`),
		nemesisOps("kill", 3, `["killed",["n2"]]`),
		nemesisOps("stop-partition", 5, `"network-healed"`))}
	all := parseElements(t, "messages.svg", render(t, run, drawMessages))
	// Class "m" is a message between servers, "c" is a message from or to a client, and "e" is an
	// error reply.
	for class, want := range map[string]int{"m": 3, "c": 1, "e": 1, "lost": 1} {
		if got := len(selectElements(all, "g", class)); got != want {
			t.Errorf("%d arrows of class %s, want %d", got, class, want)
		}
	}
	if got := len(selectElements(all, "text", "x")); got != 1 {
		t.Errorf("%d crosses of lost messages, want 1", got)
	}
	labels := []string{"echo echo: \"hi <script>\"", "error: <script>busy", "gossip a: {\"x\":1} b: [1,2]",
		"read key: \"" + strings.Repeat("k", 36) + "…", "\"no object\""}
	var got []string
	for _, class := range []string{"c", "e", "m"} {
		got = append(got, texts(selectElements(all, "text", class))...)
	}
	if diff := cmp.Diff(labels, got); diff != "" {
		t.Errorf("labels mismatch (-want +got):\n%s", diff)
	}
	columns := texts(selectElements(all, "text", "name"))
	if diff := cmp.Diff([]string{"c1", "n2", "n10", "lin-kv"}, columns); diff != "" {
		t.Errorf("columns mismatch (-want +got):\n%s", diff)
	}
	faultLabels := texts(selectElements(all, "text", "why"))
	if diff := cmp.Diff([]string{"partition: n2 | n10", "kill: n2"}, faultLabels); diff != "" {
		t.Errorf("faults' labels mismatch (-want +got):\n%s", diff)
	}
	// The start of each fault has its own row. The partition starts in the third row, before the
	// events at 3 and 4 ms. The kill starts in the fourth row, and lasts until the end. Each string
	// is the y-coordinate, height and color of a fault's band.
	for i, want := range []string{"80.0 80.0 #E9DCA0", "100.0 160.0 #E9A4A0"} {
		a := selectElements(all, "rect", "fault")[i].attributes
		if got := a["y"] + " " + a["height"] + " " + a["fill"]; got != want || a["width"] != "1200.0" {
			t.Errorf("band %d: %q, width %s, want %q over the whole width", i, got, a["width"], want)
		}
	}
	if got := selectElements(all, "g", "lost"); len(got) != 1 {
		t.Fatalf("lost arrows = %v, want one", got)
	}
	titles := texts(selectElements(all, "title", ""))
	lostTooltip := "n2 → n10, sent 0.004 s, never received\n" + `{"type":"gossip","b":[1,2],"a":{"x":1}}`
	if !slices.Contains(titles, lostTooltip) {
		t.Errorf("tooltips = %q, want one for the lost message", titles)
	}
}

func TestArrowConnectsSendAndReceiveRows(t *testing.T) {
	run := &history.Run{
		Journal: newJournal(testMessage{"n1", "n2", 1, 4, "{}"}, testMessage{"n2", "n1", 2, 3, "{}"}),
	}
	all := parseElements(t, "messages.svg", render(t, run, drawMessages))
	var got []string
	for _, e := range selectElements(all, "path", "") {
		// Skip the vertical lines of the columns, and the arrowheads, whose paths end in "z".
		if d := e.attributes["d"]; e.attributes["class"] != "node" && !strings.HasSuffix(d, "z") {
			got = append(got, d)
		}
	}
	// The columns are at x = 345 and 915. The four rows are at y = 50, 70, 90 and 110.
	if diff := cmp.Diff([]string{"M345.0 50.0L915.0 110.0", "M915.0 70.0L345.0 90.0"}, got); diff != "" {
		t.Errorf("arrows mismatch (-want +got):\n%s", diff)
	}
}

// A message's cause is the request to which it replies, or otherwise the last message that its
// sender received. A client's request has no cause.
func TestDiagramLinksMessagesToCauses(t *testing.T) {
	run := &history.Run{Nodes: []string{"n1", "n2"}, Journal: newJournal(
		testMessage{"c1", "n1", 1, 2, `{"type":"broadcast","msg_id":1}`},
		testMessage{"n1", "n2", 3, 4, `{"type":"gossip","msg_id":9}`},
		testMessage{"c2", "n2", 5, 6, `{"type":"read","msg_id":1}`},
		testMessage{"n2", "n1", 7, 8, `{"type":"gossip_ok","in_reply_to":9}`},
		testMessage{"n1", "c1", 9, 10, `{"type":"broadcast_ok","in_reply_to":1}`},
		testMessage{"c1", "n1", 11, 12, `{"type":"read","msg_id":2}`},
		testMessage{"n2", "n1", 13, 0, `{"type":"gossip"}`},
	)}
	var got []string
	for _, arrow := range selectElements(parseElements(t, "messages.svg", render(t, run, drawMessages)), "g", "") {
		if arrow.attributes["data-m"] != "" {
			got = append(got, arrow.attributes["data-m"]+" from "+arrow.attributes["data-cause"])
		}
	}
	// Each string is a message's ID, and the ID of its cause if it has one.
	want := []string{"0 from ", "1 from 0", "2 from ", "3 from 1", "4 from 0", "5 from ", "6 from 2"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("causes mismatch (-want +got):\n%s", diff)
	}
}

// A diagram with too many events is truncated, and says so.
func TestMessagesCut(t *testing.T) {
	var messages []testMessage
	for i := range maxDrawnEvents {
		messages = append(messages, testMessage{
			"n1", "n2", 10 * i, 10*i + 3, `{"type":"gossip","values":[` + strings.Repeat("1,", 600) + `1]}`,
		})
	}
	// This message must be marked as lost. The last message shown must not be, because it might
	// still arrive after the diagram ends.
	messages[7].received = 0
	run := &history.Run{
		Journal: newJournal(messages...), Elapsed: time.Hour,
		Ops: nemesisOps("kill", 100_000_000, `["killed",["n1"]]`),
	}
	run.Journal.Truncated = true
	run.Journal.Events = run.Journal.Events[:maxDrawnEvents]
	text := render(t, run, drawMessages)
	if maxBytes := 4 << 20; len(text) > maxBytes {
		t.Errorf("messages.svg has %d bytes, want at most %d", len(text), maxBytes)
	}
	all := parseElements(t, "messages.svg", text)
	for _, c := range []struct {
		name, class string
		want        int
	}{
		{"g", "m", maxDrawnEvents/2 + 1}, // arrows
		{"text", "x", 1},                 // crosses that mark lost messages
		{"rect", "fault", 0},             // the kill starts after the last event shown
		{"text", "name", 2 * (maxDrawnEvents/rowsPerHeading + 1)}, // headings of the two columns
	} {
		if got := len(selectElements(all, c.name, c.class)); got != c.want {
			t.Errorf("the diagram has %d elements %s.%s, want %d", got, c.name, c.class, c.want)
		}
	}
	if want := "The diagram shows only the first 10,000 events."; !strings.Contains(text, want) {
		t.Errorf("the diagram lacks the notice %q", want)
	}
}

func TestSequentialClientsShareColumn(t *testing.T) {
	// The map has the diagram's expected width for each reply delay in milliseconds. With a long
	// delay, the clients are active at the same time, so each needs its own column.
	for replyDelay, want := range map[int]string{1: "1200", 1000: "4140"} {
		var messages []testMessage
		for i := range 100 {
			client, repliedAt := fmt.Sprint("c", i), 2*i+replyDelay
			messages = append(messages,
				testMessage{client, "n1", 2 * i, 2*i + 1, `{"type":"read","msg_id":1}`},
				testMessage{"n1", client, repliedAt, repliedAt, `{"type":"read_ok","in_reply_to":1}`})
		}
		messages = append(messages, testMessage{"n1", "seq-kv", 2000, 2000, `{"type":"read"}`})
		text := render(t, &history.Run{Journal: newJournal(messages...)}, drawMessages)
		got := parseElements(t, "messages.svg", text)[0].attributes["width"]
		if got != want || !strings.Contains(text, ">seq-kv</text>") {
			t.Errorf("102 endpoints with replies after %d ms: width %s, want %s and a column for seq-kv",
				replyDelay, got, want)
		}
	}
}

func TestLabelsAvoidTimeAxis(t *testing.T) {
	d := &diagram{width: minCauseWidth}
	const width = maxLabelChars * labelCharWidth
	for x := float64(timeGutter); x < d.width; x++ {
		for _, left := range []bool{false, true} {
			start, anchor := d.placeLabel(x, left, width)
			if anchor == "end" {
				start -= width
			}
			if start < timeGutter || start+width > d.width {
				t.Fatalf("the label of the column at %v starts at %v, "+
					"want it between the time axis and the right edge",
					x, start)
			}
		}
	}
}
