package services

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/services/paycheck"
)

// This file has chat's checks. They are pure functions of what the clients observed.

const (
	maxUnread = 1_000 // chat's unread count stops at this value
	// When a client resumes a stream, chat replays the log entries that the client missed. If those
	// entries exceed either of these limits, chat is allowed to reset the stream instead. See
	// docs/chat-internals.md#streams.
	maxReplayEntries = 20_000
	maxReplayBytes   = 4 << 20
	// entryOverheadBytes is an upper bound on the size of a log entry, not counting the message's
	// text. It covers the header, the IDs, the idempotency key, and the names under which the
	// writing node ran earlier.
	entryOverheadBytes = 1_000
)

// chatObservations contains everything that the clients observed during a run.
type chatObservations struct {
	nodes   []string
	rooms   map[string][]string // the sorted members, by room ID
	sent    []*sentMessage
	views   []userView // one for each node and user, fetched after all faults have ended
	readers []streamLog
	ordered bool // streams must deliver messages in the order of the histories

	requests  int64 // write attempts, which is an upper bound on the number of log entries
	textBytes int64 // the total size of the texts in those attempts
	hadFaults bool  // the nemesis injected at least one fault
}

// A userView is the data that one node returns to one user at the end of the run.
type userView struct {
	node, user string
	rooms      []roomEntry
	histories  map[string][]message // by room; nil if they were not fetched
	err        error                // non-nil if the data could not be fetched
}

// A streamLog is a snapshot of what one reader received from its streams.
type streamLog struct {
	user       string
	texts      map[string]string // the current text of each message, by ID
	deliveries [][]message       // new messages in order of arrival; each full fetch starts a new slice
	violations []string
	resets     []string
}

// checkChat runs all checks, and returns the violations with the most informative ones first.
func checkChat(o *chatObservations) []string {
	var reasons []string
	for _, c := range []func(*chatObservations) paycheck.Violations{
		checkFetched, checkLost, checkPhantoms, checkEditsAndDeletions, checkStreams,
		checkOrder, checkReaderTexts, checkAgreement, checkUnread, checkResets,
	} {
		reasons = append(reasons, paycheck.FirstFew(c(o))...)
	}
	return reasons
}

// checkFetched checks that every node returned its final state.
func checkFetched(o *chatObservations) (violations paycheck.Violations) {
	for _, v := range o.views {
		if v.err != nil {
			violations.Add("%s did not return the rooms and histories of %s at the end: %v",
				v.node, v.user, v.err)
		}
	}
	return violations
}

// forEachHistory calls visit for every fetched history. The first argument of visit describes the
// history, for use in the text of a violation.
func (o *chatObservations) forEachHistory(
	visit func(where string, v *userView, room string, history []message),
) {
	for i := range o.views {
		v := &o.views[i]
		for _, room := range sortedKeys(v.histories) {
			where := fmt.Sprintf("room %s on %s (read by %s)", room, v.node, v.user)
			visit(where, v, room, v.histories[room])
		}
	}
}

// countTexts returns how often each text appears in a history. It skips deleted messages.
func countTexts(history []message) map[string]int {
	n := map[string]int{}
	for _, m := range history {
		if !m.Deleted {
			n[m.Text]++
		}
	}
	return n
}

// occurrences returns how often the message appears in a history, with its original text or an
// edited one. textCounts is the result of countTexts for that history.
func (m *sentMessage) occurrences(textCounts map[string]int) int {
	n := textCounts[m.text]
	for _, text := range m.edits {
		n += textCounts[text]
	}
	return n
}

// isLost reports whether the message is missing from a history although it was acknowledged and was
// certainly not deleted. textCounts is the result of countTexts for that history.
func (m *sentMessage) isLost(textCounts map[string]int) bool {
	return m.posted == definitely && m.deleted == never && m.occurrences(textCounts) == 0
}

// checkLost checks that each acknowledged message is in every history exactly once, unless a client
// tried to delete it. A message with an unknown outcome may appear at most once.
func checkLost(o *chatObservations) (violations paycheck.Violations) {
	o.forEachHistory(func(where string, _ *userView, room string, history []message) {
		textCounts := countTexts(history)
		for _, m := range o.sent {
			if m.room != room {
				continue
			}
			switch n := m.occurrences(textCounts); {
			case n > 1:
				violations.Add("message %q appears %d times in %s", m.text, n, where)
			case m.isLost(textCounts):
				violations.Add("message %q was acknowledged, but is missing from %s", m.text, where)
			}
		}
	})
	return violations
}

// An author identifies a user in a room.
type author struct{ room, user string }

// checkPhantoms checks that each message in a history was sent to that room by that user, and that
// the messages marked as deleted match the deletions that clients requested.
func checkPhantoms(o *chatObservations) (violations paycheck.Violations) {
	allowed := map[message]bool{} // keyed by room, author and text only
	for _, m := range o.sent {
		if m.posted == never {
			continue
		}
		for _, text := range append([]string{m.text}, m.edits...) {
			allowed[message{Room: m.room, From: m.author, Text: text}] = true
		}
	}
	o.forEachHistory(func(where string, _ *userView, room string, history []message) {
		textCounts := countTexts(history)
		// A deleted message stays in the history as a marker without its text. For each author,
		// count the messages whose text is gone after an attempt to delete them, and subtract the
		// markers. The result must be 0.
		missing := map[author]int{}
		for _, m := range o.sent {
			if m.room == room && m.deleted != never && m.occurrences(textCounts) == 0 {
				missing[author{room, m.author}]++
			}
		}
		for _, m := range history {
			switch {
			case m.Room != room:
				violations.Add("message %s belongs to room %s, but appears in %s", m.ID, m.Room, where)
			case m.Deleted:
				missing[author{room, m.From}]--
			case !allowed[message{Room: room, From: m.From, Text: m.Text}]:
				violations.Add("%s never sent %q, or it was rejected, but it appears in %s",
					m.From, m.Text, where)
			}
		}
		byUser := func(a, b author) int { return strings.Compare(a.user, b.user) }
		for _, a := range slices.SortedFunc(maps.Keys(missing), byUser) {
			switch n := missing[a]; {
			case n > 0:
				violations.Add("%s lacks the deletion marker for %s by %s",
					where, units.Count(n, "message"), a.user)
			case n < 0:
				violations.Add("%s marks %s by %s as deleted without a matching request",
					where, units.Count(-n, "message"), a.user)
			}
		}
	})
	return violations
}

// checkEditsAndDeletions checks that acknowledged edits and deletions took effect.
func checkEditsAndDeletions(o *chatObservations) (violations paycheck.Violations) {
	o.forEachHistory(func(where string, _ *userView, room string, history []message) {
		textCounts := countTexts(history)
		for _, m := range o.sent {
			switch {
			case m.room != room:
			case m.deleted == definitely && m.occurrences(textCounts) > 0:
				violations.Add("the deletion of %q was acknowledged, but the message still appears in %s",
					m.text, where)
			case m.edited == definitely && textCounts[m.text] > 0:
				violations.Add("an edit of %q was acknowledged, but the original text still appears in %s",
					m.text, where)
			}
		}
	})
	return violations
}

// checkStreams checks that no stream delivered the same message twice, and that all events were
// well formed.
func checkStreams(o *chatObservations) (violations paycheck.Violations) {
	for _, r := range o.readers {
		for _, violation := range r.violations {
			violations.Add("the stream of %s %s", r.user, violation)
		}
	}
	return violations
}

// checkOrder checks that every stream delivered a room's messages in the order of its history. Chat
// guarantees that only with a shared store.
func checkOrder(o *chatObservations) (violations paycheck.Violations) {
	if !o.ordered {
		return nil
	}
	for _, r := range o.readers {
		for i := range o.views {
			if v := &o.views[i]; v.user == r.user && v.err == nil {
				violations = append(violations, r.compareOrder(v)...)
			}
		}
	}
	return violations
}

// compareOrder reports the messages that the reader received in a different order than they have in
// the histories of v.
func (r *streamLog) compareOrder(v *userView) (violations paycheck.Violations) {
	position := map[string]int{} // the position in its history, starting at 1, by message ID
	for _, history := range v.histories {
		for i, m := range history {
			position[m.ID] = i + 1
		}
	}
	for _, segment := range r.deliveries {
		last := map[string]message{} // by room
		for _, m := range segment {
			if position[m.ID] == 0 {
				continue // checkReaderTexts reports this
			}
			if previous, ok := last[m.Room]; ok && position[previous.ID] >= position[m.ID] {
				violations.Add("the stream of %s delivered message %s (%q) before %s (%q), but the "+
					"history on %s has the opposite order",
					r.user, previous.ID, previous.Text, m.ID, m.Text, v.node)
			}
			last[m.Room] = m
		}
	}
	return violations
}

// checkReaderTexts checks that the messages that each reader received match the histories.
func checkReaderTexts(o *chatObservations) (violations paycheck.Violations) {
	for _, r := range o.readers {
		for i := range o.views {
			if v := &o.views[i]; v.user == r.user && v.err == nil {
				violations = append(violations, compareStream(&r, v)...)
				break // checkAgreement compares the other nodes with this one
			}
		}
	}
	return violations
}

// compareStream reports the differences between a reader's messages and a node's histories.
func compareStream(r *streamLog, v *userView) (violations paycheck.Violations) {
	unmatched := maps.Clone(r.texts)
	for _, room := range sortedKeys(v.histories) {
		for _, m := range v.histories[room] {
			text, shown := unmatched[m.ID]
			delete(unmatched, m.ID)
			switch {
			case m.Deleted && shown:
				violations.Add("message %s (%q) is deleted on %s, but the stream of %s never delivered "+
					"the deletion", m.ID, text, v.node, r.user)
			case m.Deleted:
			case !shown:
				violations.Add(
					"message %s (%q) is in the history on %s, but the stream of %s never delivered it",
					m.ID, m.Text, v.node, r.user)
			case text != m.Text:
				violations.Add("message %s has the text %q on %s, but %q in the stream of %s",
					m.ID, m.Text, v.node, text, r.user)
			}
		}
	}
	for _, id := range sortedKeys(unmatched) {
		violations.Add("the stream of %s delivered message %s (%q), which is not in any history on %s",
			r.user, id, unmatched[id], v.node)
	}
	return violations
}

// checkAgreement checks that histories are sorted by ID, and that all nodes return the same
// histories and room lists. It compares each view with the first view of the same room or user.
func checkAgreement(o *chatObservations) (violations paycheck.Violations) {
	firstByRoom := map[string]*userView{}
	o.forEachHistory(func(where string, v *userView, room string, history []message) {
		for i := 1; i < len(history); i++ {
			if history[i-1].ID >= history[i].ID {
				violations.Add("message %s comes before %s in %s, so the history is not sorted by ID",
					history[i-1].ID, history[i].ID, where)
			}
		}
		if first := firstByRoom[room]; first != nil {
			violations = append(violations, compareHistories(first, v, room)...)
		} else {
			firstByRoom[room] = v
		}
	})
	firstByUser := map[string]*userView{}
	for i := range o.views {
		v := &o.views[i]
		if v.err != nil {
			continue
		}
		if first := firstByUser[v.user]; first != nil {
			violations = append(violations, compareRoomLists(first, v)...)
		} else {
			firstByUser[v.user] = v
		}
	}
	return violations
}

// compareHistories reports the first difference between two views of a room's history.
func compareHistories(a, b *userView, room string) (violations paycheck.Violations) {
	whereA := fmt.Sprintf("on %s (read by %s)", a.node, a.user)
	whereB := fmt.Sprintf("on %s (read by %s)", b.node, b.user)
	x, y := a.histories[room], b.histories[room]
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			violations.Add("the histories of room %s differ at position %d: %s",
				room, i+1, paycheck.Difference(x[i], y[i], whereA, whereB))
			return violations
		}
	}
	if len(x) != len(y) {
		violations.Add("room %s has %s %s, but %d %s",
			room, units.Count(len(x), "message"), whereA, len(y), whereB)
	}
	return violations
}

// compareRoomLists reports each room that two nodes list differently for one user. If the nodes
// agree about every room, it compares the order of the lists.
func compareRoomLists(a, b *userView) (violations paycheck.Violations) {
	idsA, idsB := a.roomIDs(), b.roomIDs()
	for i, id := range idsA {
		k := slices.Index(idsB, id)
		if k < 0 {
			violations.Add("%s lists room %s for %s, but %s does not", a.node, id, a.user, b.node)
			continue
		}
		if diff := paycheck.Difference(a.rooms[i], b.rooms[k], "on "+a.node, "on "+b.node); diff != "" {
			violations.Add("%s and %s disagree about room %s for %s: %s", a.node, b.node, id, a.user, diff)
		}
	}
	for _, id := range idsB {
		if !slices.Contains(idsA, id) {
			violations.Add("%s lists room %s for %s, but %s does not", b.node, id, a.user, a.node)
		}
	}
	if len(violations) == 0 && !slices.Equal(idsA, idsB) {
		violations.Add("%s lists the rooms of %s in the order %v, but %s in the order %v",
			a.node, a.user, idsA, b.node, idsB)
	}
	return violations
}

func (v *userView) roomIDs() []string {
	var ids []string
	for _, room := range v.rooms {
		ids = append(ids, room.ID)
	}
	return ids
}

// checkUnread checks each user's room list: the rooms, their members and the unread counts. Every
// message from another user after the read position counts as unread. A message before that
// position can count as unread too, if it reached the node late. So the count is checked against a
// range.
func checkUnread(o *chatObservations) (violations paycheck.Violations) {
	histories := map[[2]string][]message{} // by node and room; all members see the same history
	o.forEachHistory(func(_ string, v *userView, room string, history []message) {
		histories[[2]string{v.node, room}] = history
	})
	for _, v := range o.views {
		if v.err != nil {
			continue
		}
		listed := map[string]bool{}
		for _, room := range v.rooms {
			listed[room.ID] = true
			if !slices.Equal(room.Members, o.rooms[room.ID]) {
				violations.Add("%s lists room %s for %s with the members %v instead of %v",
					v.node, room.ID, v.user, room.Members, o.rooms[room.ID])
			}
			history := histories[[2]string{v.node, room.ID}]
			minCount := countUnread(history, v.user, room.Read)
			maxCount := countUnread(history, v.user, "")
			if room.Unread < minCount || room.Unread > maxCount {
				violations.Add("%s reports %s for %s in room %s, but with the read position %q the count "+
					"must be between %d and %d",
					v.node, units.Count(room.Unread, "unread message"), v.user, room.ID,
					room.Read, minCount, maxCount)
			}
		}
		for _, id := range sortedKeys(o.rooms) {
			if slices.Contains(o.rooms[id], v.user) && !listed[id] {
				violations.Add("%s does not list room %s for its member %s", v.node, id, v.user)
			}
		}
	}
	return violations
}

// countUnread returns the number of other users' messages after a read position, up to maxUnread.
// An empty position counts from the start of the history.
func countUnread(history []message, user, readPosition string) int {
	n := 0
	for _, m := range history {
		if m.ID > readPosition && m.From != user && !m.Deleted {
			n++
		}
	}
	return min(n, maxUnread)
}

// Codes of the reset events that a correct chat may send during a run.
const (
	resetNodeBehind = "node-behind"
	resetTooOld     = "position-too-old"
	resetTooLarge   = "replay-too-large"
)

// checkResets checks that streams were reset only in the cases that chat documents.
func checkResets(o *chatObservations) (violations paycheck.Violations) {
	allowed := map[string]bool{
		resetTooOld:     o.requests > maxReplayEntries,
		resetTooLarge:   o.textBytes+entryOverheadBytes*o.requests > maxReplayBytes,
		resetNodeBehind: o.hadFaults,
	}
	for _, r := range o.readers {
		for _, code := range r.resets {
			if !allowed[code] {
				violations.Add("the stream of %s was reset with %q, which does not apply to this run",
					r.user, code)
			}
		}
	}
	return violations
}
