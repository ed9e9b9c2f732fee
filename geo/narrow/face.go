package narrow

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"dongne/geo/plane"
	"dongne/geo/source"
)

// none is the number of no region, plot or bridge.
const none = -1

// borderSegment is a straight piece of a border whose sides are known.
type borderSegment struct {
	ends        [2]plane.Point
	left, right int32
}

// labelFaces returns on which side of the fences each face lies. They are the first lines of the arrangement, and surround all land.
func labelFaces(a *plane.Arrangement, borders []borderSegment) []int32 {
	groups, labels := newDisjointSets(len(a.Faces)), slices.Repeat([]int32{none}, len(a.Faces))
	for _, e := range a.Edges {
		if int(e.Lines[0]) >= len(borders) {
			groups.union(e.Left, e.Right)
		}
	}
	for _, overlapping := range []bool{true, false} { // where fences came to lie on one another, others know better
		for _, e := range a.Edges {
			if int(e.Lines[0]) >= len(borders) || overlapping != (len(e.Lines) > 1 && int(e.Lines[1]) < len(borders)) {
				continue
			}
			f := &borders[e.Lines[0]]
			left, right := f.left, f.right
			if from, to := a.Points[e.From], a.Points[e.To]; dotProduct(f.ends[0], f.ends[1], from, to) < 0 {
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

// dotProduct is positive if the way from a to b leads in the direction from c to d, negative if it leads back.
func dotProduct(a, b, c, d plane.Point) float64 {
	return (float64(b.X)-float64(a.X))*(float64(d.X)-float64(c.X)) + (float64(b.Y)-float64(a.Y))*(float64(d.Y)-float64(c.Y))
}

// disjointSets are numbers that belong together. Each leads to another one of its set, up to the root.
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

// union makes a's root that of b, too.
func (s disjointSets) union(a, b int32) { s[s.root(b)] = s.root(a) }

// facesAt returns the face that has each building; on a border, the one to its right, or above it. A line sweeps from west to east, and knows the
// edges that it crosses.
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

type sweep struct {
	*plane.Arrangement
	starts, ends []*plane.Edge // still to come, from west to east
	crossed      []*plane.Edge // from south to north
}

// advanceTo returns the one that has a point which is not to the west of the last one.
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
		return side < 0 || side == 0 && to.Y > from.Y // it rises, so that its lower side is to the right
	})
	if above == 0 {
		return 0
	}
	return s.crossed[above-1].Left
}
