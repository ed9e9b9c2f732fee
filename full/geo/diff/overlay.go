package diff

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// A piece is the land that belongs to one particular region in the old coverage, and to one
// particular region in the new coverage. Either can be region.None.
type piece struct {
	before, after int32
	squareMeters  float64
}

func (p piece) compare(q piece) int {
	return cmp.Or(cmp.Compare(p.before, q.before), cmp.Compare(p.after, q.after))
}

// overlay lays the finest layer of b over the finest layer of a, and returns the resulting pieces,
// sorted. To save time, it intersects only the regions whose shapes changed.
func overlay(a, b *region.Coverage) []piece {
	oldRegions, newRegions := a.Layers()[0].Regions, b.Layers()[0].Regions
	var pieces []piece
	var lines []plane.Line
	unchanged := make([]bool, len(newRegions))
	for i, r := range oldRegions {
		j, facts := b.Layers()[0].Find(r.ID), a.Measurements(0, int32(i))
		if j == region.None || !sameShape(facts, b.Measurements(0, j)) {
			lines = appendRings(lines, a, int32(i), int32(i))
			continue
		}
		unchanged[j] = true
		if facts.Area > 0 {
			pieces = append(pieces, piece{int32(i), j, facts.Area})
		}
	}
	for j := range newRegions {
		if !unchanged[j] {
			lines = appendRings(lines, b, int32(j), int32(len(oldRegions)+j))
		}
	}
	pieces = append(pieces, intersectRegions(lines, int32(len(oldRegions)))...)
	slices.SortFunc(pieces, piece.compare)
	scaleToSquareMeters(pieces, a, b)
	return pieces
}

// sameShape reports whether two shapes have equal measurements, apart from rounding errors.
func sameShape(a, b *region.Measurements) bool {
	return a.Box == b.Box && math.Abs(a.Area-b.Area) <= 1e-9*a.Area &&
		math.Abs(float64(a.Centroid.X)-float64(b.Centroid.X)) <= 1 &&
		math.Abs(float64(a.Centroid.Y)-float64(b.Centroid.Y)) <= 1
}

// appendRings appends the rings of the finest-layer region with the given number to lines. It sets
// each new line's Area to the given value, which identifies the region in the overlay.
func appendRings(lines []plane.Line, c *region.Coverage, number, area int32) []plane.Line {
	for _, ring := range c.Rings(0, number, region.MaxZoom) {
		lines = append(lines, plane.Line{Points: ring, Area: area})
	}
	return lines
}

// intersectRegions returns the pieces of an overlay, with their sizes in square units. A line's
// Area is either the number of an old region, or firstNew plus the number of a new region.
func intersectRegions(lines []plane.Line, firstNew int32) (pieces []piece) {
	a, err := plane.Arrange(lines)
	if err != nil { // the borders cross too often, so assume that nothing is shared
		return disjointPieces(lines, firstNew)
	}
	sizes := map[[2]int32]float64{}
	for _, f := range a.Faces {
		key := [2]int32{region.None, region.None}
		for _, area := range f.Areas {
			if area < firstNew {
				key[0] = area
			} else {
				key[1] = area - firstNew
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

// disjointPieces returns one piece per region, as if no old and new regions overlapped. Each has
// the size 1, which scaleToSquareMeters replaces with the region's area.
func disjointPieces(lines []plane.Line, firstNew int32) (pieces []piece) {
	for i, l := range lines {
		switch {
		case i > 0 && l.Area == lines[i-1].Area: // another ring of the same region
		case l.Area < firstNew:
			pieces = append(pieces, piece{l.Area, region.None, 1})
		default:
			pieces = append(pieces, piece{region.None, l.Area - firstNew, 1})
		}
	}
	return pieces
}

// scaleToSquareMeters converts the pieces' sizes from any unit to square meters. It divides each
// old region's area among its pieces in proportion to their sizes. If a piece has no old region,
// its size is computed in the same way from its new region's area.
func scaleToSquareMeters(pieces []piece, a, b *region.Coverage) {
	before, after := make([]float64, len(a.Layers()[0].Regions)), make([]float64, len(b.Layers()[0].Regions))
	for _, p := range pieces {
		if p.before != region.None {
			before[p.before] += p.squareMeters
		}
		if p.after != region.None {
			after[p.after] += p.squareMeters
		}
	}
	for i := range pieces {
		if p := &pieces[i]; p.before != region.None {
			p.squareMeters *= a.Measurements(0, p.before).Area / before[p.before]
		} else {
			p.squareMeters *= b.Measurements(0, p.after).Area / after[p.after]
		}
	}
}
