// Package api implements geo's HTTP API. Start reading at [Routes].
//
// Requests are validated strictly. An unknown parameter, field or value is rejected with an error
// that names it, because ignoring it would return the result of a different query.
package api

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"dongne/geo/archive"
	"dongne/geo/dataset"
	"dongne/geo/demo"
	"dongne/internal/country"
	"dongne/internal/serve"
)

// Write is the right, as a token's scope, to change data sets. Everybody may read.
const Write = "geo:write"

// ErrorMappings are what the errors of the archive are over HTTP.
var ErrorMappings = []serve.ErrorMapping{
	serve.MapError(archive.ErrNone, http.StatusNotFound, "no-dataset"),
	serve.MapError(archive.ErrDay, http.StatusBadRequest, "day-invalid"),
	serve.MapError(archive.ErrAbsent, http.StatusNotFound, "unknown"),
	serve.MapError(archive.ErrChanges, http.StatusConflict, "too-many-changes"),
	serve.MapError(archive.ErrRollback, http.StatusConflict, "not-activated-last"),
	serve.MapError(archive.ErrTimeline, http.StatusConflict, "timeline"),
	serve.MapError(archive.ErrUpload, http.StatusBadRequest, "upload-incomplete"),
	serve.MapError(archive.ErrLarge, http.StatusRequestEntityTooLarge, "upload-too-large"),
	serve.MapError(archive.ErrBusy, http.StatusTooManyRequests, "busy"),
	serve.MapError(archive.ErrFull, http.StatusInsufficientStorage, "disk-full"),
	serve.MapError(dataset.ErrDamaged, http.StatusInternalServerError, "damaged"),
}

// Streams are the routes whose bodies may take their time.
var Streams = []string{"POST /datasets"}

type handlers struct {
	archive *archive.Archive
	page    serve.Handler
	tiles   tileCache
	last    comparison
}

// Routes are the handlers of everything; page shows the map.
func Routes(a *archive.Archive, page serve.Handler) map[string]serve.Handler {
	h := &handlers{archive: a, page: page}
	writes := func(handle serve.Handler) serve.Handler { return serve.Scoped(Write, handle) }
	changes := func(handle serve.Handler) serve.Handler { return writes(plain(handle)) }
	routes := map[string]serve.Handler{
		"GET /{$}":                    h.home,
		"GET /lookup":                 h.lookup,
		"POST /lookup:batch":          h.batch,
		"GET /regions":                h.regions,
		"GET /regions/{id}":           h.region,
		"GET /regions/{id}/neighbors": h.neighbors,
		"GET /near":                   h.near,

		"GET /conformance":                    h.conformance,
		"GET /collections":                    h.collections,
		"GET /collections/{layer}":            h.collection,
		"GET /collections/{layer}/items":      h.items,
		"GET /collections/{layer}/items/{id}": h.region,

		"GET /tiles.json":                             h.tileJSON,
		"GET /tiles/{layer}/{z}/{x}/{tile}":           h.tile,
		"GET /tiles/{version}/{layer}/{z}/{x}/{tile}": h.tile,

		"GET /datasets":                           h.datasets,
		"POST /datasets":                          writes(h.upload),
		"GET /datasets/{version}/report":          h.report,
		"GET /datasets/{version}/pictures/{name}": h.picture,
		"GET /datasets/{version}/diff":            h.diff,
		"POST /datasets/{version}/activate":       changes(h.activate),
		"POST /datasets/{version}/rollback":       changes(h.change((*archive.Archive).Rollback)),
		"POST /datasets/{version}/withdraw":       changes(h.change((*archive.Archive).Withdraw)),
		"DELETE /datasets/{version}":              changes(h.change((*archive.Archive).Delete)),
		"GET /runs/{id}":                          h.run,
		"POST /demo":                              changes(h.demo),
	}
	for pattern, handle := range routes {
		if strings.HasPrefix(pattern, "GET ") {
			routes[pattern] = shared(handle)
		}
	}
	return routes
}

// plain refuses parameters in the URL: the path says all, or the body does.
func plain(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.URL.RawQuery != "" {
			return serve.Problem(http.StatusBadRequest, "query-invalid",
				"%.100s: this route has no query parameters", r.URL.RawQuery)
		}
		return handle(w, r)
	}
}

var anyOrigin = []string{"*"}

// shared lets pages of other origins read what a route answers, as everybody may: maps ask for tiles from where they are.
func shared(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header()["Access-Control-Allow-Origin"] = anyOrigin
		return handle(w, r)
	}
}

// demoBuildings are those of the demo set, which is the country in which search's demo listings are.
const demoBuildings = 60_000

// Demo builds the demo set and puts it into force, unless there is a data set, or will be.
func Demo(a *archive.Archive) (archive.Run, error) {
	if len(a.Versions()) > 0 || slices.ContainsFunc(a.Runs(), func(r archive.Run) bool { return r.State == archive.Running }) {
		return archive.Run{}, serve.Problem(http.StatusConflict, "not-empty",
			"the demo dataset can be built only if no dataset exists or is being built")
	}
	from, to := io.Pipe()
	go func() {
		to.CloseWithError(demo.Write(to, demo.Options{Seed: country.DemoSeed, Regions: country.DemoRegions, Buildings: demoBuildings}))
	}()
	defer from.Close() // ends the writer, whatever happened
	return a.Add(from, archive.Options{Source: "demo", Activate: true})
}
