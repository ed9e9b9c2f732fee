package plane

import (
	"slices"
	"strconv"
)

// A Line is a polyline, which can be part of the boundary of a numbered area. Such a line must be
// closed, and is allowed to cross itself and other lines.
//
// A line encloses a point if it winds around that point, that is, if the winding number is not
// zero. A point is in an area if an odd number of the area's lines enclose it. A second line inside
// the first is therefore a hole.
type Line struct {
	Points []Point
	Area   int32 // the area that the line bounds, or NoArea
}

// NoArea marks a line that does not bound an area.
const NoArea = -1

// An Arrangement is the subdivision of the plane by a set of lines into points, edges and faces.
// Edges meet only at their endpoints, and no two edges are equal.
type Arrangement struct {
	Points []Point // sorted and distinct
	Edges  []Edge  // sorted by From, then by To
	Faces  []Face  // Faces[0] is the unbounded outer face
}

// An Edge is a straight border between two faces.
type Edge struct {
	From, To    int32   // indexes of points; From is less than To
	Left, Right int32   // indexes of the faces, seen from From toward To; they can be equal
	Lines       []int32 // sorted indexes of the input lines along the edge; read-only
}

// A Face is a connected part of the plane between the edges.
type Face struct {
	Areas []int32 // the sorted areas that cover the face; read-only
	Size  float64 // in square units; 0 for the outer face
}

// Arrange computes the arrangement of lines. Intersections are rounded to the grid, which moves a
// line by at most half a unit in x and y. Lines without two distinct points are ignored. Arrange
// returns a *CrowdedError if the lines intersect too often.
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
			e.Lines[k] /= 2 // convert "2 × line index + direction bit" to the line index
		}
		e.Lines = slices.Compact(e.Lines)
	}
	return a, nil
}

// CompareEdges returns -1 if e is below f, and 1 if it is above. The edges must overlap in x, so
// that some vertical line crosses both.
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

// buildEdges creates an arrangement's points and edges from segments, which must be sorted and must
// not cross. Equal segments become one edge, whose Lines hold the line field of each segment.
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
			// Each edge's Lines is a subslice of the array "lines", so extending it by one adds
			// lines[i].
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
