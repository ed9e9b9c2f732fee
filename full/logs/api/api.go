// Package api implements the HTTP routes for searching, aggregating, following and deleting log
// lines. Start with [Routes], which serves them from an [Engine] such as store.Store.
//
// Lines are never decoded for a response, so they are returned exactly as they were stored.
package api

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/catalog"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

// These are the scopes that the routes require.
const (
	ReadScope  = "logs:read"  // to search
	WriteScope = "logs:write" // to send lines, and to run compaction and retention
)

const (
	searchTimeout           = 30 * time.Second // after this, the store returns a partial result
	maxPendingResponseBytes = 128 << 20        // total size of the lines waiting to be sent to clients
	maxTails                = 256              // concurrent requests to /tail
)

// Engine is the part of [store.Store] that this package uses.
type Engine interface {
	Search(context.Context, store.Search) (store.SearchResult, error)
	Aggregate(context.Context, store.Aggregation) (store.AggregationResult, error)
	HasField(ctx context.Context, path string, from, to int64) (bool, error)
	Tail(
		ctx context.Context, q *query.Query, lastPosition string,
		emit func(hits []store.Hit, position string, reset bool) error,
	) error
	Fields(context.Context) ([]store.Field, error)
	Splits(context.Context) ([]store.SplitInfo, error)
	Stats() store.Stats
	Compact(context.Context) error
	Retain(context.Context) error
	PreviewDelete(ctx context.Context, q *query.Query, from, to int64) (*store.Preview, error)
	Delete(ctx context.Context, q *query.Query, from, to int64) (store.Deletion, error)
	Withdraw(ctx context.Context, number uint64) error
	Deletions() []store.Deletion
}

// Streams lists the routes that respond with a long-lived stream.
var Streams = []string{"GET /tail"}

// Routes returns the handlers for searching and for administering the store.
func Routes(engine Engine) map[string]serve.Handler {
	h := newHandlers(engine, time.Now)
	return map[string]serve.Handler{
		"GET /search":           searchRoute(h.search),
		"POST /search":          searchRoute(h.search),
		"GET /aggregate":        searchRoute(h.aggregate),
		"GET /tail":             withScope(ReadScope, h.tail),
		"GET /splits":           searchRoute(h.splits),
		"GET /fields":           searchRoute(h.fields),
		"GET /stats":            searchRoute(h.stats),
		"POST /admin/compact":   withScope(WriteScope, h.maintenance(Engine.Compact)),
		"POST /admin/retention": withScope(WriteScope, h.maintenance(Engine.Retain)),
		"GET /admin/deletions":  withScope(serve.AdminScope, h.deletions),
		"POST /admin/deletions": withScope(serve.AdminScope, h.delete),

		"DELETE /admin/deletions/{number}": withScope(serve.AdminScope, h.withdraw),
	}
}

type handlers struct {
	engine       Engine
	now          func() time.Time
	pendingBytes *atomic.Int64 // total size of the lines waiting to be sent to clients
	openTails    *atomic.Int64
}

func newHandlers(engine Engine, now func() time.Time) handlers {
	return handlers{
		engine:       engine,
		now:          now,
		pendingBytes: new(atomic.Int64),
		openTails:    new(atomic.Int64),
	}
}

// reserveMemory adds the size of the hits to pendingBytes until the returned function is called. It
// fails if too much data is already waiting to be written to slow clients.
func (h handlers) reserveMemory(hits []store.Hit) (release func(), err error) {
	bytes := store.LineBytes(hits)
	release = func() { h.pendingBytes.Add(-bytes) }
	if h.pendingBytes.Add(bytes) > maxPendingResponseBytes {
		release()
		return nil, store.ErrTooManyQueries
	}
	return release, nil
}

// searchRoute wraps a handler so that it requires ReadScope and has the search timeout.
func searchRoute(handle serve.Handler) serve.Handler {
	return withScope(ReadScope, WithTimeout(handle))
}

// WithTimeout limits how long a search may take. After that, the store returns what it has found.
func WithTimeout(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), searchTimeout)
		defer cancel()
		return handle(w, r.WithContext(ctx))
	}
}

// withScope wraps a handler so that it requires a scope, and converts its errors with [Problem].
func withScope(scope string, handle serve.Handler) serve.Handler {
	return serve.Scoped(scope, func(w http.ResponseWriter, r *http.Request) error {
		return Problem(handle(w, r))
	})
}

// errorMappings maps the store's errors to HTTP responses.
var errorMappings = []struct {
	err    error
	status int
	code   string
}{
	{store.ErrLimitExceeded, http.StatusBadRequest, "too-much"},
	{store.ErrInvalidCursor, http.StatusBadRequest, "cursor-invalid"},
	{catalog.ErrUnfinished, http.StatusTooManyRequests, "busy"},
	{store.ErrTooManyQueries, http.StatusTooManyRequests, "busy"},
	{store.ErrBusy, http.StatusTooManyRequests, "busy"},
	{store.ErrDiskFull, http.StatusInsufficientStorage, "disk-full"},
	{store.ErrStopped, http.StatusServiceUnavailable, "stopped"},
	// A search returns a partial result after a timeout. This entry is for the other operations,
	// which fail instead.
	{context.DeadlineExceeded, http.StatusServiceUnavailable, "too-slow"},
}

// Problem converts an error from the store to a serve.Problem. It returns other errors unchanged.
func Problem(err error) error {
	if syntaxErr, ok := errors.AsType[*query.Error](err); ok {
		return serve.Problem(http.StatusBadRequest, "query-invalid", "q: %v", syntaxErr)
	}
	for _, mapping := range errorMappings {
		if errors.Is(err, mapping.err) {
			p := serve.Problem(mapping.status, mapping.code, "%v", err)
			if mapping.status == http.StatusTooManyRequests ||
				mapping.status == http.StatusServiceUnavailable {
				p = p.RetryAfter(time.Second)
			}
			return p
		}
	}
	return err
}

func (h handlers) splits(w http.ResponseWriter, r *http.Request) error {
	splits, err := h.engine.Splits(r.Context())
	if err != nil {
		return err
	}
	return serve.List(w, splits, "")
}

func (h handlers) fields(w http.ResponseWriter, r *http.Request) error {
	fields, err := h.engine.Fields(r.Context())
	if err != nil {
		return err
	}
	return serve.List(w, fields, "")
}

func (h handlers) stats(w http.ResponseWriter, _ *http.Request) error {
	return serve.JSON(w, http.StatusOK, h.engine.Stats())
}

// maintenance returns a handler that runs a long operation, and then responds with the store's
// statistics.
func (h handlers) maintenance(run func(Engine, context.Context) error) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		// The operation can take long, so remove the request's time limit.
		if err := serve.Stream(r); err != nil {
			return err
		}
		if err := run(h.engine, r.Context()); err != nil {
			return err
		}
		return h.stats(w, r)
	}
}
