//go:build system

package shard_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"dongne/full/internal/testsize"
	"dongne/full/search/demo"
	"dongne/full/search/shard"
)

// TestPlansMeetBalanceAndFanOutGoals checks the balance and fan-out of full-size plans. With -v, it
// also prints these measures for two simpler planning methods.
func TestPlansMeetBalanceAndFanOutGoals(t *testing.T) {
	t.Parallel()
	const k, maxOverMean, maxShardsPerQuery = 16, 1.15, 1.35
	countries := map[string][]shard.Region{"demo": demo.Regions(1, demo.DefaultRegions)}
	for _, seed := range testsize.Seeds(t, 1, 20) {
		countries[fmt.Sprint("synthetic ", seed)] = syntheticRegions(seed, 2000)
	}
	for name, regions := range countries {
		p := compute(t, regions, k, shard.Weights{}, nil)
		t.Logf("%-10s            load max/mean  shards per query", name)
		for _, other := range []struct {
			method string
			shards [][]string
		}{{"K-means", kMeans(regions, k)}, {"bisection", bisected(regions, k)}, {"Compute", p.Shards}} {
			table := shard.NewTable(0, &shard.Plan{K: k, Shards: other.shards}, nil, 0, nil)
			m := table.Plan(regions, shard.Weights{}).Measures
			t.Logf("%20s %14.2f %17.2f", other.method, m.MaxOverMean, m.ShardsPerQuery)
		}
		if m := p.Measures; m.MaxOverMean > maxOverMean || m.ShardsPerQuery > maxShardsPerQuery {
			t.Errorf("%s: Compute(%d shards) has the measures %+v; "+
				"want MaxOverMean <= %v and ShardsPerQuery <= %v",
				name, k, m, maxOverMean, maxShardsPerQuery)
		}
	}
}

// kMeans is a baseline for Compute. It is weighted k-means (S. P. Lloyd, Least squares quantization
// in PCM, 1982). The initial centers are random regions, and a region with more documents is more
// likely to be chosen.
func kMeans(regions []shard.Region, k int) [][]string {
	rng, centers := rand.New(rand.NewPCG(1, 1)), make([][2]float64, k)
	for c := range centers {
		for {
			if r := regions[rng.IntN(len(regions))]; r.Documents > 1500*rng.Float64() {
				centers[c] = [2]float64{r.Lon * lonScale, r.Lat}
				break
			}
		}
	}
	squaredLength, shards := func(x, y float64) float64 { return x*x + y*y }, make([][]string, k)
	for range 50 {
		clear(shards)
		sums := make([][3]float64, k) // for each center: the weighted x, the weighted y, and the weight
		for _, r := range regions {
			x, y, best := r.Lon*lonScale, r.Lat, 0
			for c, at := range centers {
				if squaredLength(x-at[0], y-at[1]) < squaredLength(x-centers[best][0], y-centers[best][1]) {
					best = c
				}
			}
			shards[best] = append(shards[best], r.ID)
			sums[best] = [3]float64{
				sums[best][0] + r.Documents*x,
				sums[best][1] + r.Documents*y,
				sums[best][2] + r.Documents,
			}
		}
		for c, s := range sums {
			if s[2] > 0 {
				centers[c] = [2]float64{s[0] / s[2], s[1] / s[2]}
			}
		}
	}
	return shards
}
