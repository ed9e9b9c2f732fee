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

	"dongne/geo/plane"
)

// None is the number of no region.
const None = -1

// ZoomMax is the zoom from which on every point of a border is shown.
const ZoomMax = 15

// Layer is one way to divide the land. The first layer of a coverage is the finest one; each region of it lies within one region, or
// none, of the next.
type Layer struct {
	Name    string   // such as neighbourhood
	Regions []Region // by ID; a region's number is its index here
}

// Find returns the number of the region with that ID, or None.
func (l *Layer) Find(id string) int32 {
	i, ok := slices.BinarySearchFunc(l.Regions, id, func(r Region, id string) int { return cmp.Compare(r.ID, id) })
	if !ok {
		return None
	}
	return int32(i)
}

// Region is what its source says of a region.
type Region struct {
	ID, Name   string
	Parent     int32  // number in the next layer, or None
	Properties string // a JSON object, or empty
}

// Arc is a border between two regions of the finest layer, as it is shown. It runs between points where more regions meet, or is closed.
type Arc struct {
	Points      []plane.Point
	Zooms       []uint8 // of each point the least zoom at which it is needed; 0 for both ends
	Left, Right int32   // regions, or None
}

// Ring is a closed border: numbers of arcs, one after the other; ^i is arc i from its end to its beginning. Its region lies to the left.
type Ring []int32

// Polygon is a shell and its holes.
type Polygon []Ring

// Facts are what can be said of a region's shape.
type Facts struct {
	Box      plane.Box
	Area     float64     // square metres
	Centroid plane.Point // which may lie outside
	Label    plane.Point // within, far from every border
}

// Alike says whether a region of two editions has about the same shape: its area and its middle changed by less than a tenth of its size. When an office
// draws a map anew, all borders move a little, and some by a house or a field.
func (f *Facts) Alike(o *Facts) bool {
	const tolerance = 0.1
	lon, lat := f.Centroid.LonLat()
	lon2, lat2 := o.Centroid.LonLat()
	lonDelta := math.Abs(lon - lon2)
	moved := math.Hypot(min(lonDelta, 360-lonDelta)*math.Cos(lat*math.Pi/180), lat-lat2) * metersPerDegree
	return math.Abs(f.Area-o.Area) <= tolerance*f.Area && moved <= tolerance*math.Sqrt(f.Area)
}

const metersPerDegree = 6371008.8 * math.Pi / 180 // on a ball of the Earth's mean radius

// Near is a region and how far it is.
type Near struct {
	Region int32
	Metres float64
}
