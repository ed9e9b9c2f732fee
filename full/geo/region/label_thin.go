package region

import (
	"cmp"
	"math"
	"math/big"
	"slices"

	"dongne/full/geo/plane"
)

// TinySquareMeters is the area up to which a region counts as tiny. A tiny region might not contain
// its label.
const TinySquareMeters = 1

// findThinLabel returns a label for a shape that is so thin that the cells of findLabel miss it. It
// tries grid points next to the edges, the longest edge first, and picks the point that is farthest
// from the border. If the shape contains none of them, it returns the current label.
func (c *Coverage) findThinLabel(s *shape, contains func(plane.Point) bool) plane.Point {
	var rings [][]plane.Point
	var edges []ringEdge
	for _, r := range slices.Concat(s.polygons...) {
		ring := c.AppendRing(nil, r, MaxZoom)
		rings = append(rings, ring)
		for i, to := range ring[1:] {
			x, y := int64(ring[i].X), int64(ring[i].Y)
			edges = append(edges, ringEdge{x, y, int64(to.X) - x, int64(to.Y) - y})
		}
	}
	slices.SortStableFunc(edges, func(a, b ringEdge) int {
		return cmp.Compare(b.length(), a.length())
	})
	lonScale := plane.LonScale(float64(s.facts.Centroid.Y))
	best, bestDistance := s.facts.Label, math.Inf(-1)
	measured := 0
	for _, e := range edges {
		for _, candidate := range e.labelCandidates() {
			p := clampToBox(s.facts.Box, float64(candidate[0]), float64(candidate[1]))
			if !contains(p) {
				continue
			}
			distance := signedDistance(rings, float64(p.X), float64(p.Y), lonScale)
			if distance > bestDistance {
				best, bestDistance = p, distance
			}
			measured++
		}
		// Each measurement visits all edges, so measuring every point would take quadratic time.
		if measured >= maxLabelSteps {
			break
		}
	}
	return best
}

// A ringEdge leads from (x, y) to (x+dx, y+dy), and has its region on the left.
type ringEdge struct{ x, y, dx, dy int64 }

// length returns the larger of the edge's width and height.
func (e ringEdge) length() int64 { return max(e.dx, -e.dx, e.dy, -e.dy) }

// labelCandidates returns the coordinates of grid points that the edge's region might contain.
func (e ringEdge) labelCandidates() (points [][2]int64) {
	length := e.length()
	if length == 0 {
		return nil
	}
	// The region's width is unknown, so move left from the middle by doubling distances.
	for distance := int64(1); distance <= length/2; distance *= 2 {
		x := e.x + e.dx/2 - e.dy*distance/length
		y := e.y + e.dy/2 + e.dx*distance/length
		points = append(points, [2]int64{x, y})
	}
	// A region can be much thinner than a grid unit. The grid points on the edge divide it into
	// equal steps. Euclid's algorithm solves u*dx + v*dy = steps, so the offset (-v, u) leads from
	// any of those points to a grid point that is as near to the left of the line as possible.
	var u, v big.Int
	steps := new(big.Int).GCD(&u, &v, big.NewInt(e.dx), big.NewInt(e.dy)).Int64()
	for _, step := range [...]int64{steps / 2, 0, steps} {
		x, y := e.x+e.dx/steps*step, e.y+e.dy/steps*step
		points = append(points, [2]int64{x - v.Int64(), y + u.Int64()}, [2]int64{x, y})
	}
	return points
}
