//go:build system

package service

import (
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/opensearch"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/elastic"
)

// A request must fail immediately when the cluster rejects it. These tests check that without
// measuring time, because a request that waited for a timeout would get a different problem code.

type request struct{ method, path, body string }

var writeRequests = []request{
	{"PUT", "/documents/desk", `{"title":"책상","region":"r0"}`},
	{"DELETE", "/documents/lamp", ""},
	{"PUT", "/synonyms", `{"groups":[["의자","걸상"]]}`},
	{"PUT", "/regions", `{"items":[{"id":"r0","lon":127,"lat":37}]}`},
}

var allRequests = append([]request{
	{"GET", "/search?q=의자", ""},
	{"GET", "/documents/chair", ""},
}, writeRequests...)

// A failure is the expected problem in a response.
type failure struct {
	Status    int
	Code      string
	Retryable bool
}

// wantFailure sends the requests concurrently. Each must fail as described by want, and have a
// detail text.
func (s *subject) wantFailure(want failure, requests ...request) {
	s.t.Helper()
	replies := make([]*servetest.Reply, len(requests))
	errs := make([]error, len(requests))
	var group sync.WaitGroup
	for i, r := range requests {
		group.Go(func() { replies[i], errs[i] = s.Try(r.method, r.path, r.body) })
	}
	group.Wait()
	for i, reply := range replies {
		testcheck.NoError(s.t, errs[i])
		if got := servetest.Decode[failure](reply.Want(want.Status)); got != want {
			s.t.Errorf("%v, want %+v", reply, want)
		}
		reply.WantText(`"detail":"`)
	}
}

// await repeats a GET until its response contains text.
func (s *subject) await(path, text string) {
	s.t.Helper()
	testwait.Eventually(s.t, path+" has "+text, func() bool {
		return strings.Contains(s.Get(path).Body, text)
	})
}

func (s *subject) awaitNotReady() {
	s.t.Helper()
	testwait.Eventually(s.t, "search is not ready", func() bool {
		return s.Get("/ready").Status == 503
	})
}

// awaitRecovery waits until search works again without a restart. A new write must succeed, and a
// search must find both the new listing and the one from startWithChair.
func (s *subject) awaitRecovery() {
	s.t.Helper()
	s.AwaitReady()
	testwait.Eventually(s.t, "a write succeeds", func() bool {
		return s.Put("/documents/stool", `{"title":"보조의자","region":"r0"}`).Status == 200
	})
	s.await("/search?q=의자&count=true", `"total":2`)
}

// startWithChair starts search, and stores one listing with the ID "chair" and the title 의자.
func (index *testIndex) startWithChair() *subject {
	s := index.start()
	s.load(titled("chair", "의자"))
	s.check(searchCase{q: "의자", want: "chair"})
	s.Get("/ready").Want(200)
	return s
}

func testPaused(t *testing.T, server *opensearch.Server) {
	index := newIndex(t, server.Addr())
	index.startWithChair()
	// Use the default timeouts, because the test has to wait for them. On a busy machine, Open can
	// exceed them too, so it is retried.
	index.config.Patience = 1
	var engine *elastic.Engine
	testwait.Eventually(t, "the engine opens", func() bool {
		var err error
		engine, err = elastic.Open(t.Context(), index.config)
		return err == nil
	})
	s := serveEngine(t, engine)

	testcheck.NoError(t, server.Pause())
	defer server.Resume() // also after a failure, so that the index can be deleted
	s.wantFailure(failure{Status: 503, Code: "cluster-unavailable", Retryable: true}, allRequests...)
	s.Get("/ready").Want(503)

	testcheck.NoError(t, server.Resume())
	s.awaitRecovery()
}

func testClosed(index *testIndex) {
	s := index.startWithChair()
	index.cluster.Post(index.path+"/_close", nil).Want(200)
	s.wantFailure(failure{Status: 503, Code: "index-closed", Retryable: true}, allRequests...)
	s.awaitNotReady()

	index.cluster.Post(index.path+"/_open", nil).Want(200)
	s.awaitRecovery()
}

// testWriteBlocked sets the write block that an operator would set. It does not use the block that
// a cluster sets when its disk is full, because the cluster would remove that one at an
// unpredictable time.
func testWriteBlocked(index *testIndex) {
	s := index.startWithChair()
	index.cluster.Put(index.path+"/_settings", `{"index.blocks.write":true}`).Want(200)
	s.wantFailure(failure{Status: 503, Code: "index-read-only", Retryable: true}, writeRequests...)
	s.check(searchCase{q: "의자", want: "chair"})
	s.Get("/ready").Want(200) // a load balancer must still send it searches

	index.cluster.Put(index.path+"/_settings", `{"index.blocks.write":null}`).Want(200)
	s.awaitRecovery()
}

func testDeleted(index *testIndex) {
	s := index.startWithChair()
	index.cluster.Delete(index.path).Want(200)
	s.wantFailure(failure{Status: 500, Code: "index-missing", Retryable: false}, allRequests...)
	s.awaitNotReady()
	// The writes did not make the cluster create an index with guessed mappings.
	index.cluster.Get(index.path + "*").Want(200).WantBody("{}")

	// A second process creates the index again, with a different number of shards. The first
	// process must adapt to the new index.
	index.config.Shards++
	restarted := index.start()
	restarted.check(searchCase{want: ""})
	restarted.load(titled("chair", "의자"))
	s.awaitRecovery()
}
