// Package loki implements Grafana Loki's query API, for Grafana's Loki data source and for logcli.
// Parameters and responses follow https://grafana.com/docs/loki/latest/reference/loki-http-api/.
//
// Every route reads lines in the same three steps:
//
//  1. The index selects candidates (candidates.go). It may select too many lines, but never too few.
//  2. Package record restores each candidate's original text, labels and metadata (reader.go).
//  3. Package logql runs the query's pipeline on them. Only this step decides what matches.
//
// A log query returns the first lines that match (logs.go), and a tail request streams new lines
// (tail.go). A metric query passes all matching lines to package metric (metrics.go). The routes
// for labels, series and statistics count the matching lines by stream (browse.go). If a line
// cannot be read or a limit is exceeded, the request fails instead of returning a partial result.
//
// Start with [Routes].
package loki

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/api"
	"dongne/full/logs/logql"
	"dongne/full/logs/logql/metric"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

// These constants limit the memory for series, samples and responses.
const (
	maxRequestBytes = 256 << 20
	maxTotalBytes   = 512 << 20 // for all requests together
)

// Engine is the part of a store that this package uses.
type Engine interface {
	Search(context.Context, store.Search) (store.SearchResult, error)
	ScanValues(ctx context.Context, scan store.Scan,
		newVisitor func() func(times []int64, raw []byte) error) (store.Coverage, error)
	Tail(ctx context.Context, q *query.Query, last string,
		emit func(hits []store.Hit, at string, reset bool) error) error
}

// Streams lists the streaming routes, which have no time limit.
var Streams = []string{"GET /loki/api/v1/tail"}

// Routes returns the handlers of Loki's query API. Like Loki with auth_enabled: false, they ignore
// the header X-Scope-OrgID.
func Routes(engine Engine) map[string]serve.Handler {
	s := &server{engine: engine, now: time.Now, maxRequestBytes: maxRequestBytes}
	return s.routes()
}

type server struct {
	engine          Engine
	now             func() time.Time
	maxRequestBytes int64
	reservedBytes   atomic.Int64
	tails           atomic.Int64
}

func (s *server) routes() map[string]serve.Handler {
	routes := map[string]serve.Handler{"GET /loki/api/v1/tail": s.handler((*request).tail)}
	for path, handle := range map[string]func(*request, http.ResponseWriter) error{
		"query_range":         (*request).queryRange,
		"query":               (*request).queryInstant,
		"labels":              (*request).listLabels,
		"label/{name}/values": (*request).listLabelValues,
		"series":              (*request).listSeries,
		"index/stats":         (*request).indexStats,
		"index/volume":        (*request).indexVolume,
	} {
		handler := api.WithTimeout(s.handler(handle))
		routes["GET /loki/api/v1/"+path] = handler
		routes["POST /loki/api/v1/"+path] = handler
	}
	return routes
}

// request holds the parameters of a request, and counts the resources that it uses.
type request struct {
	server    *server
	http      *http.Request
	form      url.Values
	startTime time.Time

	bytesRead     int64 // bytes read from storage
	splitsScanned int
	reservedBytes atomic.Int64
}

// handler checks the caller's scope and runs handle. Like Loki, it returns errors as plain text,
// which Grafana shows to the user.
func (s *server) handler(handle func(*request, http.ResponseWriter) error) serve.Handler {
	return serve.Scoped(api.ReadScope, func(w http.ResponseWriter, httpRequest *http.Request) error {
		form, err := parseForm(httpRequest)
		if err == nil {
			r := &request{server: s, http: httpRequest, form: form, startTime: s.now()}
			defer r.release()
			err = handle(r, w)
		}
		problem, ok := errors.AsType[*serve.Error](toProblem(err))
		if !ok {
			return err
		}
		status := problem.Status()
		if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.WriteHeader(status)
		_, err = io.WriteString(w, serve.Detail(problem)+"\n")
		return err
	})
}

// toProblem converts an error to a serve.Problem with the status that a client should see. It
// returns unexpected errors unchanged.
func toProblem(err error) error {
	_, isSyntax := errors.AsType[*logql.Error](err)
	_, isMetric := errors.AsType[*metric.Error](err)
	switch {
	case isSyntax || isMetric:
		return invalidQuery(err)
	case errors.Is(err, context.DeadlineExceeded):
		return serve.Problem(http.StatusServiceUnavailable, "too-slow", "the query timed out; "+
			"use a shorter time range, a narrower selector or a line filter")
	}
	return api.Problem(err)
}

func invalidQuery(err error) error {
	return serve.Problem(http.StatusBadRequest, "query-invalid", "%v", err)
}

// Reserve counts memory that the request is about to use. It fails if a memory limit is exceeded,
// or if the request has timed out or been canceled. It is safe for concurrent use.
func (r *request) Reserve(bytes int) error {
	requestBytes := r.reservedBytes.Add(int64(bytes))
	total := r.server.reservedBytes.Add(int64(bytes))
	if requestBytes > r.server.maxRequestBytes {
		return fmt.Errorf("%w: the query needs more than %d MiB of memory; use a shorter time range "+
			"or a lower limit, or group by fewer labels", store.ErrLimitExceeded,
			r.server.maxRequestBytes>>20)
	}
	if total > maxTotalBytes {
		return store.ErrTooManyQueries
	}
	return r.http.Context().Err()
}

// release returns all memory that the request has reserved.
func (r *request) release() { r.server.reservedBytes.Add(-r.reservedBytes.Swap(0)) }

// checkCoverage adds the bytes that the store has read to r.bytesRead, and fails if the store has
// skipped any lines.
func (r *request) checkCoverage(c store.Coverage) error {
	r.bytesRead += c.BytesRead
	if c.Complete {
		return nil
	}
	if err := r.http.Context().Err(); err != nil || len(c.Failed) == 0 {
		return cmp.Or(err, context.DeadlineExceeded)
	}
	return serve.Problem(http.StatusServiceUnavailable, "unavailable",
		"cannot read %d of the splits that the query needs, including %s: %s; "+
			"retry, or choose a time range without them",
		len(c.Failed), c.Failed[0].Split, c.Failed[0].Reason)
}

// queryRange runs a log query or a metric query over a time range.
func (r *request) queryRange(w http.ResponseWriter) error {
	times, err := r.timeRange()
	if err != nil {
		return err
	}
	expr, err := logql.Parse(r.form.Get("query"))
	if err != nil {
		return err
	}
	if q, ok := expr.(*logql.LogQuery); ok {
		return r.queryLogs(w, q, times)
	}
	steps, err := r.steps(times)
	if err != nil {
		return err
	}
	series, err := metric.Evaluate(expr, steps, r)
	if err != nil {
		return err
	}
	return r.writeResult(w, "matrix", matrixJSON(series))
}

// queryInstant runs a metric query at a single time.
func (r *request) queryInstant(w http.ResponseWriter) error {
	evalTime, err := r.timeParam("time", r.startTime.UnixNano())
	if err != nil {
		return err
	}
	expr, err := logql.Parse(r.form.Get("query"))
	if err != nil {
		return err
	}
	if _, ok := expr.(*logql.LogQuery); ok {
		return serve.Invalid("query", "a log query needs a time range; send it to query_range")
	}
	series, err := metric.Evaluate(expr, metric.Steps{Start: evalTime, Interval: 1, Count: 1}, r)
	if err != nil {
		return err
	}
	if logql.IsScalar(expr) {
		return r.writeResult(w, "scalar", pointJSON(series[0].Points[0]))
	}
	return r.writeResult(w, "vector", vectorJSON(series))
}
