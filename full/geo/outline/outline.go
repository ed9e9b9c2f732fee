// Package outline simplifies borders. [Zooms] assigns each border point the lowest zoom level at
// which it is needed, and [Coverage] builds a region.Coverage with those levels.
//
// Points are removed in order of the area of the triangle that they form with their two neighbors,
// smallest first (Visvalingam and Whyatt, Line generalisation by repeated elimination of points,
// 1993). A point is not removed while another point is in or on its triangle. Simplification
// therefore never makes borders cross or touch, and never moves anything to the other side of a
// border. Every zoom level has the same regions with the same neighbors.
package outline

import (
	"math"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

const (
	tilePixels    = 512 // the width of the single tile at zoom level 0
	equatorMeters = 40075016.7
)

// pixelWidth returns the width of a pixel at a zoom level, as a fraction of the equator.
func pixelWidth(zoom int) float64 { return math.Ldexp(1./tilePixels, -zoom) }

// ZoomOf returns the lowest zoom level at which half a pixel is no longer than the given length. It
// returns region.MaxZoom if there is no such level. At the returned level, a simplified border
// rarely deviates from the original by more than the given length.
func ZoomOf(meters float64) int {
	zoom := 0
	for zoom < region.MaxZoom && pixelWidth(zoom)*equatorMeters/2 > meters {
		zoom++
	}
	return zoom
}

// Zooms returns the lowest zoom level at which each point of each arc is shown, up to
// region.MaxZoom. Endpoints are always shown. A closed arc always keeps four points, which form a
// triangle, because the first point is repeated at the end. The arcs must meet only at their
// endpoints, as those from plane.Arrangement.Borders do.
func Zooms(arcs []plane.Arc) [][]uint8 {
	o, zooms := newSimplifier(arcs)
	for zoom := region.MaxZoom - 1; zoom >= 0; zoom-- {
		o.simplify(pixelWidth(zoom) * (plane.MaxX - plane.MinX))
		o.compact(uint8(zoom + 1))
	}
	return zooms
}

// Coverage returns the coverage of an arrangement, with a zoom level for each border point.
// owners[f] is the region of the finest layer that face f belongs to. Coverage returns the errors
// of region.New.
func Coverage(a *plane.Arrangement, owners []int32, layers ...region.Layer) (*region.Coverage, error) {
	borders := a.Borders(owners)
	arcs := make([]region.Arc, len(borders))
	for i, zooms := range Zooms(borders) {
		b := &borders[i]
		arcs[i] = region.Arc{Points: b.Points, Zooms: zooms, Left: b.Left, Right: b.Right}
	}
	return region.New(arcs, layers)
}

// A simplifier holds the remaining points of all arcs, concatenated.
type simplifier struct {
	points       []plane.Point  // compact deletes the entries that are set to removedPoint
	zooms        []*uint8       // where to store each point's zoom level
	ends         []int32        // the end offset of each arc in points
	straightArcs map[chord]bool // the arcs that have only their endpoints left

	tree       *pointTree
	areas      []float32             // the area of each point's triangle; 0 for endpoints
	prev, next []int32               // each point's remaining neighbors in its arc
	queue      plane.Queue[struct{}] // Priority is the area, and Order is the point's index
}

// A chord identifies a straight line by its endpoints. The smaller point comes first.
type chord [2]plane.Point

func chordOf(a, b plane.Point) chord {
	if b.Less(a) {
		a, b = b, a
	}
	return chord{a, b}
}

// removedPoint marks a point that was removed. It is outside the plane, so no triangle contains it.
var removedPoint = plane.Point{X: math.MinInt32, Y: math.MinInt32}

func newSimplifier(arcs []plane.Arc) (*simplifier, [][]uint8) {
	count := 0
	for _, a := range arcs {
		count += len(a.Points)
	}
	storage, zooms := make([]uint8, count), make([][]uint8, len(arcs))
	for i, a := range arcs {
		zooms[i], storage = storage[:len(a.Points):len(a.Points)], storage[len(a.Points):]
	}
	o := &simplifier{
		points:       make([]plane.Point, 0, count),
		zooms:        make([]*uint8, 0, count),
		straightArcs: map[chord]bool{},
		areas:        make([]float32, count),
		prev:         make([]int32, count),
		next:         make([]int32, count),
	}
	for _, i := range sortByZOrder(arcs) {
		for j, p := range arcs[i].Points {
			o.points, o.zooms = append(o.points, p), append(o.zooms, &zooms[i][j])
		}
		o.ends = append(o.ends, int32(len(o.points)))
		if p := arcs[i].Points; len(p) == 2 {
			o.straightArcs[chordOf(p[0], p[1])] = true
		}
	}
	return o, zooms
}

// simplify removes the points whose triangles cover less than half a pixel. pixelUnits is a pixel's
// width in grid units.
func (o *simplifier) simplify(pixelUnits float64) {
	o.tree = newPointTree(o.points)
	limit := float32(pixelUnits * pixelUnits / 2)
	start := int32(0)
	for _, end := range o.ends {
		if end-start > 2 {
			o.simplifyArc(start, end-1, limit)
		}
		start = end
	}
}

// simplifyArc removes points between the indexes first and last, starting with the point that has
// the smallest triangle. It stops when every remaining triangle either has an area of at least
// minArea or contains another point.
func (o *simplifier) simplifyArc(first, last int32, minArea float32) {
	minPoints := int32(2)
	if o.points[first] == o.points[last] {
		minPoints = 4
	}
	o.queue = o.queue[:0]
	for i := first + 1; i < last; i++ {
		o.prev[i], o.next[i] = i-1, i+1
		o.updateArea(i, minArea)
	}
	for remaining := last - first + 1; remaining > minPoints && len(o.queue) > 0; {
		smallest := o.queue.Pop()
		i := int32(smallest.Order)
		// Skip stale queue entries.
		if o.points[i] == removedPoint || o.areas[i] != float32(smallest.Priority) {
			continue
		}
		prev, next := o.prev[i], o.next[i]
		a, b, c := o.points[prev], o.points[i], o.points[next]
		// Two arcs between the same endpoints must not both become straight.
		wouldDuplicateArc := remaining == 3 && o.straightArcs[chordOf(a, c)]
		if wouldDuplicateArc || o.tree.hasPointIn(newTriangle(a, b, c)) {
			continue
		}
		o.points[i] = removedPoint
		remaining--
		if remaining == 2 {
			o.straightArcs[chordOf(a, c)] = true
		}
		if prev != first {
			o.next[prev] = next
			o.updateArea(prev, minArea)
		}
		if next != last {
			o.prev[next] = prev
			o.updateArea(next, minArea)
		}
	}
}

// updateArea computes the area of point i's triangle, and queues the point for removal if the area
// is less than minArea.
func (o *simplifier) updateArea(i int32, minArea float32) {
	area := mercatorArea(o.points[o.prev[i]], o.points[i], o.points[o.next[i]])
	o.areas[i] = area
	if area < minArea {
		o.queue.Push(struct{}{}, float64(area), int64(i))
	}
}

// mercatorArea returns a triangle's area in the Mercator projection, which enlarges it toward the
// poles.
func mercatorArea(a, b, c plane.Point) float32 {
	abx, aby := float64(b.X)-float64(a.X), float64(b.Y)-float64(a.Y)
	acx, acy := float64(c.X)-float64(a.X), float64(c.Y)-float64(a.Y)
	// The conversions prevent a fused multiply-add, so every CPU gets the same result.
	doubled := math.Abs(float64(abx*acy) - float64(aby*acx))
	return float32(doubled / 2 / math.Cos(float64(b.Y)*(math.Pi/180/plane.Unit)))
}

// compact records the given zoom level for the removed points, and deletes them from the slices.
func (o *simplifier) compact(zoom uint8) {
	start, kept := int32(0), 0
	for arc, end := range o.ends {
		for i := start; i < end; i++ {
			if o.points[i] == removedPoint {
				*o.zooms[i] = zoom
				continue
			}
			o.points[kept], o.zooms[kept] = o.points[i], o.zooms[i]
			kept++
		}
		start, o.ends[arc] = end, int32(kept)
	}
	o.points, o.zooms = o.points[:kept], o.zooms[:kept]
}
