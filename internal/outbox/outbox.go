// Package outbox delivers a service's events to registered webhook endpoints. It tracks each
// endpoint's progress and retries failures. Package internal/webhook signs and sends the requests.
//
// A service implements [Outbox] to supply its events, and calls [Open] to get a [Hooks], which
// manages the endpoints and runs the deliveries. [Routes] exposes it over HTTP. Start reading in
// this file. The stored state is in registry.go, the lease in lead.go, and the delivery loop in
// worker.go.
//
// # Guarantees
//
// An enabled endpoint receives, at least once, every event that occurs after it was created and
// matches its type filters. An event counts as delivered when the endpoint responds with 2xx.
//
// An event is not sent until the previous one has been delivered, so first deliveries arrive in the
// outbox's order. A duplicate can arrive at any later time. It has the same webhook-id header,
// which is the event's ID. Each endpoint has one delivery in flight at a time, and a slow endpoint
// does not delay any other.
//
// # Failures
//
// An attempt fails if there is no response within 15 seconds or the status is not 2xx. Redirects
// are not followed. The event is retried for about three days while later events wait, and then the
// endpoint is disabled. A 410 response disables it immediately.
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
// Registrations, delivery positions and a lease are stored in a dedicated shared log. Its entries
// are JSON-encoded values of type command, and its snapshots are JSON-encoded values of type
// registry. Only the process that holds the lease delivers events. The lease merely avoids
// redundant work: if clock skew produces two holders, the only effect is duplicate deliveries.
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

	"dongne/internal/metrics"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
	"dongne/internal/wait"
	"dongne/internal/webhook"
)

// Event is one event of the outbox.
type Event struct {
	ID   string    // unique, at most 64 bytes of visible ASCII without a full stop: the webhook-id
	Type string    // what filters are matched with
	Time time.Time // when it happened
	Body []byte    // the complete CloudEvents JSON; it is not changed
}

// Storable returns a text for an event that any receiver can keep: with U+FFFD for U+0000, for which PostgreSQL has no place, not
// in jsonb either (postgresql.org/docs/current/datatype-json.html). A webhook that cannot store an event refuses it, and with it
// all that come behind.
func Storable(text string) string { return strings.ReplaceAll(text, "\x00", "\uFFFD") }

// Source is an outbox: events in an order that never changes, once a cursor was given out behind them. Its methods may be
// called by several goroutines. A cursor is valid in every process that shares the log of a Hooks.
type Source interface {
	// Events returns up to limit events after a cursor ("": from the beginning), and the cursor behind the last of them.
	// None, and the cursor unchanged or moved on, means that there are none yet. An error that wraps ErrGone means that
	// the outbox no longer holds what follows the cursor; any other is taken as passing.
	Events(after string, limit int) (events []Event, next string, err error)
	// End returns the cursor of the present end of the outbox.
	End() string
	// Wait returns when there may be events after the cursor, or ctx ends.
	Wait(ctx context.Context, after string) error
}

// Outbox is a Source that finds its events by their ids, too.
type Outbox interface {
	Source
	// Find returns the event with an ID. It returns ErrNoEvent if there is none or it is no longer kept.
	Find(id string) (Event, error)
}

// What the methods of Hooks answer, besides the errors of the log: those wrap a *sharedlog.Error with its outcome.
var (
	// ErrInvalid: a field of a request is wrong; an *InvalidError says which and why.
	ErrInvalid = errors.New("outbox: invalid request")
	// ErrUnknown: there is no such endpoint.
	ErrUnknown = errors.New("outbox: endpoint not found")
	// ErrLimit: there are too many endpoints, too many keys within a day, or too many rotations of one endpoint within a day.
	ErrLimit = errors.New("outbox: limit reached")
	// ErrKeyReused: the idempotency key was used for another request.
	ErrKeyReused = errors.New("outbox: the idempotency key was already used for a different request")
	// ErrNotFailing: the event to skip is not the one that the endpoint did not take at the last attempt.
	ErrNotFailing = errors.New("outbox: this is not the endpoint's failing event")
	// ErrNoEvent: the outbox has no such event.
	ErrNoEvent = errors.New("outbox: event not found")
	// ErrGone is what a Source answers when it no longer holds what follows a cursor.
	ErrGone = errors.New("outbox: the events after the cursor are no longer available")
)

// InvalidError names a field that is wrong. It wraps ErrInvalid.
type InvalidError struct {
	Field  string // as in JSON: "url", "types[0]"; "key" and "user" for the request's
	Detail string
}

// Error returns field and detail.
func (e *InvalidError) Error() string { return "outbox: " + e.Field + ": " + e.Detail }

// Unwrap returns ErrInvalid.
func (e *InvalidError) Unwrap() error { return ErrInvalid }

// Config is what Open needs.
type Config struct {
	Engine live.Engine // of the log; the Hooks close it
	Source Outbox
	// AllowPrivate lets endpoints be at addresses that are not public, and at http:// URLs.
	AllowPrivate bool
	Types        []string          // of events that there are: a filter that matches none is refused; nil: any may come
	Name         string            // of this process, for the lease
	Now          func() time.Time  // nil: time.Now
	Rand         *mathrand.Rand    // of the retries' jitter; used by one goroutine at a time. nil: a random seed
	Logger       *slog.Logger      // nil: nothing is logged
	Transport    http.RoundTripper // of the deliveries; nil: one of its own, which AllowPrivate guards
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

// Hooks are the registered endpoints and the deliveries to them. Its methods may be called by any number of goroutines.
type Hooks struct {
	config   Config
	holder   string   // this process and start, in the lease
	registry registry // read it only inside log.Read
	log      *live.Log[command, result]
	client   *webhook.Client
	ctx      context.Context // ends when Close begins
	cancel   context.CancelFunc
	wake     chan struct{}  // holds at most one
	active   sync.WaitGroup // run, and the deliveries

	lastFlush     time.Time // when progress was last written, or tried; owned by run
	lastChallenge time.Time // when a lease was last asked for that ends too late; owned by run

	mu         sync.Mutex
	workers    map[string]*worker       // by endpoint; guarded by mu
	workerDone map[string]chan struct{} // closed when the endpoint's last goroutine has ended; guarded by mu
	epoch      uint64                   // of the lease under which the workers' progress counts; guarded by mu

	delivered, failed, voided atomic.Uint64 // attempts: 2xx; anything else; progress that another process's lease voided
}

// Open opens the log of the registrations and begins to deliver. ctx bounds the opening alone.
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
	h.active.Go(h.run)
	return h, nil
}

// randomHex returns 16 random hexadecimal digits.
func randomHex() string { return fmt.Sprintf("%016x", mathrand.Uint64()) }

// Create registers an endpoint for the events that come after it. types are event types or, with ".*" at the
// end, beginnings of them; none: all. The answer has the secret. A repeated call with the same key within a day has the
// same answer, and replayed.
func (h *Hooks) Create(ctx context.Context, user, key, url string, types []string) (e Endpoint, replayed bool, err error) {
	if err := cmp.Or(checkRequest(user, key), checkURL(url, h.config.AllowPrivate), checkTypes(types, h.config.Types)); err != nil {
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

// Rotate gives an endpoint a new secret, which the answer has. The old one signs too for another 24 hours. The answer
// tells nothing of the deliveries, so that a repeated call with the same key within a day has the same.
func (h *Hooks) Rotate(ctx context.Context, user, key, id string) (Endpoint, error) {
	if err := checkRequest(user, key); err != nil {
		return Endpoint{}, err
	}
	e, _, err := h.proposeWithSecret(ctx, command{Kind: "rotate", User: user, Key: key, ID: id})
	return e, err
}

// Skip has an endpoint go on behind the event that it does not take, at once, also when it was disabled. A repeated call with
// the same key within a day changes nothing.
func (h *Hooks) Skip(ctx context.Context, user, key, id, event string) error {
	if err := checkRequest(user, key); err != nil {
		return err
	}
	_, err := h.propose(ctx, command{Kind: "skip", User: user, Key: key, ID: id, Event: event})
	return err
}

// Delete ends an endpoint. An attempt under way may still reach it.
func (h *Hooks) Delete(ctx context.Context, user, id string) error {
	_, err := h.propose(ctx, command{Kind: "delete", User: user, ID: id})
	return err
}

// Enable enables an endpoint, which goes on where it was. One that is enabled and waits for its next attempt makes it now.
func (h *Hooks) Enable(ctx context.Context, user, id string) error {
	_, err := h.propose(ctx, command{Kind: "enable", User: user, ID: id})
	return err
}

// List returns all endpoints, the oldest first, without secrets. It answers from memory: what another process changed may be
// missing for some seconds.
func (h *Hooks) List() []Endpoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	views := []Endpoint{}
	for _, e := range h.endpoints() {
		views = append(views, h.withUnsavedProgress(e).view())
	}
	return views
}

// Close ends the deliveries under way, writes down what was delivered, hands the lease back, and closes the log. An
// attempt that it ends does not count as failed.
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

// stopGoroutines ends all goroutines but the log's.
func (h *Hooks) stopGoroutines() {
	h.cancel()
	h.active.Wait()
	h.client.CloseIdleConnections()
}

// Log returns what the log of the registry says of itself.
func (h *Hooks) Log() live.Stats { return h.log.Stats() }

// Metrics writes figures in the Prometheus text format.
func (h *Hooks) Metrics(w io.Writer) {
	enabled, disabled := 0, 0
	for _, e := range h.endpoints() {
		if e.Disabled == "" {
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
	metrics.Gauge(w, "webhook_leader", "1 if this process holds the lease to deliver webhooks.").
		Sample(h.holdsLease())
	metrics.Counter(w, "webhook_progress_voided_total",
		"Progress updates that were discarded because another process took over the lease.").
		Sample(h.voided.Load())
}

// propose proposes a command and returns its answer.
func (h *Hooks) propose(ctx context.Context, c command) (result, error) {
	res, err := h.log.Propose(ctx, c)
	if err != nil {
		return result{}, fmt.Errorf("outbox: %w", err)
	}
	return res, res.err
}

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
