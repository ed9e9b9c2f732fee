// Package loki answers what clients of Grafana Loki ask: Grafana's own data source, and logcli. There is no second engine: LogQL becomes a
// question in the terms of package query, and a series is what the store counts.
//
//	GET /loki/api/v1/query_range            lines, or numbers at several times
//	GET /loki/api/v1/query                  numbers at one time
//	GET /loki/api/v1/labels                 the labels of a time
//	GET /loki/api/v1/label/{name}/values    what one of them says
//	GET /loki/api/v1/series                 the streams: all sets of labels
//	GET /loki/api/v1/index/stats            how many lines and bytes a selector finds
//	GET /loki/api/v1/index/volume           the bytes by labels
//	GET /loki/api/v1/tail                   lines as they come, over a WebSocket
//
// Parameters, answers and the grammar are those of Loki 3 (its loghttp, marshal and syntax packages, and "Loki HTTP API" in its manual).
//
// # Labels
//
// Loki knows the labels of a stream because its senders say them. Here they are fields like others, and so are those of lines that no client of Loki
// sent. So a label is what is good as one: a field whose values are shared by many lines. Of a sample of the lines in question it is each field
// with strings that has at most as many different values as lines have each of them, on average: in 1,000 lines 31 values. That is so for
// service, host and whatever else a stream is told by, and not for an id. level is always one, if lines have a level anywhere; detected_level is the same.
//
// This decides only what is listed, and by what series are told apart. A selector may name any field, as may by (…) and filters behind a |. A field
// whose path has other characters than letters, digits and _ has those for them: http.status is http_status.
//
// # Lines
//
// A line that came as a text is that text, with the fields beside it as structured metadata. Any other is the JSON object that was sent. All parsers
// (json, logfmt, pattern, regexp, unpack) find the fields there already; behind one they are labels of the line, too.
//
// A line filter finds a text, to the letter, within one value of a line, in any field but those that the selector is about: {app="pay"} |= "pay" is
// about what the line says. A text that goes over several fields of an object is not found.
package loki

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/internal/serve"
	"dongne/logs/api"
	"dongne/logs/query"
	"dongne/logs/store"
)

// waitingBytesMax limits the lines in unwritten responses. A response takes three times as much.
const waitingBytesMax = 64 << 20

// Engine is what this package needs of a store.
type Engine interface {
	Search(context.Context, store.Search) (store.Found, error)
	Aggregate(context.Context, store.Aggregation) (store.Aggregated, error)
	HasField(ctx context.Context, path string, from, to int64) (bool, error)
	Fields(context.Context) ([]store.Field, error)
	Tail(ctx context.Context, q *query.Query, last string, emit func(hits []store.Hit, at string, reset bool) error) error
	Stats() store.Stats
}

// Streams are those of the Routes that are streams.
var Streams = []string{"GET /loki/api/v1/tail"}

// Routes are the handlers of everything that clients of Loki ask.
func Routes(engine Engine) map[string]serve.Handler { return routes(engine, time.Now) }

func routes(engine Engine, now func() time.Time) map[string]serve.Handler {
	h := &handlers{engine: engine, now: now}
	return map[string]serve.Handler{
		"GET /loki/api/v1/query_range":         answers(h.queryRange),
		"GET /loki/api/v1/query":               answers(h.query),
		"GET /loki/api/v1/labels":              answers(h.labels),
		"GET /loki/api/v1/label/{name}/values": answers(h.values),
		"GET /loki/api/v1/series":              answers(h.series),
		"GET /loki/api/v1/index/stats":         answers(h.stats),
		"GET /loki/api/v1/index/volume":        answers(h.volume),
		"GET /loki/api/v1/tail":                allowed(h.tail),
	}
}

type handlers struct {
	engine  Engine
	now     func() time.Time
	waiting atomic.Int64 // bytes of lines that are not written yet
	tails   atomic.Int64
}

// answers is the handler of a question that is answered at once.
func answers(handle serve.Handler) serve.Handler { return allowed(api.WithTimeout(handle)) }

// allowed is a handler for who may search. What is refused after that is told as text, as Loki does: Grafana shows that to people.
func allowed(handle serve.Handler) serve.Handler {
	return serve.Scoped(api.Read, func(w http.ResponseWriter, r *http.Request) error {
		err := handle(w, r)
		status, text := http.StatusBadRequest, ""
		if f, ok := errors.AsType[*fault](err); ok {
			text = f.Error()
		} else if p, ok := errors.AsType[*serve.Error](api.Problem(err)); ok {
			status, text = p.Status(), serve.Detail(p)
		} else {
			return err
		}
		if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.WriteHeader(status)
		_, err = io.WriteString(w, text+"\n")
		return err
	})
}

// coverage collects on how much an answer rests.
type coverage struct {
	bytes   int64
	partial bool
	failed  []store.Failure
	cut     bool // lines are left out that were asked for
}

func (c *coverage) add(o store.Coverage) {
	c.bytes += o.BytesRead
	c.partial = c.partial || !o.Complete
	if len(o.Failed) > len(c.failed) {
		c.failed = o.Failed
	}
}

// warnings says what is missing, for people.
func (c *coverage) warnings() (all []string) {
	if c.partial && len(c.failed) == 0 {
		all = append(all, "the time was up before all lines were read: this is a part of the answer")
	}
	if len(c.failed) > 0 {
		all = append(all, strconv.Itoa(len(c.failed))+" damaged or unreadable splits are missing from this answer; the first: "+c.failed[0].Split+": "+c.failed[0].Reason)
	}
	if c.cut {
		all = append(all, "the lines are too long for one answer: some are left out")
	}
	return all
}

// success writes an answer: what result appends, with its type.
func (h *handlers) success(w http.ResponseWriter, r *http.Request, kind string, c *coverage, began time.Time, result func([]byte) []byte) error {
	b := []byte(`{"status":"success",`)
	if warnings := c.warnings(); warnings != nil {
		b = append(api.AppendJSON(append(b, `"warnings":`...), warnings), ',')
	}
	b = append(append(append(b, `"data":{"resultType":"`...), kind...), '"')
	if categorized(r) && kind == "streams" {
		b = append(b, `,"encodingFlags":["`+categorize+`"]`...)
	}
	b = result(append(b, `,"result":`...))
	b = api.AppendJSON(append(b, `,"stats":`...), map[string]any{"summary": map[string]any{
		"execTime": h.now().Sub(began).Seconds(), "totalBytesProcessed": c.bytes,
	}})
	return write(w, append(b, "}}\n"...))
}

func write(w http.ResponseWriter, body []byte) error {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, err := w.Write(body)
	return err
}

// categorize is the flag of clients that want to know which labels are of the stream, and which of a line.
const categorize = "categorize-labels"

func categorized(r *http.Request) bool {
	return strings.Contains(r.Header.Get("X-Loki-Response-Encoding-Flags"), categorize)
}
