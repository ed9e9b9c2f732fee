package region

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A Coverage holds layers of regions and their geometry. It is immutable and safe for concurrent
// use.
type Coverage struct {
	layers []Layer
	// ancestors[layer-1][r] is the region of that layer that contains region r of the finest layer.
	ancestors [][]int32
	points    []plane.Point
	box       plane.Box   // the bounding box of all points
	zooms     []uint8     // the lowest zoom level at which each point is shown
	arcs      []packedArc // the last entry is a sentinel whose first is len(points)
	shapes    [][]shape   // indexed by layer, then by region
	grid      lookupGrid
	borders   borderTree
}

// A packedArc is an Arc whose points are stored in Coverage.points. They end where the next arc's
// points start.
type packedArc struct {
	first       uint32 // the index of its first point
	left, right int32
	meters      float32
}

// A shape is the geometry of a region.
type shape struct {
	polygons []Polygon
	facts    Measurements
}

// maxPoints limits the total number of points in all arcs.
const maxPoints = 1 << 30

// New builds a coverage from arcs, which must not cross. The coverage keeps the layers slice, so
// the caller must not change it. New fails if the layers or arcs are invalid, if a region's border
// does not close, or if the borders are too dense to index.
func New(arcs []Arc, layers []Layer) (*Coverage, error) {
	c := &Coverage{layers: layers}
	if err := errors.Join(c.computeAncestors(), c.packArcs(arcs)); err != nil {
		return nil, err
	}
	var err error
	if c.grid, err = buildGrid(c); err != nil {
		return nil, err
	}
	moments := c.arcMoments()
	for layer := range layers {
		shapes, err := c.traceShapes(layer, moments)
		if err != nil {
			return nil, err
		}
		for i := range shapes {
			c.computeFacts(layer, int32(i), &shapes[i], moments)
		}
		c.shapes = append(c.shapes, shapes)
	}
	c.borders = newBorderTree(c)
	return c, nil
}

// computeAncestors validates the layers, and records which region of each layer contains each of
// the finest regions.
func (c *Coverage) computeAncestors() error {
	if len(c.layers) == 0 {
		return errors.New("region: a coverage needs at least one layer")
	}
	for i, l := range c.layers {
		parentCount := 0
		if i+1 < len(c.layers) {
			parentCount = len(c.layers[i+1].Regions)
		}
		for j, r := range l.Regions {
			switch {
			case j > 0 && r.ID <= l.Regions[j-1].ID:
				return fmt.Errorf("region: %s %q is out of order after %q", l.Name, r.ID, l.Regions[j-1].ID)
			case r.Parent < None || int(r.Parent) >= parentCount:
				return fmt.Errorf("region: %s %q has the invalid parent %d (of %d regions)",
					l.Name, r.ID, r.Parent, parentCount)
			}
		}
	}
	for i := range c.layers[1:] {
		ancestors := slices.Repeat([]int32{None}, len(c.layers[0].Regions))
		for finest := range ancestors {
			if r := c.Ancestor(i, int32(finest)); r != None {
				ancestors[finest] = c.Region(i, r).Parent
			}
		}
		c.ancestors = append(c.ancestors, ancestors)
	}
	return nil
}

// packArcs validates the arcs, and copies them into a few large slices.
func (c *Coverage) packArcs(arcs []Arc) error {
	total, regions := 0, int32(len(c.layers[0].Regions))
	for i, a := range arcs {
		if len(a.Points) < 2 || len(a.Points) != len(a.Zooms) {
			return fmt.Errorf("region: arc %d has %d points and %d zooms", i, len(a.Points), len(a.Zooms))
		}
		if a.Left == a.Right || min(a.Left, a.Right) < None || max(a.Left, a.Right) >= regions {
			return fmt.Errorf("region: arc %d has the invalid sides %d and %d (of %d regions)",
				i, a.Left, a.Right, regions)
		}
		total += len(a.Points)
	}
	if total > maxPoints {
		return fmt.Errorf("region: the borders have %d points; the limit is %d", total, maxPoints)
	}
	c.points = make([]plane.Point, 0, total)
	c.zooms = make([]uint8, 0, total)
	c.arcs = make([]packedArc, 0, len(arcs)+1)
	for _, a := range arcs {
		c.arcs = append(c.arcs, packedArc{
			first:  uint32(len(c.points)),
			left:   a.Left,
			right:  a.Right,
			meters: float32(lengthMeters(a.Points)),
		})
		c.points, c.zooms = append(c.points, a.Points...), append(c.zooms, a.Zooms...)
	}
	c.arcs = append(c.arcs, packedArc{first: uint32(total)})
	c.box = plane.EmptyBox.Add(c.points...)
	return nil
}

// Layers returns all layers, the finest first. The caller must not change them.
func (c *Coverage) Layers() []Layer { return c.layers }

// LayerNumber returns the number of the layer with the given name, or -1.
func (c *Coverage) LayerNumber(name string) int {
	return slices.IndexFunc(c.layers, func(l Layer) bool { return l.Name == name })
}

// Region returns a region of a layer. The caller must not change it.
func (c *Coverage) Region(layer int, number int32) *Region { return &c.layers[layer].Regions[number] }

// Box returns the box around all regions.
func (c *Coverage) Box() plane.Box { return c.box }

// Ancestor takes a region of the finest layer, and returns the region of the given layer that
// contains it, or None.
func (c *Coverage) Ancestor(layer int, finest int32) int32 {
	if layer == 0 || finest == None {
		return finest
	}
	return c.ancestors[layer-1][finest]
}

// Locate returns the region of the finest layer that contains p, or None. A point on a border
// belongs to the region east of it, or north of it if the border runs east to west.
func (c *Coverage) Locate(p plane.Point) int32 {
	if p.X == plane.MaxX {
		p.X = plane.MinX // the same meridian
	}
	// A point on a horizontal border belongs to the region north of it, but no region is north of
	// the North Pole. Look up the point just below the pole instead.
	return c.grid.locate(c.points, plane.Point{X: p.X, Y: min(p.Y, plane.MaxY-1)})
}

// Measurements returns the measurements of a region's shape.
func (c *Coverage) Measurements(layer int, region int32) *Measurements {
	return &c.shapes[layer][region].facts
}

// Polygons returns a region's shape.
func (c *Coverage) Polygons(layer int, region int32) []Polygon {
	return c.shapes[layer][region].polygons
}

// Arcs returns the number of arcs.
func (c *Coverage) Arcs() int { return len(c.arcs) - 1 }

// Arc returns arc i. The caller must not change its slices.
func (c *Coverage) Arc(i int32) Arc {
	a, end := &c.arcs[i], c.arcs[i+1].first
	return Arc{c.points[a.first:end:end], c.zooms[a.first:end:end], a.left, a.right}
}

// sides returns the regions of a layer to the left and right of an arc.
func (c *Coverage) sides(layer int, i int32) (left, right int32) {
	return c.Ancestor(layer, c.arcs[i].left), c.Ancestor(layer, c.arcs[i].right)
}

// AppendRing appends the points of a ring that are shown at a zoom level, and repeats the first
// point at the end.
func (c *Coverage) AppendRing(points []plane.Point, r Ring, zoom int) []plane.Point {
	first := len(points)
	for _, i := range r {
		a := c.Arc(max(i, ^i))    // a negative i means arc ^i in reverse
		last := len(a.Points) - 1 // omitted, because the next arc starts there
		for j := range last {
			if i < 0 {
				j = last - j
			}
			if int(a.Zooms[j]) <= zoom {
				points = append(points, a.Points[j])
			}
		}
	}
	return append(points, points[first])
}

// Rings returns the points of all shells and holes of a region, simplified for a zoom level.
func (c *Coverage) Rings(layer int, region int32, zoom int) (rings [][]plane.Point) {
	for _, ring := range slices.Concat(c.Polygons(layer, region)...) {
		rings = append(rings, c.AppendRing(nil, ring, zoom))
	}
	return rings
}

// Within iterates, in ascending order, over the regions of a layer whose bounding boxes intersect
// the given box.
func (c *Coverage) Within(layer int, box plane.Box) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i := range c.shapes[layer] {
			if c.shapes[layer][i].facts.Box.Intersects(box) && !yield(int32(i)) {
				return
			}
		}
	}
}

func lengthMeters(points []plane.Point) (meters float64) {
	for i, p := range points[1:] {
		q := points[i]
		dx, dy := float64(p.X)-float64(q.X), float64(p.Y)-float64(q.Y)
		meters += math.Hypot(dx*plane.LonScale((float64(p.Y)+float64(q.Y))/2), dy) * plane.UnitMeters
	}
	return meters
}
