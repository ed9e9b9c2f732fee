package region

import (
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A moment is an arc's contribution to the area and centroid of the region on its left. Summed over
// closed rings, these terms give the shoelace formula.
type moment struct {
	area             float64 // square meters on the ellipsoid
	exactDoubledArea int64   // twice the planar area in square units, modulo 1<<64
	roughDoubledArea float64 // twice the planar area, with rounding errors
	x, y             float64 // 6 × planar area × centroid, relative to the coverage's southwest corner
	box              plane.Box
}

// arcMoments returns the moment of each arc.
func (c *Coverage) arcMoments() []moment {
	moments := make([]moment, c.Arcs())
	origin := c.box.Min
	for i := range moments {
		points, m := c.Arc(int32(i)).Points, &moments[i]
		m.box = plane.EmptyBox.Add(points...)
		previousBand := bandArea(points[0])
		for j, q := range points[1:] {
			p, currentBand := points[j], bandArea(q)
			m.area -= (float64(q.X) - float64(p.X)) * (previousBand + currentBand) / 2
			px, py := float64(p.X)-float64(origin.X), float64(p.Y)-float64(origin.Y)
			qx, qy := float64(q.X)-float64(origin.X), float64(q.Y)-float64(origin.Y)
			cross := px*qy - qx*py
			m.exactDoubledArea += int64(p.X)*int64(q.Y) - int64(q.X)*int64(p.Y)
			m.roughDoubledArea += cross
			m.x += (px + qx) * cross
			m.y += (py + qy) * cross
			previousBand = currentBand
		}
	}
	return moments
}

// The WGS 84 ellipsoid.
const (
	equatorRadiusMeters = 6378137
	flattening          = 1 / 298.257223563
)

var eccentricity = math.Sqrt(flattening * (2 - flattening))

// bandArea returns the area between the equator and p's latitude, in square meters per unit of
// longitude (J. P. Snyder, Map Projections: A Working Manual, 1987, equation 3-12).
func bandArea(p plane.Point) float64 {
	e, sin := eccentricity, math.Sin(float64(p.Y)/plane.Unit*math.Pi/180)
	q := (1 - e*e) * (sin/(1-e*e*sin*sin) + math.Atanh(e*sin)/e)
	return q * equatorRadiusMeters * equatorRadiusMeters / 2 * math.Pi / 180 / plane.Unit
}

// add adds o to m if forward is true, and subtracts it otherwise.
func (m *moment) add(o *moment, forward bool) {
	sign := 1.0
	if forward {
		m.exactDoubledArea += o.exactDoubledArea
	} else {
		m.exactDoubledArea -= o.exactDoubledArea
		sign = -1
	}
	m.area += sign * o.area
	m.roughDoubledArea += sign * o.roughDoubledArea
	m.x += sign * o.x
	m.y += sign * o.y
	m.box = m.box.Add(o.box.Min, o.box.Max)
}

// sumMoments returns the total moment of a list of directed arcs.
func sumMoments(moments []moment, arcs Ring) moment {
	sum := moment{box: plane.EmptyBox}
	for _, i := range arcs {
		sum.add(&moments[max(i, ^i)], i >= 0)
	}
	return sum
}

// doubledArea returns twice the planar area of closed rings. exactDoubledArea has no rounding
// errors, which matters for tiny rings, but it overflows for huge ones. Comparing it with
// roughDoubledArea shows how many times it has overflowed.
func (m *moment) doubledArea() float64 {
	const wrap = 1 << 64
	return float64(m.exactDoubledArea) +
		wrap*math.Round((m.roughDoubledArea-float64(m.exactDoubledArea))/wrap)
}

// clampToBox returns the point of b that is nearest to (x, y). It is needed because rounding errors
// can put the centroid of a tiny region outside its box.
func clampToBox(b plane.Box, x, y float64) plane.Point {
	return plane.Point{
		X: int32(math.Round(min(max(x, float64(b.Min.X)), float64(b.Max.X)))),
		Y: int32(math.Round(min(max(y, float64(b.Min.Y)), float64(b.Max.Y)))),
	}
}

// computeFacts sets s.facts.
func (c *Coverage) computeFacts(layer int, region int32, s *shape, moments []moment) {
	sum := sumMoments(moments, slices.Concat(slices.Concat(s.polygons...)...))
	s.facts = Measurements{Box: sum.box, Area: sum.area}
	if len(s.polygons) == 0 {
		return
	}
	s.facts.Centroid = c.centroid(s, moments, sum)
	contains := func(p plane.Point) bool { return c.Ancestor(layer, c.Locate(p)) == region }
	// A label found for the simplified border might be outside the real border. In that case,
	// retry at an infinite width in pixels, which keeps all points.
	for _, pixels := range [...]float64{labelPixels, math.Inf(1)} {
		s.facts.Label = c.findLabel(s, pixels)
		if contains(s.facts.Label) {
			return
		}
	}
	// A tiny region keeps the label that earlier releases gave it. Labels appear in derived IDs,
	// reports and pictures, so moving one would change the version that a file builds to.
	if s.facts.Area > TinySquareMeters {
		s.facts.Label = c.findThinLabel(s, contains)
	}
}

// centroid returns the centroid of a shape. sum is the total moment of the shape's rings. If the
// shape touches the antimeridian on both sides, its polygons in the western hemisphere are shifted
// 360° east first.
func (c *Coverage) centroid(s *shape, moments []moment, sum moment) plane.Point {
	sixTimesArea := 3 * sum.doubledArea()
	x, y := sum.x, float64(c.box.Min.Y)+sum.y/sixTimesArea
	if sum.box.Min.X > plane.MinX || sum.box.Max.X < plane.MaxX {
		return clampToBox(sum.box, float64(c.box.Min.X)+x/sixTimesArea, y)
	}
	const fullTurn = 2 * plane.MaxX
	for _, polygon := range s.polygons {
		if part := sumMoments(moments, slices.Concat(polygon...)); part.box.Max.X < 0 {
			x += fullTurn * 3 * part.doubledArea()
		}
	}
	x = float64(c.box.Min.X) + x/sixTimesArea
	if x > plane.MaxX {
		x -= fullTurn
	}
	return clampToBox(sum.box, x, y)
}
