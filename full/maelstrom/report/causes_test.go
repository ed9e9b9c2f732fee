package report

import (
	"slices"
	"strings"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"

	"github.com/google/go-cmp/cmp"
)

// The page shows the cause of a failure before the violations. It has a diagram with only the
// messages that belong to the cause, and a link to the lost message.
func TestCauseIsShownFirstWithItsOwnDiagram(t *testing.T) {
	// Each testMessage is {src, dest, sent, received, body}, with times in milliseconds. The second
	// message is never received.
	run := &history.Run{Workload: "broadcast", Nodes: []string{"n0", "n1", "n2"}, Journal: newJournal(
		testMessage{"c7", "n0", 5, 6, `{"type":"broadcast","message":2}`},
		testMessage{"n0", "n1", 7, 0, `{"type":"gossip","value":2}`},
		testMessage{"n0", "n2", 7, 9, `{"type":"gossip","value":2}`},
		testMessage{"c8", "n1", 10, 11, `{"type":"read"}`},
	), Ops: slices.Concat(nemesisOps("start-partition", 1, `["isolated",{"n0":["n1"],"n1":["n0"]}]`),
		nemesisOps("stop-partition", 8, `"network-healed"`),
		nemesisOps("kill", 20, `["killed",["n2"]]`))}
	cause := explain.Cause{Text: "n1 lacks 2: it was told of it once, at 0.007 s by n0.",
		More: "The same happened twice more.", Advice: "Send it again.",
		Events: []int{0, 1, 2, 5, 6}, Message: 1}
	files := writeReport(t, run, check.Results{Reasons: []string{"n1's final read lacks 2"}},
		Options{Causes: []explain.Cause{cause}})

	picture := parseElements(t, "why-1.svg", files["why-1.svg"])
	var arrows []string
	for _, arrow := range selectElements(picture, "g", "") {
		// Only the arrows have data-m, which is the message's ID.
		if a := arrow.attributes; a["data-m"] != "" {
			arrows = append(arrows, a["data-from"]+" "+a["data-to"]+" "+a["data-kind"])
		}
	}
	if diff := cmp.Diff([]string{"clients n0 broadcast", "n0 n1 gossip", "clients n1 read"}, arrows); diff != "" {
		t.Errorf("arrows mismatch (-want +got):\n%s", diff)
	}
	columns := texts(selectElements(picture, "text", "name"))
	if diff := cmp.Diff([]string{"clients", "n0", "n1"}, columns); diff != "" {
		t.Errorf("columns mismatch (-want +got):\n%s", diff)
	}
	faults := texts(selectElements(picture, "text", "why"))
	if len(faults) != 1 || !strings.HasPrefix(faults[0], "partition: ") {
		t.Errorf("fault labels = %q, want only the partition", faults)
	}

	page := files["index.html"]
	last := 0
	for _, want := range []string{
		`at <a href="messages.html#0.007" target="diagram">0.007 s</a> by n0.`,
		cause.More,
		cause.Advice,
		`src="why-1.svg"`,
		`href="messages.html#m1"`,
		"final read lacks 2",
	} {
		index := strings.Index(page, want)
		if index < last {
			t.Errorf("index.html has %q at offset %d, want it after offset %d", want, index, last)
		}
		last = index
	}
}
