package plane

import (
	"cmp"
	"fmt"
	"slices"
)

// This file implements snap rounding (Hobby 1999; Guibas and Marimont 1998). A pixel is the unit
// square around a grid point, and is called hot if it contains an endpoint or an intersection. Each
// segment is replaced by a path through the centers of the hot pixels that it intersects.
// Afterward, no segments cross, and no segment passes through a point other than its endpoints.
// This guarantee requires exact arithmetic.

// A CrowdedError reports that lines intersect, or areas overlap, so often that the arrangement
// would be far larger than its input.
type CrowdedError struct {
	Line int32 // the line with the most intersections
	At   Point // one of the intersections
}

func (e *CrowdedError) Error() string {
	lon, lat := e.At.LonLat()
	return fmt.Sprintf("plane: line %d crosses itself or other lines too often, "+
		"for example at %.7f, %.7f", e.Line, lon, lat)
}

// maxIntersections returns the number of intersections that is allowed for a number of segments.
// For comparison, a border that was digitized separately for each of its two regions has about two
// intersections per segment.
func maxIntersections(segments int) int { return 1<<20 + 16*segments }

// maxPairsPerIntersection limits the work for segments that are close but do not cross. The number
// of segment pairs whose bounding boxes intersect must not exceed maxPairsPerIntersection ×
// maxIntersections.
const maxPairsPerIntersection = 64

// A cut is a hot pixel that a segment passes through between its endpoints.
type cut struct {
	segment int32
	at      Point
}

// A snapper finds the cuts of a set of distinct segments.
type snapper struct {
	segments  []segment
	tree      *rtree
	near      []int32 // a reusable buffer for searches in the tree
	cuts      []cut
	crossings []Point
}

// maybeCut records a cut if segment i passes through the pixel of p, and p is not an endpoint.
func (s *snapper) maybeCut(i int32, p Point) {
	if t := &s.segments[i]; p != t.from && p != t.to && t.intersectsPixel(p) {
		s.cuts = append(s.cuts, cut{i, p})
	}
}

// findCuts returns the cuts, sorted by segment and then by their position along it.
func (s *snapper) findCuts() ([]cut, error) {
	limit, pairs := maxIntersections(len(s.segments)), 0
	for _, i := range s.tree.order {
		s.cutAtNeighbors(i)
		pairs += len(s.near)
		if len(s.cuts) > limit || pairs/maxPairsPerIntersection > limit {
			return nil, s.crowdedError(i)
		}
	}
	slices.SortFunc(s.crossings, Point.Compare)
	for _, p := range slices.Compact(s.crossings) {
		s.near = s.tree.appendIntersecting(s.near[:0], Box{p, p})
		for _, i := range s.near {
			s.maybeCut(i, p)
		}
		if len(s.cuts) > 2*limit {
			return nil, s.crowdedError(s.near[0])
		}
	}
	slices.SortFunc(s.cuts, func(a, b cut) int {
		if a.segment != b.segment {
			return cmp.Compare(a.segment, b.segment)
		}
		if a.at.X == b.at.X && s.segments[a.segment].descends() {
			a, b = b, a
		}
		return a.at.Compare(b.at)
	})
	return slices.Compact(s.cuts), nil
}

// cutAtNeighbors cuts segment i at the endpoints of other segments, and where it crosses them.
func (s *snapper) cutAtNeighbors(i int32) {
	current := &s.segments[i]
	s.near = s.tree.appendIntersecting(s.near[:0], current.box())
	for _, j := range s.near {
		other := &s.segments[j]
		s.maybeCut(i, other.from)
		s.maybeCut(i, other.to)
		if i < j && current.crosses(other) {
			p := current.crossing(other)
			s.crossings = append(s.crossings, p)
			s.maybeCut(i, p)
			s.maybeCut(j, p)
		}
	}
}

// crowdedError returns an error for the line with the most cuts, or for the line of segment i if
// there are no cuts.
func (s *snapper) crowdedError(i int32) error {
	worst := &CrowdedError{Line: s.segments[i].line / 2, At: s.segments[i].from}
	cuts := map[int32]int{} // by line
	for _, c := range s.cuts {
		line := s.segments[c.segment].line / 2
		cuts[line]++
		if cuts[line] > cuts[worst.Line] {
			worst.Line, worst.At = line, c.at
		}
	}
	return worst
}

// segmentsOf returns the segments of lines, except those of length zero.
func segmentsOf(lines []Line) []segment {
	count := 0
	for _, l := range lines {
		count += len(l.Points)
	}
	all := make([]segment, 0, count)
	for i, l := range lines {
		for j := 1; j < len(l.Points); j++ {
			if l.Points[j-1] != l.Points[j] {
				all = append(all, newSegment(l.Points[j-1], l.Points[j], int32(2*i)))
			}
		}
	}
	return all
}

// snapRound splits segments at their cuts, and returns the sorted result. Duplicates are retained,
// and are adjacent.
func snapRound(segments []segment) ([]segment, error) {
	slices.SortFunc(segments, segment.compare)
	distinct := slices.CompactFunc(slices.Clone(segments), segment.sameEndpoints)
	boxes := make([]Box, len(distinct))
	for i := range distinct {
		boxes[i] = distinct[i].box()
	}
	cuts, err := (&snapper{segments: distinct, tree: newRTree(boxes)}).findCuts()
	if err != nil || len(cuts) == 0 {
		return segments, err
	}
	snapped := make([]segment, 0, len(segments)+len(cuts))
	number := int32(0) // the index of s in distinct
	for i, s := range segments {
		if i > 0 && !s.sameEndpoints(segments[i-1]) {
			for len(cuts) > 0 && cuts[0].segment == number {
				cuts = cuts[1:]
			}
			number++
		}
		from := s.from
		for j := 0; j < len(cuts) && cuts[j].segment == number; j++ {
			snapped = append(snapped, newSegment(from, cuts[j].at, s.line))
			from = cuts[j].at
		}
		snapped = append(snapped, newSegment(from, s.to, s.line))
	}
	slices.SortFunc(snapped, segment.compare)
	return snapped, nil
}
