// Package ship takes in log lines as those send them who have some: curl, our own services, and the shippers of Elasticsearch,
// OpenTelemetry and Loki, as they are.
//
//	POST /ingest                            objects: one a line, one after the other, or in an array; and lines of text
//	POST, PUT /_bulk and /{index}/_bulk     Elasticsearch; also a document alone, /{index}/_doc
//	POST /v1/logs                           OpenTelemetry (OTLP/HTTP), JSON or protobuf
//	POST /loki/api/v1/push                  Loki, JSON or protobuf
//
// and, without HTTP, syslog: see Syslog.
//
// # Batches
//
// A body is one batch, of at most 32 MiB when it is inflated (gzip or deflate), and of half a million lines: it is kept as a whole,
// durably, before the answer, or not at all. A batch may be sent again without being doubled if it has an Idempotency-Key. A document for
// Elasticsearch may if it has an _id. Of OpenTelemetry and Loki a batch may as it is, if its lines are of more than one time: the next
// batch of a sender begins where this one ended, so the same bytes are the same lines. (Lines of one time alone may have come twice.)
//
// So what Elasticsearch's shippers send again after a lost answer is there twice unless they give an _id: rsyslog does with dynBulkId and
// bulkId, Fluent Bit with Generate_ID, Vector with id_key, Elastic's own clients in the action.
//
// # Lines
//
// A line that is no JSON object is a text, and becomes the msg of one; what package format reads in it stands beside it. lineOf makes it, whichever way
// the text came. One bad line costs no other: it is rejected, with its number and the reason where the protocol can say so. The content type means
// nothing where it need not. What becomes of a line that is odd:
//
//   - Text is decoded by the rules of package charset. Bytes that it cannot decode are kept as \xb0 or the like, and are reported:
//     see encoding.go. A lone surrogate (\ud800) stays as it is written, and reads as U+FFFD.
//   - \u0000 is kept. With a raw control character in a string, NUL too, or nested deeper than 64 levels, it is no JSON.
//   - A key that comes twice counts twice. A field may have another type in every line.
//   - Numbers stay as they are written, whatever their size and precision.
//   - Over 1 MiB: rejected. Any number of fields is fine.
//   - A time may have nanoseconds, and be from 1678 to 30 minutes after the line came (line.AheadMax). With any other (a clock that stands at
//     2099) the line is kept, and found by the time at which it came. Older than RETENTION allows: rejected.
//
// # Pressure
//
// When more comes than can be written, or the disk is full, nothing of the batch is kept, and the sender is told to come again in the
// way that it heeds: 429 and 507, 503 for OpenTelemetry, and see refuseBulk.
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

	"dongne/internal/serve"
	"dongne/logs/format"
	"dongne/logs/line"
	"dongne/logs/store"
)

const (
	right     = "logs:write" // the scope of tokens that may send lines
	retryWait = time.Second  // the Retry-After of a store that is busy
)

// Store keeps lines; see store.Store.
type Store interface {
	Append(ctx context.Context, key string, entries []store.Entry) (store.Appended, error)
	Check(raw []byte, cells []line.Cell) error
}

// Routes are the handlers of everything that sends lines, and of what it asks before. Besides those whom a token gives the right, those
// may send who have one of keys. searches are Elasticsearch's, such as "POST /_search", which are also there below the name of an index.
func Routes(to Store, keys Keys, searches map[string]serve.Handler) map[string]serve.Handler {
	h := &handlers{store: to, keys: keys, now: time.Now}
	h.batches.New = func() any { return &batch{room: &h.room, check: to.Check} }
	routes := elasticRoutes(h.receives(h.bulk, refuseBulk), h.receives(h.single, refuseBulk), searches)
	routes["POST /ingest"] = h.receives(h.ingest, refuse)
	routes["POST /v1/logs"] = otlpProblems(h.receives(h.otlp, refuseOTLP))
	routes["POST /loki/api/v1/push"] = h.receives(h.loki, refuse)
	return routes
}

type handlers struct {
	store   Store
	keys    Keys
	now     func() time.Time
	room    atomic.Int64 // bytes of all batches that are in work
	batches sync.Pool    // of *batch
}

// receives is the handler of a protocol: take makes lines of the body, keeps them and answers; refused says in the protocol's own way
// why the store did not keep them.
func (h *handlers) receives(take func(http.ResponseWriter, *http.Request, *batch) error,
	refused func(http.ResponseWriter, *http.Request, refusal) error) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		b := h.batches.Get().(*batch)
		defer h.recycle(b)
		err := h.readBatch(w, r, b)
		if err == nil {
			err = take(w, r, b)
		}
		if b.foreign != nil {
			serve.Logger(r.Context()).Warn("text is not UTF-8", "reason", b.foreign.Reason)
		}
		for _, f := range refusals {
			if errors.Is(err, f.err) {
				return refused(w, r, f)
			}
		}
		return err
	}
}

// readBatch authorizes a request, and reads its body and the parameters format and time_zone.
func (h *handlers) readBatch(w http.ResponseWriter, r *http.Request, b *batch) (err error) {
	if err := h.authorize(w, r); err != nil {
		return err
	}
	if err := b.read(r); err != nil {
		return err
	}
	b.now = h.now().UnixNano()
	query := r.URL.Query()
	b.reader, err = format.New(query.Get("format"), query.Get("time_zone"))
	if err != nil {
		return serve.Problem(http.StatusBadRequest, "format-unknown", "%v", err)
	}
	return nil
}

// keep stores the batch, durably.
func (h *handlers) keep(r *http.Request, b *batch, key string) (store.Appended, error) {
	given, err := serve.IdempotencyKey(r)
	if err != nil {
		return store.Appended{}, err
	}
	if b.err != nil || len(b.entries) == 0 {
		return store.Appended{}, b.err
	}
	return h.store.Append(r.Context(), cmp.Or(given, key), b.entries)
}

// refusal is an error of the store, and what it is over HTTP.
type refusal struct {
	err     error
	status  int
	code    string
	outcome string
}

var refusals = []refusal{
	{store.ErrBusy, http.StatusTooManyRequests, "busy", "not_applied"},
	{store.ErrFull, http.StatusInsufficientStorage, "disk-full", "not_applied"},
	{store.ErrStopped, http.StatusServiceUnavailable, "stopped", "unknown"},
	{store.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused", "not_applied"},
	{store.ErrTooLarge, http.StatusRequestEntityTooLarge, "batch-too-large", "not_applied"},
}

// again says whether the same batch may be kept later.
func (f refusal) again() bool { return f.status == http.StatusTooManyRequests || f.status >= 500 }

func refuse(_ http.ResponseWriter, _ *http.Request, f refusal) error {
	p := serve.Problem(f.status, f.code, "%v", f.err).Outcome(f.outcome)
	if f.again() {
		p = p.RetryAfter(retryWait)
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
