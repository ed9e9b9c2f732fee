package plane

import (
	"cmp"
	"math/big"
)

// A segment is a straight part of a line. Its endpoints are ordered so that s.from is less than
// s.to.
type segment struct {
	from, to Point
	line     int32 // twice the line's index, plus 1 if the line runs from s.to to s.from
}

// newSegment returns the segment from a to b. If it swaps the endpoints, it also flips the
// direction bit of line.
func newSegment(a, b Point, line int32) segment {
	if b.Less(a) {
		a, b, line = b, a, line^1
	}
	return segment{a, b, line}
}

func (s segment) sameEndpoints(t segment) bool { return s.from == t.from && s.to == t.to }

func (s segment) compare(t segment) int {
	switch {
	case s.from != t.from:
		return s.from.Compare(t.from)
	case s.to != t.to:
		return s.to.Compare(t.to)
	}
	return cmp.Compare(s.line, t.line)
}

func (s *segment) box() Box { return EmptyBox.Add(s.from, s.to) }

// descends reports whether the segment goes south from its first point.
func (s *segment) descends() bool { return s.to.Y < s.from.Y }

// intersectsPixel reports whether the segment passes through the pixel of p. A pixel is the unit
// square centered on a point, including only its left and bottom sides.
func (s *segment) intersectsPixel(p Point) bool {
	if !s.box().Contains(p) {
		return false
	}
	// The segment passes through the pixel if p is closer to the line than p is to the pixel's
	// outermost corner. Both distances are measured perpendicular to the line. They are computed as
	// cross products, which scales them by the segment's length. cornerCross is doubled to make it
	// an integer.
	width, height := uint64(int64(s.to.X)-int64(s.from.X)), uint64(abs(int64(s.to.Y)-int64(s.from.Y)))
	x, y := uint64(int64(p.X)-int64(s.from.X)), uint64(abs(int64(p.Y)-int64(s.from.Y)))
	widthY, heightX := width*y, height*x // both fit in a uint64
	cross, cornerCross := max(widthY, heightX)-min(widthY, heightX), width+height
	if cross > cornerCross { // doubling cross could overflow
		return false
	}
	// If the distances are equal, the line touches a corner. Only the lower left corner belongs to
	// the pixel.
	return 2*cross < cornerCross || 2*cross == cornerCross && s.descends() && widthY < heightX
}

// crosses reports whether two segments cross at a point that is not an endpoint of either.
func (s *segment) crosses(t *segment) bool {
	return Orient(s.from, s.to, t.from)*Orient(s.from, s.to, t.to) < 0 &&
		Orient(t.from, t.to, s.from)*Orient(t.from, t.to, s.to) < 0
}

// crossing returns the grid point whose pixel contains the intersection of two segments that cross.
func (s *segment) crossing(t *segment) Point {
	sx, sy := int64(s.to.X)-int64(s.from.X), int64(s.to.Y)-int64(s.from.Y)
	tx, ty := int64(t.to.X)-int64(t.from.X), int64(t.to.Y)-int64(t.from.Y)
	x, y := int64(t.from.X)-int64(s.from.X), int64(t.from.Y)-int64(s.from.Y)
	const smallLimit = 1 << 20 // a sum of four products of three such numbers fits in an int64
	if max(sx, tx, abs(sy), abs(ty), abs(x), abs(y)) >= smallLimit {
		return s.bigCrossing(sx, sy, tx, ty, x, y)
	}
	// This fraction is how far along s the intersection is.
	numerator, denominator := x*ty-y*tx, sx*ty-sy*tx
	if denominator < 0 {
		numerator, denominator = -numerator, -denominator
	}
	roundedOffset := func(delta int64) int32 { // floor(delta·numerator/denominator + 1/2)
		twice := 2*delta*numerator + denominator
		quotient := twice / (2 * denominator)
		if twice < 0 && twice%(2*denominator) != 0 {
			quotient--
		}
		return int32(quotient)
	}
	return Point{s.from.X + roundedOffset(sx), s.from.Y + roundedOffset(sy)}
}

// bigCrossing is like crossing, but uses arbitrary precision. (sx, sy) and (tx, ty) are the
// direction vectors of the two segments, and (x, y) is the offset from the start of s to the start
// of the other segment.
func (s *segment) bigCrossing(sx, sy, tx, ty, x, y int64) Point {
	cross := func(a, b, c, d int64) *big.Int {
		ab := new(big.Int).Mul(big.NewInt(a), big.NewInt(b))
		cd := new(big.Int).Mul(big.NewInt(c), big.NewInt(d))
		return ab.Sub(ab, cd)
	}
	numerator, denominator := cross(x, ty, y, tx), cross(sx, ty, sy, tx)
	if denominator.Sign() < 0 {
		numerator.Neg(numerator)
		denominator.Neg(denominator)
	}
	roundedOffset := func(delta int64) int64 {
		twice := big.NewInt(2 * delta)
		twice.Mul(twice, numerator).Add(twice, denominator)
		// Div rounds down, because the divisor is positive.
		return twice.Div(twice, new(big.Int).Lsh(denominator, 1)).Int64()
	}
	return Point{int32(int64(s.from.X) + roundedOffset(sx)), int32(int64(s.from.Y) + roundedOffset(sy))}
}
