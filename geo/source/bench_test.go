package source_test

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"dongne/geo/source"
	"dongne/internal/testsize"
)

// syntheticCountry returns a FeatureCollection with the given number of regions and points per
// region.
func syntheticCountry(regions, points int) []byte {
	buf := []byte(`{"type":"FeatureCollection","features":[`)
	for i := range regions {
		if i > 0 {
			buf = append(buf, ",\n"...)
		}
		lon, lat := 126+float64(i%60)*0.05, 34+float64(i/60)*0.05
		buf = fmt.Appendf(buf,
			`{"type":"Feature","properties":{"id":"r%04d","name":"동네 %d","district":"구 %d","province":"도 %d"},`, i, i, i/10, i/100)
		buf = append(buf, `"geometry":{"type":"Polygon","coordinates":[[`...)
		for k := range points + 1 {
			angle := 2 * math.Pi * float64(k%points) / float64(points)
			r := 0.02 + 0.003*math.Sin(17*angle) + 0.0005*math.Sin(float64(k%points*k%points))
			if k > 0 {
				buf = append(buf, ',')
			}
			buf = fmt.Appendf(buf, "[%.13f,%.13f]", lon+r*math.Cos(angle), lat+r*math.Sin(angle))
		}
		buf = append(buf, "]]}}"...)
	}
	return append(buf, "]}"...)
}

func BenchmarkRead(b *testing.B) {
	text := syntheticCountry(3500, 200)
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	defer testsize.ReportCPU(b, testsize.CPUTime(b))
	for b.Loop() {
		if _, _, err := source.Read(bytes.NewReader(text), source.Options{}); err != nil {
			b.Fatal(err)
		}
	}
}
