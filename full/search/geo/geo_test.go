package geo

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/search/node"
	"dongne/full/search/shard"
)

// fakeGeo is a geo service whose responses are determined by its fields.
type fakeGeo struct {
	sync.Mutex
	version  string
	pages    map[string]string // the JSON fields "items" and "next" of each page, by cursor
	status   int
	requests int
}

// RoundTrip implements http.RoundTripper.
func (s *fakeGeo) RoundTrip(r *http.Request) (*http.Response, error) {
	s.Lock()
	defer s.Unlock()
	s.requests++
	if r.URL.Path != "/geo/regions" || r.URL.Query().Get("limit") != "1000" {
		return nil, errors.New("unexpected request for " + r.URL.String())
	}
	body := `{"version":"` + s.version + `",` + s.pages[r.URL.Query().Get("cursor")] + `}`
	return &http.Response{
		StatusCode: s.status, Status: http.StatusText(s.status), Body: io.NopCloser(strings.NewReader(body)),
	}, nil
}

type fakeEngine struct {
	*fakeGeo        // its lock also guards the engine
	regions         []shard.Region
	setRegionsCalls int
	// passes has one word for each call of Relocate. The word is "all" if the call covers all local
	// shards, and "first" if it covers only those for which the node is the first replica.
	passes string
	err    error
}

func (e *fakeEngine) Relocate(_ context.Context, _ node.Places, all bool) (int, error) {
	e.Lock()
	defer e.Unlock()
	e.passes += map[bool]string{false: "first ", true: "all "}[all]
	return 0, nil
}

func (e *fakeEngine) Regions() []shard.Region {
	e.Lock()
	defer e.Unlock()
	return e.regions
}

func (e *fakeEngine) SetRegions(_ context.Context, regions []shard.Region) error {
	e.Lock()
	defer e.Unlock()
	if e.err == nil {
		e.regions, e.setRegionsCalls = regions, e.setRegionsCalls+1
	}
	return e.err
}

func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		geo := &fakeGeo{status: http.StatusNotFound}
		search := &fakeEngine{
			fakeGeo: geo, regions: []shard.Region{
				{ID: "a", Name: "old", Parent: "p", Documents: 1, Queries: 2, Users: 3}, {ID: "gone"},
			},
		}
		geo.Lock() // the test holds the lock, except while it sleeps
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan bool)
		go func() {
			New(&url.URL{Scheme: "http", Host: "h", Path: "/geo"}, &http.Client{Transport: geo}).
				Follow(ctx, search, slog.New(slog.DiscardHandler))
			close(done)
		}()
		// wantAfter lets time pass, and then checks the total numbers of requests to geo and of
		// calls to SetRegions.
		wantAfter := func(pause time.Duration, step string, wantRequests, wantSets int) {
			t.Helper()
			geo.Unlock()
			synctest.Sleep(pause)
			geo.Lock()
			if geo.requests != wantRequests || search.setRegionsCalls != wantSets {
				t.Errorf("%s: got %d requests and %d calls of SetRegions, want %d and %d",
					step, geo.requests, search.setRegionsCalls, wantRequests, wantSets)
			}
		}
		wantAfter(0, "without a data set", 1, 0)
		// The list has two pages, so loading a new version takes two requests. Finding that the
		// version is unchanged takes one.
		geo.status, geo.version, geo.pages = http.StatusOK, "v1", map[string]string{
			"": `"items":[{"layer":"neighbourhood","id":"a","name":"새빛동","parent":{"id":"d","name":"큰솔구","parent":{"id":"p","name":"한빛시","parent":null}},` +
				`"lon":127,"lat":37,"neighbors":["b"],"weight":9}],"next":"2"`,
			"2": `"items":[{"id":"b","name":"한솔동","parent":null,"lon":127.1,"lat":37,"neighbors":["a"],"weight":7},` +
				`{"id":"c","name":"섬","lon":0,"lat":0,"neighbors":[]}]`,
		}
		wantAfter(firstRetryDelay, "with a data set", 3, 1)
		want := []shard.Region{
			{
				ID: "a", Name: "새빛동", Parent: "한빛시 큰솔구", Lon: 127, Lat: 37, Neighbors: []string{"b"},
				Documents: 1, Queries: 2, Users: 3,
			},
			{
				ID: "b", Name: "한솔동", Lon: 127.1, Lat: 37, Neighbors: []string{"a"}, Documents: 7,
				Queries: 7, Users: 7,
			},
			{ID: "c", Name: "섬"},
		}
		if diff := cmp.Diff(want, search.regions); diff != "" {
			t.Errorf("regions mismatch (-want +got):\n%s", diff)
		}
		wantAfter(pollInterval, "the same version", 4, 1)
		geo.version = "v2"
		wantAfter(pollInterval, "another version with the same regions", 6, 1)
		geo.version, search.regions, search.err = "v3", nil, errors.New("full")
		wantAfter(pollInterval, "SetRegions fails", 8, 1)
		search.err = nil
		wantAfter(firstRetryDelay, "the retry succeeds", 10, 2)
		// Version v1 gets both passes. v2 gets only the first before v3 replaces it, and v3 has had
		// only its first so far.
		if want := "first all first first "; search.passes != want {
			t.Errorf("calls of Relocate = %s, want %s", search.passes, want)
		}
		geo.Unlock()
		stop()
		<-done
	})
}
