package tile

import (
	"math"

	"dongne/geo/plane"
)

const (
	maxLatitude = 89 * plane.Unit // where the map has no end; all tiles end at 85.05°
	tableStep   = 1 << 19         // units of latitude: so few that three derivatives are exact to 2 mm
)

// taylorSeries is the first terms of Taylor's series of Mercator's projection around a latitude.
type taylorSeries [4]float64

// mercatorTable has them for every step from the south on, as logarithms take ten times as long.
var mercatorTable = func() []taylorSeries {
	all := make([]taylorSeries, 2*int(maxLatitude)/tableStep+2)
	for i := range all {
		sin, cos := math.Sincos(float64(i*tableStep-maxLatitude) * (math.Pi / 180 / plane.Unit))
		all[i] = taylorSeries{math.Atanh(sin), 1 / cos, sin / (cos * cos) / 2, (1 + sin*sin) / (cos * cos * cos) / 6}
	}
	return all
}()

// mercatorY returns how far a latitude is from the equator on Mercator's map, as a share of the map's width.
func mercatorY(y int32) float64 {
	fromSouth := int(max(-maxLatitude, min(maxLatitude, y))) + maxLatitude
	i := (fromSouth + tableStep/2) / tableStep
	s, d := &mercatorTable[i], float64(fromSouth-i*tableStep)*(math.Pi/180/plane.Unit)
	return (s[0] + d*(s[1]+d*(s[2]+d*s[3]))) / (2 * math.Pi)
}
