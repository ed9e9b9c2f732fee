package elastic

import (
	"slices"

	"dongne/full/logs/query"
)

// A condition is a parsed query. Its matches function decides which documents match. The other
// fields let the store skip lines that cannot match.
type condition struct {
	matches    func(*document) bool
	candidates *query.Node // selects at least the lines that match
	span       timeSpan    // contains at least the times of the lines that match
	exact      bool        // every candidate in the span matches, so no line needs to be decoded
	readsTime  bool        // the result of matches depends on the document's time
}

// matchingTimes tests the document with each of the given times as its time, and returns the times
// with which it matches. It can overwrite d.time.
func (c *condition) matchingTimes(d *document, times []int64) []int64 {
	if !c.readsTime {
		if c.matches(d) {
			return times
		}
		return nil
	}
	return slices.DeleteFunc(slices.Clone(times), func(time int64) bool {
		d.time = time
		return !c.matches(d)
	})
}

func matchAll() *condition { return matchSpan(allTime) }

func matchNone() *condition { return matchSpan(timeSpan{}) }

// matchSpan matches the lines whose time is in a span.
func matchSpan(s timeSpan) *condition {
	return &condition{
		matches:    func(d *document) bool { return s.contains(d.time) },
		candidates: query.EveryLine(),
		span:       s,
		exact:      true,
		readsTime:  s != allTime,
	}
}

// allOf matches the documents that all conditions match.
func allOf(conditions ...*condition) *condition {
	combined := matchAll()
	var candidates []*query.Node
	for _, c := range conditions {
		candidates = append(candidates, c.candidates)
		combined.span = combined.span.intersect(c.span)
		combined.exact = combined.exact && c.exact
		combined.readsTime = combined.readsTime || c.readsTime
	}
	combined.candidates = query.AllOf(candidates...)
	combined.matches = func(d *document) bool {
		return !slices.ContainsFunc(conditions, func(c *condition) bool { return !c.matches(d) })
	}
	return combined
}

// anyOf matches the documents that one or more conditions match.
func anyOf(conditions ...*condition) *condition { return atLeast(1, conditions) }

// atLeast matches the documents that n or more conditions match. n must be positive.
func atLeast(n int, conditions []*condition) *condition {
	if n > len(conditions) {
		return matchNone()
	}
	if n == len(conditions) {
		return allOf(conditions...)
	}
	combined := &condition{span: conditions[0].span, exact: n == 1}
	var candidates []*query.Node
	for _, c := range conditions {
		candidates = append(candidates, c.candidates)
		combined.span = combined.span.cover(c.span)
		combined.exact = combined.exact && c.exact && c.span == conditions[0].span
		combined.readsTime = combined.readsTime || c.readsTime
	}
	combined.candidates = query.AnyOf(candidates...)
	combined.matches = func(d *document) bool {
		stillNeeded := n
		for _, c := range conditions {
			if c.matches(d) {
				stillNeeded--
			}
			if stillNeeded == 0 {
				return true
			}
		}
		return false
	}
	return combined
}

// not matches the documents that c does not match.
func not(c *condition) *condition {
	// Unless c is exact, a candidate of c may still fail to match c, so no line can be skipped.
	negated := &condition{
		matches:    func(d *document) bool { return !c.matches(d) },
		candidates: query.EveryLine(),
		span:       allTime,
		readsTime:  c.readsTime,
	}
	if c.exact && c.span == allTime {
		negated.candidates = query.Negate(c.candidates)
		negated.exact = true
	}
	return negated
}

// A boolQuery combines conditions like Lucene's BooleanQuery. A document must match every condition
// in must, none in mustNot, and at least minShould of those in should.
type boolQuery struct {
	must, should, mustNot []*condition
	minShould             int
}

func (b *boolQuery) condition() *condition {
	required := slices.Clone(b.must)
	minShould := b.minShould
	if len(b.must) == 0 && len(b.should) > 0 {
		minShould = max(minShould, 1)
	}
	if minShould > 0 { // otherwise, the should clauses affect only the score
		required = append(required, atLeast(minShould, b.should))
	}
	for _, c := range b.mustNot {
		required = append(required, not(c))
	}
	return allOf(required...)
}
