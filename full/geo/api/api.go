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

	"dongne/full/geo/archive"
	"dongne/full/geo/dataset"
	"dongne/full/geo/demo"
	"dongne/full/internal/samplecountry"
	"dongne/full/internal/serve"
)

// Write is the scope that a token needs to change datasets. Reading needs no token.
const Write = "geo:write"

// ErrorMappings maps the archive's errors to HTTP responses.
var ErrorMappings = []serve.ErrorMapping{
	serve.MapError(archive.ErrNoDataset, http.StatusNotFound, "no-dataset"),
	serve.MapError(archive.ErrInvalidDate, http.StatusBadRequest, "day-invalid"),
	serve.MapError(archive.ErrNotFound, http.StatusNotFound, "unknown"),
	serve.MapError(archive.ErrTooManyChanges, http.StatusConflict, "too-many-changes"),
	serve.MapError(archive.ErrRollback, http.StatusConflict, "not-activated-last"),
	serve.MapError(archive.ErrTimeline, http.StatusConflict, "timeline"),
	serve.MapError(archive.ErrUpload, http.StatusBadRequest, "upload-incomplete"),
	serve.MapError(archive.ErrTooLarge, http.StatusRequestEntityTooLarge, "upload-too-large"),
	serve.MapError(archive.ErrBusy, http.StatusTooManyRequests, "busy"),
	serve.MapError(archive.ErrDiskFull, http.StatusInsufficientStorage, "disk-full"),
	serve.MapError(archive.ErrMemory, http.StatusInsufficientStorage, "out-of-memory"),
	serve.MapError(dataset.ErrDamaged, http.StatusInternalServerError, "damaged"),
}

// Streams are the routes whose request bodies are allowed to take a long time to arrive.
var Streams = []string{"POST /datasets"}

type handlers struct {
	archive  *archive.Archive
	page     serve.Handler
	tiles    *tileCache
	lastDiff diffCache
}

// Routes returns the route table. The page argument is the handler that serves the map page.
func Routes(a *archive.Archive, page serve.Handler) map[string]serve.Handler {
	h := &handlers{archive: a, page: page, tiles: newTileCache()}
	requireWrite := func(handle serve.Handler) serve.Handler { return serve.Scoped(Write, handle) }
	writeWithoutQuery := func(handle serve.Handler) serve.Handler {
		return requireWrite(rejectQuery(handle))
	}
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
		"POST /datasets":                          requireWrite(h.upload),
		"GET /datasets/{version}/report":          h.report,
		"GET /datasets/{version}/pictures/{name}": h.picture,
		"GET /datasets/{version}/diff":            h.diff,
		"POST /datasets/{version}/activate":       writeWithoutQuery(h.activate),
		"POST /datasets/{version}/rollback":       writeWithoutQuery(h.timelineHandler((*archive.Archive).Rollback)),
		"POST /datasets/{version}/withdraw":       writeWithoutQuery(h.timelineHandler((*archive.Archive).Withdraw)),
		"DELETE /datasets/{version}":              writeWithoutQuery(h.timelineHandler((*archive.Archive).Delete)),
		"GET /runs/{id}":                          h.run,
		"POST /demo":                              writeWithoutQuery(serve.DemoOnly(h.demo)),
	}
	for pattern, handle := range routes {
		if strings.HasPrefix(pattern, "GET ") {
			routes[pattern] = allowAnyOrigin(handle)
		}
	}
	return routes
}

// rejectQuery wraps a handler, and responds with 400 to any request that has query parameters.
func rejectQuery(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.URL.RawQuery != "" {
			return serve.Problem(http.StatusBadRequest, "query-invalid",
				"%.100s: this route has no query parameters", r.URL.RawQuery)
		}
		return handle(w, r)
	}
}

var anyOrigin = []string{"*"}

// allowAnyOrigin lets pages on any origin read the responses of a handler. Map libraries need this,
// because they fetch tiles from pages on other sites.
func allowAnyOrigin(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header()["Access-Control-Allow-Origin"] = anyOrigin
		return handle(w, r)
	}
}

// demoBuildings is the number of buildings in the demo country. The search service's demo uses the
// same country.
const demoBuildings = 60_000

// Demo queues a run, which is a background build, that creates and activates the demo dataset. It
// fails if a dataset exists or is being built.
func Demo(a *archive.Archive) (archive.Run, error) {
	isRunning := func(r archive.Run) bool { return r.State == archive.Running }
	if len(a.Versions()) > 0 || slices.ContainsFunc(a.Runs(), isRunning) {
		return archive.Run{}, serve.Problem(http.StatusConflict, "not-empty",
			"the demo dataset can be built only if no dataset exists or is being built")
	}
	reader, writer := io.Pipe()
	go func() {
		o := demo.Options{
			Seed:      samplecountry.DemoSeed,
			Regions:   samplecountry.DemoRegions,
			Buildings: demoBuildings,
		}
		writer.CloseWithError(demo.Write(writer, o))
	}()
	defer reader.Close() // stops the writer if Add fails
	return a.Add(reader, archive.Options{Source: "demo", Activate: true})
}
