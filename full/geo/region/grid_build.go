package region

import (
	"cmp"
	"fmt"
	"slices"

	"dongne/full/geo/plane"
)

const (
	maxTopLevelCells = 1 << 18
	maxWallsPerCell  = 16 // a cell with more walls gets a subgrid, if the cell is large enough
	// Consecutive rows share one list of walls until it is this long, because large allocations
	// waste less memory.
	minWallsPerList = 1 << 14
	spanBufferSize  = 1 << 14

	// Long borders that run close together would need very many subgrids. The total number of
	// pieces, which are the parts of edges within single cells, is therefore limited. Real data has
	// one or two pieces per point.
	basePieceBudget     = 1 << 20
	pieceBudgetPerPoint = 8
)

// A gridBuilder builds a lookupGrid row by row, and each row from west to east.
type gridBuilder struct {
	*Coverage
	lookupGrid
	pieceBudget  int // the number of pieces that may still be added
	err          error
	pendingWalls []wall // the walls of the current row, and of the rows that share its list
	spanBuffer   []span // holds one row's results of spansAfterWalls; its capacity is fixed
}

// A block is a rectangle of cells: the top-level grid or a subgrid.
type block struct {
	x, y          uint32 // its southwest corner, relative to the grid's southwest corner
	columns, rows uint32
	shift         uint   // a cell is 1<<shift units wide and high
	first         uint32 // the index of its first cell
}

// A piece is a wall together with the index of its cell within a block.
type piece struct {
	cell uint32
	wall
}

// A span is the range low <= y < high on a vertical line, and the region in that range.
type span struct {
	low, high uint32
	region    int32
}

// buildGrid builds the lookup grid for c. It fails if the borders exceed the piece budget.
func buildGrid(c *Coverage) (lookupGrid, error) {
	box := c.box
	if len(c.points) == 0 {
		return lookupGrid{cells: []uint32{0}, walls: make([][]wall, 1), columns: 1}, nil
	}
	g := &gridBuilder{
		Coverage:    c,
		pieceBudget: basePieceBudget + pieceBudgetPerPoint*len(c.points),
		spanBuffer:  make([]span, 0, spanBufferSize),
	}
	g.min = box.Min
	g.width = uint32(box.Max.X) - uint32(box.Min.X)
	g.height = uint32(box.Max.Y) - uint32(box.Min.Y)
	// Choose the smallest cell size that needs at most maxCells cells.
	maxCells := uint64(min(maxTopLevelCells, 4*len(c.points)))
	for uint64(g.width>>g.shift+1)*uint64(g.height>>g.shift+1) > maxCells {
		g.shift++
	}
	g.columns = g.width>>g.shift + 1
	top := &block{columns: g.columns, rows: g.height>>g.shift + 1, shift: g.shift}
	g.cells, g.walls = make([]uint32, top.columns*top.rows), make([][]wall, top.rows)
	var pieces []piece
	first := 0 // the first row that has no list of walls yet
	for row, edges := range g.edgesByRow(top) {
		pieces = pieces[:0]
		low := uint32(row) << g.shift
		for _, edge := range edges {
			w := g.wallOf(edge, g.arcOf(edge))
			from, to := max(w.low, low), min(w.low+w.count, low+1<<g.shift)
			w.low, w.count = from, to-from
			pieces = g.appendPieces(pieces, top, w)
		}
		g.spanBuffer = g.spanBuffer[:0]
		g.fillRow(top, uint32(row), pieces, []span{{low, low + 1<<g.shift, None}})
		// Once enough walls are pending, copy them into one list, which is shared by all rows that
		// have no list yet.
		if len(g.pendingWalls) >= minWallsPerList || row == len(g.walls)-1 {
			for shared := slices.Clone(g.pendingWalls); first <= row; first++ {
				g.walls[first] = shared
			}
			g.pendingWalls = g.pendingWalls[:0]
		}
	}
	return g.lookupGrid, g.err
}

// arcOf returns the arc that contains an edge.
func (g *gridBuilder) arcOf(edge uint32) *packedArc {
	i, exact := slices.BinarySearchFunc(g.arcs, edge, func(a packedArc, edge uint32) int {
		return cmp.Compare(a.first, edge)
	})
	if !exact {
		i--
	}
	return &g.arcs[i]
}

// edgesByRow returns the edges that overlap each row of a block. An edge is identified by the index
// of its first point.
func (g *gridBuilder) edgesByRow(b *block) [][]uint32 {
	rows, counts := make([][]uint32, b.rows), make([]uint32, b.rows+1)
	forEachEdgeInRow := func(f func(row, edge uint32)) {
		for i := range g.Arcs() {
			a := &g.arcs[i]
			for e := a.first; e+1 < g.arcs[i+1].first; e++ {
				if w := g.wallOf(e, a); w.count > 0 {
					for row := w.low >> b.shift; row <= (w.low+w.count-1)>>b.shift; row++ {
						f(row, e)
					}
				}
			}
		}
	}
	// The first pass counts the edges, so that all rows can share one allocation.
	total := 0
	forEachEdgeInRow(func(row, _ uint32) { counts[row]++; total++ })
	storage := make([]uint32, total)
	for row := range rows {
		rows[row], storage = storage[:0:counts[row]], storage[counts[row]:]
	}
	forEachEdgeInRow(func(row, e uint32) { rows[row] = append(rows[row], e) })
	return rows
}

// wallOf returns the wall for the entire height of an edge of arc a.
func (g *gridBuilder) wallOf(edge uint32, a *packedArc) wall {
	from, to, east := g.points[edge], g.points[edge+1], a.right
	if from.Y > to.Y {
		from, to, east = to, from, a.left
	}
	return wall{
		low:        uint32(from.Y) - uint32(g.min.Y),
		count:      uint32(to.Y) - uint32(from.Y),
		edge:       edge,
		eastRegion: east,
	}
}

// edgeVector returns an edge's lower endpoint, relative to the grid's corner, and the offset to its
// upper endpoint.
func (g *gridBuilder) edgeVector(edge uint32) (x, y, dx, dy int64) {
	a, b := g.endpointsByY(edge)
	x, y = int64(a.X)-int64(g.min.X), int64(a.Y)-int64(g.min.Y)
	return x, y, int64(b.X) - int64(a.X), int64(b.Y) - int64(a.Y)
}

// appendPieces splits a wall at the cell boundaries of a block, and appends the pieces. The wall
// must be inside the block.
func (g *gridBuilder) appendPieces(pieces []piece, b *block, w wall) []piece {
	x, y, dx, dy := g.edgeVector(w.edge)
	for low, end := w.low, w.low+w.count; low < end; {
		row := (low - b.y) >> b.shift
		high := min(end, b.y+(row+1)<<b.shift)
		for low < high {
			// At y = low, a ray hits the wall if it starts at firstX or east of it.
			firstX := x + ceilDiv((int64(low)-y)*dx, dy)
			column := uint32(firstX-int64(b.x)) >> b.shift
			next := int64(high) // the y at which the wall enters another column
			westX := int64(b.x + column<<b.shift)
			eastX := westX + 1<<b.shift - 1
			if dx > 0 {
				next = y - ceilDiv(-(eastX-x)*dy, dx) + 1
			} else if dx < 0 {
				next = y + ceilDiv((x-westX+1)*dy, -dx)
			}
			until := uint32(min(next, int64(high)))
			pieces = append(pieces, piece{
				cell: row*b.columns + column,
				wall: wall{low, until - low, w.edge, w.eastRegion},
			})
			low = until
		}
	}
	return pieces
}

// ceilDiv returns a/b, rounded up. b must be positive.
func ceilDiv(a, b int64) int64 {
	if a > 0 {
		return (a + b - 1) / b
	}
	return a / b
}

// fillRow builds the cells of one row of a block. It takes the spans of the regions along the row's
// west side, and returns those along its east side.
func (g *gridBuilder) fillRow(b *block, row uint32, pieces []piece, spans []span) (east []span) {
	slices.SortFunc(pieces, func(p, q piece) int { return cmp.Compare(p.cell, q.cell) })
	for cell := row * b.columns; cell < (row+1)*b.columns; cell++ {
		n := 0
		for n < len(pieces) && pieces[n].cell == cell {
			n++
		}
		if n == 0 && len(spans) == 1 {
			g.cells[b.first+cell] = uint32(spans[0].region+1) << 2 // the kind is cellRegion, which is 0
			continue
		}
		spans = g.fillCell(b, cell, pieces[:n], spans)
		pieces = pieces[n:]
	}
	return spans
}

// fillSubgrid builds the subgrid b from the pieces of its parent cell. Like fillRow, it takes the
// regions along the west side and returns those along the east side.
func (g *gridBuilder) fillSubgrid(b *block, pieces []piece, west []span) (east []span) {
	var subPieces []piece
	for _, p := range pieces {
		subPieces = g.appendPieces(subPieces, b, p.wall)
	}
	slices.SortFunc(subPieces, func(p, q piece) int { return cmp.Compare(p.cell, q.cell) })
	for row := range b.rows {
		n := 0
		for n < len(subPieces) && subPieces[n].cell < (row+1)*b.columns {
			n++
		}
		rowWest := clipSpans(west, b.y+row<<b.shift, b.y+(row+1)<<b.shift)
		for _, s := range g.fillRow(b, row, subPieces[:n], rowWest) {
			east = appendSpan(east, s)
		}
		subPieces = subPieces[n:]
	}
	return east
}

// clipSpans returns the parts of spans between low and high.
func clipSpans(spans []span, low, high uint32) (part []span) {
	for _, s := range spans {
		if s.low < high && low < s.high {
			part = append(part, span{max(s.low, low), min(s.high, high), s.region})
		}
	}
	return part
}

// appendSpan appends s, or extends the last span if it has the same region.
func appendSpan(spans []span, s span) []span {
	if last := len(spans) - 1; last >= 0 && spans[last].region == s.region {
		spans[last].high = s.high
		return spans
	}
	return append(spans, s)
}

// fillCell builds one cell as a list of walls or as a subgrid, and returns the regions along its
// east side.
func (g *gridBuilder) fillCell(b *block, cell uint32, pieces []piece, west []span) (east []span) {
	x := b.x + (cell%b.columns)<<b.shift
	y := b.y + (cell/b.columns)<<b.shift
	g.pieceBudget -= len(pieces)
	if g.pieceBudget < 0 {
		if g.err == nil {
			lon, lat := plane.Point{X: g.min.X + int32(x), Y: g.min.Y + int32(y)}.LonLat()
			g.err = fmt.Errorf(
				"region: too many borders run close to each other, for example at %.7f, %.7f", lon, lat)
		}
		return west
	}
	if len(pieces) > maxWallsPerCell && b.shift >= subgridBits {
		subgrid := &block{
			x:       x,
			y:       y,
			columns: 1 << subgridBits,
			rows:    1 << subgridBits,
			shift:   b.shift - subgridBits,
			first:   uint32(len(g.cells)),
		}
		g.cells = append(g.cells, make([]uint32, subgrid.columns*subgrid.rows)...)
		g.cells[b.first+cell] = subgrid.first<<2 | cellSubgrid
		return g.fillSubgrid(subgrid, pieces, west)
	}
	g.sortEastToWest(pieces)
	first := len(g.pendingWalls)
	g.cells[b.first+cell] = uint32(first)<<2 | cellWalls
	for _, p := range pieces {
		g.pendingWalls = append(g.pendingWalls, p.wall)
	}
	for _, s := range west {
		g.pendingWalls = append(g.pendingWalls, wall{s.low, s.high - s.low, noEdge, s.region})
	}
	return g.spansAfterWalls(g.pendingWalls[first:], west[0].low, west[len(west)-1].high)
}

// spansAfterWalls returns the regions along a cell's east side, from y = low to y = high. At each
// y, the first wall that covers y determines the region, because walls are sorted from east to
// west.
func (g *gridBuilder) spansAfterWalls(walls []wall, low, high uint32) []span {
	spans := g.spanBuffer[len(g.spanBuffer):]
	for low < high {
		until := high
		for _, w := range walls {
			// This tests whether w covers y = low. If low is less than w.low, the unsigned
			// difference wraps around and fails the test.
			if low-w.low < w.count {
				until = min(until, w.low+w.count)
				spans = appendSpan(spans, span{low, until, w.eastRegion})
				break
			}
			if w.low > low {
				until = min(until, w.low)
			}
		}
		low = until
	}
	// Reserve the space in the buffer, unless append had to move the spans elsewhere.
	if cap(spans) == cap(g.spanBuffer)-len(g.spanBuffer) {
		g.spanBuffer = g.spanBuffer[:len(g.spanBuffer)+len(spans)]
	}
	return slices.Clip(spans)
}
