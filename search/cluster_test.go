//go:build system

package main

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"dongne/internal/etcd/etcdtest"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/search/demo"
	"dongne/search/searchtest"
)

// startCluster starts nodes that have their log in an etcd, each shard on two of them.
func startCluster(t *testing.T, count int) []*searchtest.Process {
	t.Helper()
	store, binary := "etcd://"+etcdtest.Start(t, 1).Endpoints()[0], servetest.Build(t)
	nodes := make([]*searchtest.Process, count)
	for i := range nodes {
		nodes[i] = searchtest.NewProcess(t, binary)
	}
	for i, n := range nodes {
		var peers []string
		for j, other := range nodes {
			if j != i {
				peers = append(peers, fmt.Sprintf("n%d=%s", j+1, other.URL))
			}
		}
		n.Start(t, fmt.Sprint("NODE_ID=n", i+1), "PEERS="+strings.Join(peers, ","), "PEER_SECRET=0123456789abcdef", "STORE="+store, "SHARDS=16", "REPLICAS=2")
	}
	return nodes
}

// scores returns what a node finds, best first, and how good it says that is.
func scores(t *testing.T, load *searchtest.Load, at *searchtest.Process, q string) string {
	t.Helper()
	p := load.Search(t.Context(), at, url.Values{"q": {q}, "limit": {"100"}, "count": {"true"}})
	if p == nil || !p.Coverage.Complete {
		return "unknown at " + at.URL
	}
	text := fmt.Sprint(p.Total)
	for _, item := range p.Items {
		text += fmt.Sprintf(" %s=%v", item.Document.ID, item.Score)
	}
	return text
}

// TestCluster: three nodes with 16 shards answer while one is killed, another one's segment is damaged, two are away at once, and 32 shards are made.
// Every answer has all that it says it rests on, and in the end nothing acknowledged is missing on any node. DONGNE_SEED says which luck.
func TestCluster(t *testing.T) {
	seed := uint64(testsize.Number(t, "DONGNE_SEED", 1))
	began := time.Now()
	at := func(what string) { t.Logf("%6.1f s: %s", time.Since(began).Seconds(), what) }
	nodes := startCluster(t, 3)
	at("nodes started")
	load := searchtest.NewLoad(t, seed, testsize.Fewer(2000), demo.Regions(seed, 300), nodes...)
	load.Fill()
	for _, n := range nodes {
		awaitWhole(t, load, n)
	}
	for i := range testsize.Fewer(60) {
		ownWrites(t, load, nodes[i%len(nodes)], fmt.Sprint("own", i))
	}
	at("filled")
	stop := load.Start()
	defer stop()
	answers := func() {
		t.Helper()
		enough := load.Whole.Load() + int64(testsize.Fewer(80))
		searchtest.Await(t, "whole answers", func() bool { return load.Whole.Load() >= enough })
	}
	answers()

	nodes[2].Stop(t) // then its segments are in files
	damaged := nodes[2].Damage(t, false)
	answers()
	nodes[2].Start(t)
	at("n3 ended and started")
	searchtest.Await(t, "the damaged segment is found and its shard made anew", func() bool { _, err := os.Stat(damaged); return err != nil })
	at("damaged segment replaced")

	nodes[1].Kill()
	answers()
	at("n2 killed")
	nodes[2].Kill()
	alone(t, load, nodes[0])
	at("n3 killed, too")
	nodes[1].Start(t)
	nodes[2].Start(t)
	at("both started")
	if !reshard(t, load, nodes[0], 32) {
		t.Fatal("no plan")
	}
	at("plan activated")
	for _, n := range nodes {
		searchtest.Await(t, "all nodes search by the new table", func() bool { table := tableOf(t, load, n); return table != nil && len(table.Shards) == 32 })
	}
	at("32 shards")
	answers()
	stop()
	load.Settle()
	at("load stopped")
	for _, n := range nodes {
		awaitWhole(t, load, n)
	}
	at("all compared")
	for _, q := range []string{"자전거", "uno dos", "ㅈㅈㄱ"} {
		searchtest.Await(t, "scores are equal everywhere", func() bool {
			want := scores(t, load, nodes[0], q)
			return want == scores(t, load, nodes[1], q) && want == scores(t, load, nodes[2], q)
		})
	}
	at("scores equal")
	t.Logf("%d whole answers, %d others", load.Whole.Load(), load.Partial.Load())
}

// ownWrites: whoever wrote a document, and deleted it, finds that at the same node at once, whichever has the document.
func ownWrites(t *testing.T, load *searchtest.Load, at *searchtest.Process, id string) {
	t.Helper()
	for _, step := range []struct {
		method string
		status int
	}{{"PUT", http.StatusOK}, {"GET", http.StatusOK}, {"DELETE", http.StatusNoContent}, {"GET", http.StatusNotFound}} {
		body := ""
		if step.method == "PUT" {
			body = fmt.Sprintf(`{"title":"t","region":%q}`, id)
		}
		if status, answer, err := load.Send(t.Context(), step.method, at.URL+"/documents/"+id, body, ""); status != step.status {
			t.Fatalf("%s %s: %d %s, %v; want %d", step.method, id, status, answer, err, step.status)
		}
	}
}

// alone: a node whose fellows are gone has two thirds of the shards. It says how many listings that are, and refuses whoever wants all.
func alone(t *testing.T, load *searchtest.Load, n *searchtest.Process) {
	t.Helper()
	enough := load.Partial.Load() + 10
	searchtest.Await(t, "partial answers", func() bool { return load.Partial.Load() >= enough })
	status, answer, err := load.Send(t.Context(), "GET", n.URL+"/search?require_complete=true", "", "")
	var p *searchtest.Page
	searchtest.Await(t, "a partial answer", func() bool { p = load.Search(t.Context(), n, url.Values{"count": {"true"}}); return p != nil })
	all := float64(load.Documents())
	most := .03 + 40/all // the node's count of what is gone is old: the fewer listings there are, the more of them have changed since
	if share := float64(p.Total) / all; math.Abs(share-p.Coverage.DocShare) > most {
		t.Errorf("a share of %.2f of the listings is there, but it says %+v", share, p.Coverage)
	}
	var problem struct{ Code string }
	if err != nil || json.Unmarshal(answer, &problem) != nil || status != http.StatusServiceUnavailable || problem.Code != "incomplete" {
		t.Errorf("whoever wants all gets %d %s, %v", status, answer, err)
	}
}
