package region

import (
	"math"

	"dongne/geo/plane"
)

// lookupGrid find the region of a point. It is the one to the right of the next border to the left of the point, on a line from there to the west. A
// border counts at the heights from its lower end up to its upper end, without that: so exactly one region has a point on a border.
//
// A grid of cells has, for each cell, its region, or the borders to which such a line first comes within the cell, or finer cells. All
// numbers are whole, and every comparison is exact.
type lookupGrid struct {
	min           plane.Point // the grid's corner
	width, height uint32
	shift         uint // a cell is 1<<shift units wide and high
	columns       uint32
	cells         []uint32 // value<<2, and what it is
	walls         [][]wall // of each row; rows next to each other may have the same ones
}

// What is in a cell.
const (
	cellRegion  = iota // +1; 0: none
	cellWalls          // the first of some of the row's, the easternmost first
	cellSubgrid        // the first of finer cells
)

// wall is a border within a cell, at some heights. The last ones of a cell have no edge: there a line gets to the cell's western end.
type wall struct {
	low, count uint32 // heights, from the grid's corner
	edge       uint32 // its first point, or noEdge
	eastRegion int32  // region
}

const (
	noEdge      = math.MaxUint32
	subgridBits = 2 // bits
)

func (g *lookupGrid) locate(points []plane.Point, p plane.Point) int32 {
	dx, dy := uint32(p.X)-uint32(g.min.X), uint32(p.Y)-uint32(g.min.Y)
	if dx > g.width || dy > g.height {
		return None
	}
	walls, cell := g.walls[dy>>g.shift], g.cells[dy>>g.shift*g.columns+dx>>g.shift]
	for shift := g.shift; cell&3 == cellSubgrid; {
		shift -= subgridBits
		cell = g.cells[cell>>2+dy>>shift&(1<<subgridBits-1)<<subgridBits+dx>>shift&(1<<subgridBits-1)]
	}
	if cell&3 == cellRegion {
		return int32(cell>>2) - 1
	}
	for i := cell >> 2; ; i++ {
		w := &walls[i]
		if dy-w.low < w.count && (w.edge == noEdge || passesWestOf(points[w.edge], points[w.edge+1], p)) {
			return w.eastRegion
		}
	}
}

// passesWestOf says whether the line through a and b, which is not level, lies to the left of p, or on it. The products are below 1<<63.
func passesWestOf(a, b, p plane.Point) bool {
	dx, dy := int64(b.X)-int64(a.X), int64(b.Y)-int64(a.Y)
	left, right := (int64(p.Y)-int64(a.Y))*dx, (int64(p.X)-int64(a.X))*dy
	if dy < 0 {
		return left >= right
	}
	return left <= right
}
