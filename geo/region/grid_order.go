package region

import (
	"cmp"
	"slices"

	"dongne/geo/plane"
)

// sortEastToWest puts the easternmost piece first: no piece lies east of one before it. As they do not cross there is always one that is next.
func (m *gridBuilder) sortEastToWest(pieces []piece) {
	for i := range pieces {
		rest := pieces[i:]
		next := slices.IndexFunc(rest, func(p piece) bool {
			return !slices.ContainsFunc(rest, func(q piece) bool { return m.isEastOf(&q.wall, &p.wall) })
		})
		if next > 0 {
			rest[0], rest[next] = rest[next], rest[0]
		}
	}
}

// isEastOf says whether v lies east of w where they have a height in common.
func (m *gridBuilder) isEastOf(v, w *wall) bool {
	if v.edge == w.edge || v.low >= w.low+w.count || w.low >= v.low+v.count {
		return false
	}
	a, b := m.endpointsByY(v.edge)
	c, d := m.endpointsByY(w.edge)
	if a.Y < c.Y { // then where the second begins tells, or else where it ends
		return cmp.Or(plane.Orient(a, b, c), plane.Orient(a, b, d)) > 0
	}
	return cmp.Or(plane.Orient(c, d, a), plane.Orient(c, d, b)) < 0
}

func (m *gridBuilder) endpointsByY(edge uint32) (low, high plane.Point) {
	low, high = m.points[edge], m.points[edge+1]
	if low.Y > high.Y {
		return high, low
	}
	return low, high
}
