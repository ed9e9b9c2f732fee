package explain

import (
	"fmt"
	"slices"

	"dongne/full/maelstrom/history"
)

// A decrease is a read of a g-counter that returned less than the same client's previous read.
type decrease struct {
	*counter
	before, after counterRead
}

// maxDecreases limits the work for a counter that goes backwards all the time.
const maxDecreases = 100

// explainDecreases explains the reads of a g-counter that went backwards.
func (c *counter) explainDecreases() []finding {
	var findings []finding
	for _, d := range c.listDecreases() {
		f, ok := d.explainOverwrite()
		if !ok {
			f, ok = d.explainPartialSum()
		}
		if ok {
			findings = append(findings, f)
		}
	}
	return findings
}

// listDecreases returns up to maxDecreases decreases. It includes a decrease only if both reads
// went to the same node, and both ended before the journal stopped recording.
func (c *counter) listDecreases() []decrease {
	var decreases []decrease
	previous := map[int]counterRead{} // by process
	for i, op := range c.ClientOps() {
		read, ok := c.readAt(i)
		if !ok || read.end > c.recordedTo || len(decreases) == maxDecreases {
			continue
		}
		if before := previous[op.Process]; before.node == read.node && read.value < before.value {
			decreases = append(decreases, decrease{c, before, read})
		}
		previous[op.Process] = read
	}
	return decreases
}

// explainOverwrite explains a decrease that a write caused. It looks for a register from which both
// reads got their results, and then for the plain write of an add that lowered the register. It
// skips lww-kv, because reads of that store can go backwards without any write.
func (d decrease) explainOverwrite() (finding, bool) {
	for _, r := range d.registers {
		_, readBefore := findView(r, d.before)
		v, readAfter := findView(r, d.after)
		l := d.ledgerOf(r)
		if !readBefore || !readAfter || r.store == lwwKV || l == nil {
			continue
		}
		for i := v.latest; i > 0; i-- {
			e := l.entries[i]
			lowers := e.previous >= d.before.value && e.result <= d.after.value
			if lowers && e.matched && e.lost() > 0 && e.delta() >= 0 {
				text, evidence := describeOverwrite(r, l, i)
				return d.newFinding(CounterOverwritten, text, adviceUseCAS, evidence...), true
			}
		}
	}
	return finding{}, false
}

// findView returns the view of the register from which a read got its result. The node must have
// obtained that view while it served the read, and the view's value must equal the result.
func findView(r *register, read counterRead) (view, bool) {
	for _, v := range slices.Backward(r.viewsUntil(read.node, read.end)) {
		if v.at < read.start {
			break
		}
		if value, isInteger := parseCount(v.value); isInteger && value == read.value {
			return v, true
		}
	}
	return view{}, false
}

// explainPartialSum handles nodes that serve a read by asking the other nodes for their totals. It
// looks for the stream that carries those totals, which is a stream that adds up to the result of
// both reads. It then looks for a node that contributed to the first read but was unreachable
// during the second.
func (d decrease) explainPartialSum() (finding, bool) {
	node := d.after.node
	laterStreams := d.streamsTo(node, d.after.start, d.after.end)
	for _, earlier := range d.streamsTo(node, d.before.start, d.before.end) {
		later := &stream{}
		for _, s := range laterStreams {
			if s.messageType == earlier.messageType && s.field == earlier.field {
				later = s
			}
		}
		if !d.addsUp(d.before, earlier) || !d.addsUp(d.after, later) {
			continue
		}
		for _, n := range earlier.received {
			replied := slices.ContainsFunc(later.received, func(m streamValue) bool {
				return m.from == n.from
			})
			event, reason := d.findDropped(&d.events[n.event])
			if replied || n.value <= 0 || event < 0 {
				continue
			}
			e := &d.events[event]
			text := fmt.Sprintf("%s adds up the totals of the other nodes for each read. The second "+
				"read left out %s, which had reported %d: %s sent %s to %s at %s, but %s.",
				node, n.from, n.value, e.Src, typeOf(e), e.Dest, seconds(e.Time), reason)
			advice := "Remember the highest total that each node has reported, and use it when " +
				"that node does not reply."
			return d.newFinding(CounterPartialSum, text, advice, event, n.event), true
		}
	}
	return finding{}, false
}

// addsUp reports whether the result of a read could be the sum of the node's own adds and the
// totals that the node received.
func (c *counter) addsUp(read counterRead, totals *stream) bool {
	own := read.value - sumSince(totals.received, 0)
	possible := c.sumAdds(func(a add) bool { return a.node == read.node && a.start <= read.end })
	return c.ackedBefore(read.node, read.start) <= own && own <= possible
}

// findDropped looks for a message that a fault dropped during the second read. The argument is a
// peer's reply during the first read. The dropped message must be the same type of reply from that
// peer, or the corresponding request to it. findDropped returns the event in which the message was
// sent and the reason for its loss. The event is -1 if there is no such message.
func (d decrease) findDropped(reply *history.Event) (event int, reason string) {
	requestID, requestType := bodyField(reply, "in_reply_to"), ""
	for i := d.firstEventAt(d.before.start); i < len(d.events) && d.events[i].Time <= d.after.end; i++ {
		e := &d.events[i]
		toPeer := e.Src == reply.Dest && e.Dest == reply.Src
		if toPeer && requestType == "" && bodyField(e, "msg_id") == requestID {
			requestType = typeOf(e)
		}
		isRequest := toPeer && typeOf(e) == requestType
		isReply := e.Src == reply.Src && e.Dest == reply.Dest && typeOf(e) == typeOf(reply)
		reason, dropped := d.dropReason(e)
		if dropped && e.Time >= d.after.start && (isRequest || isReply) {
			return i, reason
		}
	}
	return -1, ""
}

// newFinding returns a finding about the decrease. It prefixes text with a sentence about the two
// reads. The finding gets rank 1, because a wrong final read (rank 0) is a better example of the
// same cause.
func (d decrease) newFinding(id ID, text, advice string, evidence ...int) finding {
	text = fmt.Sprintf("The counter went backwards on %s: a read at %s returned %d, and a read at "+
		"%s returned %d. %s", d.after.node, seconds(d.before.end), d.before.value,
		seconds(d.after.end), d.after.value, text)
	events := func() []int {
		reads := slices.Concat(d.readEvents(d.before.completion), d.readEvents(d.after.completion))
		return d.diagramEvents(evidence, reads)
	}
	return finding{id: id, rank: 1, node: d.after.node, text: text, advice: advice,
		message: d.firstMessageID(evidence), events: events}
}
