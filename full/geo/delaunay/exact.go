package delaunay

import (
	"math"
	"math/big"

	"dongne/full/geo/plane"
)

// The plane is 3.6e9 units wide and 1.8e9 units high, so twice a triangle's area fits in an int64,
// and a squared distance fits in a uint64.

// cross returns twice the signed area of a triangle. The result is negative if the corners are in
// clockwise order.
func cross(a, b, c plane.Point) int64 {
	abx, aby := int64(b.X)-int64(a.X), int64(b.Y)-int64(a.Y)
	acx, acy := int64(c.X)-int64(a.X), int64(c.Y)-int64(a.Y)
	return abx*acy - aby*acx
}

func squaredDistance(a, b plane.Point) uint64 {
	x, y := int64(a.X)-int64(b.X), int64(a.Y)-int64(b.Y)
	return uint64(x*x) + uint64(y*y)
}

// inCircle reports whether p is strictly inside the circumcircle of the counterclockwise triangle
// a, b, c.
//
// That is the case if a sum of three products is positive. Each product multiplies a corner's
// squared distance from p by the signed area of the triangle that p forms with the other two
// corners. The sum is first estimated with floats. It is computed exactly only if the estimate is
// too close to zero for its sign to be reliable.
func inCircle(a, b, c, p plane.Point) bool {
	sa, sb, sc := squaredDistance(a, p), squaredDistance(b, p), squaredDistance(c, p)
	ta, tb, tc := cross(p, b, c), cross(p, c, a), cross(p, a, b)
	pa, pb, pc := float64(sa)*float64(ta), float64(sb)*float64(tb), float64(sc)*float64(tc)
	const relativeError = 1e-15 // at most five roundings of 1.1e-16 each
	estimate := pa + pb + pc
	errorBound := relativeError * (math.Abs(pa) + math.Abs(pb) + math.Abs(pc))
	if estimate > errorBound || estimate < -errorBound {
		return estimate > 0
	}
	sum := exactProduct(sa, ta)
	sum.Add(sum, exactProduct(sb, tb))
	sum.Add(sum, exactProduct(sc, tc))
	return sum.Sign() > 0
}

func exactProduct(a uint64, b int64) *big.Int {
	product := new(big.Int).SetUint64(a)
	return product.Mul(product, big.NewInt(b))
}
