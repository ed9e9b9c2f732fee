package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	geoapi "dongne/full/geo/api"
	"dongne/full/geo/archive"
	"dongne/full/geo/worker"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/search/geo"
)

// startGeo starts a geo service in this process.
func startGeo(t *testing.T) *httptest.Server {
	t.Helper()
	workers := worker.Pool{InProcess: true}
	a, err := archive.Open(archive.Config{
		Dir: t.TempDir(), MaxChanged: 1, Build: workers.Build, Compare: workers.Compare,
	})
	testcheck.NoError(t, err)
	getenv := servetest.Env(serve.Common("geo", 8083), func(string) string { return "" })
	handler, err := serve.New(t.Context(), getenv, io.Discard, serve.Service{
		Name:          "geo",
		Routes:        geoapi.Routes(a, serve.Page(nil)),
		Streams:       geoapi.Streams,
		ErrorMappings: geoapi.ErrorMappings,
	})
	testcheck.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.Close()
		testcheck.NoError(t, a.Close())
	})
	return server
}

// A geoLink is search's transport to geo. It ignores timeouts, because the machine may be busy.
type geoLink struct{ cut atomic.Bool }

func (l *geoLink) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.cut.Load() {
		return nil, errors.New("cut off")
	}
	return http.DefaultTransport.RoundTrip(r.WithContext(context.WithoutCancel(r.Context())))
}

// activateSquares activates a dataset of adjacent square regions with the given IDs, from west to
// east. They start at longitude 127, and each is 0.1 degrees wide.
func activateSquares(t *testing.T, geoURL string, ids ...string) {
	t.Helper()
	var file strings.Builder
	for i, id := range ids {
		west := 127 + float64(i)/10
		fmt.Fprintf(&file,
			`{"type":"Feature","properties":{"id":%q,"name":%[1]q},"geometry":{"type":"Polygon","coordinates":[[[%.1f,37],[%.1f,37],[%[3]v,37.1],[%[2]v,37.1],[%[2]v,37]]]}}`+"\n", id, west, west+0.1)
	}
	c := servetest.NewClient(t, geoURL)
	const path = "/datasets?activate=true&valid_from=2026-01-01"
	reply := c.Post(path, file.String(), "Content-Type", "application/geo+json")
	run := servetest.Decode[archive.Run](reply.Want(http.StatusAccepted))
	testwait.Eventually(t, "the run has ended", func() bool {
		run = servetest.Decode[archive.Run](c.Get("/runs/" + run.ID))
		return run.State != archive.Running
	})
	if run.State != archive.Done {
		t.Fatalf("the upload ended as %+v, want the state Done", run)
	}
}

// TestDerivedRegionsFollowBorderChanges uses a real geo service. A listing with coordinates gets
// its region from geo, and moves to the new region when the borders change.
func TestDerivedRegionsFollowBorderChanges(t *testing.T) {
	geoServer, dir, listingJSON := startGeo(t), t.TempDir(), ""
	t.Run("with geo", func(t *testing.T) {
		listingJSON = testBorders(t, geoServer, dir)
	})
	_, c := start(t, dir, nil) // replaying the log does not need geo
	c.Get("/search?region=b3&count=true").Want(200).WantText(`"total":2`)
	c.Put("/documents/8", `{"title":"문","lon":127.15,"lat":37.05}`).Want(400).
		WantText(`is required, unless the listing has lon and lat and search runs with GEO_URL`)
	c.Put("/documents/2", listingJSON).Want(200).WantText(`"position"`)
}

// testBorders runs the part of the test that needs geo. It returns the JSON of a listing with a
// derived region.
func testBorders(t *testing.T, geoServer *httptest.Server, dir string) (listingJSON string) {
	geoURL, err := url.Parse(geoServer.URL)
	testcheck.NoError(t, err)
	link := &geoLink{}
	geoClient := geo.New(geoURL, &http.Client{Transport: link})
	n, c := start(t, dir, geoClient)
	const table = "id,title,lon,lat,region\n" +
		"1,의자,127.05,37.05,\n" + // in the first square
		"2,책상,127.15,37.05,\n" + // in the second square
		"3,배,127.0,36.998,\n" + // just outside the first square
		"4,섬,120,30,\n" + // far from all squares
		"5,문,127.05,37.05,mine\n" // has an explicit region
	// The write fails while geo has no dataset.
	c.Post("/documents:bulk", table).Want(503).WantText(`"outcome":"not_applied"`)
	activateSquares(t, geoServer.URL, "a", "b")
	c.Post("/documents:bulk", table, "Idempotency-Key", "k").Want(200).
		WantText(`{"accepted":4,"rejected":[{"line":5,"id":"4","reason":"region: no region found at lon 120, lat 30; set region explicitly"}]`)
	c.Put("/documents/4", `{"title":"섬","lon":120,"lat":30}`).Want(400).
		WantText(`region: no region found at lon 120, lat 30`)
	c.Put("/documents/6", `{"title":"문","lon":127.15,"lat":37.05}`).Want(200).WantText(`"position"`)
	c.Get("/documents/2").Want(200).WantText(`"region":"b","region_derived":true,"lon":127.15`)
	// The count for region a includes listing 3, which is just outside the square.
	c.Get("/search?region=a&facet=region").Want(200).WantText(`[{"value":"a","count":2}]`)
	c.Get("/search?region=mine&facet=region").Want(200).WantText(`[{"value":"mine","count":1}]`)

	// syncUntilMoved syncs with geo until listing 2 is in the given region.
	syncUntilMoved := func(regionID string) {
		t.Helper()
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan bool)
		go func() { geoClient.Follow(ctx, n, slog.New(slog.DiscardHandler)); close(done) }()
		testwait.Eventually(t, "the listing has moved", func() bool {
			return strings.Contains(c.Get("/documents/2").Body, `"region":"`+regionID+`"`)
		})
		stop()
		<-done
	}
	activateSquares(t, geoServer.URL, "a", "b2")
	syncUntilMoved("b2")
	c.Get("/search?region=b&count=true").Want(200).WantText(`"total":0`)
	c.Get("/search?region=b2&count=true").Want(200).WantText(`"total":2`)
	c.Get("/search?region=mine&count=true").Want(200).WantText(`"total":1`)
	// A retry with the same key still counts as the same request, although the regions have
	// changed.
	c.Post("/documents:bulk", table, "Idempotency-Key", "k").Want(200).WantText(`"accepted":4`)
	listingJSON = c.Get("/documents/2").Body
	c.Put("/documents/2", listingJSON).Want(200).WantText(`"position"`) // the region stays derived
	activateSquares(t, geoServer.URL, "a", "b3")
	syncUntilMoved("b3")

	link.cut.Store(true)
	c.Put("/documents/7", `{"title":"문","lon":127.15,"lat":37.05}`).Want(503).WantText(`"geo-away"`)
	c.Put("/documents/7", `{"title":"문","lon":127.15,"lat":37.05,"region":"a"}`).Want(200).WantText(`"position"`)
	return listingJSON
}
