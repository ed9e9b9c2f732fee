package check

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// The search for an order of the accesses to a register that explains every answer, and in which none comes before one that
// ended before it began: linearizability (Herlihy and Wing, 1990).
//
// It goes through the history once, and keeps all that can be the case. Nothing takes place before it must: an access at its
// end at the latest, and others when the one that ends needs what they write. This is the just-in-time linearization of Lowe,
// "Testing for linearizability" (2017). It is exponential in what is under way at the same time only, and says with which
// answer the last explanation is gone.

// neverCompleted is the end of an access of which nobody knows whether it took place.
const neverCompleted = math.MaxInt

// An access to a register. Values are numbers; 0 is null, which a register is before it is written.
type access struct {
	kind          accessKind
	from, to      int  // what was seen; what was written
	rejected      bool // it failed, and the error says what was seen
	invoked, done int  // in the history
	slot          int  // among those under way, while it is
}

type accessKind uint8

const (
	accessRead      accessKind = iota
	accessFailedCAS            // a cas that saw something else
	accessWrite                // all above change nothing
	accessCAS
)

// apply returns what the register has after the access; false if it cannot take place.
func (a *access) apply(value int) (after int, ok bool) {
	switch a.kind {
	case accessRead:
		return value, value == a.from
	case accessFailedCAS:
		return value, value != a.from
	case accessWrite:
		return a.to, true
	}
	return a.to, value == a.from
}

const (
	maxOpenAccesses = 64      // accesses to a register under way at once, those that never end included
	maxConfigs      = 1 << 12 // cases looked at when one ends
)

// A config is a case: what the register has, and which of the accesses under way took place, a bit for each slot.
type config struct {
	value   int
	applied uint64
}

// A linearization is a search on its way through a history.
type linearization struct {
	open, unknown uint64 // slots in use; those of accesses that never end
	accesses      [maxOpenAccesses]*access
	earlierEqual  [maxOpenAccesses]uint64 // of an unsure access: those that began before it and would do the same, which are used up first
	configs       []config
}

// firstNonlinearizable returns the first access whose answer no order explains together with all answers before it. If there is too
// much to be searched, it is where the search ended.
func firstNonlinearizable(accesses []*access) (*access, searchResult) {
	l := newLinearization()
	for _, m := range sortedEvents(accesses) {
		if result := l.step(m); result != searchValid {
			return m.access, result
		}
	}
	return nil, searchValid
}

func newLinearization() *linearization { return &linearization{configs: []config{{}}} }

// recentAccesses returns the last accesses up to the end of the culprit, at least so many if there are, and what the register had
// before them: they begin where that is certain. Those that may still take place are among them.
func recentAccesses(accesses []*access, culprit *access, minCount int) (value int, recent []*access) {
	accesses = slices.DeleteFunc(slices.Clone(accesses), func(a *access) bool { return a.invoked > culprit.done })
	if len(accesses) <= minCount {
		return 0, accesses
	}
	l, numInvoked := newLinearization(), 0
	var certain config
	var open uint64 // then
	var first int   // of the accesses that began later
	for _, m := range sortedEvents(accesses) {
		if m.at >= accesses[len(accesses)-minCount].invoked {
			break
		}
		l.step(m)
		if m.at == m.access.invoked {
			numInvoked++
		}
		if l.open == l.unknown && len(l.configs) == 1 {
			certain, open, first = l.configs[0], l.open, numInvoked
		}
	}
	for rest := open &^ certain.applied; rest != 0; rest &= rest - 1 {
		recent = append(recent, l.accesses[bits.TrailingZeros64(rest)])
	}
	return certain.value, append(recent, accesses[first:]...)
}

// A accessEvent is when an access begins or ends.
type accessEvent struct {
	at     int
	access *access
}

// sortedEvents returns all, in order.
func sortedEvents(accesses []*access) (events []accessEvent) {
	for _, a := range accesses {
		events = append(events, accessEvent{a.invoked, a})
		if a.done != neverCompleted {
			events = append(events, accessEvent{a.done, a})
		}
	}
	slices.SortFunc(events, func(a, b accessEvent) int { return cmp.Compare(a.at, b.at) })
	return events
}

// step goes on to the next moment. It is unexplained if nothing is possible any more.
func (l *linearization) step(m accessEvent) searchResult {
	switch {
	case m.at != m.access.invoked && !l.complete(m.access), m.at == m.access.invoked && l.open == math.MaxUint64:
		return searchGaveUp
	case m.at == m.access.invoked:
		l.invoke(m.access)
	case len(l.configs) == 0:
		return searchInvalid
	}
	return searchValid
}

func (l *linearization) invoke(a *access) {
	a.slot = bits.TrailingZeros64(^l.open)
	l.accesses[a.slot] = a
	l.open |= 1 << a.slot
	if a.done != neverCompleted {
		return
	}
	for slot, b := range l.accesses {
		if l.unknown&(1<<slot) != 0 && b.kind == a.kind && b.from == a.from && b.to == a.to {
			l.earlierEqual[a.slot] |= 1 << slot
		}
	}
	l.unknown |= 1 << a.slot
}

// complete keeps what is possible now that the access has taken place; false if there is too much to be looked at.
func (l *linearization) complete(a *access) bool {
	bit := uint64(1) << a.slot
	var after []config
	for i := 0; i < len(l.configs); i++ {
		if i == maxConfigs {
			return false
		}
		p := l.applyReads(l.configs[i])
		if p.applied&bit != 0 {
			after = append(after, config{p.value, p.applied &^ bit})
			continue
		}
		for rest := l.open &^ p.applied; rest != 0; rest &= rest - 1 {
			slot := bits.TrailingZeros64(rest)
			if value, ok := l.accesses[slot].apply(p.value); ok && l.earlierEqual[slot]&^p.applied == 0 {
				l.addConfig(config{value, p.applied | 1<<slot})
			}
		}
	}
	slices.SortFunc(after, func(a, b config) int { return cmp.Compare(bits.OnesCount64(a.applied), bits.OnesCount64(b.applied)) })
	l.open &^= bit
	l.configs = l.configs[:0]
	for _, p := range after {
		l.addConfig(p)
	}
	return true
}

// applyReads lets all accesses take place that fit and change nothing: it never helps to wait.
func (l *linearization) applyReads(p config) config {
	for rest := l.open &^ p.applied; rest != 0; rest &= rest - 1 {
		slot := bits.TrailingZeros64(rest)
		if _, ok := l.accesses[slot].apply(p.value); ok && l.accesses[slot].kind < accessWrite {
			p.applied |= 1 << slot
		}
	}
	return p
}

// addConfig adds a case, unless there is one as good: with the same value, and nothing used up but what this one has used too, of
// accesses that need not take place.
func (l *linearization) addConfig(p config) {
	for _, q := range l.configs {
		if q.value == p.value && q.applied&^p.applied == 0 && p.applied&^q.applied&^l.unknown == 0 {
			return
		}
	}
	l.configs = append(l.configs, p)
}
