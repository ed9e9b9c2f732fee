package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve/servetest"
)

// Requests are counted separately for each address (a /64 in IPv6), for each caller, or for an
// entire route.
func TestRateLimitsByAddressSubjectAndRoute(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var reached atomic.Int64
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			reached.Add(1)
			w.Header().Set("Ratelimit", "a service's own")
		})
		routeLimitedBy := func(key string) string {
			return `"` + key + `":{"rates":[{"by":"` + key + `","requests":60,"window":"1h","burst":2}]}`
		}
		g := startGateway(t, gatewaySetup{targets: targets{"address": target, "subject": target, "route": target},
			env: stringMap{"TRUSTED_PROXIES": "127.0.0.1"},
			routes: `{"routes":{` + routeLimitedBy("address") + "," + routeLimitedBy("subject") + "," +
				routeLimitedBy("route") + `}}`})
		from := func(address string) servetest.Client { return g.With("X-Forwarded-For", address) }
		// exhaustLimit sends two allowed requests from the first client. It then checks that a
		// request from the second client, which has the same rate limit key, is rejected.
		exhaustLimit := func(route string, first, sameKey servetest.Client) {
			name, path := `"`+route+"."+route+`"`, "/"+route+"/"
			for _, remaining := range []string{"1", "0"} {
				first.Get(path).Want(200).WantHeader("Ratelimit", name+";r="+remaining+";t=60").
					WantHeader("Ratelimit-Policy", name+";q=60;w=3600;dongne-burst=2")
			}
			sameKey.Post(path, "{}").WantProblem(429, "rate-limited").WantText(notApplied).
				WantHeader("Retry-After", "60")
		}
		exhaustLimit("address", from("9.9.9.9"), from("9.9.9.9"))
		exhaustLimit("address", from("2001:db8::1"), from("2001:db8::ffff:1"))
		exhaustLimit("subject", g.asUser("minji"), g.asUser("minji"))
		exhaustLimit("route", g.asUser("minji"), from("9.9.9.1"))
		if n := reached.Load(); n != 8 {
			t.Errorf("%d requests reached the service, want 8", n)
		}
		from("9.9.9.8").Get("/address/").Want(200)
		from("2001:db8:0:1::1").Get("/address/").Want(200)
		g.asUser("junho").Get("/subject/").Want(200)
		for _, status := range []int{401, 401, 429} {
			g.Get("/subject/").Want(200)                                     // an anonymous caller has no subject
			from("8.8.8.8").Bearer("nonsense").Get("/address/").Want(status) // bad tokens count by address
		}
		g.operator().Get("/metrics").WantText(`gateway_rate_limited_total{route="address"} 3`)
	})
}

// A scriptedService responds with the scripted statuses in order, and then with 200. For the status
// 0, it closes the connection after reading the request.
type scriptedService struct {
	url      *url.URL
	mu       sync.Mutex
	statuses []int
	bodies   []string // of the requests since the last call of script
}

func newScriptedService(t *testWorld) *scriptedService {
	s := &scriptedService{}
	s.url = startService(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		s.bodies = append(s.bodies, string(body))
		status := http.StatusOK
		if len(s.statuses) > 0 {
			status, s.statuses = s.statuses[0], s.statuses[1:]
		}
		s.mu.Unlock()
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
		io.WriteString(w, "answer "+strconv.Itoa(status))
	})
	return s
}

// script sets the statuses of the next responses, and clears the recorded bodies.
func (s *scriptedService) script(statuses ...int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.statuses, s.bodies = statuses, nil
}

func (s *scriptedService) receivedBodies() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string{}, s.bodies...)
}

// A retry has the same body, and the client gets the last response.
func TestOnlyIdempotentRequestsAreRetried(t *testing.T) {
	simulate(t, func(t *testWorld) {
		s := newScriptedService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": s.url, "once": s.url},
			specs: stringMap{"chat": keyedSpec}, routes: `{"routes":{
		"chat":{"retries":{"attempts":3,"body_bytes_max":10}},"once":{"retries":{"attempts":1}}}}`})
		for _, c := range []struct {
			name, method, path, body string
			key                      string // the Idempotency-Key
			statuses                 []int  // the service's responses; 0 breaks the connection
			attempts, status         int    // the expected number of attempts, and the client's status
			want                     string // a part of the response body, or the problem's outcome
		}{
			// The columns are the name, the request (method, path, body and key), the service's
			// statuses, and the expected attempts, status and text.
			{"GET after a 503", "GET", "/chat/", "", "", []int{503}, 2, 200, "answer 200"},
			{"GET after a broken connection", "GET", "/chat/", "", "", []int{0}, 2, 200, "answer 200"},
			{"GET that fails every attempt", "GET", "/chat/", "", "", []int{503, 502, 503}, 3, 503, "answer 503"},
			{"GET with a 500", "GET", "/chat/", "", "", []int{500}, 1, 500, "answer 500"},
			{"GET with a 504", "GET", "/chat/", "", "", []int{504}, 1, 504, "answer 504"},
			{"PUT", "PUT", "/chat/", "body", "", []int{503}, 2, 200, "answer 200"},
			{"DELETE", "DELETE", "/chat/", "", "", []int{0}, 2, 200, "answer 200"},
			{"POST with a key", "POST", "/chat/block", "body", "k", []int{0, 503}, 3, 200, "answer 200"},
			{"POST", "POST", "/chat/", "body", "", []int{503}, 1, 503, "answer 503"},
			{"POST with a broken connection", "POST", "/chat/", "body", "", []int{0}, 1, 502, "unknown"},
			{"PATCH", "PATCH", "/chat/", "body", "", []int{503}, 1, 503, "answer 503"},
			{
				"a body that is too long to buffer",
				"PUT", "/chat/", "eleven bytes", "", []int{503}, 1, 503, "answer 503",
			},
			{"one attempt", "GET", "/once/", "", "", []int{503}, 1, 503, "answer 503"},
		} {
			s.script(c.statuses...)
			g.Do(c.method, c.path, c.body, "Idempotency-Key", c.key).Want(c.status).WantText(c.want)
			received := s.receivedBodies()
			if !slices.Equal(received, slices.Repeat([]string{c.body}, c.attempts)) {
				t.Errorf("%s: the bodies %q arrived, want %q %d times", c.name, received, c.body, c.attempts)
			}
			s.script()
			g.Get(c.path) // a success, so that the circuit stays closed
		}
	})
}

// Retries are limited to a share of the requests, so that they do not overload a failing service.
func TestRetryBudget(t *testing.T) {
	simulate(t, func(t *testWorld) {
		s := newScriptedService(t)
		g := startWithChat(t, s.url)
		for range 50 {
			s.script(503)
			g.Get("/chat/")
		}
		// The budget is a fifth of the 50 requests plus 30, which is 40 retries.
		g.operator().Get("/metrics").
			WantText(`gateway_retries_total{route="chat"} 40`, "gateway_retries_refused_total 10")
	})
}

// A client's disconnect does not count as a failure of the service, and causes no retry.
func TestClientDisconnectIsNotRetried(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var arrived, canceled atomic.Int64
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			arrived.Add(1)
			<-r.Context().Done()
			canceled.Add(1)
		})
		g := startWithChat(t, target)
		for range 8 { // more than maxFailures
			c := g.sendRaw(requestHead("GET /chat/"))
			g.wantInFlight(1)
			c.Close()
			g.wantInFlight(0)
		}
		g.wantNoFailure("chat", target)
		if arrived.Load() != 8 || canceled.Load() != 8 {
			t.Errorf("%d requests arrived and %d were canceled, want 8 and 8", arrived.Load(), canceled.Load())
		}
	})
}

// An oversized or incomplete request body does not count as a failure of the service, and leaves no
// request in flight.
func TestIncompleteUploadIsNotUpstreamFailure(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := uploadService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target},
			routes: `{"defaults":{"retries":{"attempts":2,"body_bytes_max":0},"body_bytes_max":10,"rates":[]}}`})
		for range 8 {
			g.Post("/chat/", io.MultiReader(strings.NewReader("longer than it may be"))).
				WantProblem(413, "body-too-large")
			g.sendRaw(requestHead("POST /chat/", "Content-Length: 10") + "half").Close()
		}
		g.wantInFlight(0)
		g.wantNoFailure("chat", target)
		g.Post("/chat/", "short").Want(200)
	})
}

// If a route has a single upstream, failures on one path never block the other paths. If the
// upstream accepts no connections, the circuit opens, and it closes again after the upstream
// recovers.
func TestCircuitOpensOnlyForUnreachableUpstream(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/broken" {
				panic(http.ErrAbortHandler)
			}
			io.WriteString(w, "ok")
		})
		g := startWithChat(t, target)
		for range 4 * maxFailures {
			g.Get("/chat/broken")
		}
		g.Get("/chat/").WantBody("ok")
		t.aliases.Store(target.Host, unreachableURL.Host)
		g.router.Proxy("chat").pool.CloseIdleConnections()
		for range maxFailures {
			g.Post("/chat/", "{}")
		}
		synctest.Wait()
		g.Post("/chat/", "{}").WantProblem(503, "circuit-open").WantText(notApplied).WantHeader("Retry-After", "1")
		if s := g.status()[1]; s.Stats.CircuitOpen == 0 || s.Breakers[target.Host] != "open" {
			t.Errorf("route status = %+v, want an open breaker and rejected requests", s)
		}
		t.aliases.Clear()
		advanceTime(checkInterval)
		g.Get("/chat/").WantBody("ok")
	})
}

// Clients do not notice an unreachable candidate, but the release counts its failures.
func TestDeadCandidateFallsBackToPrimary(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, "primary"))
		g.startCanary("chat", unreachableURL, 100)
		const requests = 4 * maxFailures
		for range requests {
			g.Post("/chat/", "{}").WantBody("primary")
		}
		_, candidate, _ := g.control.Outcomes("chat")
		if candidate.Requests != requests || candidate.Errors != requests {
			t.Errorf("want %d failed requests for the candidate, got %+v", requests, candidate)
		}
	})
}

// If the primary is also unreachable, the fallback gets the candidate's requests, without the
// caller's identity.
func TestDeadCandidateAndPrimaryUseFallback(t *testing.T) {
	simulate(t, func(t *testWorld) {
		const routes = `{"defaults":{"retries":{"attempts":3}},"routes":{"shop":{"upstream":%q,"fallback":%q}}}`
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(routes, unreachableURL, headerEchoService(t))})
		g.startCanary("shop", unreachableURL.JoinPath("v2"), 100)
		g.asUser("minji").Post("/shop/", "{}").WantBody(forwardedHeaders)
	})
}

// A 503 with Retry-After, such as auth sends during a burst of logins, is not retried and does not
// affect other requests.
func TestRetryAfterResponseIsNotRetried(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var rejected atomic.Int64
		g := startWithChat(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/login" {
				rejected.Add(1)
				w.Header().Set("Retry-After", "1")
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		for range 10 {
			g.Put("/chat/login", "{}").Want(503).WantBody("")
		}
		g.Get("/chat/").Want(200)
		if n := rejected.Load(); n != 10 {
			t.Errorf("10 requests reached the service %d times, want 10", n)
		}
	})
}

// When a route has too many endpoints, healthy ones are evicted first.
func TestEvictionKeepsUnhealthyEndpoint(t *testing.T) {
	simulate(t, func(t *testWorld) {
		proxy := startWithChat(t, nil).router.Proxy("chat")
		upstreamURL := func(i int) *url.URL {
			return &url.URL{Scheme: "http", Host: "127.0.0.1:" + strconv.Itoa(10_000+i)}
		}
		failing := proxy.endpointFor(upstreamURL(0))
		for range maxFailures {
			failing.recordAttempt(resultFailed, time.Now(), time.Now())
		}
		for i := range 100 {
			proxy.endpointFor(upstreamURL(1 + i))
		}
		count := len(proxy.endpoints)
		keptFailing := proxy.endpointFor(upstreamURL(0)) == failing
		if count != maxEndpoints || !keptFailing {
			t.Errorf("%d endpoints, including the failing one: %v; want maxEndpoints and true",
				count, keptFailing)
		}
	})
}

// The race detector fails this test if an eviction reads an endpoint without its lock.
func TestEvictionDuringHealthCheck(t *testing.T) {
	checked := &endpoint{monitored: true}
	proxy := &Proxy{endpoints: map[string]*endpoint{}}
	for i := range maxEndpoints {
		proxy.endpoints[strconv.Itoa(i)] = checked
	}
	var check sync.WaitGroup
	const isReplica = true
	check.Go(func() { checked.recordCheck(nil, isReplica, time.Now()) })
	proxy.endpointFor(&url.URL{Host: "new"})
	check.Wait()
	if got, want := len(proxy.endpoints), maxEndpoints+1; got != want {
		t.Errorf("%d endpoints remain, want %d, because monitored ones are never evicted", got, want)
	}
}

// While auth is down, a token cannot be verified. The request gets a 503, and not the 401 of an
// invalid token.
func TestTokensGet503WhileAuthIsDown(t *testing.T) {
	simulate(t, func(t *testWorld) {
		t.auth.url = statusService(t, 503)
		g := startWithChat(t, textService(t, "hello"))
		g.asUser("minji").Get("/chat/").WantProblem(503, codeAuthUnavailable)
		g.Get("/chat/").WantBody("hello")
		if body := g.Get("/ready").WantProblem(503, "starting").Body; strings.Contains(body, t.auth.url.Host) {
			t.Errorf("GET /ready = %s, want no internal address", body)
		}
		if all := decodeItems[RouteStatus](g.Get("/status")); len(all) != 2 || all[0].Up || !all[1].Up {
			t.Errorf("GET /status = %+v, want auth down and chat up", all)
		}
	})
}

// A route's timeout applies even if it is longer than the server framework's write timeout.
func TestLongTimeout(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) { time.Sleep(2 * time.Minute) })
		startGateway(t, gatewaySetup{targets: targets{"chat": target},
			routes: `{"routes":{"chat":{"timeout":"10m"}}}`}).Get("/chat/").Want(200)
	})
}

// A service that has reached maxInFlight does not block requests to other services.
func TestOverloadedServiceDoesNotAffectOthers(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"chat": textService(t, ""), "pay": textService(t, "")}})
		inFlight := &g.router.Proxy("chat").Backend.inFlight
		inFlight.Add(maxInFlight)
		g.Post("/chat/", "{}").WantProblem(503, "overloaded").WantText(notApplied)
		g.Get("/pay/").Want(200)
		inFlight.Add(-maxInFlight)
		g.Get("/chat/").Want(200)
	})
}
