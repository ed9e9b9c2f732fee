package delaunay

import (
	"math"

	"dongne/full/geo/plane"
)

// Cell returns the Voronoi cell of point p, clipped to box. The corners are counterclockwise and
// rounded to the grid. The result is nil if the clipped cell is empty, or if p is not a corner of
// any triangle.
func (t *Triangulation) Cell(p int32, box plane.Box) []plane.Point {
	if t.Out[p] == None {
		return nil
	}
	site := t.Points[p]
	west, south := float64(box.Min.X)-float64(site.X), float64(box.Min.Y)-float64(site.Y)
	east, north := float64(box.Max.X)-float64(site.X), float64(box.Max.Y)-float64(site.Y)
	cell, scratch := []corner{{west, south}, {east, south}, {east, north}, {west, north}}, []corner(nil)
	for q := range t.Neighbors(p) {
		dx := float64(t.Points[q].X) - float64(site.X)
		dy := float64(t.Points[q].Y) - float64(site.Y)
		cell, scratch = clipToBisector(scratch[:0], cell, dx, dy), cell
	}
	var rounded []plane.Point
	for _, c := range cell {
		next := plane.Point{
			X: int32(math.Round(c.x + float64(site.X))),
			Y: int32(math.Round(c.y + float64(site.Y))),
		}
		if n := len(rounded); n == 0 || rounded[n-1] != next && rounded[0] != next {
			rounded = append(rounded, next)
		}
	}
	if len(rounded) < 3 {
		return nil
	}
	return rounded
}

// A corner is a vertex of a cell, relative to the cell's point.
type corner struct{ x, y float64 }

// clipToBisector appends to dst the part of a convex polygon that is closer to the origin than to
// the point (x, y).
func clipToBisector(dst, polygon []corner, x, y float64) []corner {
	beyond := func(c corner) float64 { return c.x*x + c.y*y - (x*x+y*y)/2 }
	for i, b := range polygon {
		a := polygon[(i+len(polygon)-1)%len(polygon)]
		da, db := beyond(a), beyond(b)
		if da < 0 && db > 0 || da > 0 && db < 0 {
			t := da / (da - db)
			dst = append(dst, corner{a.x + t*(b.x-a.x), a.y + t*(b.y-a.y)})
		}
		if db <= 0 {
			dst = append(dst, b)
		}
	}
	return dst
}
