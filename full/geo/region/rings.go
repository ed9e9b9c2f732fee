package region

import (
	"cmp"
	"fmt"
	"slices"

	"dongne/full/geo/plane"
)

// A halfArc is a directed arc that bounds the region on its left.
type halfArc struct {
	region  int32
	from    plane.Point
	arc     int32 // encoded as in a Ring
	visited bool
}

// traceShapes assembles the polygons of a layer's regions from the arcs. It fails if a region's
// border does not close.
func (c *Coverage) traceShapes(layer int, moments []moment) ([]shape, error) {
	var halfArcs []halfArc
	for i := range int32(c.Arcs()) {
		left, right := c.sides(layer, i)
		if left == right {
			continue
		}
		points := c.Arc(i).Points
		if left != None {
			halfArcs = append(halfArcs, halfArc{region: left, from: points[0], arc: i})
		}
		if right != None {
			halfArcs = append(halfArcs, halfArc{region: right, from: points[len(points)-1], arc: ^i})
		}
	}
	slices.SortStableFunc(halfArcs, func(a, b halfArc) int {
		return cmp.Or(cmp.Compare(a.region, b.region), a.from.Compare(b.from))
	})
	shapes := make([]shape, len(c.layers[layer].Regions))
	for len(halfArcs) > 0 {
		region, n := halfArcs[0].region, 1
		for n < len(halfArcs) && halfArcs[n].region == region {
			n++
		}
		rings, closed := c.traceRings(halfArcs[:n])
		if !closed {
			return nil, fmt.Errorf("region: the border of %s %q does not close",
				c.layers[layer].Name, c.Region(layer, region).ID)
		}
		shapes[region].polygons = c.assemblePolygons(rings, moments)
		halfArcs = halfArcs[n:]
	}
	return shapes, nil
}

// traceRings joins one region's half-arcs into rings. The half-arcs must be sorted by starting
// point. When a path returns to a junction that it has visited, that loop becomes a separate ring.
// The result closed is false if a path has no continuation.
func (c *Coverage) traceRings(halfArcs []halfArc) (rings []Ring, closed bool) {
	for i := range halfArcs {
		path := []*halfArc(nil)
		for h := &halfArcs[i]; !h.visited; {
			h.visited = true
			path = append(path, h)
			var atJunction bool
			h, atJunction = c.nextHalfArc(halfArcs, h)
			if h == nil {
				return nil, false
			}
			if !atJunction {
				continue
			}
			loopStart := len(path) - 1
			for loopStart >= 0 && path[loopStart].from != h.from {
				loopStart--
			}
			if loopStart >= 0 {
				rings = append(rings, ringOf(path[loopStart:]))
				path = path[:loopStart]
			}
		}
		if len(path) > 0 {
			if path[0].from != c.lastPoint(path[len(path)-1]) {
				return nil, false
			}
			rings = append(rings, ringOf(path))
		}
	}
	return rings, true
}

func ringOf(path []*halfArc) Ring {
	r := make(Ring, len(path))
	for i, h := range path {
		r[i] = h.arc
	}
	return r
}

// nextHalfArc returns the half-arc that continues h, or nil if there is none. At a junction, it
// picks the first one clockwise from h, so that the region is between the two.
func (c *Coverage) nextHalfArc(halfArcs []halfArc, h *halfArc) (next *halfArc, atJunction bool) {
	end, previous := c.lastPoint(h), c.secondPoint(&halfArc{arc: ^h.arc})
	i, found := slices.BinarySearchFunc(halfArcs, end, func(h halfArc, p plane.Point) int {
		return h.from.Compare(p)
	})
	if !found {
		return nil, false
	}
	next = &halfArcs[i]
	for i++; i < len(halfArcs) && halfArcs[i].from == end; i++ {
		atJunction = true
		if comesFirstClockwise(end, previous, c.secondPoint(&halfArcs[i]), c.secondPoint(next)) {
			next = &halfArcs[i]
		}
	}
	return next, atJunction
}

func (c *Coverage) lastPoint(h *halfArc) plane.Point {
	if h.arc < 0 {
		return c.Arc(^h.arc).Points[0]
	}
	points := c.Arc(h.arc).Points
	return points[len(points)-1]
}

func (c *Coverage) secondPoint(h *halfArc) plane.Point {
	if h.arc < 0 {
		points := c.Arc(^h.arc).Points
		return points[len(points)-2]
	}
	return c.Arc(h.arc).Points[1]
}

// comesFirstClockwise reports whether a rotating ray reaches p before q. The ray has its origin at
// center, initially passes through start, and rotates clockwise.
func comesFirstClockwise(center, start, p, q plane.Point) bool {
	sideP, sideQ := plane.Orient(center, start, p), plane.Orient(center, start, q)
	if sideP != sideQ {
		return sideP < sideQ // the order is right, collinear, left
	}
	return plane.Orient(center, p, q) < 0
}

// A measuredRing is a ring with its signed area and bounding box.
type measuredRing struct {
	ring Ring
	size float64 // negative for a hole
	box  plane.Box
}

// assemblePolygons assigns each hole to the shell that contains it. The largest polygon comes
// first.
func (c *Coverage) assemblePolygons(rings []Ring, moments []moment) (polygons []Polygon) {
	measured := make([]measuredRing, len(rings))
	for i, r := range rings {
		sum := sumMoments(moments, r)
		measured[i] = measuredRing{r, sum.doubledArea(), sum.box}
	}
	// Sort by descending signed area, so that the largest shell is first and the holes are last.
	slices.SortStableFunc(measured, func(a, b measuredRing) int { return cmp.Compare(b.size, a.size) })
	for _, r := range measured {
		if r.size > 0 {
			polygons = append(polygons, Polygon{r.ring})
			continue
		}
		shell, hole := 0, c.Arc(max(r.ring[0], ^r.ring[0])).Points
		// Find the smallest shell that contains the hole. The largest shell needs no test.
		for i := len(polygons) - 1; i > 0 && shell == 0; i-- {
			if measured[i].box.Contains(hole[0]) &&
				containsMidpoint(c.AppendRing(nil, polygons[i][0], MaxZoom), hole[0], hole[1]) {
				shell = i
			}
		}
		polygons[shell] = append(polygons[shell], r.ring)
	}
	return polygons
}

// containsMidpoint reports whether the midpoint of p and q is inside a ring. The midpoint must not
// be on the ring.
func containsMidpoint(ring []plane.Point, p, q plane.Point) (inside bool) {
	x, y := int64(p.X)+int64(q.X), int64(p.Y)+int64(q.Y) // all coordinates are doubled, to stay integers
	for i, b := range ring[1:] {
		a := ring[i]
		ay, by := 2*int64(a.Y)-y, 2*int64(b.Y)-y
		// Skip an edge whose endpoints are both above or both below the midpoint.
		if (ay <= 0) == (by <= 0) {
			continue
		}
		side := plane.CompareProducts(x-2*int64(a.X), by-ay, -ay, 2*(int64(b.X)-int64(a.X)))
		if (side > 0) == (by > ay) {
			inside = !inside
		}
	}
	return inside
}
