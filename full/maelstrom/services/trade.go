package services

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/services/paycheck"
)

// trade is the workload of the example market. Each service runs as one process, so partitions cut
// the links between services. This file sets up the workload, trade_clients.go has the clients, and
// trade_check.go has the checks.
//
// A leaver is a seller whom the operator disables or deletes during the run.
type trade struct {
	*run
	// gateway replaces the real gateway. It forwards the market's requests to the other services
	// through the relays.
	gateway  *httptest.Server
	secret   string // the password of all users, and the secret of all services
	traders  []*trader
	operator *trader   // disables, enables and deletes the leavers
	leavers  []*client // sellers who only create listings during the setup
	visitor  *client   // a user with money who has not bought anything

	mu           sync.Mutex
	listings     []*listing // guarded by mu; the acknowledged listings, starting with the leavers'
	staleResults []string   // guarded by mu; listings that a search returned after they were sold

	statusChanges int // changes to a leaver's status that auth has acknowledged
	observed      []*tradeView
	fetchFailures paycheck.Violations // requests that failed in the last call of fetchListings
}

// tradePrograms are the processes of the workload.
var tradePrograms = []string{"auth", "chat", "geo", "market", "pay", "search"}

// These values are part of auth's API. The package named people defines them too, but importing
// that package would link the server framework into the harness.
const (
	authScope   = "auth:departures"
	userActive  = "active"
	userDeleted = "deleted"
)

// tradeScopes are the scopes of the services that need tokens of their own.
var tradeScopes = map[string]string{
	"chat":   authScope,
	"pay":    authScope,
	"market": authScope + " search:write chat:system pay:read",
}

const (
	tradeArea = `{"type":"Feature","properties":{"id":"a","name":"역삼동"},"geometry":` +
		`{"type":"Polygon","coordinates":[[[127,37],[127.1,37],[127.1,37.1],[127,37.1],[127,37]]]}}`
	tradePrice        = 1000
	initialBalance    = 100_000_000
	leaverCount       = 6
	listingsPerLeaver = 4
)

// A listing is what the clients know about an acknowledged listing.
type listing struct {
	id, title string
	seller    *client
	sold      bool // guarded by trade.mu
}

func newTrade(r *run) workload {
	t := &trade{run: r, secret: rand.Text() + rand.Text()}
	t.gateway = httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:  t.route,
		ErrorLog: log.New(io.Discard, "", 0), // hides the errors that faults cause
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusBadGateway)
		},
	})
	for i := range t.Concurrency {
		t.traders = append(t.traders, t.newTrader("t", 0, i))
	}
	t.operator = t.newTrader("operator", t.Concurrency, 0)
	for i := range leaverCount {
		t.leavers = append(t.leavers, t.connect(fmt.Sprint("leaver", i)))
	}
	t.visitor = t.connect("visitor")
	for _, c := range t.clients() {
		c.login = &login{password: t.secret}
	}
	return t
}

func (t *trade) newTrader(prefix string, firstProcess, i int) *trader {
	w := &trader{user: t.newUser(prefix, firstProcess, i), trade: t}
	w.clientCount = t.Concurrency + 1 // there is an operator, but no readers
	return w
}

// clients returns the clients of all users.
func (t *trade) clients() []*client {
	all := append([]*client{t.operator.client, t.visitor}, t.leavers...)
	for _, w := range t.traders {
		all = append(all, w.client)
	}
	return all
}

// route sends a request for /SERVICE/PATH over the link from the market to that service.
func (t *trade) route(p *httputil.ProxyRequest) {
	service, path, _ := strings.Cut(strings.TrimPrefix(p.In.URL.Path, "/"), "/")
	p.Out.URL.Scheme = "http"
	p.Out.URL.Host = "127.0.0.1:0" // for an unknown service; connecting to port 0 always fails
	if link := t.cluster.links[[2]string{"market", service}]; link != nil {
		p.Out.URL.Host = link.Addr()
	}
	p.Out.URL.Path, p.Out.URL.RawPath = "/"+path, ""
	p.Out.Host = ""
}

func (t *trade) env(node string) []string {
	if node == "auth" {
		return t.authEnv()
	}
	link := func(to string) string { return "http://" + t.cluster.links[[2]string{node, to}].Addr() }
	env := []string{"DEMO=false", "AUTH_URL=" + link("auth")}
	if tradeScopes[node] != "" {
		env = append(env, "CLIENT_ID="+node, "CLIENT_SECRET="+t.secret)
	}
	switch node {
	case "chat":
		env = append(env, "SENDS_PER_SECOND=100000", "STRANGERS_PER_DAY=0")
	case "market":
		env = append(env, "LISTINGS_PER_DAY=100000000")
		env = append(env, "GATEWAY_URL="+t.gateway.URL)
	case "pay":
		env = append(env, "WRITES_PER_HOUR=0")
	case "search":
		env = append(env, "PATIENCE=10", "GEO_URL="+link("geo"))
	}
	return env
}

// authEnv returns auth's settings, which create the users and register the services.
func (t *trade) authEnv() []string {
	var users, services []map[string]any
	for _, c := range t.clients() {
		groups := []string{}
		if c == t.operator.client {
			groups = []string{"admin", "geo:write", "pay:write", authScope}
		}
		users = append(users, map[string]any{"login": c.user, "password": t.secret, "groups": groups})
	}
	for _, name := range tradePrograms {
		if scope := tradeScopes[name]; scope != "" {
			service := map[string]any{"client_id": name, "client_secret": t.secret, "scope": scope}
			services = append(services, service)
		}
	}
	return []string{
		"DEMO=false",
		"AUTH_KEY=" + t.secret,
		// The default issuer contains auth's port, which changes at every start.
		"ISSUER=" + t.cluster.url("auth"),
		"SEED=" + string(rawjson.Marshal(users)),
		"CLIENTS=" + string(rawjson.Marshal(services)),
	}
}

// setUp creates a neighborhood, gives the buyers money, and creates the listings of the leavers.
func (t *trade) setUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	var err error
	// send retries a request until it succeeds. If ctx times out first, send sets err, which makes
	// all later calls do nothing.
	send := func(c *client, node, method, path, key string, body, response any) {
		for err == nil {
			failure := c.do(ctx, node, method, path, key, body, response)
			if failure == nil {
				return
			}
			if wait.Sleep(ctx, minRetryDelay) != nil {
				err = fmt.Errorf("%s %s on %s did not succeed within %v: %w",
					method, path, node, setupTimeout, failure)
			}
		}
	}
	admin := t.operator.client
	send(admin, "geo", "POST", "/datasets?activate=true", "", json.RawMessage(tradeArea), nil)
	send(admin, "geo", "GET", "/lookup?lon=127.05&lat=37.05", "", nil, nil)
	cash := map[string]string{"id": "cash", "currency": currency, "kind": "asset"}
	send(admin, "pay", "POST", "/accounts", "cash", cash, nil)
	for _, c := range t.clients() {
		account := map[string]string{"user": c.user, "currency": currency}
		send(c, "pay", "POST", "/accounts", "account", account, nil)
		amount := map[string]any{"amount": initialBalance, "currency": currency}
		deposit := map[string]any{"from": "cash", "to_user": c.user, "amount": amount}
		send(admin, "pay", "POST", "/transfers", "money-"+c.user, deposit, nil)
	}
	for i := range leaverCount * listingsPerLeaver {
		seller := t.leavers[i%leaverCount]
		title := fmt.Sprintf("%s-%d", seller.user, i)
		var created struct{ ID string }
		send(seller, "market", "POST", "/listings", title, newOffer(title), &created)
		t.listings = append(t.listings, &listing{id: created.ID, title: title, seller: seller})
	}
	return err
}

// newOffer returns the request that creates a listing.
func newOffer(title string) map[string]any {
	return map[string]any{
		"title": title, "price": tradePrice, "category": "other", "lon": 127.05, "lat": 37.05,
	}
}

func (t *trade) runClients(ctx context.Context) {
	var working sync.WaitGroup
	working.Go(func() { t.operator.runOperator(ctx) })
	forEachConcurrently(t.traders, func(w *trader) { w.run(ctx) })
	working.Wait()
}

func (t *trade) stop() {
	// The market keeps a stream of pay's events open through the gateway. Close all connections
	// first, because gateway.Close waits for open requests.
	t.gateway.Config.Close()
	t.gateway.Close()
}
