//go:build system

package main

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testwait"
	"dongne/search/demo"
	"dongne/search/node"
	"dongne/search/searchtest"
	"dongne/search/segment"
	"dongne/search/shard"
)

// reshard computes and activates a plan for a number of shards. It returns false if the node is down.
func reshard(t *testing.T, load *searchtest.Load, at *searchtest.Process, shards int) bool {
	t.Helper()
	var plan shard.Plan
	reply, err := load.Client.Try("POST", at.URL+"/shards/plan", map[string]int{"k": shards})
	if reply.Status == http.StatusOK && json.Unmarshal([]byte(reply.Body), &plan) == nil {
		reply, err = load.Client.Try("POST", at.URL+"/shards/plans/"+plan.ID+"/activate", nil)
	}
	if err == nil && reply.Status != http.StatusOK && reply.Status != http.StatusServiceUnavailable {
		t.Errorf("%v", reply)
	}
	return reply.Status == http.StatusOK
}

// tableOf returns the table by which a running node searches.
func tableOf(t *testing.T, at *searchtest.Process) *shard.Table {
	t.Helper()
	return servetest.Decode[node.Shards](at.Client(t).Get("/shards").Want(200)).Table
}

// awaitWhole waits until a node answers wholly, and compares all its documents with what was written.
func awaitWhole(t *testing.T, load *searchtest.Load, at *searchtest.Process) {
	t.Helper()
	luck := rand.New(rand.NewPCG(0, 0))
	testwait.Eventually(t, "all documents are there", func() bool {
		return load.Walk(t.Context(), searchtest.Everything, luck, at)
	})
}

// TestResharding goes from 8 shards to 16 and 32 and moves a region, while documents are written and searched: every request is answered, and every
// answer is whole and right. DONGNE_SEED says which luck.
func TestResharding(t *testing.T) {
	seed := testsize.Seed(t)
	p := searchtest.NewProcess(t)
	p.Start(t)
	regions := demo.Regions(seed, 300)
	load := searchtest.NewLoad(t, seed, testsize.Fewer(2000), regions, p)
	load.Steady = true
	load.Fill()
	awaitWhole(t, load, p)
	stop := load.Start()
	defer stop()
	load.AwaitResults(testsize.Fewer(160))
	for _, k := range []int{16, 32} {
		if !reshard(t, load, p, k) {
			t.Fatal("no answer")
		}
		if table := tableOf(t, p); len(table.Shards) != k {
			t.Fatalf("%d shards, want %d", len(table.Shards), k)
		}
		load.AwaitResults(testsize.Fewer(160))
	}
	moved := regions[0]
	load.SetRegions(movedAway(regions))
	if !reshard(t, load, p, 32) {
		t.Fatal("no answer")
	}
	table := tableOf(t, p)
	for _, neighbour := range moved.Neighbors {
		if table.Shard(neighbour) == table.Shard(moved.ID) {
			t.Errorf("%s moved to the other end of the country, and still shares a shard with %s", moved.ID, neighbour)
		}
	}
	load.AwaitResults(testsize.Fewer(160))
	stop()
	load.FlushWrites()
	awaitWhole(t, load, p)
}

// movedAway returns regions of which the first lies as far away as can be. Who lies next to whom is left to the planner.
func movedAway(regions []shard.Region) []shard.Region {
	regions = slices.Clone(regions)
	first := &regions[0]
	far := slices.MaxFunc(regions, func(a, b shard.Region) int {
		return cmp.Compare(segment.Distance(first.Lon, first.Lat, a.Lon, a.Lat), segment.Distance(first.Lon, first.Lat, b.Lon, b.Lat))
	})
	first.Lon, first.Lat = far.Lon+.001, far.Lat
	for i := range regions {
		regions[i].Neighbors = nil
	}
	return regions
}

// killsMax bounds what DONGNE_KILLS wants: each time takes half a second.
const killsMax = 200

// TestKilled: a search is killed at random moments while clients write and ask, and shards are made anew. Whatever a client was not told about it sends
// again. Now and then the search ends in order, and a segment is damaged. After each start all documents are as they were written.
// DONGNE_KILLS says how often (2), DONGNE_SEED which luck.
func TestKilled(t *testing.T) {
	kills, seed := min(testsize.Number(t, "DONGNE_KILLS", 2), killsMax), testsize.Seed(t)
	luck := rand.New(rand.NewPCG(seed, 0))
	p := searchtest.NewProcess(t)
	p.Start(t)
	load := searchtest.NewLoad(t, seed, 600, demo.Regions(seed, 40), p)
	load.Fill()
	for kill := range kills {
		stop := load.Start()
		var planning sync.WaitGroup
		if luck.IntN(3) == 0 {
			shards := 4 + luck.IntN(20)
			planning.Go(func() { reshard(t, load, p, shards) })
		}
		<-time.After(time.Duration(luck.IntN(300)) * time.Millisecond) // at no moment in particular
		if kill%5 == 1 {
			p.End(t)
			p.Damage(t, luck.IntN(2) == 0)
		} else {
			p.Kill()
		}
		stop()
		planning.Wait()
		p.Start(t)
		awaitWhole(t, load, p)
	}
	load.FlushWrites()
	awaitWhole(t, load, p)
	t.Logf("%d kills, %d documents, %d shards, %d whole answers, %d others",
		kills, load.Documents(), len(tableOf(t, p).Shards), load.Complete.Load(), load.Partial.Load())
}
