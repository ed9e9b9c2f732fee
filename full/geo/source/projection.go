package source

import "math"

// A System is a coordinate reference system: one of Korea's official systems, UTM, or Web Mercator.
// ParseCRS returns one for an EPSG code, or for the .prj file of a shapefile.
type System struct {
	// inverse converts projected coordinates to radians. It is nil if the coordinates are degrees.
	inverse      func(x, y float64) (lon, lat float64)
	isKorean     bool // the system is defined only for Korea
	isKorean1985 bool // the datum needs a shift to WGS 84
}

// An ellipsoid is defined by its equatorial radius in meters and its flattening.
type ellipsoid struct{ radius, flattening float64 }

var (
	grs80  = ellipsoid{6378137, 1 / 298.257222101} // within a millimeter of WGS 84
	bessel = ellipsoid{6377397.155, 1 / 299.1528128}
)

const degree = math.Pi / 180

// LonLat converts coordinates of the system to degrees of WGS 84.
func (s *System) LonLat(x, y float64) (lon, lat float64) {
	if s.inverse == nil {
		return x, y
	}
	lon, lat = s.inverse(x, y)
	if s.isKorean1985 {
		lon, lat = shiftKorean1985(lon, lat)
	}
	return lon / degree, lat / degree
}

// equals reports whether two systems put a point at the same place, within about a centimeter. It
// avoids the point (0, 0), which is the same in Web Mercator and in degrees.
func (s *System) equals(other *System) bool {
	const toleranceDegrees = 1e-7
	lon, lat := s.LonLat(1, 1)
	otherLon, otherLat := other.LonLat(1, 1)
	return math.Hypot(lon-otherLon, lat-otherLat) < toleranceDegrees
}

// An origin holds the parameters of a transverse Mercator projection: the central meridian and
// latitude of origin in radians, the scale factor, and the false easting and northing in meters.
type origin struct{ lon, lat, scale, east, north float64 }

// inverseTransverseMercator returns the inverse of a transverse Mercator projection. It uses the
// series of Krüger (1912) up to the fourth order, as given by Karney ("Transverse Mercator with an
// accuracy of a few nanometers", 2011, equations 12, 14, 35 and 36). The error is below a
// micrometer within a projection's zone.
func inverseTransverseMercator(e ellipsoid, o origin) func(x, y float64) (lon, lat float64) {
	n := e.flattening / (2 - e.flattening)
	n2, n3, n4 := n*n, n*n*n, n*n*n*n
	// alpha and beta are the coefficients of the forward and the inverse series.
	alpha := [...]float64{
		n/2 - 2*n2/3 + 5*n3/16 + 41*n4/180, 13*n2/48 - 3*n3/5 + 557*n4/1440, 61*n3/240 - 103*n4/140,
		49561 * n4 / 161280,
	}
	beta := [...]float64{
		n/2 - 2*n2/3 + 37*n3/96 - n4/360, n2/48 + n3/15 - 437*n4/1440, 17*n3/480 - 37*n4/840,
		4397 * n4 / 161280,
	}
	radius := o.scale * e.radius / (1 + n) * (1 + n2/4 + n4/64)

	conformalLat := math.Atan(e.conformalTan(math.Tan(o.lat)))
	originXi := conformalLat
	for i, f := range alpha {
		originXi += f * math.Sin(2*float64(i+1)*conformalLat)
	}
	return func(x, y float64) (lon, lat float64) {
		xi, eta := originXi+(y-o.north)/radius, (x-o.east)/radius
		xiPrime, etaPrime := xi, eta
		for i, f := range beta {
			k := 2 * float64(i+1)
			xiPrime -= f * math.Sin(k*xi) * math.Cosh(k*eta)
			etaPrime -= f * math.Cos(k*xi) * math.Sinh(k*eta)
		}
		sinhEta := math.Sinh(etaPrime)
		return o.lon + math.Atan2(sinhEta, math.Cos(xiPrime)),
			math.Atan(e.geographicTan(math.Sin(xiPrime) / math.Hypot(sinhEta, math.Cos(xiPrime))))
	}
}

// eccentricitySquared returns the square of the first eccentricity.
func (e ellipsoid) eccentricitySquared() float64 { return e.flattening * (2 - e.flattening) }

// conformalTan converts the tangent of a geographic latitude to the tangent of the conformal
// latitude (Karney 2011, equations 7 to 9).
func (e ellipsoid) conformalTan(tan float64) float64 {
	eccentricity := math.Sqrt(e.eccentricitySquared())
	s := math.Sinh(eccentricity * math.Atanh(eccentricity*tan/math.Hypot(1, tan)))
	return tan*math.Hypot(1, s) - s*math.Hypot(1, tan)
}

// geographicTan inverts conformalTan with Newton's method (Karney 2011, equations 19 to 21).
func (e ellipsoid) geographicTan(want float64) float64 {
	tan, oneMinusE2 := want, 1-e.eccentricitySquared()
	for range 3 {
		got := e.conformalTan(tan)
		tan += (want - got) / math.Hypot(1, got) * (1 + oneMinusE2*tan*tan) /
			(oneMinusE2 * math.Hypot(1, tan))
	}
	return tan
}

// inverseWebMercator inverts the projection of web maps, which treats the Earth as a sphere.
func inverseWebMercator(x, y float64) (lon, lat float64) {
	return x / grs80.radius, math.Atan(math.Sinh(y / grs80.radius))
}

// shiftKorean1985 converts a position from the Korean 1985 datum to KGD2002, which is within a
// meter of WGS 84. It uses the Molodensky-Badekas transformation with the parameters of the
// National Geographic Information Institute (EPSG:5189).
func shiftKorean1985(lon, lat float64) (float64, float64) {
	const arcsecond = degree / 3600
	pivot := [3]float64{-3159521.31, 4068151.32, 3748113.85}
	translation := [3]float64{-145.907, 505.034, 685.756}
	rx, ry, rz, scale := -1.162*arcsecond, 2.347*arcsecond, 1.592*arcsecond, 1+6.342e-6
	p := bessel.toGeocentric(lon, lat)
	for i := range p {
		p[i] -= pivot[i]
	}
	rotated := [3]float64{p[0] + rz*p[1] - ry*p[2], -rz*p[0] + p[1] + rx*p[2], ry*p[0] - rx*p[1] + p[2]}
	for i := range p {
		p[i] = scale*rotated[i] + pivot[i] + translation[i]
	}
	return grs80.fromGeocentric(p)
}

// toGeocentric returns the Earth-centered Cartesian coordinates, in meters, of a point on the
// ellipsoid.
func (e ellipsoid) toGeocentric(lon, lat float64) [3]float64 {
	normal := e.radius / math.Sqrt(1-e.eccentricitySquared()*math.Sin(lat)*math.Sin(lat))
	return [3]float64{
		normal * math.Cos(lat) * math.Cos(lon), normal * math.Cos(lat) * math.Sin(lon),
		normal * (1 - e.eccentricitySquared()) * math.Sin(lat),
	}
}

// fromGeocentric inverts toGeocentric for points near the ellipsoid (Bowring, "Transformation from
// spatial to geographical coordinates", 1976).
func (e ellipsoid) fromGeocentric(p [3]float64) (lon, lat float64) {
	axisDistance, polarRadius := math.Hypot(p[0], p[1]), e.radius*(1-e.flattening)
	secondE2 := e.eccentricitySquared() / (1 - e.eccentricitySquared())
	sin, cos := math.Sincos(math.Atan2(p[2]*e.radius, axisDistance*polarRadius))
	lat = math.Atan2(p[2]+secondE2*polarRadius*sin*sin*sin,
		axisDistance-e.eccentricitySquared()*e.radius*cos*cos*cos)
	return math.Atan2(p[1], p[0]), lat
}
