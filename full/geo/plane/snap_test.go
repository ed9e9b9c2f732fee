package plane

import (
	"math/big"
	"math/rand/v2"
	"testing"

	"dongne/full/internal/testsize"
)

func fraction(a, b int64) *big.Rat { return big.NewRat(a, b) }

// An interval is a range of the parameter t, from 0 to 1, along a segment. Each end is open or
// closed.
type interval struct {
	from, to         *big.Rat
	openFrom, openTo bool
}

// restrictToPixel narrows the interval along one axis. On that axis, the segment runs from start to
// end, and the pixel covers [at-0.5, at+0.5). The interval keeps only the part of the segment that
// is in the pixel's range.
func (s *interval) restrictToPixel(start, end, at int32) {
	low := new(big.Rat).Sub(fraction(2*int64(at)-1, 2), fraction(int64(start), 1))
	high := new(big.Rat).Add(low, fraction(1, 1))
	delta := fraction(int64(end)-int64(start), 1)
	openLow, openHigh := false, true
	switch delta.Sign() {
	case 0:
		if low.Sign() > 0 || high.Sign() <= 0 {
			s.openFrom, s.to = true, s.from
		}
		return
	case -1:
		low, high, openLow, openHigh = high, low, openHigh, openLow
	}
	low.Quo(low, delta)
	if low.Cmp(s.from) > 0 || low.Cmp(s.from) == 0 && openLow {
		s.from, s.openFrom = low, openLow
	}
	high.Quo(high, delta)
	if high.Cmp(s.to) < 0 || high.Cmp(s.to) == 0 && openHigh {
		s.to, s.openTo = high, openHigh
	}
}

// intersectsPixelExactly implements segment.intersectsPixel with rational numbers.
func intersectsPixelExactly(s segment, p Point) bool {
	inside := interval{from: fraction(0, 1), to: fraction(1, 1)}
	inside.restrictToPixel(s.from.X, s.to.X, p.X)
	inside.restrictToPixel(s.from.Y, s.to.Y, p.Y)
	order := inside.from.Cmp(inside.to)
	return order < 0 || order == 0 && !inside.openFrom && !inside.openTo
}

// The modes of randomPoint.
const (
	onSmallGrid = iota
	anywhere
	nearCorner // near a corner of the plane, where overflows are most likely
)

// randomPoint returns a random point in the area that the mode selects.
func randomPoint(r *rand.Rand, mode int) Point {
	switch mode {
	case onSmallGrid:
		return Point{r.Int32N(smallGrid), r.Int32N(smallGrid)}
	case anywhere:
		return Point{int32(r.Int64N(2*MaxX+1) - MaxX), int32(r.Int64N(2*MaxY+1) - MaxY)}
	}
	return Point{MaxX*(2*r.Int32N(2)-1) + r.Int32N(3) - 1, MaxY*(2*r.Int32N(2)-1) + r.Int32N(3) - 1}
}

func TestIntersectsPixelMatchesRationals(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	count := 0
	for i := range testsize.Fewer(60_000) {
		// i%3 cycles through the modes of randomPoint.
		s := newSegment(randomPoint(r, i%3), randomPoint(r, i%3), 0)
		if s.from == s.to {
			continue
		}
		p := randomPoint(r, i%3)
		if i%3 != onSmallGrid { // a random point would never be hit, so move p near the segment
			along := r.Float64()
			p.X = s.from.X + int32(along*(float64(s.to.X)-float64(s.from.X))) + r.Int32N(3) - 1
			p.Y = s.from.Y + int32(along*(float64(s.to.Y)-float64(s.from.Y))) + r.Int32N(3) - 1
		}
		got, want := s.intersectsPixel(p), intersectsPixelExactly(s, p)
		if got != want {
			t.Fatalf("%v.intersectsPixel(%v) = %v, want %v", s, p, got, want)
		}
		if want {
			count++
		}
	}
	if count < testsize.Fewer(5000) {
		t.Errorf("only %d cases intersected their pixel, too few for a meaningful test", count)
	}
}

// TestCrossingIsOnBothSegments checks that crossing is symmetric, and returns a pixel that both
// segments intersect.
func TestCrossingIsOnBothSegments(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 0))
	count := 0
	for i := range testsize.Fewer(60_000) {
		// i%3 cycles through the modes of randomPoint.
		a := newSegment(randomPoint(r, i%3), randomPoint(r, i%3), 0)
		b := newSegment(randomPoint(r, i%3), randomPoint(r, i%3), 0)
		if !a.crosses(&b) {
			continue
		}
		count++
		got, other := a.crossing(&b), b.crossing(&a)
		if got != other || !intersectsPixelExactly(a, got) || !intersectsPixelExactly(b, got) {
			t.Fatalf("crossing of %v and %v = %v, and %v when swapped; want one pixel on both segments",
				a, b, got, other)
		}
	}
	if count < testsize.Fewer(5000) {
		t.Errorf("only %d pairs crossed, too few for a meaningful test", count)
	}
}
