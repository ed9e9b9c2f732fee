package source

import (
	"slices"

	"dongne/geo/plane"
)

// Longitudes, in units of the plane.
const (
	fullTurn     = 360 * plane.Unit
	halfTurn     = fullTurn / 2
	poleY        = plane.MaxY
	maxLongitude = 540 * plane.Unit // longitudes beyond it are none
)

// isWithinMap says whether a ring needs no unrolling: it stays on the plane, and none of its edges goes the long way round.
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

// crossesAntimeridian says whether it is shorter from a to b across the antimeridian. Along a pole every way is short.
func crossesAntimeridian(a, b position) bool {
	return (b.x-a.x > halfTurn || a.x-b.x > halfTurn) && (a.y != b.y || a.y != poleY && a.y != -poleY)
}

// normalized returns the same place on the plane.
func (s position) normalized() position {
	if s.x < -halfTurn || s.x > halfTurn {
		s.x -= fullTurn * floorDiv(s.x+halfTurn, fullTurn)
	}
	return s
}

// unwrapLongitudes returns an open ring with every edge going the short way, whatever the longitudes are then. A ring round a pole is closed along it.
func unwrapLongitudes(ring []position) []position {
	unwrapped := make([]position, 0, len(ring))
	x := ring[0].normalized().x
	for i, s := range ring {
		if i > 0 {
			x += longitudeDelta(ring[i-1], s)
		}
		unwrapped = append(unwrapped, position{x, s.y})
	}
	if x += longitudeDelta(ring[len(ring)-1], ring[0]); x != unwrapped[0].x {
		return closeAlongPole(unwrapped, x-unwrapped[0].x)
	}
	return unwrapped
}

// closeAlongPole closes an unrolled ring that comes back so much farther east: from where it crosses the antimeridian to there, and back along the pole.
func closeAlongPole(ring []position, width int64) []position {
	n, pole := len(ring), int64(poleY)
	if meanLatitude(ring) < 0 {
		pole = -poleY
	}
	at := func(i int) position { return position{ring[i%n].x + int64(i/n)*width, ring[i%n].y} }
	mapCopy := func(i int) int64 { return floorDiv(at(i).x+halfTurn, fullTurn) }
	first := 0
	for first < n && mapCopy(first) == mapCopy(first+1) {
		first++
	}
	seam := max(mapCopy(first), mapCopy(first+1))*fullTurn - halfTurn
	start := position{seam, crossingLatitude(at(first), at(first+1), seam)}
	closed := []position{start}
	for i := range n {
		closed = append(closed, at(first+1+i))
	}
	return slices.Compact(append(closed, position{seam + width, start.y}, position{seam + width, pole}, position{seam, pole}))
}

// longitudeDelta returns how far it is from a to b, eastwards.
func longitudeDelta(a, b position) int64 {
	step := b.x - a.x
	if crossesAntimeridian(a, b) {
		step -= fullTurn * floorDiv(step+halfTurn, fullTurn)
	}
	return step
}

// encirclesOnlyPole says whether a ring goes round a pole within a kilometre. Tools that sew land together across the antimeridian leave such ones.
func encirclesOnlyPole(ring []position) bool {
	west, east := int64(maxLongitude), int64(-maxLongitude)
	for _, s := range ring {
		if max(s.y, -s.y) < poleY-plane.Unit/100 {
			return false
		}
		west, east = min(west, s.x), max(east, s.x)
	}
	return east-west > halfTurn
}

// meanLatitude returns the mean latitude.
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

// splitAtAntimeridian returns the parts of an unrolled ring on the plane. Each is a ring that may run along the antimeridian to and fro.
func splitAtAntimeridian(ring []position) (parts [][]position) {
	west, east := ring[0].x, ring[0].x
	for _, s := range ring {
		west, east = min(west, s.x), max(east, s.x)
	}
	if east-west > 2*fullTurn {
		return nil // a spiral
	}
	for k := floorDiv(west+halfTurn, fullTurn); k*fullTurn-halfTurn < east; k++ {
		part := clipAtMeridian(clipAtMeridian(ring, k*fullTurn-halfTurn, 1), k*fullTurn+halfTurn, -1)
		for i := range part {
			part[i].x -= k * fullTurn
		}
		parts = append(parts, part)
	}
	return parts
}

// clipAtMeridian keeps what lies east of a meridian, with side 1, or west of it, with -1 (Sutherland and Hodgman, 1974).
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

// crossingLatitude returns the latitude at which an edge crosses a meridian, the same one in both directions.
func crossingLatitude(a, b position, meridian int64) int64 {
	if a.x > b.x {
		a, b = b, a
	}
	return a.y + roundToUnits(float64(b.y-a.y)*(float64(meridian-a.x)/float64(b.x-a.x)))
}
