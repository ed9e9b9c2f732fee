package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
)

// ToBorder returns how far the next border of the finest layer is, in metres; 0: the point is on it. A coverage without borders: +Inf.
func (c *Coverage) ToBorder(p plane.Point) float64 {
	v, minSquared := newQueryPoint(p), math.Inf(1)
	measure := func() {
		if r := c.Locate(p); r != None { // there is nothing nearer than its own border
			minSquared = min(minSquared, c.squaredDistanceToOwnBorder(&v, r))
			return
		}
		c.search(&v, minSquared, func(_ *leaf, squared float64) float64 {
			minSquared = min(minSquared, squared)
			return minSquared
		})
	}
	if measure(); v.wrapAround(minSquared) {
		measure()
	}
	return math.Sqrt(minSquared) * plane.UnitMetres
}

// squaredDistanceToOwnBorder returns the square of the distance to a region's border.
func (c *Coverage) squaredDistanceToOwnBorder(v *queryPoint, r int32) float64 {
	leaves := c.borders.regionLeaves[c.borders.offsets[r]:c.borders.offsets[r+1]]
	nearest, squared := 0, math.Inf(1)
	for i := range leaves {
		if s := v.squaredDistanceToBox(&leaves[i].box); s < squared {
			nearest, squared = i, s
		}
	}
	minSquared := c.squaredDistanceToLeaf(v, &leaves[nearest])
	for i := range leaves {
		if i != nearest && v.squaredDistanceToBox(&leaves[i].box) < minSquared {
			minSquared = min(minSquared, c.squaredDistanceToLeaf(v, &leaves[i]))
		}
	}
	return minSquared
}

// wrapAround goes to where the same place is on the other side of the antimeridian, if that is nearer than what is looked for.
func (v *queryPoint) wrapAround(squared float64) bool {
	toAntimeridian := (plane.MaxX - math.Abs(v.x)) * v.lonScale
	if v.wrapped || toAntimeridian*toAntimeridian >= squared {
		return false
	}
	v.x -= math.Copysign(2*plane.MaxX, v.x)
	v.wrapped = true
	return true
}

// Near returns the regions of a layer at most so many metres away, the nearest first; 0 metres: the one that has the point.
func (c *Coverage) Near(layer int, p plane.Point, meters float64) []Near {
	squaredDistances := map[int32]float64{}
	if r := c.Above(layer, c.Locate(p)); r != None {
		squaredDistances[r] = 0
	}
	limit := meters / plane.UnitMetres
	limit *= limit
	v := newQueryPoint(p)
	recordLeaf := func(l *leaf, squared float64) float64 {
		left, right := c.sides(layer, l.arc)
		for _, r := range [...]int32{left, right} {
			if known, ok := squaredDistances[r]; left != right && r != None && (!ok || squared < known) {
				squaredDistances[r] = squared
			}
		}
		return limit
	}
	c.search(&v, limit, recordLeaf)
	if v.wrapAround(limit) {
		c.search(&v, limit, recordLeaf)
	}
	near := make([]Near, 0, len(squaredDistances))
	for r, squared := range squaredDistances {
		near = append(near, Near{r, math.Sqrt(squared) * plane.UnitMetres})
	}
	slices.SortFunc(near, func(a, b Near) int { return cmp.Or(cmp.Compare(a.Metres, b.Metres), cmp.Compare(a.Region, b.Region)) })
	return near
}

// Neighbors returns the regions with a border in common, and its length, the longest first.
func (c *Coverage) Neighbors(layer int, region int32) []Near {
	meters := map[int32]float64{}
	for _, p := range c.Polygons(layer, region) {
		for _, ring := range p {
			for _, i := range ring {
				i = max(i, ^i)
				left, right := c.sides(layer, i)
				if other := left + right - region; other != None {
					meters[other] += float64(c.arcs[i].meters)
				}
			}
		}
	}
	near := make([]Near, 0, len(meters))
	for r, m := range meters {
		near = append(near, Near{r, m})
	}
	slices.SortFunc(near, func(a, b Near) int { return cmp.Or(cmp.Compare(b.Metres, a.Metres), cmp.Compare(a.Region, b.Region)) })
	return near
}
