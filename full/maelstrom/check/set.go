package check

import (
	"fmt"
	"math"
	"slices"

	"dongne/full/maelstrom/history"
)

// A setRun tracks the elements of a set through a history. Operations are identified by their index
// in the history, and -1 means none.
type setRun struct {
	*operations
	addF       string // the name of the operation that adds an element
	elementIDs interner
	elements   []element
	added      []int // the added values, in order, as indexes in the slice elements

	reads, emptyReads int // the number of successful reads, and of those that were empty
	finals            []finalRead
	firstFinalRead    int // the invocation of the first final read
	lastRead          int // the latest invocation of a successful read

	phantom, duplicate, malformed *rule // rules that a single read can violate

	valuesBuf [][]byte // valuesBuf and seenBuf are reused by each read
	seenBuf   []int
}

// An element is a value that was added or read.
type element struct {
	value          []byte
	isAdded        bool
	acked          int // the ok completion of its add
	known          int // the first completion of an add or read that proves its presence
	lastPresent    int // the latest invocation of a successful read that returned it
	lastAbsent     int // the latest invocation of a successful read that did not return it
	lastReadNumber int // the value of setRun.reads during the last read that returned it
}

// A finalRead is a successful read in the final phase.
type finalRead struct {
	done int
	seen []int // indexes in setRun.elements
}

func checkBroadcast(ops *operations, j *judge) upstreamResult { return checkSet(ops, j, "broadcast") }
func checkGSet(ops *operations, j *judge) upstreamResult      { return checkSet(ops, j, "add") }

// checkSet requires every final read to contain each value that was acknowledged or read earlier.
// No read may contain a duplicate, or a value that was never sent. addF is the name of the
// operation that adds a value.
func checkSet(ops *operations, j *judge, addF string) upstreamResult {
	s := &setRun{operations: ops, addF: addF, firstFinalRead: math.MaxInt, lastRead: -1}
	missing := j.newRule("final reads", "lost", "missing-final")
	differing := j.newRule("values", "missing-final")
	lost := j.newRule("values", "lost")
	rejected := j.newRule("values", "refused")
	s.phantom = j.newRule("reads", "phantom")
	s.duplicate = j.newRule("reads", "duplicate")
	s.malformed = j.newRule("reads")
	s.scanHistory()
	s.checkFinalReadsComplete(missing, j)
	s.checkFinalReadsAgree(differing, j)
	if missing.count+differing.count == 0 {
		s.checkLost(lost, j)
	}
	if s.reads > 1 && s.reads == s.emptyReads {
		for _, r := range []*rule{missing, lost} {
			r.summarize("all %d reads were empty, although values had been acknowledged", s.reads)
		}
	}
	s.checkRejectedAdds(rejected)
	s.requireFinal(j, "read", "final read")
	s.requireEvidence(j)
	return s.upstream()
}

func (s *setRun) scanHistory() {
	for i, op := range s.ClientOps() {
		switch {
		case op.Type == history.Invoke:
			if op.Final {
				s.firstFinalRead = min(s.firstFinalRead, i)
			}
			if op.F == s.addF {
				s.recordAdd(op.Value)
			}
		case op.Type != history.OK || s.partner[i] < 0:
		case op.F == s.addF:
			e := s.elementFor(s.Ops[s.partner[i]].Value)
			e.acked = i
			if e.known < 0 {
				e.known = i
			}
		case op.F == "read":
			s.recordRead(i, op)
		}
	}
}

func (s *setRun) elementFor(value []byte) *element { return &s.elements[s.elementID(value)] }

func (s *setRun) elementID(value []byte) int {
	n, isNew := s.elementIDs.intern(value)
	if isNew {
		s.elements = append(s.elements, element{
			value:       value,
			acked:       -1,
			known:       -1,
			lastPresent: -1,
			lastAbsent:  -1,
		})
	}
	return n
}

// recordAdd processes the invocation of an add. As in upstream, adding a value again resets its
// state.
func (s *setRun) recordAdd(value []byte) {
	n := s.elementID(value)
	e := &s.elements[n]
	if !e.isAdded {
		s.added = append(s.added, n)
	}
	*e = element{
		value:          e.value,
		isAdded:        true,
		acked:          -1,
		known:          -1,
		lastPresent:    -1,
		lastAbsent:     -1,
		lastReadNumber: e.lastReadNumber,
	}
}

// recordRead processes the ok completion of a read, which is at index i.
func (s *setRun) recordRead(i int, op *history.Op) {
	values, isArray := appendElements(s.valuesBuf[:0], op.Value)
	s.valuesBuf = values
	if !isArray {
		s.recordOpViolation(s.malformed, i, "read", "did not return an array: it returned %s",
			truncate(op.Value))
		return
	}
	invoked := s.partner[i]
	s.reads++
	s.lastRead = max(s.lastRead, invoked)
	if len(values) == 0 {
		s.emptyReads++
	}
	seen := s.seenBuf[:0]
	present := 0                 // how many added elements the read returned
	phantom, duplicate := -1, -1 // an example of each violation
	for _, value := range values {
		n := s.elementID(value)
		e := &s.elements[n]
		switch {
		case e.lastReadNumber == s.reads:
			duplicate = n
			continue
		case !e.isAdded:
			phantom = n
		default:
			present++
			e.lastPresent = max(e.lastPresent, invoked)
			if e.known < 0 {
				e.known = i
			}
		}
		e.lastReadNumber = s.reads
		seen = append(seen, n)
	}
	s.seenBuf = seen
	if present < len(s.added) {
		s.markAbsent(invoked)
	}
	if phantom >= 0 {
		s.recordOpViolation(s.phantom, i, "read", "returned a value that no client had sent: %s",
			truncate(s.elements[phantom].value))
	}
	if duplicate >= 0 {
		s.recordOpViolation(s.duplicate, i, "read", "returned a duplicate: %s appears %d times",
			truncate(s.elements[duplicate].value), s.countCopies(values, duplicate))
	}
	if s.Ops[invoked].Final {
		s.finals = append(s.finals, finalRead{i, slices.Clone(seen)})
	}
}

// markAbsent updates lastAbsent of the added elements that the current read did not return.
func (s *setRun) markAbsent(invoked int) {
	for _, n := range s.added {
		if e := &s.elements[n]; e.lastReadNumber != s.reads {
			e.lastAbsent = max(e.lastAbsent, invoked)
		}
	}
}

func (s *setRun) countCopies(values [][]byte, id int) (count int) {
	for _, value := range values {
		if s.elementID(value) == id {
			count++
		}
	}
	return count
}

// withEvidence formats an element's value, followed by the operation that first proved the value to
// be in the set.
func (s *setRun) withEvidence(e *element) string {
	if s.Ops[e.known].F == "read" {
		return fmt.Sprintf("%s (returned by %s at %s)", truncate(e.value), s.node(e.known), s.at(e.known))
	}
	return fmt.Sprintf("%s (acknowledged by %s at %s)", truncate(e.value), s.node(e.known), s.at(e.known))
}

// knownBeforeFinalReads reports whether the value was known to be in the set before the first final
// read was invoked.
func (s *setRun) knownBeforeFinalReads(e *element) bool {
	return e.known >= 0 && e.known < s.firstFinalRead
}

// checkFinalReadsComplete finds final reads that lack a value which was already known to be in the
// set.
func (s *setRun) checkFinalReadsComplete(violations *rule, j *judge) {
	for _, f := range s.finals {
		has := make([]bool, len(s.elements))
		for _, n := range f.seen {
			has[n] = true
		}
		var missing []string
		for _, n := range s.added {
			if e := &s.elements[n]; !has[n] && s.knownBeforeFinalReads(e) {
				missing = append(missing, s.withEvidence(e))
				j.addMissing(Missing{Node: s.node(f.done), Value: e.value, Read: f.done})
			}
		}
		if len(missing) > 0 {
			s.recordOpViolation(violations, f.done, "final read", "is incomplete: it is missing %s",
				joinAnd(missing))
		}
	}
}

// checkFinalReadsAgree finds values that some final reads returned and others did not. It skips the
// values that were known before the final reads, because checkFinalReadsComplete covers those.
func (s *setRun) checkFinalReadsAgree(violations *rule, j *judge) {
	readCounts := make([]int, len(s.elements))
	for _, f := range s.finals {
		for _, n := range f.seen {
			readCounts[n]++
		}
	}
	for n, count := range readCounts {
		e := &s.elements[n]
		if count == 0 || count == len(s.finals) || s.knownBeforeFinalReads(e) || !e.isAdded {
			continue
		}
		has := func(f finalRead) bool { return slices.Contains(f.seen, n) }
		readWithValue := s.finals[slices.IndexFunc(s.finals, has)].done
		lacking := slices.DeleteFunc(slices.Clone(s.finals), has)
		for _, f := range lacking {
			j.addMissing(Missing{Node: s.node(f.done), Value: e.value, Read: f.done})
		}
		readWithoutValue := lacking[0].done
		violations.record("",
			"the final reads disagree: %s returned %s at %s, but %s did not return it at %s",
			s.node(readWithValue), truncate(e.value), s.at(readWithValue),
			s.node(readWithoutValue), s.at(readWithoutValue))
	}
}

// checkLost finds values that disappeared from all reads after some point, even if no final read
// shows it.
func (s *setRun) checkLost(violations *rule, j *judge) {
	for _, n := range s.added {
		if e := &s.elements[n]; e.outcome() == elementLost {
			violations.record("", "a value was lost: %s is missing from the read sent to %s at %s, "+
				"and from every later read",
				s.withEvidence(e), s.node(e.lastAbsent), s.at(e.lastAbsent))
			j.addMissing(Missing{Node: s.node(e.lastAbsent), Value: e.value, Read: s.partner[e.lastAbsent]})
		}
	}
}

// checkRejectedAdds finds values that were read although their add was rejected. Upstream misses
// this bug in the g-set workload, because its g-set clients never record a definite failure.
func (s *setRun) checkRejectedAdds(violations *rule) {
	for i, op := range s.ClientOps() {
		if op.F != s.addF || !op.Error.Definite() {
			continue
		}
		if e := s.elementFor(op.Value); e.acked < 0 && e.lastPresent >= 0 {
			violations.record(s.node(i), "a rejected value was stored: %s rejected %s at %s (%s), "+
				"but the read sent to %s at %s returned it",
				s.node(i), truncate(e.value), s.at(i), op.Error.Name, s.node(e.lastPresent),
				s.at(e.lastPresent))
		}
	}
}

// requireEvidence marks the run as untested if no add or no read succeeded. It makes the verdict
// unknown if a value was acknowledged after the last read was invoked. These cases include all
// those in which upstream's verdict is unknown for lack of evidence. In any other run, each
// acknowledged value is either in the last read or lost.
func (s *setRun) requireEvidence(j *judge) {
	acked, late := false, []string(nil)
	for _, n := range s.added {
		e := &s.elements[n]
		acked = acked || e.acked >= 0
		if e.acked > s.lastRead {
			late = append(late, s.withEvidence(e))
		}
	}
	switch {
	case !acked:
		j.markUntested("no %s was acknowledged", s.addF)
	case s.lastRead < 0:
		j.markUntested("no read succeeded")
	case len(late) > 0:
		j.markUnknown("some values could not be checked: " +
			"no successful read started after the acknowledgment of " + joinAnd(late))
	}
}
