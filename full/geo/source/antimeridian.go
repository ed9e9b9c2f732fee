package source

import (
	"slices"

	"dongne/full/geo/plane"
)

// Angles in grid units.
const (
	fullTurn     = 360 * plane.Unit
	halfTurn     = fullTurn / 2
	poleY        = plane.MaxY
	maxLongitude = 540 * plane.Unit // larger longitudes are invalid
)

// isWithinMap reports whether a ring's longitudes are between -180 and 180, and none of its edges
// crosses the antimeridian.
func isWithinMap(ring []position) bool {
	previous := ring[len(ring)-1]
	for _, s := range ring {
		if s.x < -halfTurn || s.x > halfTurn || crossesAntimeridian(previous, s) {
			return false
		}
		previous = s
	}
	return true
}

// crossesAntimeridian reports whether the shorter path from a to b crosses the antimeridian. An
// edge along a pole never does.
func crossesAntimeridian(a, b position) bool {
	isAlongPole := a.y == b.y && (a.y == poleY || a.y == -poleY)
	return (b.x-a.x > halfTurn || a.x-b.x > halfTurn) && !isAlongPole
}

// normalized returns the same location with a longitude between -180 and 180.
func (s position) normalized() position {
	if s.x < -halfTurn || s.x > halfTurn {
		s.x -= fullTurn * floorDiv(s.x+halfTurn, fullTurn)
	}
	return s
}

// unwrapLongitudes shifts an open ring's longitudes by multiples of 360°, so that every edge takes
// the shorter way around the globe. The resulting longitudes can be beyond ±180°. If the ring
// encircles a pole, unwrapLongitudes closes it along that pole.
func unwrapLongitudes(ring []position) []position {
	unwrapped := make([]position, 0, len(ring))
	x := ring[0].normalized().x
	for i, s := range ring {
		if i > 0 {
			x += longitudeDelta(ring[i-1], s)
		}
		unwrapped = append(unwrapped, position{x, s.y})
	}
	x += longitudeDelta(ring[len(ring)-1], ring[0])
	if x != unwrapped[0].x {
		return closeAlongPole(unwrapped, x-unwrapped[0].x)
	}
	return unwrapped
}

// closeAlongPole closes an unwrapped ring that encircles a pole. Such a ring ends a full turn east
// or west of its start, and width is that signed distance. The result starts where the ring crosses
// the antimeridian, follows the ring once around, and returns along the pole.
func closeAlongPole(ring []position, width int64) []position {
	n, pole := len(ring), int64(poleY)
	if meanLatitude(ring) < 0 {
		pole = -poleY
	}
	// Think of the ring and the map as repeating every 360°. vertex(i) is vertex i of the repeated
	// ring, so i can exceed n. mapCopy(i) is the number of the copy of the map that contains that
	// vertex.
	vertex := func(i int) position { return position{ring[i%n].x + int64(i/n)*width, ring[i%n].y} }
	mapCopy := func(i int) int64 { return floorDiv(vertex(i).x+halfTurn, fullTurn) }
	first := 0
	for first < n && mapCopy(first) == mapCopy(first+1) {
		first++
	}
	seam := max(mapCopy(first), mapCopy(first+1))*fullTurn - halfTurn
	start := position{seam, crossingLatitude(vertex(first), vertex(first+1), seam)}
	closed := []position{start}
	for i := range n {
		closed = append(closed, vertex(first+1+i))
	}
	closed = append(closed,
		position{seam + width, start.y}, position{seam + width, pole}, position{seam, pole})
	return slices.Compact(closed)
}

// longitudeDelta returns the signed eastward distance from a to b along the shorter path.
func longitudeDelta(a, b position) int64 {
	step := b.x - a.x
	if crossesAntimeridian(a, b) {
		step -= fullTurn * floorDiv(step+halfTurn, fullTurn)
	}
	return step
}

// encirclesOnlyPole reports whether a ring circles a pole and stays within a kilometer of it. Such
// rings are left behind by tools that join the parts of a polygon across the antimeridian.
func encirclesOnlyPole(ring []position) bool {
	west, east := int64(maxLongitude), int64(-maxLongitude)
	for _, s := range ring {
		// A hundredth of a degree of latitude is about a kilometer.
		if max(s.y, -s.y) < poleY-plane.Unit/100 {
			return false
		}
		west, east = min(west, s.x), max(east, s.x)
	}
	return east-west > halfTurn
}

func meanLatitude(ring []position) int64 {
	sum := int64(0)
	for _, s := range ring {
		sum += s.y
	}
	return sum / int64(len(ring))
}

func floorDiv(a, b int64) int64 {
	if a < 0 {
		return (a+1)/b - 1
	}
	return a / b
}

// splitAtAntimeridian cuts an unwrapped ring into rings with longitudes between -180 and 180. A
// resulting ring might run back and forth along the antimeridian. The result is nil if the ring
// spans more than two full turns.
func splitAtAntimeridian(ring []position) (parts [][]position) {
	west, east := ring[0].x, ring[0].x
	for _, s := range ring {
		west, east = min(west, s.x), max(east, s.x)
	}
	if east-west > 2*fullTurn {
		return nil // a spiral
	}
	for k := floorDiv(west+halfTurn, fullTurn); k*fullTurn-halfTurn < east; k++ {
		part := clipAtMeridian(ring, k*fullTurn-halfTurn, 1) // keep the east
		part = clipAtMeridian(part, k*fullTurn+halfTurn, -1) // keep the west
		for i := range part {
			part[i].x -= k * fullTurn
		}
		parts = append(parts, part)
	}
	return parts
}

// clipAtMeridian returns the part of a ring east of a meridian if side is 1, or west of it if side
// is -1 (Sutherland and Hodgman, 1974).
func clipAtMeridian(ring []position, meridian int64, side int64) (kept []position) {
	for i, b := range ring {
		a := ring[(i+len(ring)-1)%len(ring)]
		bSide, aSide := (b.x-meridian)*side, (a.x-meridian)*side
		if bSide > 0 && aSide < 0 || bSide < 0 && aSide > 0 {
			kept = append(kept, position{meridian, crossingLatitude(a, b, meridian)})
		}
		if bSide >= 0 {
			kept = append(kept, b)
		}
	}
	return kept
}

// crossingLatitude returns the latitude at which edge ab crosses a meridian. The result does not
// depend on the edge's direction.
func crossingLatitude(a, b position, meridian int64) int64 {
	if a.x > b.x {
		a, b = b, a
	}
	return a.y + roundToUnits(float64(b.y-a.y)*(float64(meridian-a.x)/float64(b.x-a.x)))
}
