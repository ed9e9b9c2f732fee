package tile

import (
	"slices"

	"dongne/geo/plane"
	"dongne/geo/region"
)

// Encode returns a tile of some layers of a coverage as a Mapbox Vector Tile 2.1: Web Mercator, 4096 units wide, with a buffer of 64. A
// layer has a feature for each region that is there; its id is the region's number + 1, its attributes are the region's id and name and the
// parent's id. What is too small to be seen is left out, and so are layers without features: a tile without land is empty.
//
// Regions that touch have the same points along their common border, in this tile and in those beside it, also across the antimeridian.
func Encode(c *region.Coverage, layers []int, z, x, y int) []byte {
	e := encoder{Coverage: c, box: plane.Nowhere}
	world := 1 << z // in tiles
	e.add(z, x, y)
	if x == 0 {
		e.add(z, world, y)
	}
	if x == world-1 {
		e.add(z, -1, y)
	}
	var tile []byte
	for _, layer := range layers {
		tile = e.appendLayer(tile, layer)
	}
	return tile
}

type encoder struct {
	*region.Coverage
	sheets []sheet
	box    plane.Box // of what all of them show
	ring   ring
}

// sheet is the map of the world, laid on the tile. One more lies beside it if the tile's buffer goes across the antimeridian.
type sheet struct {
	grid
	zoom  uint8
	pen   pen
	lines map[int32]span // of each arc that was drawn, in the pen's points
}

type span struct{ first, end int32 }

// What a tile has, about.
const (
	linesUsual  = 256
	pointsUsual = 2048
	bytesUsual  = 16 << 10
)

// add lays one more sheet on the tile, which is in a column of it, or in the first one beyond.
func (e *encoder) add(z, x, y int) {
	s := sheet{grid: newGrid(z, x, y), zoom: uint8(min(z, region.ZoomMax)), lines: make(map[int32]span, linesUsual)}
	s.pen.points = make([]point, 0, pointsUsual)
	e.sheets, e.box = append(e.sheets, s), e.box.Add(s.box.Min, s.box.Max)
}

// line returns an arc as it is drawn.
func (s *sheet) line(c *region.Coverage, arc int32) []point {
	line, drawn := s.lines[arc]
	if !drawn {
		s.draw(c.Arc(arc))
		line = span{int32(s.pen.first), int32(len(s.pen.points))}
		s.lines[arc] = line
	}
	return s.pen.points[line.first:line.end]
}

// draw draws both ends, and leaves out points between others that all lie beyond the same side of the tile.
func (s *sheet) draw(a region.Arc) {
	s.pen.start()
	last, lastSides := a.Points[0], s.beyond(a.Points[0])
	sides := uint8(0) // beyond which all points from the one drawn last to the last one lie
	for i, p := range a.Points[1:] {
		if a.Zooms[i+1] > s.zoom {
			continue
		}
		now := s.beyond(p)
		if sides&now == 0 {
			s.pen.line(s.at(last))
			sides = lastSides
		}
		last, lastSides, sides = p, now, sides&now
	}
	s.pen.line(s.at(last))
}

// appendGeometry appends the commands that draw a region, if there is anything to see.
func (e *encoder) appendGeometry(commands []byte, layer int, number int32) []byte {
	at := point{}
	for i := range e.sheets {
		if s := &e.sheets[i]; s.box.Meets(e.Facts(layer, number).Box) {
			for _, polygon := range e.Polygons(layer, number) {
				commands, at = e.appendPolygon(commands, at, s, polygon)
			}
		}
	}
	return commands
}

// appendPolygon does so for a part of it, and returns where it ends.
func (e *encoder) appendPolygon(commands []byte, at point, s *sheet, polygon region.Polygon) ([]byte, point) {
	before, from, size := len(commands), at, int64(0)
	for i, r := range polygon {
		e.outline(s, r)
		area := e.ring.area()
		if i == 0 && area <= 0 {
			break // and so are its holes
		}
		if i == 0 || area < 0 {
			commands, at = e.ring.append(commands, at)
			size += area
		}
	}
	if size <= 0 { // the holes have all of it
		return commands[:before], from
	}
	return commands, at
}

// outline makes the ring of a region. On a tile, where y grows to the south, a shell has to run the other way round.
func (e *encoder) outline(s *sheet, r region.Ring) {
	e.ring = e.ring[:0]
	for _, arc := range slices.Backward(r) {
		if line := s.line(e.Coverage, max(arc, ^arc)); arc < 0 {
			for _, p := range line {
				e.ring.add(p)
			}
		} else {
			for _, p := range slices.Backward(line) {
				e.ring.add(p)
			}
		}
	}
	e.ring.close()
}
