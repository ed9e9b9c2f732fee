// Package api implements the HTTP API of search. It validates requests, passes them to an Engine,
// and writes the responses. An unknown parameter, field or value is rejected with an error that
// names it, because ignoring it would return the results of a different query.
//
// Start reading at Routes. search.go handles queries, document.go and bulk.go handle writes, and
// shards.go handles regions and plans. In routes and identifiers, a listing is called a document.
package api

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"dongne/full/internal/currency"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/search/node"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// Write is the scope that permits changing listings, regions and plans. Any valid token can search.
const Write = "search:write"

// readTimeout limits the duration of a search or another read.
const readTimeout = 20 * time.Second

// Engine stores and searches listings. A method that it does not support returns
// errors.ErrUnsupported.
type Engine interface {
	Write(ctx context.Context, key string, writes []node.Write) (node.WriteResult, error)
	Document(ctx context.Context, id string) (segment.Document, error)
	Search(context.Context, node.Search) (node.SearchResult, error)
	Suggest(ctx context.Context, q string, limit int) ([]segment.Facet, error)

	Regions() []shard.Region
	SetRegions(context.Context, []shard.Region) error
	Synonyms() [][]string
	SetSynonyms(context.Context, [][]string) error
	Shards(context.Context) (node.Shards, error)
	Plan(ctx context.Context, k int, w shard.Weights) (*shard.Plan, error)
	Plans() []*shard.Plan
	Activate(ctx context.Context, plan string) error
	Rollback(context.Context) error
}

// ErrorMappings maps the errors of engines to HTTP responses.
var ErrorMappings = []serve.ErrorMapping{
	serve.MapError(node.ErrUnknown, http.StatusNotFound, "unknown"),
	serve.MapError(node.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused"),
	serve.MapError(node.ErrCursor, http.StatusBadRequest, "cursor-invalid"),
	serve.MapError(node.ErrForgotten, http.StatusGone, "cursor-forgotten"),
	serve.MapError(node.ErrPosition, http.StatusBadRequest, "position-invalid"),
	serve.MapError(node.ErrIncomplete, http.StatusServiceUnavailable, "incomplete"),
	serve.MapError(node.ErrBusy, http.StatusTooManyRequests, "busy"),
	serve.MapError(node.ErrPlan, http.StatusBadRequest, "plan-invalid"),
	serve.MapError(node.ErrPlanUnknown, http.StatusNotFound, "plan-unknown"),
	serve.MapError(node.ErrRegions, http.StatusBadRequest, "regions-invalid"),
	serve.MapError(node.ErrSynonyms, http.StatusBadRequest, "synonyms-invalid"),
	serve.MapError(segment.ErrTooExpensive, http.StatusBadRequest, "too-much"),
	serve.MapError(errors.ErrUnsupported, http.StatusNotImplemented, "not-supported"),
}

// tooSlow describes the response to a write that times out. writeRoute passes it to live.Problem,
// which has the responses for all other failures of the log.
var tooSlow = live.Failure{
	Err:    context.DeadlineExceeded,
	Status: http.StatusServiceUnavailable,
	Code:   "too-slow",
	Detail: "the write timed out while waiting for the log",
}

// Routes returns all handlers except those for the web page and for requests between nodes.
//
// lookUpRegions finds the region of a listing that has only coordinates. If lookUpRegions is nil,
// such a listing is rejected. The currency code applies to all prices, and may be empty.
func Routes(engine Engine, lookUpRegions node.Places, code currency.Code) map[string]serve.Handler {
	h := &handlers{engine: engine, lookUpRegions: lookUpRegions, currency: code, now: time.Now}
	routes := map[string]serve.Handler{
		"POST /documents:bulk":             writeRoute(h.bulk),
		"PUT /documents/{id}":              writeRoute(h.put),
		"GET /documents/{id}":              readRoute(h.document),
		"DELETE /documents/{id}":           writeRoute(h.delete),
		"GET /search":                      readRoute(h.search),
		"POST /search":                     readRoute(h.search),
		"GET /suggest":                     readRoute(h.suggest),
		"GET /regions":                     readRoute(h.regions),
		"PUT /regions":                     writeRoute(h.setRegions),
		"GET /synonyms":                    readRoute(h.synonyms),
		"PUT /synonyms":                    writeRoute(h.setSynonyms),
		"GET /shards":                      readRoute(h.shards),
		"POST /shards/plan":                writeRoute(h.plan),
		"GET /shards/plans":                readRoute(h.plans),
		"GET /shards/plans/{id}":           readRoute(h.showPlan),
		"GET /shards/plans/{id}/map":       readRoute(h.planMap),
		"POST /shards/plans/{id}/activate": writeRoute(h.activate),
		"POST /shards/rollback":            writeRoute(h.rollback),
		"GET /routing":                     readRoute(h.routing),
		"POST /demo":                       writeRoute(serve.DemoOnly(h.demo)),
	}
	if n, ok := engine.(*node.Node); ok {
		for pattern, handle := range routes {
			routes[pattern] = func(w http.ResponseWriter, r *http.Request) error {
				n.CatchUp(r.Context())
				return handle(w, r)
			}
		}
	}
	return routes
}

type handlers struct {
	engine        Engine
	lookUpRegions node.Places
	currency      currency.Code
	now           func() time.Time
	demoMu        sync.Mutex // held while the sample listings are being loaded
}

// writeRoute returns a handler that requires the scope Write. If the log fails, the error response
// says whether the write might have taken effect.
func writeRoute(handle serve.Handler) serve.Handler {
	return serve.Scoped(Write, func(w http.ResponseWriter, r *http.Request) error {
		err := handle(w, r)
		if p, ok := live.Problem(err, tooSlow); ok {
			return p
		}
		return err
	})
}

// readRoute returns a handler that accepts any authenticated caller. In open mode, where the
// X-User header identifies the caller, a request may omit that header.
func readRoute(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if len(r.Header["X-User"]) == 0 {
			r.Header.Set("X-User", "anybody") // ignored if the service verifies tokens
		}
		serve.AllowScopes(r, Write)
		if _, err := serve.Caller(r); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
		defer cancel()
		err := handle(w, r.WithContext(ctx))
		if errors.Is(err, context.DeadlineExceeded) {
			return serve.Problem(http.StatusServiceUnavailable, "too-slow", "the request timed out").
				RetryAfter(time.Second).Because(err)
		}
		return err
	}
}
