package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
)

// The start page loads nothing from other origins, and submits no form.
func TestStartPageHasStrictContentSecurityPolicy(t *testing.T) {
	simulate(t, func(t *testWorld) {
		reply := startGateway(t, gatewaySetup{}).Get("/").Want(200).WantText(`href="login"`)
		policy := reply.Header.Get("Content-Security-Policy")
		for _, want := range []string{
			"default-src 'none'", "connect-src 'self'", "form-action 'none'",
			"frame-ancestors 'none'", "script-src 'sha256-",
		} {
			if !strings.Contains(policy, want) {
				t.Errorf("the policy %q lacks %q", policy, want)
			}
		}
		externalURL := regexp.MustCompile(`(src|href|action)="(https?:|//)`)
		if external := externalURL.FindString(reply.Body); external != "" {
			t.Errorf("the page contains %s, want no external URLs", external)
		}
	})
}

// Any caller can see which services are up. Only operators see error causes, settings and
// statistics.
func TestStatusShowsDetailsOnlyToOperators(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			targets: targets{
				"chat": nil, "geo": textService(t, ""), "logs": statusService(t, 503), "pay": unreachableURL,
			},
		})
		g.Get("/geo/")
		public := g.Get("/status").WantHeader("Cache-Control", "no-store")
		want := []RouteStatus{
			{Name: "auth", Up: true},
			{Name: "chat", Reason: "chat is starting"},
			{Name: "geo", Up: true},
			{Name: "logs", Reason: "logs is not ready: 503 Service Unavailable"},
			{Name: "pay", Reason: "pay is not responding"},
		}
		for i := range want {
			want[i].Path, want[i].Summary = "/"+want[i].Name+"/", "Rooms: for talk"
		}
		if diff := cmp.Diff(want, decodeItems[RouteStatus](public)); diff != "" {
			t.Errorf("GET /status mismatch (-want +got):\n%s", diff)
		}
		g.asUser("minji", "chat").Get("/status").WantBody(public.Body)
		g.Bearer("nonsense").Get("/status").WantBody(public.Body)
		all := g.status()
		geo, pay := all[2], all[4]
		geoHasDetails := geo.Stats != nil && geo.Stats.Requests == 1 && geo.Mode == "on" &&
			geo.Canary.Phase == "idle"
		if !geoHasDetails || !strings.Contains(pay.Reason, "refused") {
			t.Errorf("status for operators = %+v, "+
				"want geo's statistics and settings, and the cause of pay's failure", all)
		}
	})
}

// Operators see the latest failed or slow requests, with the trace IDs that the clients received.
func TestStatusListsFailedAndSlowRequests(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"geo": textService(t, ""), "pay": unreachableURL}})
		g.Get("/geo/")
		var want []string
		for range 2 * maxTroubles {
			g.router.Proxy("pay").recordResponse(httptest.NewRequest("GET", "/", nil), 200, slowRequest)
		}
		// Only the first path hashes a password, so only the second counts as slow.
		for _, path := range []string{"/auth/login", "/auth/oauth2/introspect"} {
			g.router.Proxy("auth").recordResponse(httptest.NewRequest("POST", path, nil), 200, slowRequest)
		}
		for range maxTroubles - 2 { // too few to open the circuit
			problem := servetest.Decode[TroubledRequest](g.Get("/pay/").Want(502))
			want = slices.Insert(want, 0, problem.TraceID)
		}
		want = append(want, "", "") // two of the slow requests remain, which have no trace ID
		all := g.status()           // auth, geo and pay
		var got []string
		for _, trouble := range all[2].Troubles {
			got = append(got, trouble.TraceID)
			if (trouble.Status == http.StatusBadGateway) == (trouble.TraceID == "") {
				t.Errorf("troubled request = %+v, want a trace ID exactly if the status is 502", trouble)
			}
		}
		if n := len(all[0].Troubles); n != 1 {
			t.Errorf("auth has %d troubled requests, want 1, because a slow login does not count", n)
		}
		if diff := cmp.Diff(want, got); diff != "" || len(all[1].Troubles) > 0 {
			t.Errorf("troubled requests of geo = %v, want none; trace IDs of pay (-want +got):\n%s",
				all[1].Troubles, diff)
		}
		if body := g.Get("/status").Body; strings.Contains(body, "trace_id") {
			t.Errorf("public status = %s, want no trace IDs", body)
		}
	})
}

// A service is probed once per interval, no matter how many clients request the status.
func TestReadinessProbesAreShared(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var probes atomic.Int64
		g := startWithChat(t, startService(t, func(w http.ResponseWriter, r *http.Request) { probes.Add(1) }))
		for range 3 {
			var wg sync.WaitGroup
			for range 5 {
				wg.Go(func() { g.Try("GET", "/status", nil) })
				wg.Go(func() { g.Try("GET", "/ready", nil) })
			}
			wg.Wait()
			advanceTime(probeInterval)
		}
		if n := probes.Load(); n != 3 {
			t.Errorf("the service was probed %d times in 3 intervals, want 3", n)
		}
	})
}

// The stream sends a new event immediately after a change, and closes when the gateway stops.
func TestStatusStream(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, ""))
		stream, start := g.operator().Stream("/status"), time.Now()
		wantMode := func(mode string) {
			t.Helper()
			var all []RouteStatus
			event := stream.Next()
			check(t, json.Unmarshal([]byte(event.Data), &all))
			if event.Name != "status" || string(all[1].Mode) != mode || time.Since(start) > 0 {
				t.Errorf("got the event after %v: %+v; want a status event without delay in which chat is %s",
					time.Since(start), event, mode)
			}
		}
		wantMode("on")
		g.changeRoute("PUT", "chat/switch", `{"mode":"off"}`)
		wantMode("off")
		g.stop()
		stream.Rest()
	})
}

// /metrics includes the metrics of the server framework, the routes and the control node.
func TestMetrics(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, ""))
		g.Get("/chat/")
		g.operator().Get("/metrics").WantText("http_requests_total{route=\"/chat/\",status=\"200\"} 1\n",
			"gateway_rate_limited_total{route=\"chat\"} 0\n", "gateway_circuits_open 0\n",
			"gateway_control_registers 0\n")
	})
}

// After a release, readiness is checked at the new primary, because the old one may have been
// stopped.
func TestReadyAfterRelease(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, unreachableURL)
		g.Get("/ready").Want(503)
		g.startCanary("chat", textService(t, ""), 100)
		g.changeRoute("POST", "chat/canary", `{"do":"all"}`)
		g.changeRoute("POST", "chat/canary", `{"do":"unlock"}`)
		advanceTime(probeInterval)
		g.Get("/ready").Want(200)
		if s := g.status()[1]; !s.Up {
			t.Errorf("chat's status = %+v, want it up", s)
		}
	})
}

func TestFailingAppIsShownAsDown(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			routes: fmt.Sprintf(
				`{"defaults":{"retries":{"attempts":1}},"routes":{"shop":{"upstream":%q}}}`, unreachableURL),
		})
		for range maxFailures {
			g.Post("/shop/", "{}").WantProblem(502, "service-down").WantText(notApplied)
		}
		if s := g.status()[1]; s.Name != "shop" || s.Up || s.Reason == "" {
			t.Errorf("status after five failures = %+v, want shop down with a reason", s)
		}
	})
}
