// Package alert runs saved queries periodically, and sends a signed webhook when an alert starts or
// stops firing. Start with [Open] and [Alerts]. watch.go checks the alerts and delivers their
// events.
//
// An [Alert] counts the lines that match a query in a recent time window, and compares the count
// with a threshold. It fires when the comparison becomes true, and is resolved when it becomes
// false. Each change produces one event. Events are delivered in order, with the signatures,
// address checks and retries of internal/webhook. If the outcome of a delivery is unknown, the
// event is sent again with the same webhook-id. If a count is incomplete and the missing lines
// could change the result, the alert's state does not change.
//
// # Multiple processes
//
// An alert belongs to the process that accepted it. Only that process stores it, checks it and
// sends its events, so processes that share a bucket do not send duplicates. Lines that other
// processes received are counted once they are published.
//
// # Storage
//
// All alerts and their signing secrets are in alerts.json in the data directory, as a JSON array of
// storedAlert. The file is replaced atomically before a change is acknowledged or an event is sent.
// If that write fails, an event is still sent, and may be sent again after a restart.
package alert

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
	"dongne/full/internal/webhook"
	"dongne/full/logs/store"
)

const (
	maxAlerts        = 100
	maxPendingEvents = 100 // per alert; to make room, the two oldest events are dropped
	fileName         = "alerts.json"
)

// ErrLimit means that the limit on the number of alerts is reached.
var ErrLimit = fmt.Errorf("the limit of %d alerts is reached; delete one first", maxAlerts)

// Engine counts the lines that match a query. [store.Store] implements it.
type Engine interface {
	Aggregate(context.Context, store.Aggregation) (store.AggregationResult, error)
}

// Options configures [Open]. Zero fields select the defaults.
type Options struct {
	AllowPrivate bool // allow webhooks to private addresses, and without TLS
	Now          func() time.Time
	Logger       *slog.Logger
	Secret       io.Reader         // the source of random signing secrets
	Jitter       func() float64    // randomizes retry delays; returns a number in [0, 1)
	Transport    http.RoundTripper // sends webhooks; the default enforces AllowPrivate
}

// Alerts stores alerts, checks them and delivers their events. It is safe for concurrent use.
type Alerts struct {
	options   Options
	engine    Engine
	path      string
	client    *webhook.Client
	querySlot chan struct{} // a semaphore that allows one query at a time
	ctx       context.Context
	cancel    context.CancelFunc
	watchers  sync.WaitGroup

	mu sync.Mutex
	// stored is sorted by name, and is guarded by mu. Its elements are replaced, never modified.
	stored            []storedAlert
	results           map[string]checkResult   // guarded by mu
	wake              map[string]chan struct{} // a signal wakes the named alert's goroutine; guarded by mu
	delivered, failed atomic.Int64             // counts of delivery attempts
}

// Alert is the definition of an alert, as a client sends it.
type Alert struct {
	Q      string `json:"q"`      // in the language of package query
	Count  string `json:"count"`  // a comparison for the number of lines, such as ">10" or "<1"
	Within string `json:"within"` // the length of the time window, such as "5m"
	URL    string `json:"url"`    // the webhook endpoint
}

// storedAlert is an alert with its state, as it is saved in the file.
type storedAlert struct {
	Name string `json:"name"`
	Alert
	Secret       string    `json:"secret"`
	Firing       bool      `json:"firing"`
	Since        time.Time `json:"since,omitzero"`      // when Firing last changed
	Events       []event   `json:"events,omitempty"`    // undelivered events, oldest first
	Attempts     int       `json:"attempts,omitempty"`  // failed scheduled attempts for the first event
	NextAttempt  time.Time `json:"next,omitzero"`       // the time of the next scheduled attempt
	GiveUpReason string    `json:"given_up,omitempty"`  // why deliveries have stopped; Alerts.Put clears it
	LastError    string    `json:"last_error,omitzero"` // the error of the last failed attempt

	// RetryAt is the time of the next attempt, which is either the scheduled one or an extra one
	// (see webhook.RetryInterval).
	RetryAt time.Time `json:"-"`
}

// planRetry sets RetryAt after an attempt with the given outcome, or clears it if no attempt is
// scheduled.
func (s *storedAlert) planRetry(now time.Time, outcome webhook.Outcome) {
	s.RetryAt = time.Time{}
	if !s.NextAttempt.IsZero() {
		delay := min(s.NextAttempt.Sub(now), webhook.RetryInterval)
		requested := outcome.RequestedDelay()
		s.RetryAt = now.Add(max(delay, requested)).UTC()
	}
}

// event is an undelivered webhook.
type event struct {
	ID   string `json:"id"`
	Body string `json:"body"` // JSON; identical in every attempt
}

// checkResult is the outcome of an alert's last check. It is not saved.
type checkResult struct {
	count      int64
	checkedAt  time.Time // when count was measured; zero if never
	nextCheck  time.Time // the time of the next check
	checkError string    // why the last check failed, or ""
}

func (o *Options) setDefaults() {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Secret == nil {
		o.Secret = rand.Reader
	}
	if o.Jitter == nil {
		o.Jitter = mathrand.Float64
	}
	if o.Transport == nil {
		o.Transport = webhook.NewTransport(o.AllowPrivate)
	}
}

// Open loads the alerts from a data directory, and starts checking them.
func Open(dir string, engine Engine, options Options) (*Alerts, error) {
	options.setDefaults()
	a := &Alerts{
		options:   options,
		engine:    engine,
		path:      filepath.Join(dir, fileName),
		client:    webhook.NewClient(options.Transport, options.AllowPrivate),
		querySlot: make(chan struct{}, 1),
		results:   map[string]checkResult{},
		wake:      map[string]chan struct{}{},
	}
	data, err := os.ReadFile(a.path)
	if err == nil {
		err = json.Unmarshal(data, &a.stored)
	}
	for i := 0; i < len(a.stored) && err == nil; i++ {
		// Pass true for allowPrivate, so that a change of that option does not make the file
		// unreadable. The address is checked again when a webhook is sent.
		err = a.stored[i].validate(a.stored[i].Name, true, false)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("alerts: %s: %w", a.path, err)
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.mu.Lock()
	defer a.mu.Unlock()
	for i, stored := range a.stored {
		a.stored[i].planRetry(options.Now(), webhook.Outcome{})
		a.watch(stored.Name)
	}
	return a, nil
}

// Close cancels the checks and deliveries in progress, and waits for them. A canceled delivery is
// repeated after the next start.
func (a *Alerts) Close() {
	a.cancel()
	a.watchers.Wait()
	a.client.CloseIdleConnections()
}

// find returns the index of an alert, or the index at which to insert it. The caller must hold mu.
func (a *Alerts) find(name string) (int, bool) {
	return slices.BinarySearchFunc(a.stored, name, func(stored storedAlert, name string) int {
		return strings.Compare(stored.Name, name)
	})
}

// save writes a list of alerts to the file. The caller must hold mu.
func (a *Alerts) save(all []storedAlert) error {
	var data bytes.Buffer
	e := json.NewEncoder(&data)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	if err := e.Encode(all); err != nil {
		return err
	}
	return store.WriteFile(a.path, data.Bytes())
}

// update calls change with a copy of the named alert, and saves the modified copy. It does nothing
// if the alert was deleted.
func (a *Alerts) update(name string, change func(stored *storedAlert)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.find(name)
	if !ok {
		return
	}
	previous := a.stored[i]
	stored := previous
	stored.Events = slices.Clone(stored.Events)
	change(&stored)
	a.stored = slices.Clone(a.stored)
	a.stored[i] = stored
	previous.RetryAt = stored.RetryAt
	if reflect.DeepEqual(previous, stored) {
		return // the file would not change
	}
	if err := a.save(a.stored); err != nil {
		a.options.Logger.Warn(
			"cannot save the alerts; a webhook may be sent again after a restart",
			"alert", name, "error", err)
	}
}

// Put creates or changes an alert. A changed alert keeps its state and its secret, and a pending
// delivery is retried immediately.
func (a *Alerts) Put(name string, alert Alert) (v View, created bool, err error) {
	if err := alert.validate(name, a.options.AllowPrivate, true); err != nil {
		return v, false, err
	}
	secret, err := webhook.NewSecret(a.options.Secret)
	if err != nil {
		return v, false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	all := slices.Clone(a.stored)
	i, existed := a.find(name)
	if !existed {
		if len(all) == maxAlerts {
			return v, false, ErrLimit
		}
		all = slices.Insert(all, i, storedAlert{Name: name, Secret: secret})
	}
	// If deliveries had stopped, the endpoint has missed events. Start from the resolved state, so
	// that an alert that is still firing sends a new event.
	if all[i].GiveUpReason != "" {
		all[i].Firing, all[i].Since = false, time.Time{}
	}
	all[i].Alert = alert
	all[i].Attempts = 0
	all[i].NextAttempt = time.Time{}
	all[i].RetryAt = time.Time{}
	all[i].GiveUpReason = ""
	if err := a.replace(all, name); err != nil {
		return v, false, err
	}
	v = a.view(&all[i])
	v.Secret = all[i].Secret
	return v, !existed, nil
}

// Delete removes an alert without sending an event, and reports whether it existed.
func (a *Alerts) Delete(name string) (found bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.find(name)
	if !ok {
		return false, nil
	}
	return true, a.replace(slices.Delete(slices.Clone(a.stored), i, i+1), name)
}

// replace saves and activates a new list of alerts. The argument changedName is the name of the one
// alert that was added, changed or deleted. replace discards that alert's last result and wakes its
// goroutine. The caller must hold mu.
func (a *Alerts) replace(all []storedAlert, changedName string) error {
	if err := a.save(all); err != nil {
		return err
	}
	a.stored = all
	delete(a.results, changedName)
	a.watch(changedName)
	return nil
}

// View is an alert with its current state, as the API returns it.
type View struct {
	Name string `json:"name"`
	Alert
	Secret    string    `json:"secret,omitempty"` // only in the response to Put
	State     string    `json:"state"`            // firing, resolved, or unknown before the first count
	Since     time.Time `json:"since,omitzero"`   // when the alert last fired or was resolved
	Value     *int64    `json:"value,omitempty"`  // the last count
	CheckedAt time.Time `json:"checked_at,omitzero"`
	Problem   string    `json:"problem,omitempty"` // why the last check failed
	Waiting   int       `json:"waiting,omitempty"` // the number of undelivered events
	NextAt    time.Time `json:"next_attempt_at,omitzero"`
	LastError string    `json:"last_error,omitempty"`
	GivenUp   string    `json:"given_up,omitempty"` // why deliveries have stopped; Alerts.Put clears it
}

// view returns an alert's View without its secret. The caller must hold mu.
func (a *Alerts) view(stored *storedAlert) View {
	result := a.results[stored.Name]
	v := View{
		Name:      stored.Name,
		Alert:     stored.Alert,
		State:     "resolved",
		Since:     stored.Since,
		CheckedAt: result.checkedAt,
		Problem:   result.checkError,
		Waiting:   len(stored.Events),
		NextAt:    stored.RetryAt,
		LastError: stored.LastError,
		GivenUp:   stored.GiveUpReason,
	}
	switch {
	case stored.Firing:
		v.State = "firing"
	case result.checkedAt.IsZero():
		v.State = "unknown"
	}
	if !result.checkedAt.IsZero() {
		v.Value = &result.count
	}
	return v
}

// List returns all alerts, sorted by name and without their secrets.
func (a *Alerts) List() []View {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := []View{}
	for i := range a.stored {
		all = append(all, a.view(&a.stored[i]))
	}
	return all
}

// Metrics writes the alerts' counts and delivery outcomes in the Prometheus text format. It omits
// the count of an alert whose last check failed.
func (a *Alerts) Metrics(w io.Writer) {
	all := a.List()
	values := metrics.Gauge(w, "logs_alert_value",
		"Number of lines that matched an alert's query at its last check.")
	for _, v := range all {
		if v.Value != nil && v.Problem == "" {
			values.Sample(*v.Value, "alert", v.Name)
		}
	}
	firing := metrics.Gauge(w, "logs_alert_firing", "Whether an alert is firing (1) or not (0).")
	for _, v := range all {
		firing.Sample(v.State == "firing", "alert", v.Name)
	}
	attempts := metrics.Counter(w, "logs_alert_webhooks_total", "Webhook delivery attempts, by outcome.")
	attempts.Sample(a.delivered.Load(), "outcome", "delivered")
	attempts.Sample(a.failed.Load(), "outcome", "failed")
}
