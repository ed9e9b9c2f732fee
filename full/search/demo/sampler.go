package demo

import (
	"math"
	"math/rand/v2"
	"sort"

	"dongne/full/internal/samplecountry"
	"dongne/full/search/shard"
)

// A regionSampler picks random regions and random points in them.
type regionSampler struct {
	regions    []shard.Region
	cumulative []float64 // the cumulative weights of the regions
	// radius[i] is half the distance in km from the center of region i to the center of its nearest
	// neighbor. No point within that radius is closer to another region's center.
	radius []float64
}

const isolatedRadiusKm = 1 // the radius of a region without neighbors

func newRegionSampler(regions []shard.Region, weight func(shard.Region) float64) *regionSampler {
	s := &regionSampler{regions, cumulativeSums(regions, weight), make([]float64, len(regions))}
	if s.cumulative[len(regions)-1] == 0 { // the weights are unknown
		s.cumulative = cumulativeSums(regions, func(shard.Region) float64 { return 1 })
	}
	index := make(map[string]int, len(regions))
	for i, r := range regions {
		index[r.ID] = i
	}
	for i, r := range regions {
		s.radius[i] = isolatedRadiusKm
		for n, id := range r.Neighbors {
			other := regions[index[id]]
			eastKm := (r.Lon - other.Lon) * samplecountry.KmPerLon
			northKm := (r.Lat - other.Lat) * samplecountry.KmPerLat
			half := math.Hypot(eastKm, northKm) / 2
			if n == 0 || half < s.radius[i] {
				s.radius[i] = half
			}
		}
	}
	return s
}

// randomPoint returns a uniformly random point within a region's radius.
func (s *regionSampler) randomPoint(rng *rand.Rand, region int) (lon, lat float64) {
	r, angle := s.radius[region]*math.Sqrt(rng.Float64()), 2*math.Pi*rng.Float64()
	return round5(s.regions[region].Lon + r*math.Cos(angle)/samplecountry.KmPerLon),
		round5(s.regions[region].Lat + r*math.Sin(angle)/samplecountry.KmPerLat)
}

func cumulativeSums[T any](items []T, weight func(T) float64) []float64 {
	sums, sum := make([]float64, len(items)), 0.0
	for i, item := range items {
		sum += weight(item)
		sums[i] = sum
	}
	return sums
}

// drawIndex returns a random index into a list of weights, with a probability that is proportional
// to the weight. sums holds the cumulative sums of the weights.
func drawIndex(rng *rand.Rand, sums []float64) int {
	at := rng.Float64() * sums[len(sums)-1]
	return min(sort.SearchFloat64s(sums, math.Nextafter(at, math.Inf(1))), len(sums)-1)
}
