package plane

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// A faceFinder finds the faces of an arrangement, sweeping from west to east.
type faceFinder struct {
	*Arrangement
	lines        []Line
	adjacency    *adjacencyList
	next         []halfEdge // the next half-edge around the face on a half-edge's left
	left         []int32    // the face on each half-edge's left, or -1 if not known yet
	doubledAreas []uint64   // twice each face's area, modulo 1<<64
	tree         *rtree     // an index of the edges, built only if they are not all connected
	near         []int32    // a reusable buffer for searches in the tree

	enclosures   []*enclosure          // one per face
	interned     map[string]*enclosure // lets faces share equal enclosures; keyed by the encoded windings
	windingCount int                   // the total length of the interned windings
	windings     []winding             // reusable buffer for enclosureAcross
	key          []byte                // reusable buffer for building a key of the map above
}

// An enclosure lists the lines that wind around a face, sorted by line index.
type enclosure struct {
	windings []winding
	areas    []int32 // the sorted areas with an odd number of lines in windings
}

// A winding records how many times a line winds counterclockwise around a face.
type winding struct{ line, count int32 }

func newFaceFinder(a *Arrangement, lines []Line) *faceFinder {
	f := &faceFinder{
		Arrangement: a,
		lines:       lines,
		adjacency:   a.buildAdjacency(func(*Edge) bool { return true }),
		interned:    map[string]*enclosure{},
	}
	f.adjacency.sortByAngle(a)
	f.next, f.left = make([]halfEdge, 2*len(a.Edges)), slices.Repeat([]int32{-1}, 2*len(a.Edges))
	for p := range a.Points {
		outgoing := f.adjacency.outgoing(int32(p))
		previous := outgoing[len(outgoing)-1]
		for _, h := range outgoing {
			f.next[h.twin()] = previous
			previous = h
		}
	}
	return f
}

// findFaces assigns a face to each side of every edge. At each point, from west to east, it visits
// the outgoing half-edges from top to bottom. If a half-edge has no face yet, findFaces traces the
// boundary that it is part of.
//
// If the topmost half-edge has no face, the point is the westernmost point of a connected group of
// edges. That boundary is the group's outside, and belongs to the face that surrounds the group.
// Any other new boundary encloses a new face, just below an edge whose upper face is already known.
func (f *faceFinder) findFaces() error {
	f.addFace(&enclosure{})
	limit := maxIntersections(len(f.Edges))
	for p := range f.Points {
		outgoing := f.adjacency.outgoing(int32(p))
		for i := len(outgoing) - 1; i >= 0; i-- {
			h := outgoing[i]
			switch {
			case f.left[h] >= 0: // already assigned
			case i == len(outgoing)-1:
				f.assignBoundary(h, f.containingFace(int32(p)))
			default:
				above := outgoing[i+1]
				f.assignBoundary(h, f.addFace(f.enclosureAcross(above)))
				if f.windingCount > limit {
					return &CrowdedError{Line: f.Edges[above/2].Lines[0] / 2, At: f.Points[p]}
				}
			}
		}
	}
	for i := range f.Edges {
		f.Edges[i].Left, f.Edges[i].Right = f.left[2*i], f.left[2*i+1]
	}
	for i := range f.Faces[1:] {
		f.Faces[i+1].Size = float64(f.doubledAreas[i+1]) / 2
	}
	return nil
}

// addFace adds a face and returns its index.
func (f *faceFinder) addFace(enclosed *enclosure) int32 {
	f.Faces = append(f.Faces, Face{Areas: enclosed.areas})
	f.enclosures = append(f.enclosures, enclosed)
	f.doubledAreas = append(f.doubledAreas, 0)
	return int32(len(f.Faces) - 1)
}

// assignBoundary assigns the cycle of half-edges that contains h to a face, and adds the cycle's
// signed area to the face's area.
func (f *faceFinder) assignBoundary(h halfEdge, face int32) {
	for ; f.left[h] < 0; h = f.next[h] {
		f.left[h] = face
		p, q := f.Points[f.start(h)], f.Points[f.end(h)]
		f.doubledAreas[face] += uint64(int64(p.X)*int64(q.Y) - int64(q.X)*int64(p.Y))
	}
}

// containingFace returns the face that contains point p, whose edges must all lead east. That is
// the face above the nearest edge below p.
func (f *faceFinder) containingFace(p int32) int32 {
	if p == 0 {
		return 0
	}
	if f.tree == nil {
		boxes := make([]Box, len(f.Edges))
		for i, e := range f.Edges {
			boxes[i] = EmptyBox.Add(f.Points[e.From], f.Points[e.To])
		}
		f.tree = newRTree(boxes)
	}
	at, best := f.Points[p], int32(-1)
	f.near = f.tree.appendIntersecting(f.near[:0], Box{Point{at.X, math.MinInt32}, at})
	for _, i := range f.near {
		e := &f.Edges[i]
		from, to := f.Points[e.From], f.Points[e.To]
		if from.X < at.X && Orient(from, to, at) > 0 && (best < 0 || f.CompareEdges(e, &f.Edges[best]) > 0) {
			best = i
		}
	}
	if best < 0 {
		return 0
	}
	return f.left[2*best]
}

// enclosureAcross derives the enclosure of the face on the right of h from the face on its left.
// The winding number decreases by one for each line that runs along h, and increases by one for
// each line that runs against it.
func (f *faceFinder) enclosureAcross(h halfEdge) *enclosure {
	f.windings = append(f.windings[:0], f.enclosures[f.left[h]].windings...)
	for _, l := range f.Edges[h/2].Lines { // l is 2 × the line's index, plus 1 if it opposes the edge
		change := winding{line: l / 2, count: 1}
		if f.lines[change.line].Area == NoArea {
			continue
		}
		if l&1 == int32(h&1) {
			change.count = -1
		}
		i, found := slices.BinarySearchFunc(f.windings, change, func(a, b winding) int {
			return cmp.Compare(a.line, b.line)
		})
		if !found {
			f.windings = slices.Insert(f.windings, i, change)
			continue
		}
		f.windings[i].count += change.count
		if f.windings[i].count == 0 {
			f.windings = slices.Delete(f.windings, i, i+1)
		}
	}
	f.key = f.key[:0]
	for _, t := range f.windings {
		f.key = binary.LittleEndian.AppendUint32(f.key, uint32(t.line))
		f.key = binary.LittleEndian.AppendUint32(f.key, uint32(t.count))
	}
	shared, found := f.interned[string(f.key)]
	if !found {
		shared = &enclosure{slices.Clone(f.windings), f.oddAreas()}
		f.windingCount += len(shared.windings)
		f.interned[string(f.key)] = shared
	}
	return shared
}

// oddAreas returns the sorted areas that have an odd number of lines in f.windings.
func (f *faceFinder) oddAreas() (areas []int32) {
	for _, t := range f.windings {
		area := f.lines[t.line].Area
		if i, found := slices.BinarySearch(areas, area); found {
			areas = slices.Delete(areas, i, i+1)
		} else {
			areas = slices.Insert(areas, i, area)
		}
	}
	return areas
}
