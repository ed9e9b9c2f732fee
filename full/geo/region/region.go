// Package region divides land into layers of regions, and runs geometric queries on them. A
// point belongs to at most one region of each layer.
//
// The main type is [Coverage]. It stores each border once, as an [Arc] that the regions on both
// sides share, so their shapes fit together at every scale. Start reading at [New] and
// [Coverage.Locate].
package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// None is the region number that means "no region".
const None = -1

// MaxZoom is the zoom level at which every point of a border is shown.
const MaxZoom = 15

// A Layer is one subdivision of the land. A coverage's first layer is the finest. Each region is
// within at most one region of the next layer.
type Layer struct {
	Name    string   // such as neighbourhood
	Regions []Region // sorted by ID; a region's number is its index
}

// Find returns the number of the region with the given ID, or None.
func (l *Layer) Find(id string) int32 {
	i, ok := slices.BinarySearchFunc(l.Regions, id, func(r Region, id string) int {
		return cmp.Compare(r.ID, id)
	})
	if !ok {
		return None
	}
	return int32(i)
}

// A Region holds a region's attributes from the source file.
type Region struct {
	ID, Name   string
	Parent     int32  // number in the next layer, or None
	Properties string // a JSON object, or empty
}

// An Arc is a border between two regions of the finest layer. It runs between two junctions, or is
// closed.
type Arc struct {
	Points      []plane.Point
	Zooms       []uint8 // the lowest zoom level at which each point is shown; 0 for the endpoints
	Left, Right int32   // region numbers, or None
}

// A Ring is a closed border, as a sequence of arc indexes. The negative number ^i means arc i in
// reverse. The ring's region is on its left.
type Ring []int32

// A Polygon is an outer ring, called its shell, followed by its holes.
type Polygon []Ring

// Measurements describes the size and position of a region's shape.
type Measurements struct {
	Box      plane.Box
	Area     float64     // in square meters
	Centroid plane.Point // may be outside the region
	Label    plane.Point // an interior point far from the borders; may be outside a sliver
}

// SimilarTo reports whether two versions of a region have roughly the same shape. The area may
// change by a tenth, and the centroid may move by a tenth of the area's square root. The tolerance
// is needed because all borders move a little when a map is redrawn, some by a house or a field.
func (f *Measurements) SimilarTo(o *Measurements) bool {
	const tolerance = 0.1
	lon, lat := f.Centroid.LonLat()
	lon2, lat2 := o.Centroid.LonLat()
	lonDelta := math.Abs(lon - lon2)
	moved := math.Hypot(min(lonDelta, 360-lonDelta)*math.Cos(lat*math.Pi/180), lat-lat2) * metersPerDegree
	return math.Abs(f.Area-o.Area) <= tolerance*f.Area && moved <= tolerance*math.Sqrt(f.Area)
}

const metersPerDegree = 6371008.8 * math.Pi / 180 // on a sphere with the Earth's mean radius

// A Near is a region and a length. In the result of [Coverage.Near], Meters is the region's
// distance. In the result of [Coverage.Neighbors], it is the length of the shared border.
type Near struct {
	Region int32
	Meters float64
}
