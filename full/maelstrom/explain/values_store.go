package explain

import (
	"cmp"
	"fmt"
	"slices"
)

// A storedAbsence is an absence whose value was written to exactly one register.
type storedAbsence struct {
	*absence
	register    *register
	first, last int // indexes of the first and last write that contain the value
}

// findStored returns the register to which the value was written before the read. It returns false
// if there is none or more than one, or if the recording ends before the read.
func (a *absence) findStored() (storedAbsence, bool) {
	s := storedAbsence{absence: a}
	for _, event := range a.elsewhere {
		w, written := a.writesByRequest[event]
		switch {
		case !written || a.events[event].Time > a.readStart:
		case s.register == nil:
			s.register, s.first, s.last = w.register, w.index, w.index
		case s.register != w.register:
			return s, false
		default:
			s.first, s.last = min(s.first, w.index), max(s.last, w.index)
		}
	}
	return s, s.register != nil && a.recordedTo >= a.readStart
}

// contains reports whether the request or the reply of an exchange mentions the value.
func (s storedAbsence) contains(x exchange) bool {
	compare := func(m mention, event int) int { return cmp.Compare(m.event, event) }
	_, inRequest := slices.BinarySearchFunc(s.mentions, x.request, compare)
	_, inReply := slices.BinarySearchFunc(s.mentions, x.reply, compare)
	return inRequest || inReply
}

// wasReadWithout reports whether the node last saw the register after the value had been written to
// it, but saw a version without the value.
func (s storedAbsence) wasReadWithout() bool {
	v, ok := s.register.lastView(s.node, s.readEnd)
	return ok && v.latest >= s.first && !s.contains(v.exchange)
}

// explainRead explains a value that was written to the register, but was missing when the node
// later read the register. Either a later write removed the value, or the read was stale.
func (s storedAbsence) explainRead() (finding, bool) {
	r := s.register
	v, _ := r.lastView(s.node, s.readEnd)
	w := r.writes[s.last]
	wrote := fmt.Sprintf("%s wrote it to %s at %s", w.node, r, seconds(w.at))
	if s.last < r.latestWrite(s.readEnd) {
		next := r.writes[s.last+1]
		if next.cas || !s.lackedValue(next) {
			return finding{}, false
		}
		text := fmt.Sprintf("%s, but %s overwrote the key at %s with a value that did not "+
			"include it.", wrote, next.node, seconds(next.at))
		advice := storeAdvice(r.store, adviceUseCAS)
		return s.newFinding(ValueOverwritten, text, advice, next.request, w.request), true
	}
	if !r.isStale(v) || v.latest < s.last {
		return finding{}, false
	}
	text := fmt.Sprintf("%s, but %s got an older version when it read the key at %s. %s allows "+
		"such stale reads.", wrote, s.node, seconds(v.at), r.store)
	advice := storeAdvice(r.store, adviceWriteFirst)
	return s.newFinding(ValueStaleRead, text, advice, v.reply, v.request, w.request), true
}

// lackedValue reports whether the node that made the write w had last seen a version of the
// register without the value.
func (s storedAbsence) lackedValue(w write) bool {
	for _, v := range slices.Backward(s.register.views[w.node]) {
		if v.reply < w.request {
			return !s.contains(v.exchange)
		}
	}
	return false
}

// explainNotFetched explains a value that is still in the store, but that the node did not read.
func (s storedAbsence) explainNotFetched() (finding, bool) {
	r := s.register
	v, read := r.lastView(s.node, s.readEnd)
	if s.last < r.latestWrite(s.readEnd) || read && v.latest >= s.first {
		return finding{}, false
	}
	w := r.writes[s.first]
	text := fmt.Sprintf("%s wrote it to %s at %s, but %s did not read that key afterwards.",
		w.node, r, seconds(w.at), s.node)
	return s.newFinding(ValueNotFetched, text, adviceFetch, w.request), true
}
