// Package ship receives log lines from curl, from dongne's services, and from unmodified
// Elasticsearch, OpenTelemetry and Loki shippers. Start with [Routes], which appends the lines to a
// [Store]. [ListenSyslog] and [Syslog] receive syslog messages.
//
//	POST /ingest                          JSON objects (one per line, concatenated or in an array), or text
//	POST, PUT /_bulk and /{index}/_bulk   Elasticsearch; /{index}/_doc accepts a single document
//	POST /v1/logs and /otlp/v1/logs       OpenTelemetry (OTLP/HTTP), as JSON or protobuf
//	POST /loki/api/v1/push                Loki, as JSON or protobuf
//
// # Batches
//
// A request body is one batch, with at most 524,288 lines and 32 MiB after decompression (gzip or
// deflate). Its valid lines are stored atomically and durably before the response is sent.
//
// A retry creates no duplicates if the batch has an Idempotency-Key, or if each Elasticsearch
// document has an _id. OpenTelemetry and Loki batches need no key if their lines have at least two
// different timestamps. A sender's batches do not overlap in time, so an identical batch must be a
// retry. (If all lines have the same timestamp, the sender may really have logged them twice.)
//
// If a response is lost, an Elasticsearch shipper creates duplicates unless it sets an _id. To set
// one, use dynBulkId and bulkId in rsyslog, Generate_ID in Fluent Bit, id_key in Vector, or the
// action's _id in Elastic's own clients.
//
// # Lines
//
// Each protocol only decodes its requests into events. Package record turns these into stored lines
// (see add.go). An invalid line is rejected, and does not affect the rest of the batch. The
// response has the line's number and the reason, if the protocol can report them. If a request has
// no valid line, the response reports an error or a warning, except for an empty OpenTelemetry
// export. Content-Type is ignored unless the protocol needs it. Edge cases are handled as follows:
//
//   - Text is decoded by the rules of package charset. Bytes that cannot be decoded are stored as
//     escapes such as \xb0, and are reported (see encoding.go). A lone surrogate (\ud800) is stored
//     as written, and is read as U+FFFD.
//   - \u0000 is preserved. A line is not treated as JSON if a string contains a raw control
//     character, including NUL, or if it is nested more than 64 levels deep.
//   - Both values of a duplicate key are stored. A field may have a different type in every line.
//   - Numbers are stored as written, regardless of their size and precision.
//   - A line over 1 MiB is rejected. The number of fields is not limited.
//   - A timestamp has nanosecond precision, and may range from the year 1678 to 30 minutes after
//     the line's arrival (line.MaxClockSkew). A line with any other timestamp is indexed by its arrival
//     time. A line is rejected if it is older than RETENTION allows, or a deletion covers it.
//
// # Backpressure
//
// If lines arrive faster than they can be written, or the disk is full, no line of the batch is
// stored. The response has a status that makes the sender retry. It is 429 for overload, and 507
// for a full disk, except that OpenTelemetry gets 503 instead of 507. Some Elasticsearch shippers
// need another kind of response, which writeBulkFailure describes.
package ship

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/store"
)

const (
	writeScope = "logs:write" // the scope that a token needs to send lines
	retryAfter = time.Second  // the Retry-After if the store is busy
)

// Store is the part of store.Store that ingestion needs.
type Store interface {
	Append(ctx context.Context, key string, entries []store.Entry) (store.AppendResult, error)
	Check(raw []byte, cells []line.Cell) error
}

// Routes returns the handlers for ingestion, and for the requests that shippers make at startup. A
// sender needs a token with the scope logs:write, or one of the given keys. searchRoutes holds
// Elasticsearch's search routes, such as "POST /_search". The returned handlers also serve these
// under an index name, as in POST /{index}/_search.
func Routes(dest Store, keys Keys, searchRoutes map[string]serve.Handler) map[string]serve.Handler {
	h := &handlers{store: dest, keys: keys, now: time.Now}
	return h.routes(searchRoutes)
}

func (h *handlers) routes(searchRoutes map[string]serve.Handler) map[string]serve.Handler {
	h.batches.New = func() any { return &batch{totalReserved: &h.totalReserved, check: h.store.Check} }
	bulk := h.newHandler(h.bulk, writeBulkFailure)
	document := h.newHandler(h.singleDocument, writeBulkFailure)
	routes := elasticRoutes(bulk, document, searchRoutes)
	routes["PUT /{index}"] = h.newHandler(createIndex, writeBulkFailure)
	routes["POST /ingest"] = h.newHandler(h.ingest, writeFailure)
	routes["POST /v1/logs"] = otlpProblems(h.newHandler(h.otlp, writeOTLPFailure))
	routes["POST /otlp/v1/logs"] = routes["POST /v1/logs"] // Loki's path for OTLP
	routes["POST /loki/api/v1/push"] = h.newHandler(h.loki, writeFailure)
	return routes
}

type handlers struct {
	store         Store
	keys          Keys
	now           func() time.Time
	totalReserved atomic.Int64 // bytes reserved by all batches in progress
	batches       sync.Pool    // of *batch
}

// newHandler returns the handler for a protocol. The first argument is a function that converts the
// body to lines, stores them and responds. If that function fails with a store error, reportFailure
// reports the error in the protocol's format.
func (h *handlers) newHandler(handle func(http.ResponseWriter, *http.Request, *batch) error,
	reportFailure func(http.ResponseWriter, *http.Request, storeFailure) error) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		b := h.batches.Get().(*batch)
		defer h.recycleBatch(b)
		err := h.readBatch(w, r, b)
		if err == nil {
			err = handle(w, r, b)
		}
		if b.encodingWarning != nil {
			serve.Logger(r.Context()).Warn("text is not UTF-8", "reason", b.encodingWarning.Reason)
		}
		for _, f := range storeFailures {
			if errors.Is(err, f.err) {
				return reportFailure(w, r, f)
			}
		}
		return err
	}
}

// readBatch authorizes a request, and reads its body and the parameters for parsing text.
func (h *handlers) readBatch(w http.ResponseWriter, r *http.Request, b *batch) (err error) {
	if err := h.authorize(w, r); err != nil {
		return err
	}
	if err := b.readBody(r); err != nil {
		return err
	}
	b.now = h.now().UnixNano()
	b.reader, err = newReader(r)
	if err != nil {
		return serve.Problem(http.StatusBadRequest, "format-unknown", "%v", err)
	}
	return nil
}

// storeBatch stores the batch durably. If the request has no idempotency key, bodyKey is used as
// the key. It is a hash of the body, or "" to store the batch without a key.
func (h *handlers) storeBatch(r *http.Request, b *batch, bodyKey string) (store.AppendResult, error) {
	requestKey, err := serve.IdempotencyKey(r)
	if err != nil {
		return store.AppendResult{}, err
	}
	if requestKey != "" && b.body.Len() == 0 {
		// A client sends an empty body to check whether a key was used. The store skips an entry
		// that is marked Rejected, and does not remember its key.
		return h.store.Append(r.Context(), requestKey, []store.Entry{{Rejected: true}})
	}
	if b.err != nil || len(b.entries) == 0 {
		return store.AppendResult{}, b.err
	}
	appended, err := h.store.Append(r.Context(), cmp.Or(requestKey, bodyKey), b.entries)
	if requestKey == "" && errors.Is(err, store.ErrKeyReused) {
		// The key is a hash of the body, so this request is a retry. The store reports different
		// content only because an earlier version built different records from the same body.
		return store.AppendResult{Replayed: true}, nil
	}
	return appended, err
}

// storeFailure maps a store error to an HTTP response.
type storeFailure struct {
	err     error
	status  int
	code    string
	outcome string
}

var storeFailures = []storeFailure{
	{store.ErrBusy, http.StatusTooManyRequests, "busy", "not_applied"},
	{store.ErrDiskFull, http.StatusInsufficientStorage, "disk-full", "not_applied"},
	{store.ErrStopped, http.StatusServiceUnavailable, "stopped", "unknown"},
	{store.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused", "not_applied"},
	{store.ErrTooLarge, http.StatusRequestEntityTooLarge, "batch-too-large", "not_applied"},
}

// isRetryable reports whether a retry of the batch may succeed.
func (f storeFailure) isRetryable() bool {
	return f.status == http.StatusTooManyRequests || f.status >= 500
}

// writeFailure reports a store error as a serve.Problem.
func writeFailure(_ http.ResponseWriter, _ *http.Request, f storeFailure) error {
	p := serve.Problem(f.status, f.code, "%v", f.err).Outcome(f.outcome)
	if f.isRetryable() {
		p = p.RetryAfter(retryAfter)
	}
	return p
}

func writeBody(w http.ResponseWriter, status int, media string, body []byte) error {
	w.Header().Set("Content-Type", media)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}
