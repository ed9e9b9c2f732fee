package tile

import (
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// A sheet projects a coverage onto a tile. If a tile's buffer crosses the antimeridian, the tile
// has a second sheet, which draws the land on the other side.
type sheet struct {
	grid
	coverage *region.Coverage
	zoom     uint8
	arcs     map[int32][]plane.Point // the arcs that were already drawn
}

// newSheet returns the sheet for a tile. A second sheet is shifted by the width of the world, so
// its column x is -1 or 2^z.
func newSheet(c *region.Coverage, z, x, y int) *sheet {
	zoom := uint8(min(z, region.MaxZoom))
	return &sheet{grid: newGrid(z, x, y), coverage: c, zoom: zoom, arcs: map[int32][]plane.Point{}}
}

// drawRegion returns the closed rings of a region, rounded and clipped. The rings might touch or
// cross each other; drawLayer repairs that later.
func (s *sheet) drawRegion(layer int, number int32) (rings [][]plane.Point) {
	if !s.box.Intersects(s.coverage.Measurements(layer, number).Box) {
		return nil
	}
	for _, polygon := range s.coverage.Polygons(layer, number) {
		for _, ring := range polygon {
			if points := s.drawRing(ring); len(points) > 0 {
				rings = append(rings, points)
			}
		}
	}
	return rings
}

// drawRing returns the points of a closed ring, or nil if nothing remains of it.
func (s *sheet) drawRing(ring region.Ring) []plane.Point {
	var points []plane.Point
	for _, arc := range ring {
		order := slices.All[[]plane.Point]
		if arc < 0 {
			arc, order = ^arc, slices.Backward
		}
		for _, p := range order(s.drawArc(arc)) {
			points = appendCorner(points, p)
		}
	}
	// Redundant points can also occur where the ends of the ring meet.
	for len(points) > 2 {
		last := len(points) - 1
		switch {
		case points[last] == points[0] || isRedundant(points[last-1], points[last], points[0]):
			points = points[:last]
		case isRedundant(points[last], points[0], points[1]):
			points = points[1:]
		default:
			return append(points, points[0])
		}
	}
	return nil
}

// appendCorner appends p, and removes the earlier points that it makes redundant.
func appendCorner(points []plane.Point, p plane.Point) []plane.Point {
	for n := len(points); n > 0; n-- {
		if points[n-1] != p && (n == 1 || !isRedundant(points[n-2], points[n-1], p)) {
			break
		}
		points = points[:n-1]
	}
	return append(points, p)
}

// isRedundant reports whether b can be removed from the path a, b, c. That is the case if the path
// goes to b and straight back, or if all three points are on the same outer edge of the buffer.
func isRedundant(a, b, c plane.Point) bool {
	onVerticalEdge := a.X == b.X && b.X == c.X && (b.X == minCoordinate || b.X == maxCoordinate)
	onHorizontalEdge := a.Y == b.Y && b.Y == c.Y && (b.Y == minCoordinate || b.Y == maxCoordinate)
	return a == c || onVerticalEdge || onHorizontalEdge
}

// drawArc returns the points of an arc in tile coordinates. If a run of consecutive points is
// entirely beyond one side of the tile, drawArc projects only the first and the last point of that
// run.
func (s *sheet) drawArc(number int32) []plane.Point {
	if points, ok := s.arcs[number]; ok {
		return points
	}
	arc := s.coverage.Arc(number)
	var path path
	previous := arc.Points[0]
	previousSides := s.outsideSides(previous)
	commonSides := uint8(0) // a mask of the sides that every point since the last drawn one is beyond
	for i, p := range arc.Points[1:] {
		if arc.Zooms[i+1] > s.zoom {
			continue
		}
		sides := s.outsideSides(p)
		if commonSides&sides == 0 {
			path.lineTo(s.project(previous))
			commonSides = previousSides
		}
		commonSides &= sides
		previous, previousSides = p, sides
	}
	path.lineTo(s.project(previous))
	s.arcs[number] = path.points
	return path.points
}
