package region

import (
	"cmp"
	"slices"

	"dongne/full/geo/plane"
)

// sortEastToWest sorts pieces so that no piece is east of an earlier one. isEastOf is only a
// partial order, so this is a topological sort. The order has no cycles, because edges do not
// cross.
func (g *gridBuilder) sortEastToWest(pieces []piece) {
	for i := range pieces {
		rest := pieces[i:]
		next := slices.IndexFunc(rest, func(p piece) bool {
			return !slices.ContainsFunc(rest, func(q piece) bool { return g.isEastOf(&q.wall, &p.wall) })
		})
		if next > 0 {
			rest[0], rest[next] = rest[next], rest[0]
		}
	}
}

// isEastOf reports whether v and w overlap vertically, and v is east of w there.
func (g *gridBuilder) isEastOf(v, w *wall) bool {
	if v.edge == w.edge || v.low >= w.low+w.count || w.low >= v.low+v.count {
		return false
	}
	a, b := g.endpointsByY(v.edge)
	c, d := g.endpointsByY(w.edge)
	// Take the edge that starts farther north, and test which side of the other edge its lower
	// endpoint is on. If that endpoint is exactly on the other edge, test the upper endpoint
	// instead.
	if a.Y < c.Y {
		return cmp.Or(plane.Orient(a, b, c), plane.Orient(a, b, d)) > 0
	}
	return cmp.Or(plane.Orient(c, d, a), plane.Orient(c, d, b)) < 0
}

func (g *gridBuilder) endpointsByY(edge uint32) (low, high plane.Point) {
	low, high = g.points[edge], g.points[edge+1]
	if low.Y > high.Y {
		return high, low
	}
	return low, high
}
