package source

import (
	"dongne/full/geo/plane"
)

// ringDefects counts the vertices that were removed from a ring.
type ringDefects struct {
	duplicates, spikes       int
	lastDuplicate, lastSpike plane.Point
}

// repairRing repairs and closes a ring. It returns several rings if the ring crosses the
// antimeridian, and nil if nothing is left.
func (r *reader) repairRing(f *feature, positions []position) (rings [][]plane.Point) {
	n := len(positions)
	if n == 0 {
		return nil
	}
	location := positions[0].point()
	end := positions[n-1].point()
	if n > 1 && positions[0] == positions[n-1] {
		positions = positions[:n-1]
	} else if n > 2 {
		r.addFinding(f, "unclosed-ring", &end, Message("closed-ring"))
	}
	if len(positions) < 3 {
		r.addFinding(f, "short-ring", &location, Message("removed-short-ring"))
		return nil
	}
	parts := [][]position{positions}
	if !isWithinMap(positions) {
		parts = splitAtAntimeridian(unwrapLongitudes(positions))
		if parts == nil {
			r.addFinding(f, "antimeridian", &location, Message("removed-spiral"))
			return nil
		}
	}
	var defects ringDefects
	for _, part := range parts {
		if points := cleanRing(part, &defects); points != nil {
			rings = append(rings, points)
		}
	}
	// If splitting left nothing, a long edge might really span the globe instead of crossing the
	// antimeridian, as in a box from -180 to 180. Try again with the original ring.
	if rings == nil && !isWithinMap(positions) {
		if points := cleanRing(positions, new(ringDefects)); points != nil {
			return [][]plane.Point{points}
		}
	}
	if defects.duplicates > 0 {
		r.addFinding(f, "duplicate-vertex", &defects.lastDuplicate,
			Message("removed-repeated-points", defects.duplicates))
	}
	switch {
	case rings == nil:
		r.addFinding(f, "zero-area", &location, Message("removed-empty-ring", len(positions)))
	case len(parts) > 1:
		r.addFinding(f, "antimeridian", &rings[0][0], Message("split-at-antimeridian"))
	case defects.spikes > 0:
		r.addFinding(f, "spike", &defects.lastSpike, Message("removed-spikes", defects.spikes))
	}
	return rings
}

func (s position) point() plane.Point {
	return plane.Point{X: int32(max(-halfTurn, min(s.x, halfTurn))), Y: int32(max(-poleY, min(s.y, poleY)))}
}

// cleanRing removes repeated vertices and spikes from an open ring, counts them in defects, and
// closes the ring. A spike is a path that goes out and returns along the same line. cleanRing
// returns nil if fewer than three vertices are left.
func cleanRing(ring []position, defects *ringDefects) []plane.Point {
	kept := make([]plane.Point, 0, len(ring)+1)
	for n := len(ring); n > 1 && ring[n-1] == ring[0]; n = len(ring) {
		defects.duplicates++
		defects.lastDuplicate = ring[0].point()
		ring = ring[:n-1]
	}
	var previous plane.Point
	for i, s := range ring {
		p := s.point()
		if p == previous && i > 0 {
			defects.duplicates++
			defects.lastDuplicate = p
			continue
		}
		for n := len(kept); n > 0 && defects.dropVertex(kept[max(n-2, 0)], kept[n-1], p); n-- {
			kept = kept[:n-1]
		}
		kept = append(kept, p)
		previous = p
	}
	// A spike may also span the end and the start of the ring, so trim both.
	first := 0
	for n := len(kept); n-first > 2; n = len(kept) {
		if defects.dropVertex(kept[n-2], kept[n-1], kept[first]) {
			kept = kept[:n-1]
		} else if defects.dropVertex(kept[n-1], kept[first], kept[first+1]) {
			first++
		} else {
			return append(kept[first:], kept[first])
		}
	}
	return nil
}

// dropVertex reports whether b should be removed from the path a, b, c, because it equals c or is
// the tip of a spike. It counts the spike.
func (f *ringDefects) dropVertex(a, b, c plane.Point) bool {
	if b == c {
		return true
	}
	reversesX := (b.X > a.X) != (c.X > b.X) && b.X != a.X && c.X != b.X
	reversesY := (b.Y > a.Y) != (c.Y > b.Y) && b.Y != a.Y && c.Y != b.Y
	reverses := reversesX || reversesY
	if !reverses || plane.Orient(a, b, c) != 0 {
		return false
	}
	f.spikes++
	f.lastSpike = b
	return true
}

// isCounterclockwise reports whether a ring from cleanRing runs counterclockwise. It tests whether
// the ring turns left at its westernmost vertex, which is always convex.
func isCounterclockwise(ring []plane.Point) bool {
	n, smallest := len(ring)-1, 0
	for i := range n {
		if ring[i].Less(ring[smallest]) {
			smallest = i
		}
	}
	return plane.Orient(ring[(smallest+n-1)%n], ring[smallest], ring[(smallest+1)%n]) > 0
}
