// Package plane provides exact geometry on an integer grid. [Point] and [Box] are the basic types,
// and [Orient] reports which side of a line a point is on. [Arrange] splits lines where they meet,
// and returns the resulting edges and faces.
//
// One grid unit is 1e-7 degrees of longitude or latitude, which is about 1.1 cm at the equator.
// Lines between points are straight in this plane, as in GeoJSON (RFC 7946, section 3.1.1).
package plane

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// The bounds of the plane. MinX and MaxX are the same meridian.
const (
	Unit = 1e7 // grid units per degree
	MaxX = 180 * Unit
	MinX = -MaxX
	MaxY = 90 * Unit
	MinY = -MaxY
)

// UnitMeters is the length of a unit of latitude, on a sphere with the Earth's mean radius.
const UnitMeters = 6371008.8 * math.Pi / 180 / Unit

// LonScale returns the length of a unit of longitude at latitude y, in units of latitude.
func LonScale(y float64) float64 { return math.Cos(y / Unit * math.Pi / 180) }

// A Point is a location on the grid. X is its longitude and Y its latitude, in grid units.
type Point struct{ X, Y int32 }

// At returns the grid point nearest to a longitude and latitude, which must be in range.
func At(lon, lat float64) Point {
	return Point{int32(math.Round(lon * Unit)), int32(math.Round(lat * Unit))}
}

// LonLat returns the point's longitude and latitude in degrees.
func (p Point) LonLat() (lon, lat float64) { return float64(p.X) / Unit, float64(p.Y) / Unit }

// Less orders points from west to east, and from south to north.
func (p Point) Less(q Point) bool { return p.key() < q.key() }

// Compare returns -1, 0 or 1 in the order of Less.
func (p Point) Compare(q Point) int { return cmp.Compare(p.key(), q.key()) }

// key returns an integer that sorts like Less. Flipping the sign bits makes unsigned order match
// signed order.
func (p Point) key() uint64 { return uint64(uint32(p.X)^1<<31)<<32 | uint64(uint32(p.Y)^1<<31) }

func pointFromKey(key uint64) Point {
	return Point{int32(uint32(key>>32) ^ 1<<31), int32(uint32(key) ^ 1<<31)}
}

// Midpoint returns the point halfway between p and q, rounded toward zero.
func Midpoint(p, q Point) Point {
	return Point{int32((int64(p.X) + int64(q.X)) / 2), int32((int64(p.Y) + int64(q.Y)) / 2)}
}

// Centroid returns the center of a triangle, rounded toward zero.
func Centroid(a, b, c Point) Point {
	x := int64(a.X) + int64(b.X) + int64(c.X)
	y := int64(a.Y) + int64(b.Y) + int64(c.Y)
	return Point{int32(x / 3), int32(y / 3)}
}

// ZOrder returns the position of p on a Z-order curve (Morton 1966). Points that are close on the
// curve are usually close on the plane.
func (p Point) ZOrder() uint64 {
	return spreadBits(uint32(p.X)^1<<31) | spreadBits(uint32(p.Y)^1<<31)<<1
}

// spreadBits moves bit i of its argument to bit 2×i.
func spreadBits(bits uint32) uint64 {
	v := uint64(bits)
	v = (v | v<<16) & 0x0000ffff0000ffff
	v = (v | v<<8) & 0x00ff00ff00ff00ff
	v = (v | v<<4) & 0x0f0f0f0f0f0f0f0f
	v = (v | v<<2) & 0x3333333333333333
	return (v | v<<1) & 0x5555555555555555
}

// Orient returns 1 if c is left of the line from a to b, -1 if it is right of it, and 0 if it is on
// it. The result is exact.
func Orient(a, b, c Point) int {
	abx, aby := int64(b.X)-int64(a.X), int64(b.Y)-int64(a.Y)
	acx, acy := int64(c.X)-int64(a.X), int64(c.Y)-int64(a.Y)
	const small = 1 << 31 // products of two such numbers, and their difference, are below 1<<63
	if abs(abx)|abs(aby)|abs(acx)|abs(acy) < small {
		return sign(abx*acy - aby*acx)
	}
	return CompareProducts(abx, acy, aby, acx)
}

// CompareProducts returns -1, 0 or 1 if a·b is less than, equal to or greater than c·d. It
// multiplies in 128 bits, so the products cannot overflow.
func CompareProducts(a, b, c, d int64) int {
	s, t := sign(a)*sign(b), sign(c)*sign(d)
	if s != t {
		return sign(int64(s - t))
	}
	h1, l1 := bits.Mul64(uint64(abs(a)), uint64(abs(b)))
	h2, l2 := bits.Mul64(uint64(abs(c)), uint64(abs(d)))
	return s * cmp.Or(cmp.Compare(h1, h2), cmp.Compare(l1, l2))
}

func abs(v int64) int64 { return max(v, -v) }

func sign(v int64) int { return cmp.Compare(v, 0) }

// A Box is a rectangle that includes its border. The zero value contains the point 0, 0. Use
// EmptyBox for an empty box.
type Box struct{ Min, Max Point }

// EmptyBox is the empty box. Add points to it to get their bounding box.
var EmptyBox = Box{Point{math.MaxInt32, math.MaxInt32}, Point{math.MinInt32, math.MinInt32}}

// Add returns the smallest box that contains b and the points.
func (b Box) Add(points ...Point) Box {
	for _, p := range points {
		b.Min = Point{min(b.Min.X, p.X), min(b.Min.Y, p.Y)}
		b.Max = Point{max(b.Max.X, p.X), max(b.Max.Y, p.Y)}
	}
	return b
}

// Middle returns the center of the box.
func (b Box) Middle() Point { return Midpoint(b.Min, b.Max) }

// Enclose returns the bounding box of each group of n consecutive boxes. The result is the next
// level of an R-tree.
func Enclose(boxes []Box, n int) []Box {
	level := make([]Box, 0, len(boxes)/n+1)
	for run := range slices.Chunk(boxes, n) {
		bounds := EmptyBox
		for _, b := range run {
			bounds = bounds.Add(b.Min, b.Max)
		}
		level = append(level, bounds)
	}
	return level
}

// Intersects reports whether two boxes share a point.
func (b Box) Intersects(c Box) bool {
	return b.Min.X <= c.Max.X && c.Min.X <= b.Max.X && b.Min.Y <= c.Max.Y && c.Min.Y <= b.Max.Y
}

// Contains reports whether p is in the box or on its border.
func (b Box) Contains(p Point) bool {
	return b.Min.X <= p.X && p.X <= b.Max.X && b.Min.Y <= p.Y && p.Y <= b.Max.Y
}
