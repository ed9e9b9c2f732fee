package plane

import (
	"slices"
	"strconv"
)

// Line is a chain of points. An area's line is closed, its last point is its first, and it may cross itself or others: it surrounds what it goes
// round, be it once or more often. Several lines may belong to one area, which has the points that an odd number of them surround.
type Line struct {
	Points []Point
	Area   int32 // whose border this is, or NoArea
}

// NoArea marks a line that surrounds nothing.
const NoArea = -1

// Arrangement is what lines divide the plane into. No two edges cross, overlap, or are equal; two edges meet only at points of both.
type Arrangement struct {
	Points []Point // ascending, each once
	Edges  []Edge  // by From, then To
	Faces  []Face  // the first is the outer one, which has no end
}

// Edge is a straight border between two faces.
type Edge struct {
	From, To    int32   // points; From is less than To
	Left, Right int32   // faces, seen from From to To; the same, if the edge ends inside one
	Lines       []int32 // numbers of all lines that run along it, ascending; not to be changed
}

// Face is an open, connected part of the plane without edges.
type Face struct {
	Areas []int32 // that cover it, ascending; not to be changed
	Size  float64 // in square units; 0 for the outer one
}

// Arrange divides the plane by lines. Where they meet between points of the grid, they move by at most half a unit in x and in y, so that
// they meet on it. Lines without two different points are left out. The error is a *CrowdedError.
func Arrange(lines []Line) (*Arrangement, error) {
	for i, l := range lines {
		if l.Area != NoArea && len(l.Points) > 0 && l.Points[0] != l.Points[len(l.Points)-1] {
			panic("plane: an area's line is not closed: " + strconv.Itoa(i))
		}
	}
	segments, err := snapRound(segmentsOf(lines))
	if err != nil {
		return nil, err
	}
	a := buildEdges(segments)
	if err := newFaceFinder(a, lines).findFaces(); err != nil {
		return nil, err
	}
	for i := range a.Edges {
		e := &a.Edges[i]
		for k := range e.Lines {
			e.Lines[k] /= 2 // as in a segment
		}
		e.Lines = slices.Compact(e.Lines)
	}
	return a, nil
}

// CompareEdges returns -1 if e is below f, and 1 if it is above. A vertical line must cross both.
func (a *Arrangement) CompareEdges(e, f *Edge) int {
	if e.From > f.From {
		return -a.CompareEdges(f, e)
	}
	p := f.From
	if p == e.From {
		p = f.To
	}
	return -Orient(a.Points[e.From], a.Points[e.To], a.Points[p])
}

// buildEdges makes edges of segments that do not cross. Their Lines are those of the segments, each as often as it runs there.
func buildEdges(segments []segment) *Arrangement {
	edgeCount := 0
	endpoints := make([]uint64, 0, 2*len(segments))
	for i, s := range segments {
		if i == 0 || !s.sameEndpoints(segments[i-1]) {
			endpoints = append(endpoints, s.from.key(), s.to.key())
			edgeCount++
		}
	}
	slices.Sort(endpoints)
	endpoints = slices.Compact(endpoints)
	a := &Arrangement{Points: make([]Point, len(endpoints)), Edges: make([]Edge, 0, edgeCount)}
	for i, key := range endpoints {
		a.Points[i] = pointFromKey(key)
	}
	lines, from := make([]int32, len(segments)), int32(0)
	for i, s := range segments {
		lines[i] = s.line
		if i > 0 && s.sameEndpoints(segments[i-1]) {
			last := &a.Edges[len(a.Edges)-1]
			last.Lines = last.Lines[:len(last.Lines)+1]
			continue
		}
		for a.Points[from] != s.from {
			from++
		}
		to, _ := slices.BinarySearchFunc(a.Points, s.to, Point.Compare)
		a.Edges = append(a.Edges, Edge{From: from, To: int32(to), Lines: lines[i : i+1]})
	}
	return a
}
