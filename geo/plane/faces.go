package plane

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// faces finds the faces of an arrangement from west to east.
type faces struct {
	*Arrangement
	lines  []Line
	around *stars
	next   []half   // along the border of the face to the left of a half
	left   []int32  // of each half the face to its left, or -1
	sizes  []uint64 // of each face twice what it covers, modulo 1<<64
	tree   *tree    // of the edges, if there is more than one component
	near   []int32  // a buffer

	within   []*rings          // of each face
	known    map[string]*rings // by the bytes of turns
	covering int               // how many turns are in them
	turns    []turn            // buffers
	key      []byte
}

// rings are the lines of areas that go round a face, by their numbers.
type rings struct {
	turns []turn
	areas []int32 // that an odd number of them belong to, ascending
}

// turn is how often a line goes round, counter-clockwise.
type turn struct{ line, times int32 }

func newFaces(a *Arrangement, lines []Line) *faces {
	f := &faces{Arrangement: a, lines: lines, around: a.stars(func(*Edge) bool { return true }), known: map[string]*rings{}}
	f.around.turn(a)
	f.next, f.left = make([]half, 2*len(a.Edges)), slices.Repeat([]int32{-1}, 2*len(a.Edges))
	for p := range a.Points {
		star := f.around.at(int32(p))
		before := star[len(star)-1]
		for _, h := range star {
			f.next[h.back()] = before
			before = h
		}
	}
	return f
}

// find goes around every border that is new at a point, from the topmost edge down. If even the face above that one is new, this is the
// westmost point of a component, which lies in the face to the west of it. Every other new face lies below an edge whose other side is known.
func (f *faces) find() error {
	f.add(&rings{})
	most := meetingsMax(len(f.Edges))
	for p := range f.Points {
		star := f.around.at(int32(p))
		for i := len(star) - 1; i >= 0; i-- {
			h := star[i]
			switch {
			case f.left[h] >= 0:
			case i == len(star)-1:
				f.surround(h, f.west(int32(p)))
			default:
				above := star[i+1]
				f.surround(h, f.add(f.across(above)))
				if f.covering > most {
					return &CrowdedError{f.Edges[above/2].Lines[0] / 2, f.Points[p]}
				}
			}
		}
	}
	for i := range f.Edges {
		f.Edges[i].Left, f.Edges[i].Right = f.left[2*i], f.left[2*i+1]
	}
	for i := range f.Faces[1:] {
		f.Faces[i+1].Size = float64(f.sizes[i+1]) / 2
	}
	return nil
}

// add returns a new face.
func (f *faces) add(within *rings) int32 {
	f.Faces = append(f.Faces, Face{Areas: within.areas})
	f.within = append(f.within, within)
	f.sizes = append(f.sizes, 0)
	return int32(len(f.Faces) - 1)
}

// surround notes that a border belongs to a face.
func (f *faces) surround(h half, face int32) {
	for ; f.left[h] < 0; h = f.next[h] {
		f.left[h] = face
		p, q := f.Points[f.start(h)], f.Points[f.end(h)]
		f.sizes[face] += uint64(int64(p.X)*int64(q.Y) - int64(q.X)*int64(p.Y))
	}
}

// west returns the face in which a point lies whose edges all lead east: that above the next edge below.
func (f *faces) west(p int32) int32 {
	if p == 0 {
		return 0
	}
	if f.tree == nil {
		boxes := make([]Box, len(f.Edges))
		for i, e := range f.Edges {
			boxes[i] = Nowhere.Add(f.Points[e.From], f.Points[e.To])
		}
		f.tree = newTree(boxes)
	}
	at, best := f.Points[p], int32(-1)
	f.near = f.tree.find(f.near[:0], Box{Point{at.X, math.MinInt32}, at})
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

// across returns what goes round the face to the right of a half: what goes round that to its left, but that each line which runs along the half goes round
// it once less, and each that runs back once more.
func (f *faces) across(h half) *rings {
	f.turns = append(f.turns[:0], f.within[f.left[h]].turns...)
	for _, l := range f.Edges[h/2].Lines { // as in a segment
		t := turn{l / 2, 1}
		if f.lines[t.line].Area == NoArea {
			continue
		}
		if l&1 == int32(h&1) {
			t.times = -1
		}
		i, has := slices.BinarySearchFunc(f.turns, t, func(a, b turn) int { return cmp.Compare(a.line, b.line) })
		if !has {
			f.turns = slices.Insert(f.turns, i, t)
		} else if f.turns[i].times += t.times; f.turns[i].times == 0 {
			f.turns = slices.Delete(f.turns, i, i+1)
		}
	}
	f.key = f.key[:0]
	for _, t := range f.turns {
		f.key = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(f.key, uint32(t.line)), uint32(t.times))
	}
	same, has := f.known[string(f.key)]
	if !has {
		same = &rings{slices.Clone(f.turns), f.areas()}
		f.covering += len(same.turns)
		f.known[string(f.key)] = same
	}
	return same
}

// areas returns those to which an odd number of the lines in turns belong.
func (f *faces) areas() (areas []int32) {
	for _, t := range f.turns {
		area := f.lines[t.line].Area
		if i, has := slices.BinarySearch(areas, area); has {
			areas = slices.Delete(areas, i, i+1)
		} else {
			areas = slices.Insert(areas, i, area)
		}
	}
	return areas
}
