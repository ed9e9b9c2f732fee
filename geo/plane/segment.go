package plane

import (
	"cmp"
	"math/big"
)

// segment is a straight part of a line; from is less than to.
type segment struct {
	from, to Point
	line     int32 // twice the number of the line, and one more where that runs from to to from
}

// newSegment returns the segment of a line from a to b; with one more than that for line, of a line from b to a.
func newSegment(a, b Point, line int32) segment {
	if b.Less(a) {
		a, b, line = b, a, line^1
	}
	return segment{a, b, line}
}

// sameEndpoints says whether two segments have the same ends.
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

func (s *segment) box() Box { return Nowhere.Add(s.from, s.to) }

// descends says whether it leads down.
func (s *segment) descends() bool { return s.to.Y < s.from.Y }

// intersectsPixel says whether a segment passes the pixel of a point: the square of one unit around it, with its left and lower sides.
func (s *segment) intersectsPixel(p Point) bool {
	if !s.box().Has(p) {
		return false
	}
	// How far the point is from the line, as a cross product, compared with how far the two outermost corners of its pixel are from it.
	width, height := uint64(int64(s.to.X)-int64(s.from.X)), uint64(abs(int64(s.to.Y)-int64(s.from.Y)))
	x, y := uint64(int64(p.X)-int64(s.from.X)), uint64(abs(int64(p.Y)-int64(s.from.Y)))
	up, distance := width*y, height*x // below 1<<64
	cross, corners := max(up, distance)-min(up, distance), width+height
	if cross > corners { // and doubled it might be too large
		return false
	}
	return 2*cross < corners || 2*cross == corners && s.descends() && up < distance // the line touches the lower left corner
}

// crosses says whether two segments cross at a point that is not an end of either.
func (s *segment) crosses(t *segment) bool {
	return Orient(s.from, s.to, t.from)*Orient(s.from, s.to, t.to) < 0 && Orient(t.from, t.to, s.from)*Orient(t.from, t.to, s.to) < 0
}

// crossing returns the point in whose pixel two segments cross.
func (s *segment) crossing(t *segment) Point {
	sx, sy := int64(s.to.X)-int64(s.from.X), int64(s.to.Y)-int64(s.from.Y)
	tx, ty := int64(t.to.X)-int64(t.from.X), int64(t.to.Y)-int64(t.from.Y)
	x, y := int64(t.from.X)-int64(s.from.X), int64(t.from.Y)-int64(s.from.Y)
	const smallLimit = 1 << 20 // products of three such numbers, and four of them, are below 1<<63
	if max(sx, tx, abs(sy), abs(ty), abs(x), abs(y)) >= smallLimit {
		return s.bigCrossing(sx, sy, tx, ty, x, y)
	}
	numerator, denominator := x*ty-y*tx, sx*ty-sy*tx // of the way along s
	if denominator < 0 {
		numerator, denominator = -numerator, -denominator
	}
	roundedOffset := func(delta int64) int32 { // way·part/whole + 1/2, rounded down
		twice := 2*delta*numerator + denominator
		quotient := twice / (2 * denominator)
		if twice < 0 && twice%(2*denominator) != 0 {
			quotient--
		}
		return int32(quotient)
	}
	return Point{s.from.X + roundedOffset(sx), s.from.Y + roundedOffset(sy)}
}

// bigCrossing is crossing in numbers of any size.
func (s *segment) bigCrossing(sx, sy, tx, ty, x, y int64) Point {
	cross := func(a, b, c, d int64) *big.Int {
		ab, cd := new(big.Int).Mul(big.NewInt(a), big.NewInt(b)), new(big.Int).Mul(big.NewInt(c), big.NewInt(d))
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
		return twice.Div(twice, new(big.Int).Lsh(denominator, 1)).Int64() // rounds down, as 2·whole is positive
	}
	return Point{int32(int64(s.from.X) + roundedOffset(sx)), int32(int64(s.from.Y) + roundedOffset(sy))}
}
