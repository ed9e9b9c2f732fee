package check

import (
	"cmp"
	"slices"
	"time"

	"dongne/full/maelstrom/edn"
)

// An elementOutcome is the result for one element under the rules of Jepsen's checker "set-full".
// That checker treats the reads of all nodes as reads of one set. The constants' strings appear in
// the results.
type elementOutcome string

const (
	elementStable    elementOutcome = "stable"     // after some point, every read contains it
	elementLost      elementOutcome = "lost"       // after some point, no read contains it
	elementNeverRead elementOutcome = "never-read" // neither of the above
)

func (e *element) outcome() elementOutcome {
	switch {
	case e.lastPresent >= 0 && e.lastAbsent < e.lastPresent:
		return elementStable
	case e.known >= 0 && e.lastPresent < e.lastAbsent && e.known < e.lastAbsent:
		return elementLost
	}
	return elementNeverRead
}

// latency returns the time from when the element was known until it became stable or lost, in whole
// milliseconds.
func (s *setRun) latency(e *element) int {
	last := e.lastAbsent // the last read that disagrees with the outcome
	if e.outcome() == elementLost {
		last = e.lastPresent
	}
	if last < 0 {
		return 0
	}
	// As in upstream, the outcome starts one nanosecond after that read's invocation.
	return int(max(0, s.Ops[last].Time+1-s.Ops[e.known].Time) / time.Millisecond)
}

const maxWorstStale = 8

// upstream returns the result of Jepsen's set-full checker. That checker never finds duplicates
// because of a bug: it looks for values that occur less than once in a read, instead of more than
// once.
func (s *setRun) upstream() upstreamResult {
	added := make([]*element, len(s.added))
	for i, n := range s.added {
		added[i] = &s.elements[n]
	}
	if !sortByValue(added, func(e *element) []byte { return e.value }) {
		const problem = "the elements have different types, so they cannot be sorted"
		return upstreamResult{Unknown, edn.Of("error", problem)}
	}
	values := map[elementOutcome]edn.Vector{elementStable: {}, elementLost: {}, elementNeverRead: {}}
	latencies := map[elementOutcome][]int{}
	stale := edn.Vector{}
	var staleElements []*element
	for _, e := range added {
		outcome := e.outcome()
		values[outcome] = append(values[outcome], edn.Raw(e.value))
		if outcome != elementNeverRead {
			latencies[outcome] = append(latencies[outcome], s.latency(e))
		}
		if outcome == elementStable && s.latency(e) > 0 {
			stale = append(stale, edn.Raw(e.value))
			staleElements = append(staleElements, e)
		}
	}
	valid := verdictOf(len(values[elementLost]) == 0)
	if valid == True && len(values[elementStable]) == 0 {
		valid = Unknown
	}
	m := edn.Of(
		"attempt-count", len(added),
		"stable-count", len(values[elementStable]),
		"lost-count", len(values[elementLost]),
		"lost", values[elementLost],
		"never-read-count", len(values[elementNeverRead]),
		"never-read", values[elementNeverRead],
		"stale-count", len(stale),
		"stale", stale,
		"worst-stale", s.worstStale(staleElements),
	)
	for _, outcome := range []elementOutcome{elementStable, elementLost} {
		if len(latencies[outcome]) > 0 {
			m = m.With(string(outcome)+"-latencies", quantiles(latencies[outcome]))
		}
	}
	return upstreamResult{valid, m.With("duplicated-count", 0).With("duplicated", edn.Map{})}
}

// worstStale returns the elements with the highest latencies. Among equal latencies, later elements
// come first.
func (s *setRun) worstStale(stale []*element) edn.Vector {
	slices.Reverse(stale)
	slices.SortStableFunc(stale, func(a, b *element) int { return cmp.Compare(s.latency(b), s.latency(a)) })
	worst := edn.Vector{}
	for _, e := range stale[:min(len(stale), maxWorstStale)] {
		worst = append(worst, edn.Of(
			"element", edn.Raw(e.value),
			"outcome", edn.Keyword(elementStable),
			"stable-latency", s.latency(e),
			"lost-latency", nil,
			"known", s.Ops[e.known].EDN(),
			"last-absent", s.Ops[e.lastAbsent].EDN(),
		))
	}
	return worst
}

// quantiles returns the quantiles that upstream reports. The keys 0 and 1 are integers and the
// others are floats, as in upstream's results.
func quantiles(values []int) edn.Map {
	slices.Sort(values)
	m := edn.Map{}
	for _, q := range []struct {
		key      any
		fraction float64
	}{{0, 0}, {0.5, 0.5}, {0.95, 0.95}, {0.99, 0.99}, {1, 1}} {
		at := min(len(values)-1, int(float64(len(values))*q.fraction))
		m = append(m, edn.Pair{Key: q.key, Value: values[at]})
	}
	return m
}
