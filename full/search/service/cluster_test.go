//go:build system

package service

import (
	"fmt"
	"math"
	"net/url"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd/etcdtest"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/demo"
	"dongne/full/search/searchtest"
)

// startCluster starts nodes that share a log in etcd, with two replicas of each shard.
func startCluster(t *testing.T, count int) []*searchtest.Process {
	t.Helper()
	store := "etcd://" + etcdtest.Start(t, 1).Endpoints()[0]
	nodes := make([]*searchtest.Process, count)
	for i := range nodes {
		nodes[i] = searchtest.NewProcess(t)
	}
	for i, n := range nodes {
		var peers []string
		for j, other := range nodes {
			if j != i {
				peers = append(peers, fmt.Sprintf("n%d=%s", j+1, other.URL))
			}
		}
		n.Env = append(n.Env, fmt.Sprint("NODE_ID=n", i+1), "PEERS="+strings.Join(peers, ","),
			"PEER_SECRET=0123456789abcdef", "STORE="+store, "SHARDS=16", "REPLICAS=2")
		n.Start(t)
	}
	return nodes
}

// describeScores returns the total and the hits of a search on one node, with their scores.
func describeScores(t *testing.T, load *searchtest.Load, server *searchtest.Process, q string) string {
	t.Helper()
	p := load.Search(t.Context(), server, url.Values{"q": {q}, "limit": {"100"}, "count": {"true"}})
	if p == nil || !p.Coverage.Complete {
		return "unknown at " + server.URL
	}
	text := fmt.Sprint(p.Total)
	for _, item := range p.Items {
		text += fmt.Sprintf(" %s=%v", item.Document.ID, item.Score)
	}
	return text
}

// TestClusterSurvivesKillsDamageAndResharding runs a load on three nodes. It damages a segment,
// kills one node and then a second, and goes from 16 to 32 shards. Each response must be correct
// for the coverage that it reports, and in the end every node must have all acknowledged writes.
// DONGNE_SEED sets the seed.
func TestClusterSurvivesKillsDamageAndResharding(t *testing.T) {
	seed := testsize.Seed(t)
	nodes := startCluster(t, 3)
	load := searchtest.NewLoad(t, seed, testsize.Fewer(2000), demo.Regions(seed, 300), nodes...)
	load.Fill()
	for _, n := range nodes {
		awaitAllListings(t, load, n)
	}
	for i := range testsize.Fewer(60) {
		checkReadsOwnWrites(nodes[i%len(nodes)].Client(t), fmt.Sprint("own", i))
	}
	stop := load.Start()
	defer stop()
	awaitResults := func() { load.AwaitResults(testsize.Fewer(80)) }
	awaitResults()

	nodes[2].End(t) // a clean shutdown writes its segments to disk
	const alsoIndex = false
	damaged := nodes[2].Damage(t, alsoIndex)
	awaitResults()
	nodes[2].Start(t)
	testwait.Eventually(t, "the damaged segment is detected and removed", func() bool {
		_, err := os.Stat(damaged)
		return err != nil
	})

	nodes[1].Kill()
	awaitResults()
	nodes[2].Kill()
	checkSoleSurvivor(t, load, nodes[0])
	nodes[1].Start(t)
	nodes[2].Start(t)
	if !reshard(t, load, nodes[0], 32) {
		t.Fatal("resharding failed, want status 200")
	}
	for _, n := range nodes {
		testwait.Eventually(t, "all nodes search by the new table", func() bool {
			return len(tableOf(t, n).Shards) == 32
		})
	}
	awaitResults()
	stop()
	load.FlushWrites()
	for _, n := range nodes {
		awaitAllListings(t, load, n)
	}
	for _, q := range []string{"자전거", "uno dos", "ㅈㅈㄱ"} {
		testwait.Eventually(t, "scores are equal everywhere", func() bool {
			want := describeScores(t, load, nodes[0], q)
			return want == describeScores(t, load, nodes[1], q) && want == describeScores(t, load, nodes[2], q)
		})
	}
	t.Logf("%d complete results, %d partial results", load.Complete.Load(), load.Partial.Load())
}

// checkReadsOwnWrites checks that a node immediately sees a write and a deletion that it
// acknowledged, even if another node holds the listing's shard.
func checkReadsOwnWrites(c servetest.Client, id string) {
	path := "/documents/" + id
	c.Put(path, map[string]string{"title": "t", "region": id}).Want(200)
	c.Get(path).Want(200)
	c.Delete(path).Want(204)
	c.Get(path).Want(404)
}

// checkSoleSurvivor checks a node whose peers are down, so that only two thirds of the shards are
// available. It must report the share of the listings that it searched, and reject
// require_complete.
func checkSoleSurvivor(t *testing.T, load *searchtest.Load, n *searchtest.Process) {
	t.Helper()
	target := load.Partial.Load() + 10
	testwait.Eventually(t, "partial results", func() bool { return load.Partial.Load() >= target })
	n.Client(t).Get("/search?require_complete=true").WantProblem(503, "incomplete")
	var p *searchtest.Page
	testwait.Eventually(t, "a partial result", func() bool {
		p = load.Search(t.Context(), n, url.Values{"count": {"true"}})
		return p != nil
	})
	total := float64(load.Documents())
	// The node computes DocShare from outdated sizes of the unavailable shards. The resulting error
	// is larger if there are few listings.
	tolerance := .03 + 40/total
	if share := float64(p.Total) / total; math.Abs(share-p.Coverage.DocShare) > tolerance {
		t.Errorf("the search found %.2f of the listings, but its coverage is %+v; want a matching DocShare",
			share, p.Coverage)
	}
}
