package region

import (
	"math"

	"dongne/full/geo/plane"
)

// A labelCell is a square in which findLabel searches.
type labelCell struct {
	x, y, half float64 // its center, and half its width
	distance   float64 // from its center to the border; negative outside the polygon
}

// maxDistance returns an upper bound for the distance from any point of the cell to the border.
func (s *labelCell) maxDistance() float64 { return s.distance + s.half*math.Sqrt2 }

const (
	labelPixels    = 100 // the border is simplified as if the region were drawn this many pixels wide
	maxLabelSteps  = 200
	labelTolerance = 0.05 // the search stops when the best distance can improve by at most this share
)

// findLabel returns the point of the shape's largest polygon that is approximately the farthest
// from the polygon's border (D. Garcia-Castellanos and U. Lombardo, Poles of Inaccessibility,
// 2007). It repeatedly subdivides the cells that might contain a better point (V. Agafonkin,
// polylabel, 2016). For speed, it simplifies the border as if the region were drawn with the given
// width in pixels.
func (c *Coverage) findLabel(s *shape, pixels float64) plane.Point {
	width := max(float64(s.facts.Box.Max.X)-float64(s.facts.Box.Min.X),
		float64(s.facts.Box.Max.Y)-float64(s.facts.Box.Min.Y), 1)
	// At zoom level 0, the 360° of the world are 512 pixels wide, and each level doubles that.
	zoom := int(min(max(math.Ceil(math.Log2(360*plane.Unit/width*pixels/512)), 0), MaxZoom))
	lonScale := plane.LonScale(float64(s.facts.Centroid.Y))
	var rings [][]plane.Point
	box := plane.EmptyBox
	for _, r := range s.polygons[0] {
		rings = append(rings, c.AppendRing(nil, r, zoom))
		box = box.Add(rings[len(rings)-1]...)
	}
	newCell := func(x, y, half float64) labelCell {
		return labelCell{x, y, half, signedDistance(rings, x, y, lonScale)}
	}
	best := newCell(float64(s.facts.Centroid.X), float64(s.facts.Centroid.Y), 0)
	middleX, middleY := (float64(box.Min.X)+float64(box.Max.X))/2, (float64(box.Min.Y)+float64(box.Max.Y))/2
	half := max((float64(box.Max.X)-float64(box.Min.X))*lonScale,
		float64(box.Max.Y)-float64(box.Min.Y), 1) / 2
	var queue plane.Queue[labelCell] // the most promising cell first
	push := func(s labelCell) { queue.Push(s, -s.maxDistance(), 0) }
	push(newCell(middleX, middleY, half))
	for range maxLabelSteps {
		next := queue.Pop().Value
		if next.distance > best.distance {
			best = next
		}
		if next.maxDistance() <= best.distance*(1+labelTolerance) && best.distance > 0 {
			break
		}
		half := next.half / 2
		for _, d := range [4][2]float64{{-1, -1}, {1, -1}, {-1, 1}, {1, 1}} {
			push(newCell(next.x+d[0]*half/lonScale, next.y+d[1]*half, half))
		}
	}
	return plane.Point{X: int32(math.Round(best.x)), Y: int32(math.Round(best.y))}
}

// signedDistance returns the distance from (x, y) to a polygon's border. It is negative outside the
// polygon.
func signedDistance(rings [][]plane.Point, x, y, lonScale float64) float64 {
	minSquared, inside := math.Inf(1), false
	for _, ring := range rings {
		ax, ay := (float64(ring[0].X)-x)*lonScale, float64(ring[0].Y)-y
		for _, b := range ring[1:] {
			bx, by := (float64(b.X)-x)*lonScale, float64(b.Y)-y
			// Even-odd rule: count the edges that cross the ray to the west.
			if (ay > 0) != (by > 0) && ax < ay*(ax-bx)/(ay-by) {
				inside = !inside
			}
			dx, dy := bx-ax, by-ay
			// Find the point of the edge that is nearest to (x, y).
			t := 0.0
			if dx != 0 || dy != 0 {
				t = max(0, min(1, -(ax*dx+ay*dy)/(dx*dx+dy*dy)))
			}
			nx, ny := ax+t*dx, ay+t*dy
			minSquared = min(minSquared, nx*nx+ny*ny)
			ax, ay = bx, by
		}
	}
	if !inside {
		return -math.Sqrt(minSquared)
	}
	return math.Sqrt(minSquared)
}
