package alert

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/webhook"
	"dongne/full/internal/webhook/webhooktest"
	"dongne/full/logs/api"
	"dongne/full/logs/store"
)

// fakeEngine returns the result that the test sets for every query.
type fakeEngine struct {
	mu     sync.Mutex
	calls  int                     // guarded by mu
	last   store.Aggregation       // guarded by mu
	result store.AggregationResult // guarded by mu
	err    error                   // guarded by mu
}

func (e *fakeEngine) Aggregate(_ context.Context, q store.Aggregation) (store.AggregationResult, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls++
	e.last = q
	return e.result, e.err
}

// setResult sets the count, completeness and error of future results.
func (e *fakeEngine) setResult(count int64, complete bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.result, e.err = store.AggregationResult{Total: count, Coverage: store.Coverage{Complete: complete}}, err
}

// endpoint is a webhook receiver. It records the events that it receives, and responds with the
// status that the test sets.
type endpoint struct {
	mu     sync.Mutex
	status int      // guarded by mu
	events []string // each as "state name value"; guarded by mu
	times  []time.Time
	ids    []string
}

func (p *endpoint) setStatus(status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

// RoundTrip handles a request without a network, so that tests can use a fake clock.
func (p *endpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	var e webhook.CloudEvent[eventData]
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events = append(p.events, fmt.Sprintf("%s %s %d",
		strings.TrimPrefix(e.Type, "dongne.logs.alert."), e.Subject, e.Data.Value))
	p.times, p.ids = append(p.times, time.Now()), append(p.ids, r.Header.Get(webhook.HeaderID))
	return &http.Response{StatusCode: p.status, Body: http.NoBody, Header: http.Header{}}, nil
}

func (p *endpoint) wantEvents(t *testing.T, events ...string) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if diff := cmp.Diff(events, p.events); diff != "" {
		t.Fatalf("events mismatch (-want +got):\n%s", diff)
	}
}

func open(t *testing.T, dir string, e Engine, options Options) *Alerts {
	t.Helper()
	options.AllowPrivate, options.Jitter = true, func() float64 { return 0.5 }
	a, err := Open(dir, e, options)
	testcheck.NoError(t, err)
	t.Cleanup(a.Close)
	return a
}

func put(t *testing.T, a *Alerts, name, count, within string) View {
	t.Helper()
	v, _, err := a.Put(name, Alert{Q: "level:error", Count: count, Within: within, URL: "http://hooks.example/"})
	testcheck.NoError(t, err)
	return v
}

func advance(d time.Duration) {
	synctest.Sleep(d) // on the fake clock
}

// An alert sends one event when it fires and one when it is resolved, even across restarts. A
// failed count does not change the alert's state. Nor does an incomplete count, if the missing
// lines could change the result.
func TestAlertFiresAndResolvesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine, receiver, dir := &fakeEngine{}, &endpoint{status: 204}, t.TempDir()
		a := open(t, dir, engine, Options{Transport: receiver})
		engine.setResult(10, true, nil)
		put(t, a, "bank", ">10", "5m")
		advance(time.Hour)
		receiver.wantEvents(t)
		isLastFiveMinutes := engine.last.To == time.Now().UnixNano()+1 &&
			engine.last.To-engine.last.From == int64(5*time.Minute)+1
		if engine.calls < 119 || engine.calls > 121 || !isLastFiveMinutes {
			t.Errorf("in one hour: %d queries, the last from %d to %d, want about 120, each for the last 5 minutes",
				engine.calls, engine.last.From, engine.last.To)
		}
		engine.setResult(11, false, nil) // incomplete, but more lines would not change the result
		advance(time.Minute)
		receiver.wantEvents(t, "firing bank 11")
		engine.setResult(3, false, nil) // incomplete, and more lines could change the result
		advance(time.Hour)
		engine.setResult(0, true, errors.New("no disk"))
		advance(time.Hour)
		if v := a.List()[0]; v.State != "firing" || *v.Value != 11 || v.Problem != "no disk" {
			t.Errorf("List() after failed checks = %+v, want still firing with the value 11 and the problem",
				v)
		}
		a.Close()
		engine.setResult(12, true, nil)
		a = open(t, dir, engine, Options{Transport: receiver})
		advance(time.Hour)
		receiver.wantEvents(t, "firing bank 11")
		engine.setResult(10, true, nil)
		advance(time.Minute)
		receiver.wantEvents(t, "firing bank 11", "resolved bank 10")

		put(t, a, "bank", "<20", "1m") // the changed alert fires, because 10 < 20
		advance(time.Second)
		receiver.wantEvents(t, "firing bank 11", "resolved bank 10", "firing bank 10")
		if found, err := a.Delete("bank"); !found || err != nil {
			t.Errorf("Delete() = %v, %v, want true, nil", found, err)
		}
		engine.setResult(50, true, nil)
		calls := engine.calls
		advance(time.Hour)
		receiver.wantEvents(t, "firing bank 11", "resolved bank 10", "firing bank 10")
		if engine.calls != calls {
			t.Error("a deleted alert is still being checked")
		}
	})
}

// Failed deliveries are retried on schedule, in order and with the same ID, until the attempts are
// used up. After that, Put makes the alert send its current state again.
func TestFailedDeliveriesAreRetriedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine, receiver, dir := &fakeEngine{}, &endpoint{status: 503}, t.TempDir()
		a := open(t, dir, engine, Options{Transport: receiver})
		engine.setResult(1, true, nil)
		put(t, a, "bank", ">0", "1m")
		advance(4 * time.Second)
		engine.setResult(0, true, nil)
		advance(20 * time.Second)
		receiver.wantEvents(t, "firing bank 1", "firing bank 1")
		if v := a.List()[0]; v.State != "resolved" || v.Waiting != 2 ||
			v.LastError != "responded with status 503" || v.NextAt.Sub(receiver.times[1]) != 30*time.Second {
			t.Errorf("List() after two attempts = %+v, want resolved, 2 waiting events, status 503 and a retry in 30s",
				v)
		}
		a.Close()
		a = open(t, dir, engine, Options{Transport: receiver})
		advance(time.Second)
		receiver.wantEvents(t, "firing bank 1", "firing bank 1") // a restart does not retry early
		receiver.setStatus(200)
		advance(time.Minute)
		receiver.wantEvents(t, "firing bank 1", "firing bank 1", "firing bank 1", "resolved bank 0")
		if receiver.ids[0] != receiver.ids[2] || receiver.ids[0] == receiver.ids[3] {
			t.Errorf("webhook IDs = %q, want the same ID for retries, and a new one for the next event",
				receiver.ids)
		}

		receiver.setStatus(500)
		engine.setResult(2, true, nil)
		advance(5 * 24 * time.Hour)
		// The first 4 requests are from the steps above.
		times := receiver.times[4:]
		failed := len(times)
		if got, want := times[failed-1].Sub(times[0]), 75*time.Hour+35*time.Minute+5*time.Second; got != want {
			t.Errorf("gave up after %v, want %v", got, want)
		}
		for i := range failed - 1 {
			if gap := times[i+1].Sub(times[i]); gap > webhook.RetryInterval {
				t.Fatalf("the pause after attempt %d is %v, want at most 30s", i+1, gap)
			}
		}
		if v := a.List()[0]; v.GivenUp != "10 scheduled attempts in a row failed" || v.Waiting != 0 || v.State != "firing" {
			t.Errorf("List() after five days = %+v, want firing, given up after 10 attempts, and no waiting events",
				v)
		}
		receiver.setStatus(410)
		put(t, a, "bank", ">0", "1m")
		advance(time.Hour)
		// The endpoint has received the first 4 requests, the failed attempts, and 1 attempt after
		// Put.
		if v := a.List()[0]; v.GivenUp != "responded with status 410 Gone" || len(receiver.events) != 4+failed+1 {
			t.Errorf("List() after status 410 = %+v with the events %q, want given up after one more attempt",
				v, receiver.events)
		}
		var text bytes.Buffer
		a.Metrics(&text)
		for _, want := range []string{
			"\nlogs_alert_value{alert=\"bank\"} 2\n", "\nlogs_alert_firing{alert=\"bank\"} 1\n",
			"{outcome=\"delivered\"} 2\n", fmt.Sprintf("{outcome=\"failed\"} %d\n", failed+1),
		} {
			if !strings.Contains(text.String(), want) {
				t.Errorf("metrics lack %q:\n%s", want, &text)
			}
		}
	})
}

// While an endpoint is down, the pending events are limited, and firing and resolved events still
// alternate.
func TestPendingEventsAreBoundedAndAlternate(t *testing.T) {
	stored := storedAlert{Name: "a"}
	for i := range 3*maxPendingEvents + 1 {
		stored.setFiring(i%2 == 0, int64(i), time.Unix(int64(i), 0))
	}
	if len(stored.Events) != maxPendingEvents-1 {
		t.Errorf("%d events are pending, want maxPendingEvents-1", len(stored.Events))
	}
	for i, e := range stored.Events {
		if firing := strings.Contains(e.Body, "alert.firing"); firing != (i%2 == 0) {
			t.Fatalf("event %d = %s, want firing at even and resolved at odd positions", i, e.Body)
		}
	}
}

// A local endpoint receives the event immediately, and can verify its signature.
func TestWebhookIsSigned(t *testing.T) {
	type request struct {
		header http.Header
		body   []byte
	}
	got := make(chan request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		got <- request{r.Header, body}
	}))
	defer server.Close()
	e := &fakeEngine{}
	e.setResult(7, true, nil)
	a := open(t, t.TempDir(), e, Options{})
	v, _, err := a.Put("bank", Alert{Q: "x", Count: ">=7", Within: "1m", URL: server.URL})
	testcheck.NoError(t, err)
	r := <-got
	if err := webhooktest.Verify(v.Secret, r.header, r.body); err != nil {
		t.Error(err)
	}
	var event webhook.CloudEvent[eventData]
	if err := json.Unmarshal(r.body, &event); err != nil || event.Subject != "bank" ||
		event.ID != r.header.Get("webhook-id") || event.Data.Value != 7 {
		t.Errorf("decoding the event: %v; body = %s, want the subject bank, the value 7 and the header's ID",
			err, r.body)
	}
}

// A file that the first release with alerts wrote must be readable, and must be written back
// unchanged.
func TestFileFormatIsStable(t *testing.T) {
	want, err := os.ReadFile("testdata/alerts.json")
	testcheck.NoError(t, err)
	dir := t.TempDir()
	path := filepath.Join(dir, fileName)
	testcheck.NoError(t, os.WriteFile(path, want, 0o600))
	e := &fakeEngine{}
	e.setResult(0, false, errors.New("nobody answers"))
	a := open(t, dir, e, Options{
		Now: func() time.Time { return time.Date(2026, 12, 22, 8, 5, 0, 0, time.UTC) }, Transport: &endpoint{},
	})
	// An update without a change rewrites the file.
	a.mu.Lock()
	err = a.save(a.stored)
	a.mu.Unlock()
	testcheck.NoError(t, err)
	got, err := os.ReadFile(path)
	if diff := cmp.Diff(string(want), string(got)); diff != "" || err != nil {
		t.Errorf("ReadFile() error = %v; contents (-want +got):\n%s", err, diff)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("Stat() = mode %v, %v, want 0600 because the file has secrets", info.Mode(), err)
	}
	a.Close()
	for _, text := range []string{"[", `[{"name":"a","count":"?"}]`} {
		testcheck.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		if _, err := Open(dir, e, Options{}); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("Open() with the file %s = %v, want an error that names the file", text, err)
		}
	}
}

// A caller with both scopes can create, list, change and delete alerts.
func TestRoutesManageAlerts(t *testing.T) {
	auth, e := servetest.NewAuth(t), &fakeEngine{}
	a := open(t, t.TempDir(), e, Options{Transport: &endpoint{status: 200}})
	e.setResult(0, true, nil)
	getenv := servetest.Env(nil, func(name string) string {
		return map[string]string{"AUTH_URL": auth.URL}[name]
	})
	handler, err := serve.New(t.Context(), getenv, io.Discard,
		serve.Service{Name: "logs", Routes: a.Routes(), RevocationCheckedRoutes: RevocationCheckedRoutes})
	testcheck.NoError(t, err)
	c := servetest.Serve(t, servetest.Record(t, "logs", handler))
	c.AwaitReady()
	bothScopes := auth.Token("root", api.ReadScope, api.WriteScope)
	const good = `{"q":"level:error","count":">10","within":"5m","url":"https://hooks.example/"}`
	for _, step := range []struct {
		token, method, path, body string
		status                    int
		want                      string
	}{
		{auth.Token("ana", api.ReadScope), "PUT", "/alerts/bank", good, 403, "logs:write"},
		{auth.Token("shop", api.WriteScope), "GET", "/alerts", "", 403, "logs:read"},
		{bothScopes, "PUT", "/alerts/bank", good, 201, `"secret":"whsec_`},
		{bothScopes, "PUT", "/alerts/bank", strings.Replace(good, "10", "20", 1), 200, `"count":">20"`},
		{bothScopes, "GET", "/alerts", "", 200,
			`"name":"bank","q":"level:error","count":">20","within":"5m","url":"https://hooks.example/","state":`},
		{bothScopes, "PUT", "/alerts/bank", strings.Replace(good, "5m", "1d", 1), 200, `"within":"1d"`},
		{bothScopes, "PUT", "/alerts/a.b", good, 400, "name: want"},
		{bothScopes, "PUT", "/alerts/b", strings.Replace(good, "level:error", "a OR", 1), 400, "q: column 5"},
		{bothScopes, "PUT", "/alerts/b", strings.Replace(good, ">10", "10", 1), 400, "count: want"},
		{bothScopes, "PUT", "/alerts/b", strings.Replace(good, "5m", "5s", 1), 400, "within: want"},
		{bothScopes, "PUT", "/alerts/b", strings.Replace(good, "https", "ftp", 1), 400, "url: must"},
		{bothScopes, "DELETE", "/alerts/b", "", 404, "alert-unknown"},
		{bothScopes, "DELETE", "/alerts/bank", "", 204, ""},
		{bothScopes, "GET", "/alerts", "", 200, `{"items":[]}`},
	} {
		r := c.Bearer(step.token).Do(step.method, step.path, step.body).Want(step.status).WantText(step.want)
		if step.method == "GET" && strings.Contains(r.Body, "whsec_") {
			t.Errorf("%s shows a secret", r)
		}
	}
	for i := range maxAlerts {
		put(t, a, fmt.Sprint("a", i), ">1", "1m")
	}
	_, _, err = a.Put("more", Alert{Count: ">1", Within: "1m", URL: "http://hooks.example/"})
	if !errors.Is(err, ErrLimit) {
		t.Errorf("Put() above the limit = %v, want ErrLimit", err)
	}
	names := []string{}
	for _, v := range a.List() {
		names = append(names, v.Name)
	}
	if !slices.IsSorted(names) {
		t.Errorf("List() = %q, want the names in sorted order", names)
	}
}
