package region

import (
	"math"

	"dongne/geo/plane"
)

// square is one in which the label may lie.
type square struct {
	x, y, half float64 // its middle, and half of its width
	far        float64 // from its middle to the border; negative outside
}

// most is how far from the border any place in it can be.
func (s *square) most() float64 { return s.far + s.half*math.Sqrt2 }

const (
	labelPixels = 100 // of a region, as it is looked at for its label
	labelSteps  = 200
	labelExact  = 0.05 // of the distance to the border
)

// label returns the place in a shape's largest polygon that is about the farthest from its border (D. Garcia-Castellanos and U. Lombardo,
// Poles of Inaccessibility, 2007), by cutting squares into four where one may be better (V. Agafonkin, polylabel, 2016). The border
// is taken as it looks when the region is so many pixels wide.
func (c *Coverage) label(s *shape, pixels float64) plane.Point {
	width := max(float64(s.facts.Box.Max.X)-float64(s.facts.Box.Min.X), float64(s.facts.Box.Max.Y)-float64(s.facts.Box.Min.Y), 1)
	zoom := int(min(max(math.Ceil(math.Log2(360*plane.Unit/width*pixels/512)), 0), ZoomMax))
	narrow := plane.LonScale(float64(s.facts.Centroid.Y))
	var rings [][]plane.Point
	box := plane.Nowhere
	for _, r := range s.polygons[0] {
		rings = append(rings, c.AppendRing(nil, r, zoom))
		box = box.Add(rings[len(rings)-1]...)
	}
	at := func(x, y, half float64) square { return square{x, y, half, inside(rings, x, y, narrow)} }
	best := at(float64(s.facts.Centroid.X), float64(s.facts.Centroid.Y), 0)
	middleX, middleY := (float64(box.Min.X)+float64(box.Max.X))/2, (float64(box.Min.Y)+float64(box.Max.Y))/2
	half := max((float64(box.Max.X)-float64(box.Min.X))*narrow, float64(box.Max.Y)-float64(box.Min.Y), 1) / 2
	var queue plane.Queue[square] // the most promising one first
	push := func(s square) { queue.Push(s, -s.most(), 0) }
	push(at(middleX, middleY, half))
	for range labelSteps {
		next := queue.Pop().Value
		if next.far > best.far {
			best = next
		}
		if next.most() <= best.far*(1+labelExact) && best.far > 0 {
			break
		}
		half := next.half / 2
		for _, d := range [4][2]float64{{-1, -1}, {1, -1}, {-1, 1}, {1, 1}} {
			push(at(next.x+d[0]*half/narrow, next.y+d[1]*half, half))
		}
	}
	return plane.Point{X: int32(math.Round(best.x)), Y: int32(math.Round(best.y))}
}

// inside returns how far a place is from the border of a polygon; negative outside.
func inside(rings [][]plane.Point, x, y, narrow float64) float64 {
	least, in := math.Inf(1), false
	for _, ring := range rings {
		ax, ay := (float64(ring[0].X)-x)*narrow, float64(ring[0].Y)-y
		for _, b := range ring[1:] {
			bx, by := (float64(b.X)-x)*narrow, float64(b.Y)-y
			if ay > 0 != (by > 0) && ax < ay*(ax-bx)/(ay-by) {
				in = !in
			}
			dx, dy := bx-ax, by-ay
			along := 0.0
			if dx != 0 || dy != 0 {
				along = max(0, min(1, -(ax*dx+ay*dy)/(dx*dx+dy*dy)))
			}
			nx, ny := ax+along*dx, ay+along*dy
			least = min(least, nx*nx+ny*ny)
			ax, ay = bx, by
		}
	}
	if !in {
		return -math.Sqrt(least)
	}
	return math.Sqrt(least)
}
