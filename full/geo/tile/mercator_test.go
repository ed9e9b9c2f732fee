package tile

import (
	"math"
	"testing"

	"dongne/full/geo/plane"
)

// TestMercatorYIsAccurate checks all latitudes that tiles cover. It allows an error of 2 mm on a
// map that is as wide as the equator (40,075,017 m).
func TestMercatorYIsAccurate(t *testing.T) {
	for y := int32(-85.1 * plane.Unit); y < 85.1*plane.Unit; y += 99_991 {
		want := math.Asinh(math.Tan(float64(y)*(math.Pi/180/plane.Unit))) / (2 * math.Pi)
		if got := mercatorY(y); math.Abs(got-want)*40_075_017 > 0.002 {
			t.Fatalf("mercatorY(%d) = %v, want %v", y, got, want)
		}
	}
	if got, want := mercatorY(plane.MaxY), mercatorY(maxLatitude); got != want {
		t.Errorf("mercatorY(pole) = %v, want %v", got, want)
	}
}
