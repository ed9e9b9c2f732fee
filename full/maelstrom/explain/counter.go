package explain

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/rawjson"
)

// A counter holds the facts about a g-counter or pn-counter run.
type counter struct {
	*journal
	adds    []add // in the order of their invocations
	ledgers map[*register]*ledger
}

// An add is a client's request to add to the counter. Its outcome is unknown if neither acked nor
// rejected is set. rejected means that the node replied with a definite error.
type add struct {
	node            string
	delta           int64
	start, end      time.Duration
	acked, rejected bool
}

// A counterRead is a successful read of the counter.
type counterRead struct {
	node       string
	value      int64
	start, end time.Duration
	completion int // the index of its completion in the history
}

// A wrongSum is a final read that returned a wrong value.
type wrongSum struct {
	*counter
	counterRead
	deficit int64 // the nearest correct sum minus the returned sum; negative if the read is too high
}

// explainCounter explains wrong final reads, and reads of a g-counter that went backwards.
func (j *journal) explainCounter(missing []check.Missing) []finding {
	c := &counter{journal: j, adds: j.listAdds(), ledgers: map[*register]*ledger{}}
	var findings []finding
	for _, m := range missing {
		deficit, _ := rawjson.Integer(m.Value)
		if deficit == 0 {
			continue
		}
		if read, ok := j.readAt(m.Read); ok {
			findings = append(findings, wrongSum{c, read, deficit}.explain()...)
		}
	}
	if j.Workload == "g-counter" {
		findings = append(findings, c.explainDecreases()...)
	}
	return findings
}

func (j *journal) listAdds() []add {
	var adds []add
	for i, op := range j.Invocations() {
		if op.F != "add" {
			continue
		}
		a := add{node: j.nodeOf(i), start: op.Time, end: j.Elapsed}
		a.delta, _ = rawjson.Integer(op.Value)
		if j.partner[i] >= 0 {
			done := &j.Ops[j.partner[i]]
			a.end = done.Time
			a.acked = done.Type == history.OK
			a.rejected = !a.acked && done.Error.Definite()
		}
		adds = append(adds, a)
	}
	return adds
}

// readAt returns the read whose completion has the given index in the history. It returns false
// unless that entry is a successful read of an integer.
func (j *journal) readAt(done int) (counterRead, bool) {
	op := &j.Ops[done]
	value, isInteger := rawjson.Integer(op.Value)
	read := counterRead{
		node:       j.nodeOf(done),
		value:      value,
		start:      j.invokedAt(done),
		end:        op.Time,
		completion: done,
	}
	return read, op.F == "read" && op.Type == history.OK && isInteger
}

// sumAdds returns the sum of the adds that match.
func (c *counter) sumAdds(match func(add) bool) (sum int64) {
	for _, a := range c.adds {
		if match(a) {
			sum += a.delta
		}
	}
	return sum
}

// countAdds counts the adds that match, by delta.
func (c *counter) countAdds(match func(add) bool) map[int64]int {
	counts := map[int64]int{}
	for _, a := range c.adds {
		if match(a) {
			counts[a.delta]++
		}
	}
	return counts
}

// explain returns the causes of a wrong sum. There can be several causes, each of which explains a
// part of the deficit.
func (s wrongSum) explain() []finding {
	switch {
	case s.recordedTo < s.end:
		return nil // the journal stopped recording before the read ended
	case len(s.registers) > 0:
		return s.explainStore()
	}
	return s.explainPeers()
}

// findSurplus looks for adds that were applied more often than clients sent them. Both maps count
// adds by delta. It returns the delta with the most extra applications. ok is true only if the
// extra applications are enough to explain the wrong read, in both size and direction.
func (s wrongSum) findSurplus(applied, sent map[int64]int) (example int64, ok bool) {
	var surplus int64
	maxExtra := 0
	for _, delta := range slices.Sorted(maps.Keys(applied)) {
		extra := applied[delta] - sent[delta]
		if delta == 0 || extra <= 0 {
			continue
		}
		if sent[delta] == 0 {
			return 0, false // this is not a repeated add
		}
		surplus += delta * int64(extra)
		if extra > maxExtra && sameSign(delta, -s.deficit) {
			example, maxExtra = delta, extra
		}
	}
	return example, sameSign(surplus, -s.deficit) && abs(surplus) >= abs(s.deficit)
}

// newFinding returns a finding about the wrong sum. It prefixes text with a sentence that says how
// far off the read is. evidence lists the events in which the relevant messages were sent, starting
// with the message that went wrong.
func (s wrongSum) newFinding(id ID, text, advice string, evidence ...int) finding {
	direction := "low"
	if s.deficit < 0 {
		direction = "high"
	}
	text = fmt.Sprintf("The final read on %s returned %d, which is %d too %s. %s",
		s.node, s.value, abs(s.deficit), direction, text)
	return finding{
		id:      id,
		node:    s.node,
		text:    text,
		advice:  advice,
		message: s.firstMessageID(evidence),
		events:  func() []int { return s.diagramEvents(evidence, s.readEvents(s.completion)) },
	}
}

func abs(n int64) int64 { return max(n, -n) }

// sameSign reports whether a and b are both positive or both negative.
func sameSign(a, b int64) bool { return a > 0 && b > 0 || a < 0 && b < 0 }
