package services

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dongne/full/maelstrom/services/paycheck"
)

// healthyChat returns the observations of a correct run with two nodes, and these messages:
//   - "m0" was acknowledged, and has the ID 1 in room A.
//   - "m1" was acknowledged and then edited twice, and has the ID 3 in room A.
//   - "m2" was acknowledged and then deleted, and has the ID 5 in room A.
//   - "m3" has an unknown outcome, and has the ID 4 in room B.
//   - "m4" has an unknown outcome, and is in no history.
//   - "m5" was rejected.
//
// The four views are, in order: reader r0 on n1, writer w0 on n1, r0 on n2, and w0 on n2.
func healthyChat() *chatObservations {
	o := &chatObservations{
		nodes: []string{"n1", "n2"}, rooms: map[string][]string{"A": {"r0", "w0"}, "B": {"r0", "w1"}},
		requests: 10, textBytes: 100,
	}
	send := func(room, by, text string, posted certainty) *sentMessage {
		m := &sentMessage{text: text, room: room, author: by, posted: posted}
		o.sent = append(o.sent, m)
		return m
	}
	send("A", "w0", "m0", definitely)
	m1, m2 := send("A", "w0", "m1", definitely), send("A", "w0", "m2", definitely)
	m1.edits = []string{"m1 edit 1", "m1 edit 2"}
	m1.edited = definitely
	m2.deleted = definitely
	send("B", "w1", "m3", maybe)
	send("B", "w1", "m4", maybe)
	send("B", "w1", "m5", never)
	for _, node := range o.nodes {
		histories := map[string][]message{
			"A": {
				{ID: "1", Room: "A", From: "w0", Text: "m0"},
				{ID: "3", Room: "A", From: "w0", Text: "m1 edit 1"},
				{ID: "5", Room: "A", From: "w0", Deleted: true},
			},
			"B": {{ID: "4", Room: "B", From: "w1", Text: "m3"}},
		}
		rooms := []roomEntry{
			{ID: "B", Members: []string{"r0", "w1"}, Unread: 1},
			{ID: "A", Members: []string{"r0", "w0"}, Unread: 1, Read: "2"},
		}
		o.views = append(o.views, userView{node: node, user: "r0", rooms: rooms, histories: histories},
			userView{node: node, user: "w0", rooms: []roomEntry{{ID: "A", Members: []string{"r0", "w0"}}}})
	}
	deliveries := [][]message{
		{{ID: "1", Room: "A", Text: "m0"}, {ID: "4", Room: "B", Text: "m3"}, {ID: "3", Room: "A", Text: "m1"}},
		{{ID: "1", Room: "A", Text: "m0"}, {ID: "5", Room: "A", Text: "m2"}}, // after a full fetch
	}
	o.readers = []streamLog{
		{user: "r0", texts: map[string]string{"1": "m0", "3": "m1 edit 1", "4": "m3"}, deliveries: deliveries},
	}
	o.ordered = true
	return o
}

// editHistories changes a room's history on every node. It does not change what the reader
// received.
func (o *chatObservations) editHistories(room string, change func([]message) []message) {
	for i := range o.views {
		if h := o.views[i].histories; h != nil {
			h[room] = change(h[room])
		}
	}
}

func (o *chatObservations) findSent(text string) *sentMessage {
	return o.sent[slices.IndexFunc(o.sent, func(m *sentMessage) bool { return m.text == text })]
}

func withoutMessage(id string) func([]message) []message {
	return func(h []message) []message {
		return slices.DeleteFunc(h, func(m message) bool { return m.ID == id })
	}
}

func TestHealthyChatRunHasNoViolations(t *testing.T) {
	if violations := checkChat(healthyChat()); len(violations) > 0 {
		t.Errorf("checkChat(healthy run) = %q, want no violations", violations)
	}
}

// Each case changes a healthy run, and then calls one check. The check must report a violation that
// contains want. If want is empty, the change is legal and the check must report nothing.
//
// The cases select a view by its index: 0 is r0 on n1, 1 is w0 on n1, 2 is r0 on n2, and 3 is w0 on
// n2.
func TestEachChatCheckFindsItsViolations(t *testing.T) {
	for _, c := range []struct {
		name   string
		check  func(*chatObservations) paycheck.Violations
		mutate func(*chatObservations)
		want   string // part of the expected violation, or "" if there must be none
	}{
		{"final state cannot be fetched", checkFetched,
			func(o *chatObservations) { o.views[2].err = errors.New("refused") },
			"n2 did not return the rooms and histories of r0"},
		{"lost on one node", checkLost, func(o *chatObservations) {
			histories := o.views[2].histories
			histories["A"] = withoutMessage("1")(histories["A"])
		}, `"m0" was acknowledged, but is missing from room A on n2`},
		{"lost although edited", checkLost,
			func(o *chatObservations) { o.editHistories("A", withoutMessage("3")) },
			`"m1" was acknowledged, but is missing`},
		{"never acknowledged and missing", checkLost, func(o *chatObservations) {
			o.editHistories("B", withoutMessage("4"))
		}, ""},
		{"missing and perhaps deleted", checkLost, func(o *chatObservations) {
			o.findSent("m0").deleted = maybe
			o.editHistories("A", withoutMessage("1"))
		}, ""},
		{"duplicate message", checkLost, func(o *chatObservations) {
			o.editHistories("B", func(h []message) []message {
				return append(h, message{ID: "6", Room: "B", From: "w1", Text: "m3"})
			})
		}, `"m3" appears 2 times`},
		{"duplicate with the text before an edit", checkLost, func(o *chatObservations) {
			o.editHistories("A", func(h []message) []message {
				return append(h, message{ID: "6", Room: "A", From: "w0", Text: "m1"})
			})
		}, `"m1" appears 2 times`},
		{"message that was never sent", checkPhantoms,
			func(o *chatObservations) { o.views[0].histories["B"][0].Text = "m9" }, `w1 never sent "m9"`},
		{"rejected message appears", checkPhantoms,
			func(o *chatObservations) { o.views[0].histories["B"][0].Text = "m5" }, `never sent "m5"`},
		{"wrong author", checkPhantoms,
			func(o *chatObservations) { o.views[0].histories["A"][0].From = "w1" }, `w1 never sent "m0"`},
		{"wrong room", checkPhantoms,
			func(o *chatObservations) { o.views[0].histories["A"][0].Room = "B" },
			"belongs to room B, but appears in room A"},
		{"rejected edit appears", checkPhantoms,
			func(o *chatObservations) { o.findSent("m1").edits = o.findSent("m1").edits[1:] },
			`never sent "m1 edit 1"`},
		{"deletion that was never requested", checkPhantoms,
			func(o *chatObservations) { o.findSent("m2").deleted = never }, "marks 1 message by w0 as deleted"},
		{"deletion marker is missing", checkPhantoms,
			func(o *chatObservations) { o.editHistories("A", withoutMessage("5")) },
			"lacks the deletion marker for 1 message by w0"},
		{"a deletion that perhaps did not happen", checkPhantoms, func(o *chatObservations) {
			o.findSent("m0").deleted = maybe
		}, ""},
		{"deleted message appears", checkEditsAndDeletions,
			func(o *chatObservations) { o.findSent("m0").deleted = definitely },
			`the deletion of "m0" was acknowledged, but`},
		{"deletion with an unknown outcome has no effect", checkEditsAndDeletions,
			func(o *chatObservations) { o.findSent("m0").deleted = maybe }, ""},
		{"a lost edit", checkEditsAndDeletions,
			func(o *chatObservations) { o.views[0].histories["A"][1].Text = "m1" },
			`an edit of "m1" was acknowledged, but`},
		{"any of several edits may win", checkEditsAndDeletions, func(o *chatObservations) {
			o.views[0].histories["A"][1].Text = "m1 edit 2"
		}, ""},
		{"an edit that perhaps did not happen", checkEditsAndDeletions, func(o *chatObservations) {
			o.findSent("m1").edited = maybe
			o.views[0].histories["A"][1].Text = "m1"
		}, ""},
		{"delivered twice", checkStreams,
			func(o *chatObservations) { o.readers[0].violations = []string{"delivered 1 twice"} },
			"the stream of r0 delivered 1 twice"},
		{"delivered in reverse order", checkOrder,
			func(o *chatObservations) { slices.Reverse(o.readers[0].deliveries[0]) },
			`r0 delivered message 3 ("m1") before 1 ("m0")`},
		{"delivered in reverse order after a full fetch", checkOrder,
			func(o *chatObservations) { slices.Reverse(o.readers[0].deliveries[1]) }, `5 ("m2") before 1 ("m0")`},
		{"any order is legal with the file store", checkOrder, func(o *chatObservations) {
			slices.Reverse(o.readers[0].deliveries[0])
			o.ordered = false
		}, ""},
		{"a history in another order", checkOrder, func(o *chatObservations) {
			h := o.views[2].histories["A"]
			h[0], h[1] = h[1], h[0]
		}, "the history on n2 has the opposite order"},
		{"never delivered", checkReaderTexts,
			func(o *chatObservations) { delete(o.readers[0].texts, "4") }, `4 ("m3") is in the history on n1, but`},
		{"deletion is never delivered", checkReaderTexts,
			func(o *chatObservations) { o.readers[0].texts["5"] = "m2" }, `5 ("m2") is deleted on n1, but`},
		{"deletion of a duplicate is never delivered", checkReaderTexts,
			func(o *chatObservations) { o.readers[0].texts["6"] = "m3" }, `6 ("m3"), which is not in any history`},
		{"edit is never delivered", checkReaderTexts,
			func(o *chatObservations) { o.readers[0].texts["3"] = "m1" },
			`"m1 edit 1" on n1, but "m1" in the stream`},
		{"histories differ", checkAgreement, func(o *chatObservations) {
			o.views[2].histories["B"][0].At = "later"
		},
			`room B differ at position 1: at is "" on n1 (read by r0), but "later" on n2 (read by r0)`},
		{"one history is longer", checkAgreement,
			func(o *chatObservations) { o.views[2].histories["B"] = nil },
			"room B has 1 message on n1 (read by r0), but 0 on n2"},
		{"out of order", checkAgreement, func(o *chatObservations) {
			o.editHistories("A", func(h []message) []message { slices.Reverse(h); return h })
		}, "5 comes before 3"},
		{"read positions differ", checkAgreement, func(o *chatObservations) { o.views[3].rooms[0].Read = "1" },
			`n1 and n2 disagree about room A for w0: read is "" on n1, but "1" on n2`},
		{"a room on the first node only", checkAgreement,
			func(o *chatObservations) { o.views[3].rooms = nil }, "n1 lists room A for w0, but n2 does not"},
		{"a room on the second node only", checkAgreement,
			func(o *chatObservations) { o.views[1].rooms = nil }, "n2 lists room A for w0, but n1 does not"},
		{"rooms in another order", checkAgreement,
			func(o *chatObservations) { slices.Reverse(o.views[2].rooms) },
			"order [B A], but n2 in the order [A B]"},
		{"other nodes are compared if the first one fails", checkAgreement, func(o *chatObservations) {
			o.views[1].err = errors.New("refused")
			o.views = append(o.views, userView{node: "n3", user: "w0"})
		}, "n2 lists room A for w0, but n3 does not"},
		{"too many unread", checkUnread, func(o *chatObservations) { o.views[2].rooms[1].Unread = 3 },
			"n2 reports 3 unread messages for r0"},
		{"too few unread", checkUnread, func(o *chatObservations) { o.views[2].rooms[1].Unread = 0 },
			"n2 reports 0 unread messages for r0"},
		{"late message before the read position is unread", checkUnread, func(o *chatObservations) {
			o.views[2].rooms[1].Unread = 2
		}, ""},
		{"unread differ", checkAgreement, func(o *chatObservations) { o.views[2].rooms[1].Unread = 2 },
			"room A for r0: unread is 1 on n1, but 2 on n2"},
		{"own messages unread", checkUnread,
			func(o *chatObservations) { o.views[1].rooms[0].Unread = 2 }, "n1 reports 2 unread messages for w0"},
		{"a room is missing", checkUnread, func(o *chatObservations) { o.views[1].rooms = nil },
			"n1 does not list room A for its member w0"},
		{"a member is missing", checkUnread,
			func(o *chatObservations) { o.views[0].rooms[0].Members = []string{"r0"} }, "with the members [r0]"},
		{"unread count stops at its limit", checkUnread, func(o *chatObservations) {
			o.editHistories("B", func([]message) (h []message) {
				for i := range 2 * maxUnread {
					h = append(h, message{ID: fmt.Sprintf("%09d", i), Room: "B", From: "w1"})
				}
				return h
			})
			o.views[0].rooms[0].Unread, o.views[2].rooms[0].Unread = maxUnread, maxUnread
		}, ""},
		{"position too old in a short run", checkResets,
			func(o *chatObservations) { o.readers[0].resets = []string{resetTooOld} },
			"does not apply to this run"},
		{"unknown reset code", checkResets,
			func(o *chatObservations) { o.readers[0].resets, o.requests = []string{"hm"}, 1_000_000 },
			"does not apply to this run"},
		{"replay limits exceeded in a long run", checkResets, func(o *chatObservations) {
			o.readers[0].resets, o.requests = []string{resetTooOld, resetTooLarge}, 20_001
		}, ""},
		{"lagging node without a fault", checkResets,
			func(o *chatObservations) { o.readers[0].resets = []string{resetNodeBehind} },
			"does not apply to this run"},
		{"lagging node after a fault", checkResets, func(o *chatObservations) {
			o.readers[0].resets, o.hadFaults = []string{resetNodeBehind}, true
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := healthyChat()
			c.mutate(o)
			containsWant := func(violation string) bool { return strings.Contains(violation, c.want) }
			switch violations := c.check(o); {
			case c.want == "" && len(violations) > 0:
				t.Errorf("the check returned %q, want no violations", violations)
			case c.want != "" && !slices.ContainsFunc(violations, containsWant):
				t.Errorf("the check returned %q, want a violation that contains %q", violations, c.want)
			case c.want != "" && len(checkChat(o)) == 0:
				t.Error("checkChat() returned no violations, want it to include the violation from this check")
			}
		})
	}
}

// A check reports only its first violations, and counts the rest.
func TestReasonsAreBounded(t *testing.T) {
	o := healthyChat()
	for range 10 {
		o.readers[0].violations = append(o.readers[0].violations, "delivered a malformed event")
	}
	violations := checkChat(o)
	if len(violations) != 4 || violations[3] != "and 7 more from the same check" {
		t.Errorf("checkChat(run with 10 violations) = %q, want the first 3 and a count of the rest", violations)
	}
}
