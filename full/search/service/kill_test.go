//go:build system

package service

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/demo"
	"dongne/full/search/node"
	"dongne/full/search/searchtest"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// reshard computes and activates a plan for a number of shards. It returns false if the node is down.
func reshard(t *testing.T, load *searchtest.Load, server *searchtest.Process, shards int) bool {
	t.Helper()
	var plan shard.Plan
	reply, err := load.Client.Try("POST", server.URL+"/shards/plan", map[string]int{"k": shards})
	if reply.Status == http.StatusOK && json.Unmarshal([]byte(reply.Body), &plan) == nil {
		reply, err = load.Client.Try("POST", server.URL+"/shards/plans/"+plan.ID+"/activate", nil)
	}
	if err == nil && reply.Status != http.StatusOK && reply.Status != http.StatusServiceUnavailable {
		t.Errorf("resharding got %v, want status 200 or 503", reply)
	}
	return reply.Status == http.StatusOK
}

// tableOf returns a running node's active table.
func tableOf(t *testing.T, server *searchtest.Process) *shard.Table {
	t.Helper()
	return servetest.Decode[node.Shards](server.Client(t).Get("/shards").Want(200)).Table
}

// awaitAllListings waits until a node returns complete results. It checks all of the node's
// listings against the load's record of what was written.
func awaitAllListings(t *testing.T, load *searchtest.Load, server *searchtest.Process) {
	t.Helper()
	rng := rand.New(rand.NewPCG(0, 0))
	testwait.Eventually(t, "all documents are there", func() bool {
		return load.Walk(t.Context(), searchtest.Everything, rng, server)
	})
}

// TestReshardingUnderLoadKeepsResultsComplete goes from 8 shards to 16 and 32, and moves a region,
// while listings are written and searched. Every request must succeed with complete and correct
// results. DONGNE_SEED sets the seed.
func TestReshardingUnderLoadKeepsResultsComplete(t *testing.T) {
	seed := testsize.Seed(t)
	p := searchtest.NewProcess(t)
	p.Start(t)
	regions := demo.Regions(seed, 300)
	load := searchtest.NewLoad(t, seed, testsize.Fewer(2000), regions, p)
	load.Steady = true
	load.Fill()
	awaitAllListings(t, load, p)
	stop := load.Start()
	defer stop()
	load.AwaitResults(testsize.Fewer(160))
	for _, k := range []int{16, 32} {
		if !reshard(t, load, p, k) {
			t.Fatal("resharding failed, want status 200")
		}
		if table := tableOf(t, p); len(table.Shards) != k {
			t.Fatalf("the table has %d shards after resharding, want %d", len(table.Shards), k)
		}
		load.AwaitResults(testsize.Fewer(160))
	}
	moved := regions[0]
	load.SetRegions(withFirstRegionMoved(regions))
	if !reshard(t, load, p, 32) {
		t.Fatal("resharding after moving a region failed, want status 200")
	}
	table := tableOf(t, p)
	for _, neighbor := range moved.Neighbors {
		if table.Shard(neighbor) == table.Shard(moved.ID) {
			t.Errorf("%s moved to the other end of the country, and still shares a shard with %s",
				moved.ID, neighbor)
		}
	}
	load.AwaitResults(testsize.Fewer(160))
	stop()
	load.FlushWrites()
	awaitAllListings(t, load, p)
}

// withFirstRegionMoved returns a copy of regions in which the first region is moved next to the
// region that is farthest from it. It clears all neighbor lists, so that the planner derives new
// ones from the coordinates.
func withFirstRegionMoved(regions []shard.Region) []shard.Region {
	regions = slices.Clone(regions)
	first := &regions[0]
	farthest := slices.MaxFunc(regions, func(a, b shard.Region) int {
		return cmp.Compare(segment.Distance(first.Lon, first.Lat, a.Lon, a.Lat),
			segment.Distance(first.Lon, first.Lat, b.Lon, b.Lat))
	})
	first.Lon, first.Lat = farthest.Lon+.001, farthest.Lat
	for i := range regions {
		regions[i].Neighbors = nil
	}
	return regions
}

// maxKills caps DONGNE_KILLS, because each kill takes half a second.
const maxKills = 200

// TestKilled kills the server at random moments while clients write, search and reshard. Clients
// resend their unacknowledged writes. Some rounds instead stop the server cleanly and damage a
// segment. After each restart, all listings must match the model. DONGNE_KILLS sets the number of
// rounds (default 2), and DONGNE_SEED the seed.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Number(t, "DONGNE_KILLS", 2), maxKills), testsize.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	p := searchtest.NewProcess(t)
	p.Start(t)
	load := searchtest.NewLoad(t, seed, 600, demo.Regions(seed, 40), p)
	load.Fill()
	for round := range kills {
		stop := load.Start()
		var planning sync.WaitGroup
		if rng.IntN(3) == 0 {
			shards := 4 + rng.IntN(20)
			planning.Go(func() { reshard(t, load, p, shards) })
		}
		<-time.After(time.Duration(rng.IntN(300)) * time.Millisecond)
		if round%5 == 1 {
			p.End(t)
			alsoIndex := rng.IntN(2) == 0
			p.Damage(t, alsoIndex)
		} else {
			p.Kill()
		}
		stop()
		planning.Wait()
		p.Start(t)
		awaitAllListings(t, load, p)
	}
	load.FlushWrites()
	awaitAllListings(t, load, p)
	t.Logf("%d kills, %d documents, %d shards, %d complete results, %d partial results",
		kills, load.Documents(), len(tableOf(t, p).Shards), load.Complete.Load(), load.Partial.Load())
}
