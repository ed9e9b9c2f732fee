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
// the type kept. The file is replaced atomically before a change is acknowledged or an event is
// sent. If that write fails, an event is still sent, and may be sent again after a restart.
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
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/metrics"
	"dongne/internal/webhook"
	"dongne/logs/store"
)

const (
	maxAlerts        = 100
	maxPendingEvents = 100 // of an alert that wait to be delivered; then the oldest go, by twos
	fileName         = "alerts.json"
)

// ErrLimit: there are too many alerts.
var ErrLimit = fmt.Errorf("the limit of %d alerts is reached; delete one first", maxAlerts)

// Engine answers the questions.
type Engine interface {
	Aggregate(context.Context, store.Aggregation) (store.Aggregated, error)
}

// Options of Open. The zero value of a field takes the default.
type Options struct {
	AllowPrivate bool // webhooks may go to addresses that are not public, and without TLS
	Now          func() time.Time
	Logger       *slog.Logger
	Secret       io.Reader         // of what signs
	Jitter       func() float64    // of retries, from [0, 1)
	Transport    http.RoundTripper // of webhooks; nil: one that AllowPrivate guards
}

// Alerts may be used by any number of goroutines.
type Alerts struct {
	options   Options
	engine    Engine
	path      string
	client    *webhook.Client
	querySlot chan struct{} // has room for the one question that is asked at a time
	ctx       context.Context
	cancel    context.CancelFunc
	watchers  sync.WaitGroup

	mu                sync.Mutex
	stored            []storedAlert            // by name; elements are replaced, never changed in place; guarded by mu
	results           map[string]checkResult   // guarded by mu
	wake              map[string]chan struct{} // of those that are watched; guarded by mu
	delivered, failed atomic.Int64             // attempts to send a webhook
}

// Alert is one as people write it.
type Alert struct {
	Q      string `json:"q"`      // in the language of package query
	Count  string `json:"count"`  // of lines, such as ">10" or "<1"
	Within string `json:"within"` // how long ago they are at most, such as "5m"
	URL    string `json:"url"`    // that is told
}

// storedAlert is an alert as the file has it.
type storedAlert struct {
	Name string `json:"name"`
	Alert
	Secret   string    `json:"secret"`
	Firing   bool      `json:"firing"`
	Since    time.Time `json:"since,omitzero"`      // that it is so
	Events   []event   `json:"events,omitempty"`    // that wait to be delivered, the oldest first
	Attempts int       `json:"attempts,omitempty"`  // at the first of them that failed
	Next     time.Time `json:"next,omitzero"`       // not before this
	GivenUp  string    `json:"given_up,omitempty"`  // why there are no more attempts, until the alert is written anew
	Failure  string    `json:"last_error,omitzero"` // of the last attempt that failed
}

// event is one that waits.
type event struct {
	ID   string `json:"id"`
	Body string `json:"body"` // JSON, and the same bytes in each attempt
}

// checkResult is what a process knows of an alert, and forgets when it ends.
type checkResult struct {
	count   int64
	checked time.Time // when count was right; zero: never
	due     time.Time // the next question
	problem string    // why the last one has no answer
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

// Open reads the alerts of a data folder, and begins to ask.
func Open(dir string, engine Engine, options Options) (*Alerts, error) {
	options.setDefaults()
	a := &Alerts{options: options, engine: engine, path: filepath.Join(dir, fileName), client: webhook.NewClient(options.Transport, options.AllowPrivate),
		querySlot: make(chan struct{}, 1), results: map[string]checkResult{}, wake: map[string]chan struct{}{}}
	data, err := os.ReadFile(a.path)
	if err == nil {
		err = json.Unmarshal(data, &a.stored)
	}
	for i := 0; i < len(a.stored) && err == nil; i++ {
		err = a.stored[i].validate(a.stored[i].Name, true) // whether the URL is allowed now shows when it is used
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("alerts: %s: %w", a.path, err)
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, stored := range a.stored {
		a.watch(stored.Name)
	}
	return a, nil
}

// Close ends the questions and attempts under way. An attempt that it ends is made again by the next start.
func (a *Alerts) Close() {
	a.cancel()
	a.watchers.Wait()
	a.client.CloseIdleConnections()
}

// find returns the place of an alert, or where it would be. It needs mu.
func (a *Alerts) find(name string) (int, bool) {
	return slices.BinarySearchFunc(a.stored, name, func(stored storedAlert, name string) int { return strings.Compare(stored.Name, name) })
}

// save writes alerts to the file. It needs mu.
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

// update replaces an alert, unless it is gone.
func (a *Alerts) update(name string, change func(stored *storedAlert)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.find(name)
	if !ok {
		return
	}
	stored := a.stored[i]
	stored.Events = slices.Clone(stored.Events)
	change(&stored)
	a.stored = slices.Clone(a.stored)
	a.stored[i] = stored
	if err := a.save(a.stored); err != nil {
		a.options.Logger.Warn(
			"cannot save the alerts; a webhook may be sent again after a restart",
			"alert", name, "error", err)
	}
}

// Put creates or changes an alert. A changed one goes on as it was, firing or not, with the same secret, and makes an attempt that waits at once.
func (a *Alerts) Put(name string, alert Alert) (v View, created bool, err error) {
	if err := alert.validate(name, a.options.AllowPrivate); err != nil {
		return v, false, err
	}
	secret, err := webhook.NewSecret(a.options.Secret)
	if err != nil {
		return v, false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	all := slices.Clone(a.stored)
	i, ok := a.find(name)
	if !ok {
		if len(all) == maxAlerts {
			return v, false, ErrLimit
		}
		all = slices.Insert(all, i, storedAlert{Name: name, Secret: secret})
	}
	if all[i].GivenUp != "" { // whoever reads the webhooks again does not know of anything
		all[i].Firing, all[i].Since = false, time.Time{}
	}
	all[i].Alert, all[i].Attempts, all[i].Next, all[i].GivenUp = alert, 0, time.Time{}, ""
	if err := a.replace(all, name); err != nil {
		return v, false, err
	}
	v = a.view(&all[i])
	v.Secret = all[i].Secret
	return v, !ok, nil
}

// Delete ends an alert, without an event.
func (a *Alerts) Delete(name string) (found bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.find(name)
	if !ok {
		return false, nil
	}
	return true, a.replace(slices.Delete(slices.Clone(a.stored), i, i+1), name)
}

// replace stores a list in which one alert has changed, and has that alert checked. It needs mu.
func (a *Alerts) replace(all []storedAlert, changed string) error {
	if err := a.save(all); err != nil {
		return err
	}
	a.stored = all
	delete(a.results, changed)
	a.watch(changed)
	return nil
}

// View is an alert as people see it.
type View struct {
	Name string `json:"name"`
	Alert
	Secret    string    `json:"secret,omitempty"` // only in the answer to who writes it
	State     string    `json:"state"`            // firing, resolved, or unknown: nobody has counted yet
	Since     time.Time `json:"since,omitzero"`   // that it fires, or does not any more
	Value     *int64    `json:"value,omitempty"`  // the last count
	CheckedAt time.Time `json:"checked_at,omitzero"`
	Problem   string    `json:"problem,omitempty"` // why there is no newer count
	Waiting   int       `json:"waiting,omitempty"` // events that are not delivered
	NextAt    time.Time `json:"next_attempt_at,omitzero"`
	LastError string    `json:"last_error,omitempty"`
	GivenUp   string    `json:"given_up,omitempty"` // why there are no more attempts, until the alert is written anew
}

// view needs mu.
func (a *Alerts) view(stored *storedAlert) View {
	result := a.results[stored.Name]
	v := View{Name: stored.Name, Alert: stored.Alert, State: "resolved", Since: stored.Since, CheckedAt: result.checked, Problem: result.problem, Waiting: len(stored.Events),
		NextAt: stored.Next, LastError: stored.Failure, GivenUp: stored.GivenUp}
	switch {
	case stored.Firing:
		v.State = "firing"
	case result.checked.IsZero():
		v.State = "unknown"
	}
	if !result.checked.IsZero() {
		v.Value = &result.count
	}
	return v
}

// List returns all alerts, by name, without their secrets.
func (a *Alerts) List() []View {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := []View{}
	for i := range a.stored {
		all = append(all, a.view(&a.stored[i]))
	}
	return all
}

// Metrics writes the counts, and what became of the webhooks, as Prometheus text. A count that could not be renewed is not there.
func (a *Alerts) Metrics(w io.Writer) {
	all := a.List()
	values := metrics.Gauge(w, "logs_alert_value", "Number of lines that matched an alert's query at its last check.")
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
