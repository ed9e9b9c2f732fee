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

	"dongne/internal/serve"
	"dongne/logs/catalog"
	"dongne/logs/query"
	"dongne/logs/store"
)

// Rights that a token may have as scopes.
const (
	Read  = "logs:read"  // to search
	Write = "logs:write" // to send lines, and to compact and to forget them
)

const (
	answerWithin    = 30 * time.Second // for a search; the store then answers with what it has, and says so
	answersBytesMax = 128 << 20        // of lines in answers that are not written yet
	tailsMax        = 256              // at once
)

// Engine is what this package needs of a store.
type Engine interface {
	Search(context.Context, store.Search) (store.Found, error)
	Aggregate(context.Context, store.Aggregation) (store.Aggregated, error)
	HasField(ctx context.Context, path string, from, to int64) (bool, error)
	Tail(ctx context.Context, q *query.Query, last string, emit func(hits []store.Hit, at string, reset bool) error) error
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

// Streams are those of the Routes that are streams.
var Streams = []string{"GET /tail"}

// Routes are the handlers of everything that searches.
func Routes(engine Engine) map[string]serve.Handler {
	h := newHandlers(engine, time.Now)
	return map[string]serve.Handler{
		"GET /search":           reads(h.search),
		"POST /search":          reads(h.search),
		"GET /aggregate":        reads(h.aggregate),
		"GET /tail":             allowed(Read, h.tail),
		"GET /splits":           reads(h.splits),
		"GET /fields":           reads(h.fields),
		"GET /stats":            reads(h.stats),
		"POST /admin/compact":   allowed(Write, h.upkeep(Engine.Compact)),
		"POST /admin/retention": allowed(Write, h.upkeep(Engine.Retain)),
		"GET /admin/deletions":  allowed(serve.AdminScope, h.deletions),
		"POST /admin/deletions": allowed(serve.AdminScope, h.delete),

		"DELETE /admin/deletions/{number}": allowed(serve.AdminScope, h.withdraw),
	}
}

type handlers struct {
	engine  Engine
	now     func() time.Time
	answers *atomic.Int64 // bytes of lines that are not written yet
	tails   *atomic.Int64
}

func newHandlers(engine Engine, now func() time.Time) handlers {
	return handlers{engine, now, new(atomic.Int64), new(atomic.Int64)}
}

// hold counts an answer's lines until release, or refuses them when too many wait for clients that read slowly.
func (h handlers) hold(hits []store.Hit) (release func(), err error) {
	bytes := store.LineBytes(hits)
	release = func() { h.answers.Add(-bytes) }
	if h.answers.Add(bytes) > answersBytesMax {
		release()
		return nil, store.ErrTooManyQueries
	}
	return release, nil
}

// reads is the handler of a search.
func reads(handle serve.Handler) serve.Handler { return allowed(Read, WithTimeout(handle)) }

// WithTimeout limits how long a search may take. After that, the store returns what it has found.
func WithTimeout(handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
		defer cancel()
		return handle(w, r.WithContext(ctx))
	}
}

// allowed is a handler for callers with a right.
func allowed(right string, handle serve.Handler) serve.Handler {
	return serve.Scoped(right, func(w http.ResponseWriter, r *http.Request) error { return Problem(handle(w, r)) })
}

// refusals are what the store's errors are over HTTP.
var refusals = []struct {
	err    error
	status int
	code   string
}{
	{store.ErrTooMuch, http.StatusBadRequest, "too-much"},
	{store.ErrCursor, http.StatusBadRequest, "cursor-invalid"},
	{catalog.ErrUnfinished, http.StatusTooManyRequests, "busy"},
	{store.ErrTooManyQueries, http.StatusTooManyRequests, "busy"},
	{store.ErrBusy, http.StatusTooManyRequests, "busy"},
	{store.ErrFull, http.StatusInsufficientStorage, "disk-full"},
	{store.ErrStopped, http.StatusServiceUnavailable, "stopped"},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, "too-slow"}, // where the store has no part of an answer to give
}

// Problem maps an error of the store to a response. It returns other errors unchanged.
func Problem(err error) error {
	if fault, ok := errors.AsType[*query.Error](err); ok {
		return serve.Problem(http.StatusBadRequest, "query-invalid", "q: %v", fault)
	}
	for _, refusal := range refusals {
		if errors.Is(err, refusal.err) {
			p := serve.Problem(refusal.status, refusal.code, "%v", err)
			if refusal.status == http.StatusTooManyRequests || refusal.status == http.StatusServiceUnavailable {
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

// upkeep does something that may take long, and answers with the store's figures after it.
func (h handlers) upkeep(do func(Engine, context.Context) error) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := serve.Stream(r); err != nil {
			return err
		}
		if err := do(h.engine, r.Context()); err != nil {
			return err
		}
		return h.stats(w, r)
	}
}
