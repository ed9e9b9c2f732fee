// Package elastic implements a subset of Elasticsearch's search API, for Elasticsearch and
// OpenSearch clients and for Grafana. Each request gets either the result that OpenSearch would
// return with its dynamic mapping, or a 400 error that names the unsupported feature.
// docs/logs-elasticsearch.md lists the exceptions, and opensearch_test.go compares this package
// with OpenSearch.
//
// Start with [Routes]. A request passes through three steps:
//
//  1. A parser turns the query (query.go, querystring.go) into a condition, and reads the
//     aggregations (aggs.go).
//  2. The store's index selects candidate lines for the condition (search.go).
//  3. Each candidate is decoded into a document. If the condition matches the document, the line
//     becomes a hit and is added to the aggregations.
//
// There is no stored mapping, so each value has the type of its JSON token. A string is a text
// field, which is searched by its tokens (analyzer.go). It also has the subfield .keyword, which is
// searched by its entire value.
package elastic

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/api"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

const (
	maxHeldBytes = 128 << 20 // for the hits in all responses that have not been written yet
	maxBodyBytes = 1 << 20   // for a request body after decompression
)

// Engine is the part of a store that this package uses.
type Engine interface {
	Search(context.Context, store.Search) (store.SearchResult, error)
	ScanValues(ctx context.Context, scan store.Scan,
		newVisitor func() func(times []int64, raw []byte) error) (store.Coverage, error)
	Aggregate(context.Context, store.Aggregation) (store.AggregationResult, error)
	Fields(context.Context) ([]store.Field, error)
}

type handlers struct {
	engine    Engine
	now       func() time.Time
	heldBytes atomic.Int64
}

// Routes returns the handlers for _search, _count, _msearch, _field_caps, _mapping and scrolls. If
// a request has the path value "index", which is a list of index names, the handler searches only
// the listed indices.
func Routes(engine Engine) map[string]serve.Handler { return routes(engine, time.Now) }

func routes(engine Engine, now func() time.Time) map[string]serve.Handler {
	h := &handlers{engine: engine, now: now}
	all := map[string]serve.Handler{
		"GET /_mapping":          wrapHandler(h.mapping),
		"POST /_search/scroll":   wrapHandler(h.scroll),
		"DELETE /_search/scroll": wrapHandler(clearScroll),
	}
	for path, handle := range map[string]serve.Handler{
		"/_search":     h.search,
		"/_count":      h.count,
		"/_msearch":    h.multiSearch,
		"/_field_caps": h.fieldCaps,
	} {
		all["GET "+path] = wrapHandler(handle)
		all["POST "+path] = wrapHandler(handle)
	}
	return all
}

// wrapHandler adds authorization and a timeout to a handler, and writes its errors in Elasticsearch's
// format.
func wrapHandler(handle serve.Handler) serve.Handler {
	return serve.Scoped(api.ReadScope, func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("X-Elastic-Product", "Elasticsearch") // Elastic's clients require it
		err := api.WithTimeout(handle)(w, r)
		e := toRequestError(err)
		if e == nil {
			return err
		}
		if e.status == http.StatusTooManyRequests || e.status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		return serve.JSON(w, e.status, e.response())
	})
}

// search handles _search.
func (h *handlers) search(w http.ResponseWriter, r *http.Request) error {
	s, err := h.readSearch(r)
	if err != nil {
		return err
	}
	return h.writePage(w, r, s)
}

// writePage runs a search and writes its result.
func (h *handlers) writePage(w http.ResponseWriter, r *http.Request, s *search) error {
	result, err := h.runSearch(r.Context(), s)
	if err != nil {
		return err
	}
	defer h.release(result)
	if s.scroll != nil {
		if n := len(result.hits); n > 0 {
			s.scroll.Cursor = result.hits[n-1].Cursor()
		}
		result.ScrollID = api.AppendJSON(nil, s.scroll)
	}
	out := api.BeginResponse(w, ship.ElasticMediaType(r))
	result.write(out)
	out.WriteByte('\n')
	return out.Flush() // returns the first error of all writes
}

// count handles _count.
func (h *handlers) count(w http.ResponseWriter, r *http.Request) error {
	s, err := h.readSearch(r)
	if err != nil {
		return err
	}
	if len(s.aggregations) > 0 || s.after != nil {
		return parseError("request [_count] supports only a query")
	}
	s.size = 0
	s.trackTotal = true
	result, err := h.runSearch(r.Context(), s)
	if err != nil {
		return err
	}
	return writeJSON(w, r, struct {
		Count  int64  `json:"count"`
		Shards shards `json:"_shards"`
	}{result.total, result.Shards})
}

func (h *handlers) readSearch(r *http.Request) (*search, error) {
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	return parseSearch(r.PathValue("index"), r.URL.Query(), body, h.now())
}

// readBody returns the body of a request, and decompresses it if necessary.
func readBody(r *http.Request) ([]byte, error) {
	switch encoding := r.Header.Get("Content-Encoding"); encoding {
	case "", "identity":
		return io.ReadAll(r.Body)
	case "gzip":
		decompressed, err := gzip.NewReader(r.Body)
		if err != nil {
			return nil, parseError("the request body is not valid gzip: %v", err)
		}
		body, err := io.ReadAll(io.LimitReader(decompressed, maxBodyBytes+1))
		if len(body) > maxBodyBytes {
			reason := fmt.Sprintf("the request body exceeds the limit of %d bytes", maxBodyBytes)
			err = &requestError{
				status: http.StatusRequestEntityTooLarge,
				kind:   "content_too_long_exception",
				reason: reason,
			}
		}
		return body, err
	default:
		return nil, parseError("Content-Encoding [%s] is not supported", encoding)
	}
}

func writeJSON(w http.ResponseWriter, r *http.Request, v any) error {
	out := api.BeginResponse(w, ship.ElasticMediaType(r))
	out.Write(append(api.AppendJSON(nil, v), '\n'))
	return out.Flush()
}
