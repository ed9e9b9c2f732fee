// Package elastic answers searches as Elasticsearch does, for its clients, for those of OpenSearch, and for Grafana. It has no engine of its own: a
// question becomes one of package query's language, and the store answers it. Aggregations within each other are some questions more.
//
//	GET, POST  /_search, /_count, /_msearch, /_field_caps   of everything; below the name of an index, of that
//	GET        /_mapping
//
// What there is not is refused by its name, with 400. What is there means what it means in Elasticsearch, but that:
//
//   - Hits come by time, the newest first unless sort says otherwise. There are no scores, and nothing is highlighted.
//   - A field that may say a line's time (line.TimeFields) is that time, whatever the line calls it.
//   - Strings are keywords, for term, terms, prefix, wildcard and buckets; match and match_phrase look for words in them. The suffix .keyword
//     means nothing.
//   - exists is about a field that has a value, not about an object with fields in it.
//   - query_string, and q in the URL, are in the language of package query, so words beside each other must all be there.
//   - A line's index is its field _index, or else logs.
package elastic

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"dongne/internal/serve"
	"dongne/logs/api"
	"dongne/logs/ship"
	"dongne/logs/store"
)

const (
	answersBytesMax = 128 << 20 // of lines in responses that are not written yet
	bodyBytesMax    = 1 << 20   // when it is inflated; the shell has the same limit for others
)

// Engine is what this package needs of a store.
type Engine interface {
	Search(context.Context, store.Search) (store.Found, error)
	Aggregate(context.Context, store.Aggregation) (store.Aggregated, error)
	Fields(context.Context) ([]store.Field, error)
}

type handlers struct {
	engine Engine
	now    func() time.Time
	held   *atomic.Int64 // bytes of lines that are not written yet
}

// Routes are the handlers. Each keeps to the indices of a path value "index", if there is one.
func Routes(engine Engine) map[string]serve.Handler { return routes(engine, time.Now) }

func routes(engine Engine, now func() time.Time) map[string]serve.Handler {
	h := &handlers{engine, now, new(atomic.Int64)}
	all := map[string]serve.Handler{"GET /_mapping": answers(h.mapping)}
	for path, handle := range map[string]serve.Handler{
		"/_search": h.search, "/_count": h.count, "/_msearch": h.searches, "/_field_caps": h.capabilities,
	} {
		all["GET "+path], all["POST "+path] = answers(handle), answers(handle)
	}
	return all
}

// answers is a handler whose errors clients of Elasticsearch understand.
func answers(handle serve.Handler) serve.Handler {
	return serve.Scoped(api.Read, func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("X-Elastic-Product", "Elasticsearch") // its clients talk to nothing else
		err := api.WithTimeout(handle)(w, r)
		f := faultOf(err)
		if f == nil {
			return err
		}
		if f.status == http.StatusTooManyRequests || f.status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		return serve.JSON(w, f.status, f.answer())
	})
}

// fault is what is wrong with a request, as Elasticsearch says it.
type fault struct {
	status       int
	kind, reason string
}

// Error implements error.
func (f *fault) Error() string { return f.reason }

func refuse(kind, format string, args ...any) error {
	return &fault{http.StatusBadRequest, kind, fmt.Sprintf(format, args...)}
}

// unsupported refuses what Elasticsearch would not.
func unsupported(format string, args ...any) error {
	return refuse("parsing_exception", format, args...)
}

// faults are what the store's errors are.
var faults = []struct {
	err    error
	status int
	kind   string
}{
	{store.ErrTooMuch, http.StatusBadRequest, "too_many_buckets_exception"},
	{store.ErrCursor, http.StatusBadRequest, "illegal_argument_exception"},
	{store.ErrAsked, http.StatusTooManyRequests, "es_rejected_execution_exception"},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, "timeout_exception"}, // where the store has no part of an answer to give
}

// faultOf returns what a client may read of an error; nil: nothing in particular.
func faultOf(err error) *fault {
	if f, ok := errors.AsType[*fault](err); ok {
		return f
	}
	for _, known := range faults {
		if errors.Is(err, known.err) {
			return &fault{known.status, known.kind, err.Error()}
		}
	}
	return nil
}

type cause struct {
	Type   string `json:"type"`
	Reason string `json:"reason"`
}

type refusal struct {
	Error struct {
		RootCause []cause `json:"root_cause"`
		cause
	} `json:"error"`
	Status int `json:"status"`
}

func (f *fault) answer() (r refusal) {
	r.Error.cause, r.Status = cause{f.kind, f.reason}, f.status
	r.Error.RootCause = []cause{r.Error.cause}
	return r
}

// write answers with JSON.
func write(w http.ResponseWriter, r *http.Request, v any) error {
	out := api.Begin(w, ship.ElasticMedia(r))
	out.Write(append(api.AppendJSON(nil, v), '\n'))
	return out.Flush()
}

// bodyOf reads a request's body, which some clients compress.
func bodyOf(r *http.Request) ([]byte, error) {
	switch encoding := r.Header.Get("Content-Encoding"); encoding {
	case "", "identity":
		return io.ReadAll(r.Body)
	case "gzip":
		inflated, err := gzip.NewReader(r.Body)
		if err != nil {
			return nil, unsupported("the body is no gzip: %v", err)
		}
		body, err := io.ReadAll(io.LimitReader(inflated, bodyBytesMax+1))
		if len(body) > bodyBytesMax {
			err = &fault{http.StatusRequestEntityTooLarge, "content_too_long_exception", fmt.Sprintf("the body has over %d bytes", bodyBytesMax)}
		}
		return body, err
	default:
		return nil, unsupported("no Content-Encoding [%s] here", encoding)
	}
}

// asked reads the search of a request.
func (h *handlers) asked(r *http.Request) (*search, error) {
	body, err := bodyOf(r)
	if err != nil {
		return nil, err
	}
	return h.read(r.PathValue("index"), r.URL.Query(), body)
}

// search answers _search.
func (h *handlers) search(w http.ResponseWriter, r *http.Request) error {
	s, err := h.asked(r)
	if err != nil {
		return err
	}
	a, err := h.find(r.Context(), s)
	if err != nil {
		return err
	}
	defer h.release(a)
	out := api.Begin(w, ship.ElasticMedia(r))
	a.write(out, 0)
	out.WriteByte('\n')
	return out.Flush() // has the first error of all writes
}

// count answers _count.
func (h *handlers) count(w http.ResponseWriter, r *http.Request) error {
	s, err := h.asked(r)
	if err != nil {
		return err
	}
	if len(s.aggregations) > 0 || s.after != nil {
		return unsupported("request [_count] has a query and nothing else")
	}
	a := &answer{}
	if err := h.total(r.Context(), s, a); err != nil {
		return err
	}
	return write(w, r, struct {
		Count  int64  `json:"count"`
		Shards shards `json:"_shards"`
	}{a.total, a.Shards})
}
