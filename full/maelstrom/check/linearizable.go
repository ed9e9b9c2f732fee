package check

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// This file checks whether the accesses to a register are linearizable (Herlihy and Wing, 1990).
// That means that some order of the accesses explains every reply and respects real-time order.
//
// The search makes one pass over the history, and keeps the set of all possible configurations (see
// config). It lets an access take effect as late as possible. Usually that is at the access's own
// completion. It is earlier if another access completes first and depends on the written value.
// This is the just-in-time linearization of Lowe, "Testing for linearizability" (2017). Its cost is
// exponential only in the number of concurrent accesses, and it identifies the first reply that no
// order explains.

// neverCompleted is the completion index of an access whose outcome is unknown.
const neverCompleted = math.MaxInt

// An access is a read, write or compare-and-set (cas) of a register. Values are represented by
// numbers, and 0 stands for null, the initial value. An access is open from its invocation until
// its completion.
type access struct {
	kind          accessKind
	from, to      int  // the value that it read or expected, and the value that it wrote
	rejected      bool // it failed with an error that reveals something about the value
	invoked, done int  // indexes in the history
	slot          int  // its index in linearization.accesses while it is open
}

type accessKind uint8

const (
	accessRead      accessKind = iota
	accessFailedCAS            // a cas that did not find the value that it expected
	accessWrite                // the kinds before this one do not change the value
	accessCAS
)

// apply returns the register's value after the access. It returns false if the access is impossible
// with the given value.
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
	maxOpenAccesses = 64      // concurrent accesses to a register, including those that never complete
	maxConfigs      = 1 << 12 // configurations that are examined for one completion
)

// A config is a configuration, that is, a possible state of the search. It has the register's value
// and a bit mask of slots. A slot's bit is set if the open access in that slot has already taken
// effect.
type config struct {
	value   int
	applied uint64
}

// A linearization is the state of the search at one point in the history.
type linearization struct {
	open, unknown uint64 // bit masks: the slots in use, and the slots whose access never completes
	accesses      [maxOpenAccesses]*access
	// earlierEqual has a bit mask for each slot whose access has an unknown outcome. The mask marks
	// the identical accesses that were invoked earlier and also have an unknown outcome. Such
	// accesses are interchangeable, so the search applies them only in the order of invocation.
	earlierEqual [maxOpenAccesses]uint64
	configs      []config
}

// firstNonlinearizable returns the first access whose reply is inconsistent with the earlier
// replies in every possible order, or nil if there is none. That access is called the culprit. If
// the search exceeds its limits, firstNonlinearizable returns the access at which it stopped.
func firstNonlinearizable(accesses []*access) (*access, searchResult) {
	l := newLinearization()
	for _, event := range sortedEvents(accesses) {
		if result := l.step(event); result != searchValid {
			return event.access, result
		}
	}
	return nil, searchValid
}

func newLinearization() *linearization { return &linearization{configs: []config{{}}} }

// recentAccesses returns the accesses that lead up to the completion of culprit, which is the
// access that firstNonlinearizable found. It also returns the register's value before them. It
// returns at least minCount accesses if possible, and starts at a point where the value is certain.
// Earlier accesses with an unknown outcome are included if they may still take effect.
func recentAccesses(accesses []*access, culprit *access, minCount int) (value int, recent []*access) {
	accesses = slices.DeleteFunc(slices.Clone(accesses), func(a *access) bool {
		return a.invoked > culprit.done
	})
	if len(accesses) <= minCount {
		return 0, accesses
	}
	// Replay the search, and stop before the last minCount accesses. Remember the latest point at
	// which the value was certain: only one configuration remained, and every open access had an
	// unknown outcome.
	l := newLinearization()
	numInvoked := 0
	var certainConfig config
	var openSlots uint64 // the slots that were in use at that point
	var first int        // the index of the first access that was invoked after that point
	for _, event := range sortedEvents(accesses) {
		if event.at >= accesses[len(accesses)-minCount].invoked {
			break
		}
		l.step(event)
		if event.at == event.access.invoked {
			numInvoked++
		}
		if l.open == l.unknown && len(l.configs) == 1 {
			certainConfig, openSlots, first = l.configs[0], l.open, numInvoked
		}
	}
	// Visit the set bits, from the lowest one up. "rest &= rest - 1" clears the lowest set bit.
	for rest := openSlots &^ certainConfig.applied; rest != 0; rest &= rest - 1 {
		recent = append(recent, l.accesses[bits.TrailingZeros64(rest)])
	}
	return certainConfig.value, append(recent, accesses[first:]...)
}

// An accessEvent is the invocation or the completion of an access.
type accessEvent struct {
	at     int
	access *access
}

// sortedEvents returns the invocations and completions of the accesses in history order.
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

// step processes the next event. It returns searchInvalid if no configuration remains, and
// searchGaveUp if a limit is exceeded.
func (l *linearization) step(event accessEvent) searchResult {
	if event.at == event.access.invoked {
		if l.open == math.MaxUint64 { // all slots are in use
			return searchGaveUp
		}
		l.invoke(event.access)
		return searchValid
	}
	if !l.complete(event.access) {
		return searchGaveUp
	}
	if len(l.configs) == 0 {
		return searchInvalid
	}
	return searchValid
}

// invoke assigns the lowest free slot to an access.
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

// complete processes the completion of an access. It keeps the configurations in which the access
// has taken effect, and frees the access's slot. It returns false if there are more than maxConfigs
// configurations to examine.
func (l *linearization) complete(a *access) bool {
	bit := uint64(1) << a.slot
	var after []config
	// l.configs grows during this loop. If the completed access has not taken effect in a
	// configuration, the loop adds one successor for each open access that can be applied next.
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
			value, ok := l.accesses[slot].apply(p.value)
			earlierOnesApplied := l.earlierEqual[slot]&^p.applied == 0
			if ok && earlierOnesApplied {
				l.addConfig(config{value, p.applied | 1<<slot})
			}
		}
	}
	// Add the configurations with the fewest applied accesses first, because they can make others
	// redundant.
	slices.SortFunc(after, func(a, b config) int {
		return cmp.Compare(bits.OnesCount64(a.applied), bits.OnesCount64(b.applied))
	})
	l.open &^= bit
	l.configs = l.configs[:0]
	for _, p := range after {
		l.addConfig(p)
	}
	return true
}

// applyReads applies every open access that is possible in the configuration p and does not change
// the value. It is safe to apply them immediately, because delaying such an access never allows
// more orders.
func (l *linearization) applyReads(p config) config {
	for rest := l.open &^ p.applied; rest != 0; rest &= rest - 1 {
		slot := bits.TrailingZeros64(rest)
		if _, ok := l.accesses[slot].apply(p.value); ok && l.accesses[slot].kind < accessWrite {
			p.applied |= 1 << slot
		}
	}
	return p
}

// addConfig adds p unless it is redundant. It is redundant if an existing configuration has the
// same value, and p differs from that configuration only by having applied more accesses with an
// unknown outcome.
func (l *linearization) addConfig(p config) {
	for _, q := range l.configs {
		onlyInQ, onlyInP := q.applied&^p.applied, p.applied&^q.applied
		if q.value == p.value && onlyInQ == 0 && onlyInP&^l.unknown == 0 {
			return
		}
	}
	l.configs = append(l.configs, p)
}
