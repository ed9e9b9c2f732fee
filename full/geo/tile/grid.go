package tile

import (
	"math"

	"dongne/full/geo/plane"
)

// Tile coordinates start in the northwest corner, and y grows to the south.
const (
	extent        = 4096 // the width and height of a tile
	buffer        = 64   // the width of the buffer, a margin that is drawn around the tile
	minCoordinate = -buffer
	maxCoordinate = extent + buffer
)

// cuts are the coordinates at which the buffers of a tile and of its adjacent tiles end. Each value
// stands for a vertical and a horizontal line. A border gets an extra point wherever it crosses a
// cut, so that rounding gives it the same shape in all of these tiles.
var cuts = [...]int64{-buffer, buffer, extent - buffer, extent + buffer}

// grid converts between locations and the coordinates of one tile, in Web Mercator (EPSG:3857).
type grid struct {
	size float64   // the width of the world, in tile coordinates
	x, y int64     // the tile's northwest corner in the world
	box  plane.Box // covers the tile, its buffer, and a margin of one more unit
}

func newGrid(z, x, y int) grid {
	g := grid{size: math.Ldexp(extent, z), x: int64(x) * extent, y: int64(y) * extent}
	g.box.Min = g.unproject(minCoordinate-1, maxCoordinate+1)
	g.box.Max = g.unproject(maxCoordinate+1, minCoordinate-1)
	return g
}

// unproject returns the location of a tile coordinate. It limits the longitude to ±180 degrees.
func (g *grid) unproject(x, y int64) plane.Point {
	lon := (float64(g.x+x)/g.size - 0.5) * 360
	lat := math.Atan(math.Sinh((1-2*float64(g.y+y)/g.size)*math.Pi)) * 180 / math.Pi
	return plane.At(max(-180, min(180, lon)), lat)
}

// project returns the nearest tile coordinate of a location, which may be far outside of the tile.
func (g *grid) project(p plane.Point) (x, y int64) {
	x = int64(math.Floor((0.5+float64(p.X)/(360*plane.Unit))*g.size + 0.5))
	y = int64(math.Floor((0.5-mercatorY(p.Y))*g.size + 0.5))
	return x - g.x, y - g.y
}

// outsideSides returns a bit mask of the sides of g.box that p is beyond: 1 for west, 2 for east, 4
// for south and 8 for north.
func (g *grid) outsideSides(p plane.Point) (sides uint8) {
	if p.X < g.box.Min.X {
		sides = 1
	} else if p.X > g.box.Max.X {
		sides = 2
	}
	if p.Y < g.box.Min.Y {
		sides |= 4
	} else if p.Y > g.box.Max.Y {
		sides |= 8
	}
	return sides
}

// A path is a line that is clipped to the tile and its buffer. Each point outside is moved to the
// nearest point on the buffer's outer edge. This does not change the visible part, because the line
// gets an extra point wherever it crosses that edge.
type path struct {
	points []plane.Point
	x, y   int64 // the last point, before it was clamped to the buffer
}

// lineTo extends the path to a point, and adds a point at each cut on the way.
func (p *path) lineTo(x, y int64) {
	fromX, fromY := p.x, p.y
	isInterior := min(fromX, fromY, x, y) >= buffer && max(fromX, fromY, x, y) <= extent-buffer
	if len(p.points) == 0 || isInterior {
		p.add(x, y)
		return
	}
	for i := range cuts {
		if cut, crossed := crossedCut(i, fromX, x); crossed {
			p.lineAcrossRows(cut, fromY+scale(y-fromY, cut-fromX, x-fromX))
		}
	}
	p.lineAcrossRows(x, y)
}

// lineAcrossRows is like lineTo, but adds points only at the horizontal cuts.
func (p *path) lineAcrossRows(x, y int64) {
	fromX, fromY := p.x, p.y
	for i := range cuts {
		if cut, crossed := crossedCut(i, fromY, y); crossed {
			p.add(fromX+scale(x-fromX, cut-fromY, y-fromY), cut)
		}
	}
	p.add(x, y)
}

func (p *path) add(x, y int64) {
	p.x, p.y = x, y
	p.points = append(p.points, plane.Point{X: clamp(x), Y: clamp(y)})
}

func clamp(coordinate int64) int32 {
	return int32(max(minCoordinate, min(maxCoordinate, coordinate)))
}

// crossedCut returns the i-th cut, counted in the direction from the first coordinate to the
// second. It also reports whether that cut is strictly between the two.
func crossedCut(i int, from, to int64) (cut int64, crossed bool) {
	if to < from {
		cut = cuts[len(cuts)-1-i]
		return cut, to < cut && cut < from
	}
	return cuts[i], from < cuts[i] && cuts[i] < to
}

// scale returns value·numerator/denominator, rounded.
func scale(value, numerator, denominator int64) int64 {
	return int64(math.Round(float64(value) * float64(numerator) / float64(denominator)))
}
