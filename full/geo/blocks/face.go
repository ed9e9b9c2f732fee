package blocks

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
)

// none is the index that means "no region", "no plot" or "no bridge".
const none = -1

// A borderSegment is a straight part of a border, with the labels of the areas on its two sides.
type borderSegment struct {
	ends        [2]plane.Point
	left, right int32
}

// labelFaces returns, for each face of the arrangement, the label of the area that contains the
// face. The arrangement's list of lines must start with the given borders, and those borders must
// enclose all land.
func labelFaces(a *plane.Arrangement, borders []borderSegment) []int32 {
	groups, labels := newDisjointSets(len(a.Faces)), slices.Repeat([]int32{none}, len(a.Faces))
	// Two faces are in the same area if the line between them is not a border.
	for _, e := range a.Edges {
		if int(e.Lines[0]) >= len(borders) {
			groups.union(e.Left, e.Right)
		}
	}
	// Snapping to the grid can move several borders onto the same edge, and the labels of such an
	// edge are unreliable. Apply those labels first, so that the labels of the other edges
	// overwrite them.
	for _, overlapping := range []bool{true, false} {
		for _, e := range a.Edges {
			isBorder := int(e.Lines[0]) < len(borders)
			hasSecondBorder := len(e.Lines) > 1 && int(e.Lines[1]) < len(borders)
			if !isBorder || hasSecondBorder != overlapping {
				continue
			}
			border := &borders[e.Lines[0]]
			left, right := border.left, border.right
			from, to := a.Points[e.From], a.Points[e.To]
			if dotProduct(border.ends[0], border.ends[1], from, to) < 0 { // opposite directions
				left, right = right, left
			}
			labels[groups.root(e.Left)], labels[groups.root(e.Right)] = left, right
		}
	}
	for i := range labels {
		labels[i] = labels[groups.root(int32(i))]
	}
	return labels
}

// dotProduct returns the dot product of the vectors ab and cd. It is negative if they point in
// opposite directions.
func dotProduct(a, b, c, d plane.Point) float64 {
	return (float64(b.X)-float64(a.X))*(float64(d.X)-float64(c.X)) +
		(float64(b.Y)-float64(a.Y))*(float64(d.Y)-float64(c.Y))
}

// disjointSets is a union-find structure. It holds each element's parent, and a root is its own
// parent.
type disjointSets []int32

func newDisjointSets(n int) disjointSets {
	s := make(disjointSets, n)
	for i := range s {
		s[i] = int32(i)
	}
	return s
}

func (s disjointSets) root(i int32) int32 {
	for s[i] != i {
		s[i] = s[s[i]]
		i = s[i]
	}
	return i
}

// union merges the sets of a and b. The root of a remains the root.
func (s disjointSets) union(a, b int32) { s[s.root(b)] = s.root(a) }

// facesAt returns the face that contains each building. A building on an edge belongs to the face
// east of the edge, or north of it if the edge is horizontal. The function sweeps a vertical line
// from west to east.
func facesAt(a *plane.Arrangement, buildings []source.Building) []int32 {
	s := sweep{Arrangement: a}
	for i := range a.Edges {
		if e := &a.Edges[i]; a.Points[e.From].X < a.Points[e.To].X {
			s.starts = append(s.starts, e)
		}
	}
	s.ends = slices.Clone(s.starts)
	slices.SortFunc(s.ends, func(e, f *plane.Edge) int { return cmp.Compare(e.To, f.To) })
	order := make([]int, len(buildings))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Compare(buildings[i].X, buildings[j].X) })
	faces := make([]int32, len(buildings))
	for _, i := range order {
		faces[i] = s.advanceTo(buildings[i].Point)
	}
	return faces
}

// A sweep tracks the edges that a vertical line crosses as it moves east.
type sweep struct {
	*plane.Arrangement
	starts, ends []*plane.Edge // the edges that have not started or not ended yet, from west to east
	crossed      []*plane.Edge // sorted from south to north
}

// advanceTo moves the line to p, and returns the face that contains p. p must not be west of the
// previous point.
func (s *sweep) advanceTo(p plane.Point) int32 {
	for len(s.ends) > 0 {
		end, start := s.Points[s.ends[0].To].X, int32(math.MaxInt32)
		if len(s.starts) > 0 {
			start = s.Points[s.starts[0].From].X
		}
		if min(start, end) > p.X {
			break
		}
		if end <= start {
			at, _ := slices.BinarySearchFunc(s.crossed, s.ends[0], s.CompareEdges)
			s.crossed, s.ends = slices.Delete(s.crossed, at, at+1), s.ends[1:]
		} else {
			at, _ := slices.BinarySearchFunc(s.crossed, s.starts[0], s.CompareEdges)
			s.crossed, s.starts = slices.Insert(s.crossed, at, s.starts[0]), s.starts[1:]
		}
	}
	above := sort.Search(len(s.crossed), func(i int) bool {
		from, to := s.Points[s.crossed[i].From], s.Points[s.crossed[i].To]
		side := plane.Orient(from, to, p)
		// If an edge rises to the east, the face below the edge is also the face east of it. A
		// point exactly on such an edge therefore counts as below.
		return side < 0 || side == 0 && to.Y > from.Y
	})
	if above == 0 {
		return 0 // the unbounded face
	}
	return s.crossed[above-1].Left
}
