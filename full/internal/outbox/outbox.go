// Package outbox delivers a service's events to registered webhook endpoints. It tracks each
// endpoint's progress and retries failures. Package internal/webhook signs and sends the requests.
//
// A service implements [Outbox] to supply its events, and calls [Open] to get a [Hooks] value,
// which manages the endpoints and runs the deliveries. [Routes] exposes the methods of Hooks over
// HTTP. Start reading in this file. The stored state is in registry.go, the lease is in lease.go,
// and the delivery loop is in worker.go.
//
// # Guarantees
//
// An enabled endpoint receives every event that matches its type filters and occurs after the
// endpoint was created. Each such event is delivered at least once. An event counts as delivered
// when the endpoint responds with 2xx.
//
// An event is not sent until the previous one has been delivered, so first deliveries arrive in the
// outbox's order. A duplicate can arrive at any later time. Its webhook-id header is the same
// as in the first delivery. Each endpoint has one delivery in flight at a time, and a slow
// endpoint does not delay any other.
//
// # Failures
//
// An attempt fails if there is no response within 15 seconds or the status is not 2xx. Redirects
// are not followed. A failed event is retried every 30 seconds while later events wait (see
// webhook.RetryInterval). After about three days, or a 410 response, the endpoint is disabled.
//
// A disabled endpoint retains its position. When it is enabled again, delivery resumes with the
// event that failed. Enabling an endpoint that is waiting to retry triggers the retry immediately.
//
// To repair an endpoint, an operator can skip the failing event, send a test event, or resend any
// event in the outbox. Test events and resends go out immediately, and do not change the endpoint's
// position. The most recent attempts of all kinds are stored with the endpoint, so every process
// can list them.
//
// # Multiple processes
//
// Registrations, delivery positions and a lease are stored in a dedicated shared log. Each log
// entry is a command (see registry.go) in JSON, and each snapshot is the registry in JSON. Only the
// process that holds the lease delivers events. The lease merely avoids redundant work: if clock
// skew produces two holders, the only effect is duplicate deliveries.
//
// Positions are saved about once a second, so events delivered in the last second before a crash
// are delivered again.
//
// The log contains the endpoints' signing secrets in plain text, because signing needs them.
// Protect the log as you would protect the secrets.
package outbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/wait"
	"dongne/full/internal/webhook"
)

// Event is one event of the outbox.
type Event struct {
	ID   string    // unique, at most 64 visible ASCII characters, no dots
	Type string    // matched against the endpoints' filters
	Time time.Time // when it happened
	Body []byte    // the complete CloudEvents JSON, sent unchanged

	// WebhookID is sent as webhook-id, and defaults to ID. Set it if another event can get the same
	// ID after a backup is restored.
	WebhookID string
}

// ReplaceNUL replaces U+0000 in text with U+FFFD, so that every receiver can store the event.
// PostgreSQL cannot store U+0000, even in jsonb (postgresql.org/docs/current/datatype-json.html). A
// receiver that cannot store an event rejects it, which blocks all later events.
func ReplaceNUL(text string) string { return strings.ReplaceAll(text, "\x00", "\uFFFD") }

// A Source is an ordered sequence of events. A cursor is a string that marks a position in the
// sequence. Once the Source has returned a cursor, the events before that cursor never change. A
// cursor must be valid in all processes that store their webhooks in the same log. The methods must
// be safe for concurrent use.
type Source interface {
	// Events returns up to limit events after a cursor, and the cursor after the last returned
	// event. The empty cursor marks the beginning. If there are no new events, the list is empty,
	// but the returned cursor can still advance. The error wraps ErrGone if the events after the
	// cursor are no longer stored. Any other error is treated as temporary.
	Events(after string, limit int) (events []Event, next string, err error)
	// End returns the cursor after the latest event.
	End() string
	// Wait blocks until there might be events after the cursor, or until ctx is done.
	Wait(ctx context.Context, after string) error
}

// Outbox is a Source that can also look up events by ID.
type Outbox interface {
	Source
	// Find returns the event with the given ID or WebhookID. It returns ErrNoEvent if there is no
	// such event, or if it is no longer stored.
	Find(id string) (Event, error)
}

// The methods of Hooks return these errors. If a write to the log fails, the error instead wraps a
// *sharedlog.Error, which reports whether the write might have taken effect.
var (
	// ErrInvalid means that a request field is invalid. An *InvalidError has the details.
	ErrInvalid = errors.New("outbox: invalid request")
	// ErrUnknown means that the endpoint does not exist.
	ErrUnknown = errors.New("outbox: endpoint not found")
	// ErrLimit means that there are too many endpoints, that too many idempotency keys were used
	// within a day, or that an endpoint's secret was rotated too often within a day.
	ErrLimit = errors.New("outbox: limit reached")
	// ErrKeyReused means that the idempotency key belongs to a different request.
	ErrKeyReused = errors.New("outbox: the idempotency key was already used for a different request")
	// ErrNotFailing means that the event to skip is not the event whose last delivery attempt
	// failed.
	ErrNotFailing = errors.New("outbox: this is not the endpoint's failing event")
	// ErrNoEvent means that the outbox has no event with the given ID.
	ErrNoEvent = errors.New("outbox: event not found")
	// ErrGone is returned by a Source that no longer stores the events after a cursor.
	ErrGone = errors.New("outbox: the events after the cursor are no longer available")
)

// InvalidError describes an invalid field. It wraps ErrInvalid.
type InvalidError struct {
	// Field is a path in the request's JSON, such as "url" or "types[0]". It is "key" for the
	// idempotency key, and "user" for the caller.
	Field  string
	Detail string
}

func (e *InvalidError) Error() string { return "outbox: " + e.Field + ": " + e.Detail }

// Unwrap returns ErrInvalid.
func (e *InvalidError) Unwrap() error { return ErrInvalid }

// Config holds the options for Open.
type Config struct {
	Engine live.Engine // stores the log; closed by Hooks.Close
	Source Outbox
	// AllowPrivate allows endpoints with private addresses and http:// URLs.
	AllowPrivate bool
	// Types lists all event types that the Source can produce. Create rejects a filter that matches
	// none of them. If Types is nil, any filter is allowed.
	Types []string
	Name  string           // identifies this process in the lease
	Now   func() time.Time // defaults to time.Now
	// Rand provides the jitter of retries, and is never used concurrently. It defaults to a
	// randomly seeded generator.
	Rand   *mathrand.Rand
	Logger *slog.Logger // if nil, nothing is logged
	// Transport sends the deliveries. The default transport enforces AllowPrivate.
	Transport http.RoundTripper
}

func (c Config) withDefaults() Config {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Rand == nil {
		c.Rand = mathrand.New(mathrand.NewPCG(mathrand.Uint64(), mathrand.Uint64()))
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Transport == nil {
		c.Transport = webhook.NewTransport(c.AllowPrivate)
	}
	return c
}

// Hooks manages the registered endpoints and delivers events to them. It is safe for concurrent
// use.
type Hooks struct {
	config     Config
	holder     string   // lease holder ID, unique for each start of the process
	registry   registry // read it only inside log.Read
	log        *live.Log[command, result]
	client     *webhook.Client
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	wake       chan struct{}  // wakes the coordinator goroutine (run); capacity 1
	goroutines sync.WaitGroup // the coordinator and the workers

	// Only the coordinator goroutine uses these fields.
	lastFlush     time.Time // the last attempt to save progress
	lastChallenge time.Time // the last time that shouldChallengeLease returned true

	mu      sync.Mutex
	workers map[string]*worker // by endpoint ID; guarded by mu
	// workerDone has a channel for each endpoint ID, which is closed when the endpoint's latest
	// worker goroutine exits. It is guarded by mu.
	workerDone map[string]chan struct{}
	epoch      uint64 // the lease epoch that the workers' progress belongs to; guarded by mu

	delivered, failed atomic.Uint64 // attempts with and without a 2xx response
	discardedReports  atomic.Uint64 // progress reports discarded because another process took the lease
}

// Open opens the log and starts delivering events. ctx limits only the time to open the log.
func Open(ctx context.Context, config Config) (*Hooks, error) {
	config = config.withDefaults()
	h := &Hooks{
		config:     config,
		holder:     config.Name + "/" + randomHex(),
		client:     webhook.NewClient(config.Transport, config.AllowPrivate),
		wake:       make(chan struct{}, 1),
		workers:    map[string]*worker{},
		workerDone: map[string]chan struct{}{},
	}
	var err error
	h.log, err = live.Start(ctx, config.Engine, &h.registry, live.Options{
		Name:     "webhooks",
		Now:      config.Now,
		Logger:   config.Logger,
		OnChange: func(*sharedlog.Batch) { wait.Wake(h.wake) },
	})
	if err != nil {
		return nil, fmt.Errorf("outbox: open log: %w", err)
	}
	h.log.PollEvery(pollInterval)
	h.log.KeepSnapshots(live.Snapshots{Slots: snapshotSlots, Trim: true})
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.goroutines.Go(h.run)
	return h, nil
}

// randomHex returns 16 random hexadecimal digits.
func randomHex() string { return fmt.Sprintf("%016x", mathrand.Uint64()) }

// Create registers an endpoint for future events, and returns the endpoint with its secret. Each
// entry of types is an event type, or a prefix followed by ".*". An empty list selects all events.
// The key is an idempotency key. A repeated call with the same key within a day returns the same
// endpoint, with replayed set to true.
func (h *Hooks) Create(
	ctx context.Context, user, key, url string, types []string,
) (e Endpoint, replayed bool, err error) {
	err = cmp.Or(
		checkRequest(user, key),
		checkURL(url, h.config.AllowPrivate),
		checkTypes(types, h.config.Types))
	if err != nil {
		return Endpoint{}, false, err
	}
	return h.proposeWithSecret(ctx, command{
		Kind: "create", User: user, Key: key,
		URL: url, Types: slices.Clone(types), Cursor: h.config.Source.End(),
	})
}

// proposeWithSecret proposes a command with a new secret, and returns the endpoint with its secret.
func (h *Hooks) proposeWithSecret(ctx context.Context, c command) (e Endpoint, replayed bool, err error) {
	c.Secret, err = webhook.NewSecret(rand.Reader)
	if err != nil {
		return e, false, err
	}
	res, err := h.propose(ctx, c)
	if err != nil {
		return e, false, err
	}
	e = res.endpoint.view()
	e.Secret = res.endpoint.Secrets[0].Text
	return e, res.replayed, nil
}

// Rotate gives an endpoint a new secret, and returns the endpoint with that secret. For the next 24
// hours, deliveries are signed with both the new and the old secret. The result omits the delivery
// progress, so that a repeated call with the same idempotency key within a day returns the same
// result.
func (h *Hooks) Rotate(ctx context.Context, user, key, id string) (Endpoint, error) {
	if err := checkRequest(user, key); err != nil {
		return Endpoint{}, err
	}
	e, _, err := h.proposeWithSecret(ctx, command{Kind: "rotate", User: user, Key: key, ID: id})
	return e, err
}

// Skip skips an endpoint's failing event and resumes delivery immediately, even if the endpoint was
// disabled. A repeated call with the same idempotency key within a day changes nothing.
func (h *Hooks) Skip(ctx context.Context, user, key, id, event string) error {
	if err := checkRequest(user, key); err != nil {
		return err
	}
	if found, err := h.config.Source.Find(event); err == nil {
		event = found.ID // the caller may have passed the WebhookID
	}
	_, err := h.propose(ctx, command{Kind: "skip", User: user, Key: key, ID: id, Event: event})
	return err
}

// Delete removes an endpoint. A request that is already in flight might still reach the endpoint.
func (h *Hooks) Delete(ctx context.Context, user, id string) error {
	_, err := h.propose(ctx, command{Kind: "delete", User: user, ID: id})
	return err
}

// Enable enables an endpoint, which resumes at its saved position. If the endpoint is already
// enabled and waiting to retry, it retries immediately.
func (h *Hooks) Enable(ctx context.Context, user, id string) error {
	_, err := h.propose(ctx, command{Kind: "enable", User: user, ID: id})
	return err
}

// List returns all endpoints without their secrets, oldest first. It reads from memory, so changes
// by another process may take a few seconds to appear.
func (h *Hooks) List() []Endpoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	views := []Endpoint{}
	for _, e := range h.endpoints() {
		views = append(views, h.withUnsavedProgress(e).view())
	}
	return views
}

// Close stops the deliveries, saves their progress, releases the lease and closes the log. It
// cancels the attempts that are in flight, which do not count as failed.
func (h *Hooks) Close() error {
	h.stopGoroutines()
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	if err := h.flush(ctx); err != nil {
		h.config.Logger.Warn("cannot save webhook delivery progress; some events will be sent again",
			"error", err)
	}
	if l := h.lease(); h.log.Shared() && l.Holder == h.holder {
		if _, err := h.propose(ctx, command{Kind: "release", Holder: h.holder}); err != nil {
			h.config.Logger.Warn("cannot release the webhook lease", "error", err)
		}
	}
	return h.log.Close()
}

// stopGoroutines stops the coordinator and the workers, and waits for them. The log stays open.
func (h *Hooks) stopGoroutines() {
	h.cancel()
	h.goroutines.Wait()
	h.client.CloseIdleConnections()
}

// Log returns the statistics of the registry's log.
func (h *Hooks) Log() live.Stats { return h.log.Stats() }

// Metrics writes the metrics in the Prometheus text format.
func (h *Hooks) Metrics(w io.Writer) {
	enabled, disabled, stuck := 0, 0, 0
	for _, e := range h.endpoints() {
		if e.Progress.Failures > 0 || e.DisabledReason != "" {
			stuck++
		}
		if e.DisabledReason == "" {
			enabled++
		} else {
			disabled++
		}
	}
	attempts := metrics.Counter(w, "webhook_attempts_total", "Webhook delivery attempts, by outcome.")
	attempts.Sample(h.delivered.Load(), "outcome", "delivered")
	attempts.Sample(h.failed.Load(), "outcome", "failed")
	endpoints := metrics.Gauge(w, "webhook_endpoints", "Registered webhook endpoints, by status.")
	endpoints.Sample(enabled, "status", "enabled")
	endpoints.Sample(disabled, "status", "disabled")
	metrics.Gauge(w, "webhook_endpoints_stuck", "Endpoints that are disabled or waiting for a retry.").
		Sample(stuck)
	metrics.Gauge(w, "webhook_leader", "1 if this process holds the lease to deliver webhooks.").
		Sample(h.holdsLease())
	metrics.Counter(w, "webhook_progress_voided_total",
		"Progress updates that were discarded because another process took over the lease.").
		Sample(h.discardedReports.Load())
}

// propose submits a command to the log. It returns an error if the write fails, or if the registry
// rejects the command.
func (h *Hooks) propose(ctx context.Context, c command) (result, error) {
	res, err := h.log.Propose(ctx, c)
	if err != nil {
		return result{}, fmt.Errorf("outbox: %w", err)
	}
	return res, res.err
}

// endpoints returns a copy of the registered endpoints.
func (h *Hooks) endpoints() (all []endpoint) {
	h.log.Read(func() { all = slices.Clone(h.registry.Endpoints) })
	return all
}

// endpoint returns a registration, or ErrUnknown.
func (h *Hooks) endpoint(id string) (e endpoint, err error) {
	h.log.Read(func() { e, err = h.registry.get(id) })
	return e, err
}

func (h *Hooks) lease() (l lease) {
	h.log.Read(func() { l = h.registry.Lease })
	return l
}
