package convert

import "math"

// Shells run counter-clockwise, holes clockwise. Which hole belongs to which shell a shapefile does not say.

// ring is one with what is needed to find its shell.
type ring struct {
	points     []point
	area       float64 // of what it surrounds; less than 0: it runs clockwise, as holes do
	minX, minY float64
	maxX, maxY float64
}

// polygonsOf puts each hole behind the smallest shell that surrounds it. One that no shell surrounds is a shell that runs the wrong way.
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
			if s.minX <= h.minX && s.minY <= h.minY && s.maxX >= h.maxX && s.maxY >= h.maxY && (best < 0 || s.area < shells[best].area) && s.surrounds(h) {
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
		r.minX, r.minY, r.maxX, r.maxY = min(r.minX, b.x), min(r.minY, b.y), max(r.maxX, b.x), max(r.maxY, b.y)
		r.area += ((a.x-origin.x)*(b.y-origin.y) - (b.x-origin.x)*(a.y-origin.y)) / 2
		a = b
	}
	return r
}

// surrounds reports whether the shell r contains most of five points of a hole. A single point
// could lie on the shell.
func (r ring) surrounds(hole ring) bool {
	votes := 0
	for i := range 5 {
		if r.contains(hole.points[i*len(hole.points)/5]) {
			votes++
		}
	}
	return votes > 2
}

// contains counts the edges that a ray from p to the east crosses.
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
