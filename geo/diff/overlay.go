package diff

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
	"dongne/geo/region"
)

// piece is the land that belongs to one region of the finest layer before, and to one after; either may be region.None.
type piece struct {
	before, after int32
	metres2       float64
}

func (p piece) compare(q piece) int {
	return cmp.Or(cmp.Compare(p.before, q.before), cmp.Compare(p.after, q.after))
}

// overlay returns the pieces, ascending. Only regions that are not where they were have to be laid over each other.
func overlay(a, b *region.Coverage) []piece {
	befores, afters := a.Layers()[0].Regions, b.Layers()[0].Regions
	var pieces []piece
	var lines []plane.Line
	stays := make([]bool, len(afters))
	for i, r := range befores {
		j, facts := b.Layers()[0].Find(r.ID), a.Facts(0, int32(i))
		if j == region.None || !same(facts, b.Facts(0, j)) {
			lines = appendRings(lines, a, int32(i), int32(i))
			continue
		}
		stays[j] = true
		if facts.Area > 0 { // it has land
			pieces = append(pieces, piece{int32(i), j, facts.Area})
		}
	}
	for j := range afters {
		if !stays[j] {
			lines = appendRings(lines, b, int32(j), int32(len(befores)+j))
		}
	}
	pieces = append(pieces, cross(lines, int32(len(befores)))...)
	slices.SortFunc(pieces, piece.compare)
	measure(pieces, a, b)
	return pieces
}

// same says whether two shapes are the same, but for what comes from the order in which numbers were added.
func same(a, b *region.Facts) bool {
	return a.Box == b.Box && math.Abs(a.Area-b.Area) <= 1e-9*a.Area && math.Abs(float64(a.Centroid.X)-float64(b.Centroid.X)) <= 1 &&
		math.Abs(float64(a.Centroid.Y)-float64(b.Centroid.Y)) <= 1
}

// appendRings appends a region's rings.
func appendRings(lines []plane.Line, c *region.Coverage, number, area int32) []plane.Line {
	for _, ring := range c.Rings(0, number, region.ZoomMax) {
		lines = append(lines, plane.Line{Points: ring, Area: area})
	}
	return lines
}

// cross returns who has the land before and after, in square units. The areas of lines are regions before, and from first on those after.
func cross(lines []plane.Line, first int32) (pieces []piece) {
	a, err := plane.Arrange(lines)
	if err != nil { // the borders have so little in common that nothing counts as kept
		return apart(lines, first)
	}
	sizes := map[[2]int32]float64{}
	for _, f := range a.Faces {
		key := [2]int32{region.None, region.None}
		for _, area := range f.Areas {
			if area < first {
				key[0] = area
			} else {
				key[1] = area - first
			}
		}
		sizes[key] += f.Size
	}
	delete(sizes, [2]int32{region.None, region.None})
	for key, size := range sizes {
		pieces = append(pieces, piece{key[0], key[1], size})
	}
	return pieces
}

// apart returns pieces for regions that have no land in common.
func apart(lines []plane.Line, first int32) (pieces []piece) {
	for i, l := range lines {
		switch {
		case i > 0 && l.Area == lines[i-1].Area:
		case l.Area < first:
			pieces = append(pieces, piece{l.Area, region.None, 1})
		default:
			pieces = append(pieces, piece{region.None, l.Area - first, 1})
		}
	}
	return pieces
}

// measure turns the pieces' sizes, in any unit, into square metres: each is a share of its region before, or after if there was none.
func measure(pieces []piece, a, b *region.Coverage) {
	before, after := make([]float64, len(a.Layers()[0].Regions)), make([]float64, len(b.Layers()[0].Regions))
	for _, p := range pieces {
		if p.before != region.None {
			before[p.before] += p.metres2
		}
		if p.after != region.None {
			after[p.after] += p.metres2
		}
	}
	for i := range pieces {
		if p := &pieces[i]; p.before != region.None {
			p.metres2 *= a.Facts(0, p.before).Area / before[p.before]
		} else {
			p.metres2 *= b.Facts(0, p.after).Area / after[p.after]
		}
	}
}
