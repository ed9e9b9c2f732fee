package shard_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"dongne/full/search/shard"
)

// lonScale is the length of a degree of longitude in Korea, relative to a degree of latitude.
const lonScale = 0.81

// syntheticRegions returns n regions without neighbor lists. They form cities, a sparse countryside
// and three islands. City sizes and region weights follow Zipf's law, and weights are higher in
// cities.
func syntheticRegions(seed uint64, n int) []shard.Region {
	const cities, width, height, islandsKm, kmPerLat, kmPerLon = 30, 300, 400, 100, 111.2, 90
	rng := rand.New(rand.NewPCG(seed, 0))
	centers := make([][2]float64, cities)
	for c := range centers {
		centers[c] = [2]float64{width * rng.Float64(), height * rng.Float64()}
	}
	city := rand.NewZipf(rng, 1.2, 2, cities-1)
	regions, popularity, order := make([]shard.Region, n), make([]float64, n), make([]int, n)
	for i := range regions {
		x, y := width*rng.Float64(), height*rng.Float64()
		switch {
		case i%100 == 0: // on an island
			x, y = islandsKm*float64(i/100%3)+10*rng.Float64(), -islandsKm+10*rng.Float64()
		case i%10 < 7: // in a city
			c := city.Uint64()
			radius := 17 / math.Sqrt(float64(c+2))
			x = centers[c][0] + radius*rng.NormFloat64()
			y = centers[c][1] + radius*rng.NormFloat64()
			popularity[i] = 2
		}
		popularity[i] += rng.NormFloat64()
		regions[i] = shard.Region{ID: fmt.Sprintf("r%04d", i), Lat: 34 + y/kmPerLat, Lon: 126 + x/kmPerLon}
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(popularity[b], popularity[a]) })
	for rank, i := range order {
		weight := func(scale float64) float64 {
			return math.Ceil(scale / math.Pow(float64(rank+20), 0.7) * math.Exp(0.3*rng.NormFloat64()))
		}
		regions[i].Documents, regions[i].Queries, regions[i].Users = weight(10000), weight(40000), weight(8000)
	}
	return regions
}

// bisected is a baseline for Compute. It recursively cuts the longer side of the regions' bounding
// box in two. Each part gets a share of the documents that is proportional to its number of shards.
func bisected(regions []shard.Region, k int) [][]string {
	if k == 1 {
		var ids []string
		for _, r := range regions {
			ids = append(ids, r.ID)
		}
		slices.Sort(ids)
		return [][]string{ids}
	}
	lon := func(r shard.Region) float64 { return r.Lon * lonScale }
	lat := func(r shard.Region) float64 { return r.Lat }
	extent := func(coordinate func(shard.Region) float64) float64 {
		by := func(a, b shard.Region) int { return cmp.Compare(coordinate(a), coordinate(b)) }
		return coordinate(slices.MaxFunc(regions, by)) - coordinate(slices.MinFunc(regions, by))
	}
	along := lat
	if extent(lon) > extent(lat) {
		along = lon
	}
	regions = slices.SortedFunc(slices.Values(regions), func(a, b shard.Region) int {
		return cmp.Compare(along(a), along(b))
	})
	total, sum, at := 0.0, 0.0, 0
	for _, r := range regions {
		total += r.Documents
	}
	for ; sum < total*float64(k/2)/float64(k); at++ {
		sum += regions[at].Documents
	}
	return append(bisected(regions[:at], k/2), bisected(regions[at:], k-k/2)...)
}
