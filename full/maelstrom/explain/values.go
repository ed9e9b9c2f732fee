package explain

import (
	"fmt"
	"slices"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// An absence holds the facts about one value that one read lacks.
type absence struct {
	*journal
	*value
	node       string        // the node that lacks the value
	read       int           // index of the read's completion
	readStart  time.Duration // when that read was invoked
	readEnd    time.Duration
	origin     string        // the node to which a client sent the value
	acceptedAt time.Duration // when origin acknowledged the value; if it did not, when the client sent it
	acked      bool

	// These four lists hold the events in which a message with the value was sent.
	received  []int // messages to node that arrived before the read
	late      []int // messages to node that arrived after the read had started
	lost      []int // messages to node that never arrived
	elsewhere []int // messages to other nodes and to stores

	unclear       bool // it is uncertain whether some message contains the value
	unclearToNode bool // one of those uncertain messages was sent to node
	knownFormat   bool // the nodes send values in a format that this package can read
}

// explainValues explains the values that are missing in a broadcast or g-set run.
func (j *journal) explainValues(missing []check.Missing) []finding {
	s := j.newScanner()
	var distinct []check.Missing // several reads of a node may lack the same value
	for _, m := range missing {
		if v := s.findJSON(m.Value); v != nil && !slices.Contains(v.missingFrom, m.Node) {
			v.missingFrom = append(v.missingFrom, m.Node)
			distinct = append(distinct, m)
		}
	}
	var absences []*absence
	for _, m := range sample(distinct) {
		v := s.findJSON(m.Value)
		v.toExplain = true
		absences = append(absences, j.newAbsence(m, v))
	}
	numValues := j.scanMessages(s)
	hiddenFormat := j.scanReads(s)
	knownFormat := s.root.anyHoldsValues(numValues)
	var findings []finding
	for _, a := range absences {
		a.knownFormat, a.unclear, a.unclearToNode = knownFormat, hiddenFormat, hiddenFormat
		a.classifyMessages(numValues)
		if f, ok := a.explain(); ok {
			findings = append(findings, f)
		}
	}
	return dropDoubtful(findings, absences)
}

// dropDoubtful removes the findings for which the rest of the run offers another explanation.
func dropDoubtful(findings []finding, absences []*absence) []finding {
	// A node that delivers values in order holds back every value after one that was dropped. That
	// could be why it did not return a value that it had received.
	hasGap := map[string]bool{}
	for _, a := range absences {
		if len(a.lost) > 0 && len(a.received) == 0 {
			hasGap[a.node] = true
		}
	}
	findings = slices.DeleteFunc(findings, func(f finding) bool {
		return f.id == ValueNotReturned && hasGap[f.node]
	})
	// If some node loses values without being killed, then a kill might not be the reason for any
	// loss.
	losesValues := slices.ContainsFunc(findings, func(f finding) bool {
		return f.id == ValueNotReturned || f.id == ValueDiscarded
	})
	return slices.DeleteFunc(findings, func(f finding) bool {
		return f.id == ValueForgotten && losesValues
	})
}

// maxExamined limits the work for a run in which nearly every value is missing.
const maxExamined = 2000

// sample returns at most maxExamined of the missing values, evenly spaced.
func sample(missing []check.Missing) []check.Missing {
	if len(missing) <= maxExamined {
		return missing
	}
	sampled := make([]check.Missing, maxExamined)
	for i := range sampled {
		sampled[i] = missing[i*len(missing)/maxExamined]
	}
	return sampled
}

// newScanner returns a scanner that recognizes all values that clients sent.
func (j *journal) newScanner() *scanner {
	s := &scanner{}
	for i, op := range j.Invocations() {
		if op.F != "broadcast" && op.F != "add" {
			continue
		}
		n, isInteger := rawjson.Integer(op.Value)
		if isInteger && 0 <= n && n <= int64(len(j.Ops)) && s.find(n) == nil {
			s.add(&value{n: n, sentAt: op.Time, invocation: i, sentTo: j.nodeBit(j.nodeOf(i))})
		}
	}
	return s
}

// nodeBit returns the bit that stands for a node in a 64-bit set of nodes. In a larger cluster,
// several nodes share a bit. The stores, which are not in j.Nodes, use bit 0.
func (j *journal) nodeBit(node string) uint64 {
	return 1 << ((slices.Index(j.Nodes, node) + 1) % 64)
}

// findJSON returns the value that a JSON text represents, or nil if no client sent it.
func (s *scanner) findJSON(text []byte) *value {
	n, isInteger := rawjson.Integer(text)
	if !isInteger {
		return nil
	}
	return s.find(n)
}

// scanMessages scans the messages between nodes and stores, and records the mentions of the values
// whose toExplain is set. It returns how many values clients had sent by the time of the last
// message that it scanned.
func (j *journal) scanMessages(s *scanner) (numValues int) {
	for i := range j.events {
		e := &j.events[i]
		if s.numMentions >= maxMentions {
			j.recordedTo = min(j.recordedTo, e.Time)
			break
		}
		if !e.Received && !history.IsClient(e.Src) && !history.IsClient(e.Dest) {
			s.destBit = j.nodeBit(e.Dest)
			s.scanBody(i, e)
		}
	}
	for _, v := range s.values {
		if v.sentAt <= j.recordedTo {
			numValues++
		}
	}
	// Repeat until a pass marks no more paths.
	for j.excludeCoincidences(s, numValues) {
	}
	return numValues
}

// excludeCoincidences marks each path at which a node sent a value's integer before the node could
// have learned that value. The integers at such a path must be something else, such as IDs. It
// reports whether it marked any path, because another pass might then find more.
func (j *journal) excludeCoincidences(s *scanner, numValues int) (marked bool) {
	for _, v := range s.values {
		if len(v.mentions) == 0 {
			continue
		}
		// learned maps each node to the event in which it learned the value. The node that got the
		// value from a client has -1, which precedes all events.
		learned := map[string]int{j.nodeOf(v.invocation): -1}
		for _, m := range v.mentions {
			e := &j.events[m.event]
			if m.path.holdsValues(numValues) == notValues {
				continue
			}
			if since, ok := learned[e.Src]; (!ok || since > m.event) && !isStore(e.Src) {
				m.path.coincidence = true
				marked = true
				continue
			}
			received, arrived := j.receiveEvent(e)
			if since, ok := learned[e.Dest]; arrived && (!ok || received < since) {
				learned[e.Dest] = received
			}
		}
	}
	return marked
}

// scanReads records in lastReturned each node's last read of each value that needs an explanation.
//
// It reports whether the nodes hide values in a format of their own. For example, n1 receives only
// the range [1, 9], and then returns 5, which appeared in no message to it. In such a run, a message
// may carry a value without containing its number.
func (j *journal) scanReads(s *scanner) (hiddenFormat bool) {
	for i, op := range j.ClientOps() {
		if op.F != "read" || op.Type != history.OK {
			continue
		}
		node := j.nodeBit(j.nodeOf(i))
		for element := range rawjson.Elements(op.Value) {
			v := s.findJSON(element)
			if v == nil {
				continue
			}
			hiddenFormat = hiddenFormat || v.sentTo&node == 0
			if !v.toExplain {
				continue
			}
			if v.lastReturned == nil {
				v.lastReturned = map[string]int{}
			}
			v.lastReturned[j.nodeOf(i)] = i
		}
	}
	return hiddenFormat
}

// newAbsence collects the facts about a missing value from the history.
func (j *journal) newAbsence(m check.Missing, v *value) *absence {
	a := &absence{
		journal:    j,
		value:      v,
		node:       m.Node,
		read:       m.Read,
		readStart:  j.invokedAt(m.Read),
		readEnd:    j.Ops[m.Read].Time,
		origin:     j.nodeOf(v.invocation),
		acceptedAt: v.sentAt,
	}
	if done := j.partner[v.invocation]; done >= 0 && j.Ops[done].Type == history.OK {
		a.acceptedAt, a.acked = j.Ops[done].Time, true
	}
	return a
}

// classifyMessages divides the messages that contain the value into a.received, a.late, a.lost and
// a.elsewhere. numValues is the result of scanMessages.
func (a *absence) classifyMessages(numValues int) {
	previous := -1
	for _, m := range a.mentions {
		certainty := m.path.holdsValues(numValues)
		e := &a.events[m.event]
		if certainty == maybeValues || m.path.coincidence && !a.knownFormat {
			a.unclear = true
			a.unclearToNode = a.unclearToNode || e.Dest == a.node
		}
		if certainty != certainlyValues || m.event == previous {
			continue
		}
		previous = m.event
		switch received, arrived := a.receiveEvent(e); {
		case e.Dest != a.node:
			a.elsewhere = append(a.elsewhere, m.event)
		case !arrived:
			a.lost = append(a.lost, m.event)
		case a.events[received].Time > a.readStart:
			a.late = append(a.late, m.event)
		default:
			a.received = append(a.received, m.event)
		}
	}
}

// newFinding returns a finding about the absence. It prefixes text with a sentence that names the
// missing value. evidence lists the events in which the relevant messages were sent, starting with
// the message that went wrong.
func (a *absence) newFinding(id ID, text, advice string, evidence ...int) finding {
	events := func() []int {
		request := a.findRequest(a.origin, a.Ops[a.invocation].F, a.sentAt, a.n)
		return a.diagramEvents(evidence, append(a.readEvents(a.read), request))
	}
	text = fmt.Sprintf("%s is missing value %d. %s", a.node, a.n, text)
	return finding{id: id, node: a.node, text: text, advice: advice, message: a.firstMessageID(evidence),
		events: events}
}
