package tile

import (
	"math"

	"dongne/full/geo/plane"
)

const (
	maxLatitude = 89 * plane.Unit // the projection is infinite at 90°; tiles end at 85.05°
	tableStep   = 1 << 19         // in units of latitude; small enough for an error below 2 mm
)

// A taylorSeries holds the first four Taylor coefficients of the Mercator projection at a latitude.
type taylorSeries [4]float64

// mercatorTable has one series for every tableStep of latitude, from south to north. The table
// exists for speed: computing the projection's exact formula takes ten times as long.
var mercatorTable = func() []taylorSeries {
	all := make([]taylorSeries, 2*int(maxLatitude)/tableStep+2)
	for i := range all {
		sin, cos := math.Sincos(float64(i*tableStep-maxLatitude) * (math.Pi / 180 / plane.Unit))
		all[i] = taylorSeries{
			math.Atanh(sin), 1 / cos, sin / (cos * cos) / 2, (1 + sin*sin) / (cos * cos * cos) / 6,
		}
	}
	return all
}()

// mercatorY returns a latitude's distance north of the equator in the Mercator projection, as a
// fraction of the map's width.
func mercatorY(y int32) float64 {
	fromSouth := int(max(-maxLatitude, min(maxLatitude, y))) + maxLatitude
	i := (fromSouth + tableStep/2) / tableStep
	s, d := &mercatorTable[i], float64(fromSouth-i*tableStep)*(math.Pi/180/plane.Unit)
	return (s[0] + d*(s[1]+d*(s[2]+d*s[3]))) / (2 * math.Pi)
}
