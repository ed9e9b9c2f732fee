package service

import (
	"slices"
	"sync"
	"testing"

	"dongne/full/geo/archive"
	"dongne/full/geo/demo"
	"dongne/full/internal/testsize"
)

// A query is a request whose response shows which dataset version it was computed from.
type query struct{ method, path, contentType, body string }

// TestSwaps switches between two versions while clients send queries. Every request must succeed.
// Each response must equal the response that one of the two versions gave before the switching
// started.
func TestSwaps(t *testing.T) {
	g := start(t, t.TempDir())
	publish := func(day string, seed uint64) string {
		file := demoFile(t, demo.Options{Seed: seed, Regions: 20})
		return g.publish("activate=true&force=true&valid_from="+day, file, archive.Done)
	}
	past := publish("2025-01-01", 0)
	publish("2026-01-01", 1)
	path := "/datasets/" + publish("2026-01-01", 2)

	queries := []query{
		{"POST", "/lookup:batch", "application/json", `{"points":[[127.73,36.38],[127.8,36.3]]}`},
		{"POST", "/lookup:batch", "application/x-ndjson", "[127.73,36.38]\n[127.8,36.3]\n"},
	}
	for _, path := range []string{
		"/lookup?lon=127.73&lat=36.38", "/lookup?lon=127.73&lat=36.38&at=2025-06-01",
		"/regions?q=ㅅ", "/regions/r0001?tolerance=100", "/regions/r0002/neighbors?depth=2",
		"/near?lon=127.73&lat=36.38&km=20", "/collections/neighbourhood/items?limit=5",
		"/tiles.json", "/tiles/all/8/218/100.mvt", "/tiles/" + past + "/all/8/218/100.mvt",
	} {
		queries = append(queries, query{method: "GET", path: path})
	}
	send := func(q query) string {
		reply, err := g.Try(q.method, q.path, q.body, "Content-Type", q.contentType)
		if reply.Status != 200 {
			t.Errorf("got %v and the error %v, want status 200", reply, err)
		}
		return reply.Header.Get("Dataset-Version") + reply.Header.Get("ETag") + reply.Body
	}

	valid := map[query][]string{}
	recordValidResponses := func() {
		for _, q := range queries {
			valid[q] = append(valid[q], send(q))
		}
	}
	recordValidResponses()
	g.Post(path+"/rollback", nil).Want(200)
	recordValidResponses()

	var clients sync.WaitGroup
	defer clients.Wait()
	for range testsize.Fewer(160) {
		for _, q := range queries {
			clients.Go(func() {
				if got := send(q); !slices.Contains(valid[q], got) {
					t.Errorf("%s: the response is from neither version: %.500s", q.path, got)
				}
			})
		}
		g.Post(path+"/activate", `{"force":true}`).Want(200)
		g.Post(path+"/rollback", nil).Want(200)
		clients.Wait()
	}
}
