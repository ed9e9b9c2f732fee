package convert

import "math"

// A polygon has one outer ring, its shell, and any number of holes. A shapefile does not record
// which shell a hole belongs to, so this file works that out. Shells are counterclockwise and holes
// are clockwise here, as in GeoJSON, because appendShape has already reversed the rings.

// A ring is a list of points with its signed area and bounding box.
type ring struct {
	points     []point
	area       float64 // negative for a hole
	minX, minY float64
	maxX, maxY float64
}

// polygonsOf assigns each hole to the smallest shell that contains it. A hole outside all shells is
// treated as a shell with the wrong direction.
func polygonsOf(parts [][]point) [][][]point {
	var shells, holes []ring
	for _, points := range parts {
		if r := ringOf(points); r.area < 0 {
			holes = append(holes, r)
		} else {
			shells = append(shells, r)
		}
	}
	polygons := make([][][]point, len(shells))
	for i, s := range shells {
		polygons[i] = [][]point{s.points}
	}
	for _, h := range holes {
		best := -1
		for i, s := range shells {
			fits := s.minX <= h.minX && s.minY <= h.minY && s.maxX >= h.maxX && s.maxY >= h.maxY
			isSmaller := best < 0 || s.area < shells[best].area
			if fits && isSmaller && s.surrounds(h) {
				best = i
			}
		}
		if best < 0 {
			polygons = append(polygons, [][]point{h.points})
			continue
		}
		polygons[best] = append(polygons[best], h.points)
	}
	return polygons
}

func ringOf(points []point) ring {
	r := ring{points: points, minX: math.Inf(1), minY: math.Inf(1), maxX: math.Inf(-1), maxY: math.Inf(-1)}
	if len(points) == 0 {
		return r
	}
	origin, a := points[0], points[len(points)-1] // a nearby origin preserves precision
	for _, b := range points {
		r.minX, r.maxX = min(r.minX, b.x), max(r.maxX, b.x)
		r.minY, r.maxY = min(r.minY, b.y), max(r.maxY, b.y)
		r.area += ((a.x-origin.x)*(b.y-origin.y) - (b.x-origin.x)*(a.y-origin.y)) / 2
		a = b
	}
	return r
}

// surrounds reports whether the shell r contains a hole. It tests five points of the hole, and
// returns true if at least three are inside. Testing one point would not be enough, because that
// point could be exactly on the shell.
func (r ring) surrounds(hole ring) bool {
	votes := 0
	for i := range 5 {
		if r.contains(hole.points[i*len(hole.points)/5]) {
			votes++
		}
	}
	return votes > 2
}

// contains reports whether p is inside the ring. That is the case if a ray from p to the east
// crosses an odd number of edges.
func (r ring) contains(p point) (inside bool) {
	a := r.points[len(r.points)-1]
	for _, b := range r.points {
		if (a.y > p.y) != (b.y > p.y) && p.x < a.x+(p.y-a.y)/(b.y-a.y)*(b.x-a.x) {
			inside = !inside
		}
		a = b
	}
	return inside
}
