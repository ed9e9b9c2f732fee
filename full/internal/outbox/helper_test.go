package outbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// fakeOutbox is an in-memory Outbox. A cursor is the number of events before it.
type fakeOutbox struct {
	mu      sync.Mutex
	events  []Event
	trimmed int           // the number of leading events that are no longer available
	failing bool          // if true, Events returns an error
	changed chan struct{} // closed and replaced when something changes
}

func newFakeOutbox() *fakeOutbox { return &fakeOutbox{changed: make(chan struct{})} }

// add appends n events of the given type and returns their IDs. The IDs are "e00000", "e00001" and
// so on.
func (o *fakeOutbox) add(n int, eventType string) (ids []string) {
	o.update(func() {
		for range n {
			id := fmt.Sprintf("e%05d", len(o.events))
			body := fmt.Sprintf(`{"specversion":"1.0","id":%q,"type":%q}`, id, eventType)
			o.events = append(o.events, Event{ID: id, Type: eventType, Time: time.Unix(0, 0), Body: []byte(body)})
			ids = append(ids, id)
		}
	})
	return ids
}

func (o *fakeOutbox) update(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *fakeOutbox) Events(after string, limit int) ([]Event, string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	offset, _ := strconv.Atoi(after)
	switch {
	case o.failing:
		return nil, "", errors.New("outbox broken")
	case offset < o.trimmed:
		return nil, "", fmt.Errorf("outbox: %w: %s", ErrGone, after)
	}
	end := min(len(o.events), offset+limit)
	return o.events[offset:end], strconv.Itoa(end), nil
}

func (o *fakeOutbox) Find(id string) (Event, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.events, func(e Event) bool { return e.ID == id })
	if i < o.trimmed {
		return Event{}, ErrNoEvent
	}
	return o.events[i], nil
}

func (o *fakeOutbox) End() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return strconv.Itoa(len(o.events))
}

func (o *fakeOutbox) Wait(ctx context.Context, after string) error {
	o.mu.Lock()
	offset, _ := strconv.Atoi(after)
	ready, changed := len(o.events) > offset, o.changed
	o.mu.Unlock()
	if ready {
		return nil
	}
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// arrival is one request that a receiver saw.
type arrival struct {
	ID       string
	Header   http.Header
	Body     string
	Accepted bool
	At       time.Time
}

// receiver is a webhook endpoint that records its requests. It calls the respond function to write
// each response. If respond is nil, the status is 204.
type receiver struct {
	respond func(w http.ResponseWriter, r *http.Request, id string)

	mu       sync.Mutex
	arrivals []arrival
}

func newReceiver(respond func(w http.ResponseWriter, r *http.Request, id string)) *receiver {
	return &receiver{respond: respond}
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return
	}
	a := arrival{
		ID: req.Header.Get("webhook-id"), Header: req.Header,
		Body: string(body), At: time.Now(),
	}
	recorder := httptest.NewRecorder()
	if r.respond != nil {
		r.respond(recorder, req, a.ID)
	} else {
		recorder.WriteHeader(http.StatusNoContent)
	}
	a.Accepted = recorder.Code/100 == 2
	r.mu.Lock()
	r.arrivals = append(r.arrivals, a)
	r.mu.Unlock()
	maps.Copy(w.Header(), recorder.Header())
	w.WriteHeader(recorder.Code)
}

func (r *receiver) requests() []arrival {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.arrivals)
}

// awaitAccepted waits until an event was accepted, and returns all arrivals.
func (r *receiver) awaitAccepted(t *testing.T, id string) []arrival {
	t.Helper()
	testwait.Eventually(t, id+" is accepted", func() bool { return slices.Contains(acceptedIDs(r.requests()), id) })
	return r.requests()
}

// wantDelivered checks that exactly these events were delivered, by the rules of checkArrivals.
func (r *receiver) wantDelivered(t *testing.T, want []string) {
	t.Helper()
	for _, problem := range checkArrivals(want, r.requests()) {
		t.Error(problem)
	}
}

// acceptedIDs returns the ids that were accepted, in the order of their first acceptance.
func acceptedIDs(arrivals []arrival) (ids []string) {
	seen := map[string]bool{}
	for _, a := range arrivals {
		if a.Accepted && !seen[a.ID] {
			seen[a.ID] = true
			ids = append(ids, a.ID)
		}
	}
	return ids
}

// checkArrivals returns the violations of the delivery guarantees. The want argument lists the
// expected event IDs in order. Each of these events must be accepted, and must not be sent before
// its predecessor is accepted. No other event may be sent.
func checkArrivals(want []string, arrivals []arrival) (problems []string) {
	indexByID := map[string]int{}
	for i, id := range want {
		indexByID[id] = i
	}
	acceptedCount := 0 // the number of events at the start of want that have been accepted
	for _, a := range arrivals {
		i, ok := indexByID[a.ID]
		switch {
		case !ok:
			problems = append(problems, a.ID+" was sent, but is not expected")
		case i > acceptedCount:
			problems = append(problems, fmt.Sprintf("%s was sent before %s was accepted", a.ID, want[acceptedCount]))
		case i == acceptedCount && a.Accepted:
			acceptedCount++
		}
	}
	if acceptedCount < len(want) {
		problems = append(problems, want[acceptedCount]+" was never accepted")
	}
	return problems
}

// inProcessTransport routes requests to handlers by host name. It uses no network, so it works with
// a fake clock.
type inProcessTransport map[string]http.Handler

func (p inProcessTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	responses := make(chan *http.Response, 1)
	recorder := httptest.NewRecorder()
	go func() {
		p[req.URL.Host].ServeHTTP(recorder, req)
		responses <- recorder.Result()
	}()
	select {
	case response := <-responses:
		return response, nil
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
}

// gate blocks the callers of pass while it is closed.
type gate struct {
	mu     sync.Mutex
	closed chan struct{} // nil while the gate is open
}

// pass blocks while the gate is closed. It has the signature of the test engine's hooks, such as
// OnGet.
func (g *gate) pass(uint64) error {
	g.mu.Lock()
	closed := g.closed
	g.mu.Unlock()
	if closed != nil {
		<-closed
	}
	return nil
}

// close closes the gate, and returns a function that opens it again.
func (g *gate) close() (open func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	closed := make(chan struct{})
	g.closed = closed
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.closed = nil
		close(closed)
	}
}

// countSlots returns how many slots a log has.
func countSlots(t *testing.T, e live.Engine) (n int) {
	t.Helper()
	for {
		_, err := e.Get(t.Context(), uint64(n+1))
		if errors.Is(err, sharedlog.ErrAbsent) {
			return n
		}
		testcheck.NoError(t, err)
		n++
	}
}

// exclusive wraps an engine so that it claims to have a single writer, as a log in files does.
type exclusive struct{ live.Engine }

func (exclusive) Exclusive() bool { return true }

func open(t *testing.T, c Config) *Hooks {
	t.Helper()
	h, err := Open(t.Context(), c)
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
	return h
}

// kill simulates a crash. It stops h without saving progress or releasing the lease.
func kill(h *Hooks) {
	h.stopGoroutines()
	h.log.Close()
}

func create(t *testing.T, h *Hooks, key, url string, types ...string) Endpoint {
	t.Helper()
	e, replayed, err := h.Create(t.Context(), "ann", key, url, types)
	if err != nil || replayed {
		t.Fatalf("Create: replayed = %v, err = %v; want a new endpoint", replayed, err)
	}
	return e
}

// configFor returns a configuration in which requests to the host a.example go directly to the
// receiver, without a network.
func configFor(engine live.Engine, source *fakeOutbox, r *receiver) Config {
	return Config{
		Engine:       engine,
		Source:       source,
		AllowPrivate: true,
		Transport:    inProcessTransport{"a.example": r},
		Rand:         rand.New(rand.NewPCG(1, 2)),
	}
}
