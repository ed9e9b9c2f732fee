package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/node"
)

var must = testcheck.NoError

// A testService runs pay in this process, on a real log. Its clients stay valid across a restart.
type testService struct {
	t      *testing.T
	env    map[string]string
	now    func() time.Time
	client servetest.Client
	stop   func()
	people *people.Client // if set, it is used to look up users instead of AUTH_URL

	mu      sync.RWMutex // held for reading during each request
	handler http.Handler
}

// start starts a service that runs until the test ends. The arguments env are environment
// variables, given as a name followed by a value.
func start(t *testing.T, env ...string) *testService {
	t.Helper()
	p := &testService{
		t: t, env: map[string]string{"DATA_DIR": t.TempDir(), "WEBHOOKS_PRIVATE": "true"}, now: time.Now,
	}
	for i := 0; i < len(env); i += 2 {
		p.env[env[i]] = env[i+1]
	}
	p.client = servetest.Serve(t, p)
	p.client.Check = checkProblem
	var keys atomic.Int64
	p.client.Prepare = func(r *http.Request) {
		if r.Method == http.MethodPost {
			r.Header.Set("Idempotency-Key", fmt.Sprint("key-", keys.Add(1)))
		}
	}
	p.open()
	t.Cleanup(func() { p.stop() })
	return p
}

// startFunded starts a service and opens two accounts: "ana" with 1000 won, and "bo" with nothing.
func startFunded(t *testing.T, env ...string) (p *testService, ana userClient) {
	t.Helper()
	p = start(t, env...)
	ana = p.as("ana")
	ana.openAccount("ana", 1000)
	ana.openAccount("bo", 0)
	return p, ana
}

func (p *testService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	p.handler.ServeHTTP(w, r)
}

// getenv returns a function that looks up a setting in env, and falls back to pay's default.
func getenv(env map[string]string) func(string) string {
	return servetest.Env(Vars, func(name string) string { return env[name] })
}

// open starts the service on its data directory.
func (p *testService) open() {
	p.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	env := serve.NewSettings(getenv(p.env))
	options := ReadOptions(env)
	options.People = cmp.Or(p.people, options.People)
	config, err := ReadConfig(env, io.Discard)
	must(p.t, err)
	config.Rand, config.Now, config.Timeout = rand.New(rand.NewPCG(1, 2)), p.now, testwait.Timeout
	config.Logger = slog.New(slog.NewTextHandler(p.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	n, err := node.Open(ctx, config)
	must(p.t, err)
	handler, err := serve.New(ctx, getenv(p.env), io.Discard, Describe(nil, n, options))
	must(p.t, err)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handler = servetest.Record(p.t, "pay", handler)
	p.stop = sync.OnceFunc(func() {
		cancel()
		p.mu.Lock()
		defer p.mu.Unlock()
		if err := n.Close(); err != nil {
			p.t.Errorf("close: %v", err)
		}
	})
}

// restart stops the service and starts it again with the given clock.
func (p *testService) restart(now func() time.Time) {
	p.t.Helper()
	p.stop()
	p.now = now
	p.open()
}

// commandOutput returns what node.Verify or node.Export writes for the logs of a stopped service.
func commandOutput(
	t *testing.T, command func(context.Context, node.Config, io.Writer) error, env map[string]string,
) string {
	t.Helper()
	config, err := ReadConfig(serve.NewSettings(getenv(env)), io.Discard)
	must(t, err)
	var out strings.Builder
	must(t, command(t.Context(), config, &out))
	return out.String()
}

// A userClient sends requests as one user. Each POST gets a new idempotency key unless the test
// sets one.
type userClient struct {
	servetest.Client
	user string
}

func (p *testService) as(user string) userClient { return userClient{p.client.As(user), user} }

type problem struct {
	Code, Detail, Outcome string
	Retryable             bool
	TraceID               string `json:"trace_id"`
}

func problemOf(r *servetest.Reply) problem { return servetest.Decode[problem](r) }

// checkProblem checks that an error response is a problem details object. The object must have an
// outcome if the request was a write, and must not have one otherwise.
func checkProblem(r *servetest.Reply) {
	if r.Status < 400 {
		return
	}
	isWrite := r.Request.Method != http.MethodGet
	if r.Code() == "" || isWrite != (problemOf(r).Outcome != "") {
		r.T.Errorf("%v: want a problem, with an outcome only for a write", r)
	}
}

// get returns the body of a successful GET request.
func get[T any](a userClient, path string) T {
	a.T.Helper()
	return servetest.Decode[T](a.Get(path).Want(200))
}

// list returns the items of all pages. The path must already have a query string, because list
// appends "&cursor=".
func list[T any](a userClient, path string) (items []T) {
	a.T.Helper()
	for cursor := ""; ; {
		page := get[pageOf[T]](a, path+"&cursor="+cursor)
		items = append(items, page.Items...)
		cursor = page.Next
		if cursor == "" {
			return items
		}
	}
}

// These types are the API's JSON objects, as a client decodes them.
type (
	moneyJSON    struct{ Amount, Currency string }
	transferJSON struct {
		ID, Kind, Status, Parent string
		Amount                   moneyJSON
		Legs                     []struct {
			Account string
			Amount  moneyJSON
		}
		Recipient, Memo, Reference, By        string
		Escrow                                bool
		ExpiresAt                             string `json:"expires_at"`
		Captured, Voided, Remaining, Refunded *moneyJSON
	}
	accountJSON struct {
		ID, Currency, Kind, Owner string
		Overdraft, Closed         bool
		UTCOffset                 string `json:"utc_offset"`
		Limits                    map[string]string
		Posted, Held, Available   moneyJSON
		Entries, Version          int
	}
	entryJSON struct {
		Entry                                 int
		Transfer, Kind, Amount, Balance, Memo string
		Reference, Recipient                  string
		Counterparties                        []string
	}
	statementJSON struct {
		Account, Currency, Opening, Closing, Next string
		AsOf                                      string `json:"as_of"`
		Items                                     []entryJSON
	}
	eventJSON struct {
		ID, Source, Type, Subject, Sequence string
		Data                                map[string]any
	}
	batchJSON struct {
		Key      string
		Status   int
		Replayed bool
		Transfer *transferJSON
		Problem  *problem
	}
)

type pageOf[T any] struct {
	Items []T
	Next  string
}

type object = map[string]any

// won returns an amount in KRW, in the form that a request uses.
func won(amount any) object { return object{"amount": amount, "currency": "KRW"} }

// transferBody returns the body of a transfer. The remaining arguments add fields, each given as a
// name followed by a value, such as "hold", true.
func transferBody(from, to string, amount any, more ...any) object {
	body := object{"from": from, "to": to, "amount": won(amount)}
	for i := 0; i < len(more); i += 2 {
		body[more[i].(string)] = more[i+1]
	}
	return body
}

// claimableBody returns the body of a claimable transfer.
func claimableBody(from, recipient string, amount any, more ...any) object {
	body := transferBody(from, "", amount, more...)
	delete(body, "to")
	body["recipient"] = recipient
	return body
}

// legsBody returns a body with legs, given as pairs of account and amount.
func legsBody(pairs ...any) object {
	var all []object
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, object{"account": pairs[i], "amount": won(pairs[i+1])})
	}
	return object{"legs": all}
}

// openAccount opens an account and pays amount into it.
func (a userClient) openAccount(id string, amount int) {
	a.T.Helper()
	a.Post("/accounts", object{"id": id, "currency": "KRW"}).Want(201)
	if amount == 0 {
		return
	}
	if a.Get("/accounts/bank").Status == 404 {
		a.Post("/accounts", object{"id": "bank", "currency": "KRW", "kind": "asset", "overdraft": true}).Want(201)
	}
	a.transfer(transferBody("bank", id, amount))
}

func (a userClient) transfer(body any, headers ...string) transferJSON {
	a.T.Helper()
	return servetest.Decode[transferJSON](a.Post("/transfers", body, headers...).Want(201))
}

// wantPostedHeldAvailable checks the balances of accounts. Its arguments are pairs of an account ID
// and a string with the posted, held and available amounts, such as "ana", "1000 300 700".
func (a userClient) wantPostedHeldAvailable(want ...string) {
	a.T.Helper()
	for i := 0; i < len(want); i += 2 {
		account := get[accountJSON](a, "/accounts/"+want[i])
		got := account.Posted.Amount + " " + account.Held.Amount + " " + account.Available.Amount
		if got != want[i+1] {
			a.T.Errorf("the posted, held and available amounts of %s are %s, want %s", want[i], got, want[i+1])
		}
	}
}

// An eventStream is an open stream of events.
type eventStream struct {
	*servetest.Stream
	t testing.TB
}

func (a userClient) stream(query string, headers ...string) eventStream {
	a.T.Helper()
	s := a.Stream("/events"+query, headers...)
	if got := s.Header.Get("Cache-Control"); got != "no-store, no-transform" {
		a.T.Errorf("GET /events: Cache-Control = %q, want no-store, no-transform", got)
	}
	return eventStream{s, a.T}
}

// nextEvent waits for an event with data and returns it with its position.
func (s eventStream) nextEvent() (event eventJSON, position string) {
	s.t.Helper()
	e := s.Next()
	for e.Data == "" {
		e = s.Next()
	}
	if err := json.Unmarshal([]byte(e.Data), &event); err != nil || e.Name != "" {
		s.t.Fatalf("decoding event %+v: %v, want an unnamed event with JSON data", e, err)
	}
	return event, e.ID
}

// wantBye waits for the end of the stream, and checks that its last event is named "bye".
func (s eventStream) wantBye() {
	s.t.Helper()
	if rest := s.Rest(); len(rest) == 0 || rest[len(rest)-1].Name != "bye" {
		s.t.Errorf("the stream ends with %+v, want bye", rest)
	}
}

// isReplay reports whether a response is a replay of an earlier response with the same key.
func isReplay(r *servetest.Reply) bool { return r.Header.Get("Idempotency-Replayed") == "true" }
