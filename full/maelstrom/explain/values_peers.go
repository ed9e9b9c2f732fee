package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

const (
	adviceResend = "Resend each value until the receiver acknowledges it, or have the nodes " +
		"periodically exchange the values that they have (anti-entropy)."
	adviceSend = "Send every new value to the node's neighbors, because a client can read from " +
		"any node."
	adviceForward = "When a node receives a new value from another node, forward it to the " +
		"node's other neighbors too."
	adviceInteger = "Return each value as the JSON integer that the client sent."
	adviceKeep    = "Check that the node only ever adds to its values, for example by merging " +
		"instead of replacing them, and that a read returns all of them."
)

// processingTime is how long a node is allowed to take to make a received value visible to reads.
const processingTime = 100 * time.Millisecond

// explain returns the cause of the absence, or false if the facts do not establish one.
func (a *absence) explain() (finding, bool) {
	if elements := a.listNonIntegers(); len(elements) > 0 {
		return a.explainWrongType(elements)
	}
	stored, inStore := a.findStored()
	if inStore && stored.wasReadWithout() {
		return stored.explainRead()
	}
	if done, returned := a.lastReturned[a.node]; returned {
		return a.explainReturned(done)
	}
	switch {
	case a.node == a.origin && !a.acked:
		return finding{}, false // the request may not have arrived
	case a.node == a.origin, len(a.received) > 0:
		return a.explainReceived()
	case a.recordedTo < a.readStart, a.unclearToNode:
		return finding{}, false
	case len(a.lost) > 0:
		return a.explainLost()
	case a.unclear, len(a.late) > 0:
		return finding{}, false
	case inStore:
		return stored.explainNotFetched()
	case len(a.registers) > 0:
		return finding{}, false // the value may be in a store, in another format
	}
	return a.explainNeverSent()
}

// listNonIntegers returns the elements of the read that are not integers, as JSON.
func (a *absence) listNonIntegers() (elements []string) {
	for element := range rawjson.Elements(a.Ops[a.read].Value) {
		if _, isInteger := rawjson.Integer(element); !isInteger {
			elements = append(elements, string(element))
		}
	}
	return elements
}

// explainWrongType looks for the value among the elements of the read that are not integers. If no
// element matches, it returns false. The caller then tries no other cause, because the value might
// be nested inside one of the elements.
func (a *absence) explainWrongType(elements []string) (finding, bool) {
	for _, element := range elements {
		n, err := strconv.ParseFloat(strings.Trim(element, `"`), 64)
		if err != nil || n != float64(a.n) {
			continue
		}
		kind := "a floating-point number"
		if element[0] == '"' {
			kind = "a string"
		}
		text := fmt.Sprintf("%s returned %.40s (%s) instead of %d.", a.node, element, kind, a.n)
		return a.newFinding(ValueWrongType, text, adviceInteger), true
	}
	return finding{}, false
}

// explainReturned explains a value that the node had returned in earlier reads. done is the index
// in the history at which the last such read completed.
func (a *absence) explainReturned(done int) (finding, bool) {
	returnedAt := a.Ops[done].Time
	for i := done + 1; i < len(a.Ops); i++ {
		op := &a.Ops[i]
		if op.F != "read" || op.Type != history.OK || a.nodeOf(i) != a.node ||
			a.invokedAt(i) < returnedAt {
			continue
		}
		hadClause := fmt.Sprintf("%s returned it in a read at %s", a.node, seconds(returnedAt))
		if a.wasKilled(a.node, a.invokedAt(done), op.Time) {
			return a.explainKill(hadClause, a.invokedAt(done), op.Time)
		}
		text := fmt.Sprintf("%s, but not in the next read at %s.", hadClause, seconds(op.Time))
		return a.newFinding(ValueDiscarded, text, adviceKeep), true
	}
	return finding{}, false
}

// explainReceived explains a value that the node received but never returned.
func (a *absence) explainReceived() (finding, bool) {
	at, hadClause := a.acceptedAt, a.describeOrigin()
	source := "that it acknowledges"
	var evidence []int
	if a.node != a.origin {
		evidence = a.received[:1]
		received, _ := a.receiveEvent(&a.events[evidence[0]])
		e := &a.events[received]
		at = e.Time
		hadClause = fmt.Sprintf("%s received it from %s at %s", a.node, e.Src, seconds(at))
		source = "in a " + typeOf(e) + " message"
	}
	switch {
	case a.wasKilled(a.node, at, a.readEnd):
		return a.explainKill(hadClause, at, a.readEnd, evidence...)
	case a.readStart-at < processingTime:
		return finding{}, false
	}
	advice := fmt.Sprintf("Check that the node stores every value %s, and that a read does not "+
		"skip any.", source)
	return a.newFinding(ValueNotReturned, hadClause+", but did not return it.", advice, evidence...), true
}

// explainKill explains a value that the node lost because it was killed between from and to.
// hadClause is the start of the explanation, and states the evidence that the node had the value.
// evidence is the message with the value, if the node neither acknowledged nor returned it.
func (a *absence) explainKill(hadClause string, from, to time.Duration, evidence ...int) (finding, bool) {
	killedAt, _ := a.lastKill(a.node, from, to)
	receivedAgain := slices.ContainsFunc(a.received, func(event int) bool {
		received, _ := a.receiveEvent(&a.events[event])
		return a.events[received].Time > killedAt
	})
	if killedAt < from || receivedAgain || a.unclearToNode || a.recordedTo < a.readStart {
		return finding{}, false
	}
	text := fmt.Sprintf("%s, was killed at %s, and did not return it after the restart.",
		hadClause, seconds(killedAt))
	f := a.newFinding(ValueForgotten, text, advicePersist, evidence...)
	if len(evidence) > 0 {
		f.rank = 1 // prefer an example in which the node certainly had the value
		f.advice = "Either the kill erased the value, or the node never stored it. Run again " +
			"without kill. If that fails too, check how the nodes send and accept values. If it " +
			"passes, store received values in MAELSTROM_NODE_DIR, or fetch them again after a restart."
	}
	return f, true
}

// explainLost explains a value that was sent to the node but dropped, and not resent in time.
func (a *absence) explainLost() (finding, bool) {
	var last *history.Event
	var reason string
	for _, event := range a.lost {
		last = &a.events[event]
		clause, dropped := a.dropReason(last)
		if !dropped || isStore(last.Src) {
			return finding{}, false
		}
		reason = clause
	}
	if !a.keptValue(last.Src, last.Time) {
		return finding{}, false // the sender no longer had the value, so it could not have retried
	}
	text := fmt.Sprintf("%s sent it to %s at %s, but %s. No node sent it to %[2]s again.",
		last.Src, a.node, seconds(last.Time), reason)
	if len(a.lost) > 1 {
		text = fmt.Sprintf("It was sent to %s %s but never arrived. %s made the last attempt at "+
			"%s, and %s.", a.node, formatTimes(len(a.lost)), last.Src, seconds(last.Time), reason)
	}
	advice := adviceResend
	if len(a.late) > 0 {
		resentAt := a.events[a.late[0]].Time
		if resentAt-last.Time < processingTime {
			return finding{}, false // the retry was prompt
		}
		text = fmt.Sprintf("%s sent it to %s at %s, but %s. The next attempt, at %s, was too late.",
			last.Src, a.node, seconds(last.Time), reason, seconds(resentAt))
		advice = "Resend on a short timer, even if no request arrives."
	}
	f := a.newFinding(ValueDropped, text, advice, a.lost...)
	f.rank = len(a.lost)
	return f, true
}

// explainNeverSent explains a value that was never sent to the node that lacks it.
func (a *absence) explainNeverSent() (finding, bool) {
	if !a.keptValue(a.origin, a.sentAt) {
		return finding{}, false
	}
	for _, event := range a.elsewhere {
		e := &a.events[event]
		if _, arrived := a.receiveEvent(e); !arrived || !a.keptValue(e.Dest, e.Time) {
			return finding{}, false
		}
	}
	lastSent, sentAny := a.lastSent[a.origin]
	switch {
	case len(a.elsewhere) > 0:
		e := &a.events[a.elsewhere[0]]
		text := fmt.Sprintf("%s sent it to %s at %s, but no node sent it to %s.",
			e.Src, e.Dest, seconds(e.Time), a.node)
		return a.newFinding(ValueNotForwarded, text, adviceForward, a.elsewhere...), true
	case a.Journal.Servers.Sent == 0:
		text := a.describeOrigin() + ", but the nodes never sent each other any messages."
		return a.newFinding(ValueNotSent, text, adviceSend), true
	case !a.knownFormat && sentAny && lastSent >= a.sentAt:
		return finding{}, false // the value may be in those messages, in another format
	}
	text := a.describeOrigin() + ", but never sent it to another node."
	advice := adviceSend
	if a.Workload == "broadcast" && a.wasKilled(a.origin, 0, a.sentAt) {
		advice += " This node had been restarted, and a restarted node gets no topology message, " +
			"so it must save the topology if it uses it."
	}
	return a.newFinding(ValueNotSent, text, advice), true
}

// keptValue reports whether a node that had the value at the time since still had it when the read
// started.
func (a *absence) keptValue(node string, since time.Duration) bool {
	return !slices.Contains(a.missingFrom, node) && !a.wasKilled(node, since, a.readStart)
}

// describeOrigin returns a clause about how the value reached its first node.
func (a *absence) describeOrigin() string {
	if a.acked {
		return fmt.Sprintf("%s acknowledged it at %s", a.origin, seconds(a.acceptedAt))
	}
	return fmt.Sprintf("%s received it from a client at %s", a.origin, seconds(a.sentAt))
}
