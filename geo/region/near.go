package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
)

// ToBorder returns how far the next border of the finest layer is, in metres; 0: the point is on it. A coverage without borders: +Inf.
func (c *Coverage) ToBorder(p plane.Point) float64 {
	v, least := newViewer(p), math.Inf(1)
	look := func() {
		if r := c.Locate(p); r != None { // there is nothing nearer than its own border
			least = min(least, c.toOwn(&v, r))
			return
		}
		c.search(&v, least, func(_ *leaf, square float64) float64 {
			least = min(least, square)
			return least
		})
	}
	if look(); v.around(least) {
		look()
	}
	return math.Sqrt(least) * plane.UnitMetres
}

// toOwn returns the square of the distance to a region's border.
func (c *Coverage) toOwn(v *viewer, r int32) float64 {
	own := c.tree.own[c.tree.firsts[r]:c.tree.firsts[r+1]]
	near, square := 0, math.Inf(1)
	for i := range own {
		if s := v.toBox(&own[i].box); s < square {
			near, square = i, s
		}
	}
	least := c.toLeaf(v, &own[near])
	for i := range own {
		if i != near && v.toBox(&own[i].box) < least {
			least = min(least, c.toLeaf(v, &own[i]))
		}
	}
	return least
}

// around goes to where the same place is on the other side of the antimeridian, if that is nearer than what is looked for.
func (v *viewer) around(square float64) bool {
	edge := (plane.MaxX - math.Abs(v.x)) * v.narrow
	if v.wrapped || edge*edge >= square {
		return false
	}
	v.x -= math.Copysign(2*plane.MaxX, v.x)
	v.wrapped = true
	return true
}

// Near returns the regions of a layer at most so many metres away, the nearest first; 0 metres: the one that has the point.
func (c *Coverage) Near(layer int, p plane.Point, metres float64) []Near {
	squares := map[int32]float64{}
	if r := c.Above(layer, c.Locate(p)); r != None {
		squares[r] = 0
	}
	limit := metres / plane.UnitMetres
	limit *= limit
	v := newViewer(p)
	note := func(l *leaf, square float64) float64 {
		left, right := c.sides(layer, l.arc)
		for _, r := range [...]int32{left, right} {
			if known, ok := squares[r]; left != right && r != None && (!ok || square < known) {
				squares[r] = square
			}
		}
		return limit
	}
	c.search(&v, limit, note)
	if v.around(limit) {
		c.search(&v, limit, note)
	}
	near := make([]Near, 0, len(squares))
	for r, square := range squares {
		near = append(near, Near{r, math.Sqrt(square) * plane.UnitMetres})
	}
	slices.SortFunc(near, func(a, b Near) int { return cmp.Or(cmp.Compare(a.Metres, b.Metres), cmp.Compare(a.Region, b.Region)) })
	return near
}

// Neighbors returns the regions with a border in common, and its length, the longest first.
func (c *Coverage) Neighbors(layer int, region int32) []Near {
	metres := map[int32]float64{}
	for _, p := range c.Polygons(layer, region) {
		for _, ring := range p {
			for _, i := range ring {
				i = max(i, ^i)
				left, right := c.sides(layer, i)
				if other := left + right - region; other != None {
					metres[other] += float64(c.arcs[i].metres)
				}
			}
		}
	}
	near := make([]Near, 0, len(metres))
	for r, m := range metres {
		near = append(near, Near{r, m})
	}
	slices.SortFunc(near, func(a, b Near) int { return cmp.Or(cmp.Compare(b.Metres, a.Metres), cmp.Compare(a.Region, b.Region)) })
	return near
}
