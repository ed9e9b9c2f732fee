package main

import (
	"github.com/golang/geo/s2"
	"github.com/paulmach/orb"
	"github.com/paulmach/orb/planar"
	"github.com/tidwall/geojson/geometry"
	"github.com/tidwall/rtree"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// An engine is an in-process index that finds the region of a point. Points are in degrees, as in
// HTTP requests, and regions are identified by their numbers.
type engine interface {
	locate(p orb.Point) int32 // returns the first region that contains p, or region.None
	count(p orb.Point) int    // returns the number of regions that contain p
}

// The names of the systems in the report.
const (
	dongneName  = "dongne"
	tidwallName = "tidwall's geometry, with its R-tree"
	s2Name      = "S2, with a ShapeIndex"
	orbName     = "orb, with tidwall's R-tree"
	postgisName = "PostGIS"
)

// engines maps each system's name to a function that loads the country into its engine.
var engines = map[string]func(c *country) (engine, error){
	dongneName: func(c *country) (engine, error) {
		err := c.loadDataset()
		return dongneEngine{c.coverage}, err
	},
	tidwallName: func(c *country) (engine, error) {
		return openRTree(c, func(p orb.Polygon) polygon {
			var rings [][]geometry.Point
			for _, ring := range p {
				points := make([]geometry.Point, len(ring))
				for i, q := range ring {
					points[i] = geometry.Point{X: q[0], Y: q[1]}
				}
				rings = append(rings, points)
			}
			return tidwallPolygon{geometry.NewPoly(rings[0], rings[1:], nil)}
		})
	},
	orbName: func(c *country) (engine, error) {
		return openRTree(c, func(p orb.Polygon) polygon { return orbPolygon(p) })
	},
	s2Name: openS2,
}

type dongneEngine struct{ *region.Coverage }

func (e dongneEngine) locate(p orb.Point) int32 { return e.Locate(plane.At(p[0], p[1])) }

// count returns at most 1, because a lookup returns at most one region.
func (e dongneEngine) count(p orb.Point) int {
	if e.locate(p) == region.None {
		return 0
	}
	return 1
}

// An rtreeEngine finds candidate polygons by their bounding boxes, and then tests each one.
type rtreeEngine struct{ tree rtree.RTreeG[rtreeEntry] }

type rtreeEntry struct {
	number int32
	polygon
}

type polygon interface{ contains(p orb.Point) bool }

type tidwallPolygon struct{ *geometry.Poly }

func (t tidwallPolygon) contains(p orb.Point) bool {
	return t.ContainsPoint(geometry.Point{X: p[0], Y: p[1]})
}

type orbPolygon orb.Polygon

func (o orbPolygon) contains(p orb.Point) bool { return planar.PolygonContains(orb.Polygon(o), p) }

// openRTree loads the country's polygons into an R-tree. It calls convert to turn each polygon into
// the type of the library that is being measured.
func openRTree(c *country, convert func(orb.Polygon) polygon) (engine, error) {
	r := &rtreeEngine{}
	shapes, err := c.readShapes()
	for i, s := range shapes {
		for _, p := range s.polygons {
			box := p.Bound()
			r.tree.Insert(box.Min, box.Max, rtreeEntry{int32(i), convert(p)})
		}
	}
	return r, err
}

func (r *rtreeEngine) locate(p orb.Point) int32 {
	found := int32(region.None)
	r.tree.Search(p, p, func(_, _ [2]float64, e rtreeEntry) bool {
		if e.contains(p) {
			found = e.number
		}
		return found == region.None // true continues the search
	})
	return found
}

func (r *rtreeEngine) count(p orb.Point) (n int) {
	r.tree.Search(p, p, func(_, _ [2]float64, e rtreeEntry) bool {
		if e.contains(p) {
			n++
		}
		return true
	})
	return n
}

// An s2Engine queries an S2 ShapeIndex. It uses S2's semi-open vertex model, in which a vertex that
// several polygons share belongs to exactly one of them.
type s2Engine struct{ *s2.ContainsPointQuery }

// An s2Shape is a polygon with its region's number.
type s2Shape struct {
	*s2.LaxPolygon
	number int32
}

func openS2(c *country) (engine, error) {
	index := s2.NewShapeIndex()
	shapes, err := c.readShapes()
	for i, s := range shapes {
		var loops [][]s2.Point
		for _, p := range s.polygons {
			for _, ring := range p {
				loop := make([]s2.Point, len(ring)-1)
				for j := range loop {
					loop[j] = toS2Point(ring[j])
				}
				loops = append(loops, loop)
			}
		}
		index.Add(s2Shape{s2.LaxPolygonFromPoints(loops), int32(i)})
	}
	index.Build()
	return s2Engine{s2.NewContainsPointQuery(index, s2.VertexModelSemiOpen)}, err
}

func toS2Point(p orb.Point) s2.Point { return s2.PointFromLatLng(s2.LatLngFromDegrees(p[1], p[0])) }

func (s s2Engine) locate(p orb.Point) int32 {
	if found := s.ContainingShapes(toS2Point(p)); len(found) > 0 {
		return found[0].(s2Shape).number
	}
	return region.None
}

func (s s2Engine) count(p orb.Point) int { return len(s.ContainingShapes(toS2Point(p))) }
