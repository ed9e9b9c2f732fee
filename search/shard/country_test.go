package shard_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"dongne/search/shard"
)

// madeUp returns n regions without neighbours: cities whose sizes follow Zipf's law, as do the weights, which are higher in cities; an
// empty country between them, and three islands.
func madeUp(seed uint64, n int) []shard.Region {
	const cities, width, height, islandsKm, kmPerLat, kmPerLon = 30, 300, 400, 100, 111.2, 90
	luck := rand.New(rand.NewPCG(seed, 0))
	centres := make([][2]float64, cities)
	for c := range centres {
		centres[c] = [2]float64{width * luck.Float64(), height * luck.Float64()}
	}
	city := rand.NewZipf(luck, 1.2, 2, cities-1)
	regions, heat, order := make([]shard.Region, n), make([]float64, n), make([]int, n)
	for i := range regions {
		x, y := width*luck.Float64(), height*luck.Float64()
		switch {
		case i%100 == 0:
			x, y = islandsKm*float64(i/100%3)+10*luck.Float64(), -islandsKm+10*luck.Float64()
		case i%10 < 7:
			c := city.Uint64()
			radius := 17 / math.Sqrt(float64(c+2))
			x, y, heat[i] = centres[c][0]+radius*luck.NormFloat64(), centres[c][1]+radius*luck.NormFloat64(), 2
		}
		heat[i] += luck.NormFloat64()
		regions[i] = shard.Region{ID: fmt.Sprintf("r%04d", i), Lat: 34 + y/kmPerLat, Lon: 126 + x/kmPerLon}
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(heat[b], heat[a]) })
	for rank, i := range order {
		some := func(of float64) float64 {
			return math.Ceil(of / math.Pow(float64(rank+20), 0.7) * math.Exp(0.3*luck.NormFloat64()))
		}
		regions[i].Documents, regions[i].Queries, regions[i].Users = some(10000), some(40000), some(8000)
	}
	return regions
}

// The two usual ways to cut a country, to compare with.

// bisected cuts it across its longer side into two of equal load, and so on.
func bisected(regions []shard.Region, k int) [][]string {
	if k == 1 {
		var ids []string
		for _, r := range regions {
			ids = append(ids, r.ID)
		}
		slices.Sort(ids)
		return [][]string{ids}
	}
	lon := func(r shard.Region) float64 { return r.Lon * 0.81 }
	lat := func(r shard.Region) float64 { return r.Lat }
	extent := func(of func(shard.Region) float64) float64 {
		by := func(a, b shard.Region) int { return cmp.Compare(of(a), of(b)) }
		return of(slices.MaxFunc(regions, by)) - of(slices.MinFunc(regions, by))
	}
	along := lat
	if extent(lon) > extent(lat) {
		along = lon
	}
	regions = slices.SortedFunc(slices.Values(regions), func(a, b shard.Region) int { return cmp.Compare(along(a), along(b)) })
	all, sum, at := 0.0, 0.0, 0
	for _, r := range regions {
		all += r.Documents
	}
	for ; sum < all*float64(k/2)/float64(k); at++ {
		sum += regions[at].Documents
	}
	return append(bisected(regions[:at], k/2), bisected(regions[at:], k-k/2)...)
}
