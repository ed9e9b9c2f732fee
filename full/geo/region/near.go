package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// ToBorder returns the distance in meters from p to the nearest border of the finest layer. It
// returns 0 if p is on a border, and +Inf if there are no borders.
func (c *Coverage) ToBorder(p plane.Point) float64 {
	v, minSquared := newQueryPoint(p), math.Inf(1)
	measure := func() {
		if r := c.Locate(p); r != None { // p is in region r, so the nearest border is r's own
			minSquared = min(minSquared, c.squaredDistanceToOwnBorder(&v, r))
			return
		}
		c.search(&v, minSquared, func(_ *leaf, squared float64) float64 {
			minSquared = min(minSquared, squared)
			return minSquared
		})
	}
	measure()
	if v.wrapAround(minSquared) {
		measure()
	}
	return math.Sqrt(minSquared) * plane.UnitMeters
}

// squaredDistanceToOwnBorder returns the squared distance to the border of region r. It checks the
// leaf with the nearest box first, which rules out most other leaves.
func (c *Coverage) squaredDistanceToOwnBorder(v *queryPoint, r int32) float64 {
	leaves := c.borders.regionLeaves[r]
	nearest, squared := 0, math.Inf(1)
	for i := range leaves {
		if s := v.squaredDistanceToBox(&leaves[i].box); s < squared {
			nearest, squared = i, s
		}
	}
	minSquared := c.squaredDistanceToLeaf(v, leaves[nearest])
	for i := range leaves {
		if i != nearest && v.squaredDistanceToBox(&leaves[i].box) < minSquared {
			minSquared = min(minSquared, c.squaredDistanceToLeaf(v, leaves[i]))
		}
	}
	return minSquared
}

// wrapAround moves the query point by 360°, so that a second search finds borders across the
// antimeridian. It returns false and does nothing if the point was already moved, or if the
// antimeridian is farther away than the given squared distance.
func (v *queryPoint) wrapAround(squared float64) bool {
	toAntimeridian := (plane.MaxX - math.Abs(v.x)) * v.lonScale
	if v.wrapped || toAntimeridian*toAntimeridian >= squared {
		return false
	}
	v.x -= math.Copysign(2*plane.MaxX, v.x)
	v.wrapped = true
	return true
}

// Near returns the regions of a layer within the given distance of p, the nearest first. The region
// that contains p has the distance 0.
func (c *Coverage) Near(layer int, p plane.Point, meters float64) []Near {
	squaredDistances := map[int32]float64{}
	if r := c.Ancestor(layer, c.Locate(p)); r != None {
		squaredDistances[r] = 0
	}
	limit := meters / plane.UnitMeters
	limit *= limit
	v := newQueryPoint(p)
	recordLeaf := func(l *leaf, squared float64) float64 {
		left, right := c.sides(layer, l.arc)
		for _, r := range [...]int32{left, right} {
			// An arc with the same region on both sides is not a border in this layer.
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
		near = append(near, Near{r, math.Sqrt(squared) * plane.UnitMeters})
	}
	slices.SortFunc(near, func(a, b Near) int {
		return cmp.Or(cmp.Compare(a.Meters, b.Meters), cmp.Compare(a.Region, b.Region))
	})
	return near
}

// Neighbors returns the regions that share a border with a region, and the length of each shared
// border, the longest first.
func (c *Coverage) Neighbors(layer int, region int32) []Near {
	meters := map[int32]float64{}
	for _, p := range c.Polygons(layer, region) {
		for _, ring := range p {
			for _, i := range ring {
				i = max(i, ^i)
				left, right := c.sides(layer, i)
				// One side is the given region, so subtracting it from the sum leaves the other.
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
	slices.SortFunc(near, func(a, b Near) int {
		return cmp.Or(cmp.Compare(b.Meters, a.Meters), cmp.Compare(a.Region, b.Region))
	})
	return near
}
