package region

import (
	"math"

	"dongne/full/geo/plane"
)

// A lookupGrid finds the region that contains a point. It casts a ray from the point to the west,
// and returns the region on the east side of the first border that the ray hits. An edge includes
// its lower endpoint and excludes its upper one, so a point on a border is in exactly one region.
//
// Each cell holds a single region, a finer subgrid, or a list of walls, which are the parts of
// borders that a ray can hit within the cell. All arithmetic uses integers and is exact.
type lookupGrid struct {
	min           plane.Point // the southwest corner
	width, height uint32
	shift         uint // a cell is 1<<shift units wide and high
	columns       uint32
	cells         []uint32 // each is value<<2 | kind (see below); subgrids follow the top-level cells
	walls         [][]wall // one list per top-level row; adjacent rows may share a list
}

// The kinds of cells, and the meanings of their values.
const (
	cellRegion  = iota // the region + 1, or 0 for no region
	cellWalls          // the index of the cell's first wall; walls are sorted from east to west
	cellSubgrid        // the index of the subgrid's first cell
)

// A wall is the part of an edge that is within a cell. A cell's list ends with special walls whose
// edge is noEdge. These walls represent the cell's west side. They hold the regions along that
// side, and catch the rays that hit no edge within the cell.
type wall struct {
	low, count uint32 // covers low <= y < low+count, relative to the grid's corner
	edge       uint32 // the index of the edge's first point, or noEdge
	eastRegion int32
}

const (
	noEdge      = math.MaxUint32
	subgridBits = 2 // a subgrid has 4×4 cells
)

// locate returns the region that contains p, or None. The walls refer to edges by their index in
// points.
func (g *lookupGrid) locate(points []plane.Point, p plane.Point) int32 {
	dx, dy := uint32(p.X)-uint32(g.min.X), uint32(p.Y)-uint32(g.min.Y)
	if dx > g.width || dy > g.height {
		return None
	}
	walls, cell := g.walls[dy>>g.shift], g.cells[dy>>g.shift*g.columns+dx>>g.shift]
	for shift := g.shift; cell&3 == cellSubgrid; {
		shift -= subgridBits
		const mask = 1<<subgridBits - 1
		row, column := dy>>shift&mask, dx>>shift&mask
		cell = g.cells[cell>>2+row<<subgridBits+column]
	}
	if cell&3 == cellRegion {
		return int32(cell>>2) - 1
	}
	for i := cell >> 2; ; i++ {
		w := &walls[i]
		// If dy is below w.low, the unsigned difference wraps around and fails the test.
		if dy-w.low < w.count && (w.edge == noEdge || passesWestOf(points[w.edge], points[w.edge+1], p)) {
			return w.eastRegion
		}
	}
}

// passesWestOf reports whether the line through a and b passes west of p, or through it. The line
// must not be horizontal. The products fit in an int64.
func passesWestOf(a, b, p plane.Point) bool {
	dx, dy := int64(b.X)-int64(a.X), int64(b.Y)-int64(a.Y)
	left, right := (int64(p.Y)-int64(a.Y))*dx, (int64(p.X)-int64(a.X))*dy
	if dy < 0 {
		return left >= right
	}
	return left <= right
}
