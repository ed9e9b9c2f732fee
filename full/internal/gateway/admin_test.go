package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testsize"
)

// changeRoute sends a change to the admin API as an operator, and fails the test if it is rejected.
func (g *testGateway) changeRoute(method, path, body string, header ...string) control.Entry {
	g.t.Helper()
	reply := g.operator().Do(method, "/admin/routes/"+path, body, header...).Want(200)
	e := servetest.Decode[control.Entry](reply)
	reply.WantHeader("ETag", `"`+e.Stamp.String()+`"`)
	return e
}

// startCanary sends a percentage of a route's callers to a candidate.
func (g *testGateway) startCanary(route string, candidate *url.URL, weight int) {
	g.t.Helper()
	g.changeRoute("POST", route+"/canary", `{"do":"lock"}`)
	g.changeRoute("POST", route+"/canary",
		fmt.Sprintf(`{"do":"stage","candidate":%q,"guard":{"samples_min":20}}`, candidate))
	g.changeRoute("POST", route+"/canary", fmt.Sprintf(`{"do":"canary","weight":%d}`, weight))
}

// decodeItems checks that a reply has status 200, and returns the items of the list in its body.
func decodeItems[T any](reply *servetest.Reply) []T {
	reply.T.Helper()
	return servetest.Decode[struct{ Items []T }](reply.Want(200)).Items
}

func (g *testGateway) status() []RouteStatus {
	return decodeItems[RouteStatus](g.operator().Get("/admin/routes"))
}

// callers returns clients of n different users.
func (g *testGateway) callers(n int) (all []servetest.Client) {
	for i := range n {
		all = append(all, g.asUser(fmt.Sprint("u", i)))
	}
	return all
}

// chatResponses sends one request to chat for each caller, and returns the response bodies.
func chatResponses(callers []servetest.Client) (all []string) {
	for _, c := range callers {
		all = append(all, c.Get("/chat/").Want(200).Body)
	}
	return all
}

// changeUnderLoad calls change while all callers send requests to chat. It passes every reply to
// checkReply.
func changeUnderLoad(callers []servetest.Client, change func(), checkReply func(*servetest.Reply)) {
	var wg sync.WaitGroup
	for _, c := range callers {
		wg.Go(func() {
			for range 2 {
				reply, _ := c.Try("GET", "/chat/", nil)
				checkReply(reply)
			}
		})
	}
	change()
	wg.Wait()
}

// On both ports of a demo, the admin API requires an operator's own token, and rejects an upstream token.
func TestAdminAPIRequiresOperatorToken(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": textService(t, "")}, env: stringMap{"DEMO": "true"},
		})
		upstreamClient := g.Bearer(t.auth.upstreamToken(t.auth.mint("root", time.Hour, AdminScope)))
		for _, base := range []string{g.URL, g.adminURL} {
			for pattern := range g.adminAPI.Routes() {
				method, path, _ := strings.Cut(strings.Replace(pattern, "{route}", "chat", 1), " ")
				g.Do(method, base+path, "{}").WantProblem(401, "unauthenticated")
				nonOperator := g.asUser("minji", "chat", "administrator")
				nonOperator.Do(method, base+path, "{}").WantProblem(403, "scope-missing")
				upstreamClient.Do(method, base+path, "{}").WantProblem(403, "scope-missing")
				if method != "GET" {
					g.operator().Do(method, base+path, "{}", "Origin", foreignOrigin).
						WantProblem(403, "cross-origin")
				}
			}
			g.operator().Get(base + "/admin/routes").Want(200)
		}
		g.Get(g.adminURL + "/chat/").Want(404)
		upstreamClient.Get("/status").WantBody(g.Get("/status").Body)
		t.auth.update(func() { t.auth.forcedStatus["/logout"] = http.StatusForbidden })
		upstreamClient.Post("/logout", nil).WantProblem(403, "not-a-session")
	})
}

// Each kind of invalid change gets its own status and code, and has no effect.
func TestInvalidChangesAreRejected(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, ""))
		// An empty ETag requires that the switch has never been set.
		g.changeRoute("PUT", "chat/switch", `{"mode":"on"}`, "If-Match", `""`)
		// The second route is chat. The next change makes this stamp stale.
		staleStamp := `"` + g.status()[1].Stamps["switch"] + `"`
		g.changeRoute("PUT", "chat/switch", `{"mode":"off"}`, "If-Match", staleStamp)
		g.changeRoute("POST", "chat/canary", `{"do":"lock"}`)

		ana, junho := g.operator(), g.asOperator("junho")
		const switchPath, canaryPath = "/admin/routes/chat/switch", "/admin/routes/chat/canary"
		ana.Put(switchPath, `{"mode":"on"}`, "If-Match", staleStamp).WantProblem(412, "changed-meanwhile")
		ana.Put(switchPath, `{"mode":"on"}`, "If-Match", `""`).WantProblem(412, "changed-meanwhile")
		ana.Put(switchPath, `{"mode":"on"}`, "If-Match", `"nonsense"`).WantProblem(400, "if-match-invalid")
		for _, body := range []string{
			`{"mode":"sideways"}`, `{"mode":"static","status":99}`,
			`{"mode":"off","expires":"1999-01-01T00:00:00Z"}`,
		} {
			ana.Put(switchPath, body).WantProblem(400, "change-invalid")
		}
		ana.Put(switchPath, `{"mode":"over"}`).WantProblem(400, "no-fallback")
		ana.Put(switchPath, `{"mode":"off","more":1}`).Want(400)
		ana.Put("/admin/routes/none/switch", `{"mode":"off"}`).WantProblem(404, "route-unknown")
		junho.Post(canaryPath, `{"do":"lock"}`).WantProblem(423, "route-locked")
		junho.Post(canaryPath, `{"do":"stage","candidate":"http://a.example"}`).WantProblem(409, "step-illegal")
		ana.Post(canaryPath, `{"do":"canary","weight":5}`).WantProblem(409, "step-illegal")
		ana.Post(canaryPath, `{"do":"stage","candidate":"a.example"}`).WantProblem(400, "change-invalid")
		ana.Post(canaryPath, `{"do":"dance"}`).WantProblem(400, "change-invalid")
		for _, body := range []string{`{"legacy":"http://a.example","weight":101}`, `{"weight":20}`} {
			ana.Put("/admin/routes/chat/strangler", body).WantProblem(400, "change-invalid")
		}
		got := g.router.Control().Route("chat")
		if got.Switch.Mode != control.Off || got.Canary.Phase != control.Locked || got.Canary.Holder != "ana" {
			t.Errorf("route after the rejected changes = %+v, want it still off and locked by ana", got)
		}
		audit := decodeItems[control.Entry](ana.Get("/admin/audit?limit=2"))
		for i, want := range []string{"lock", "off"} {
			e := audit[i]
			isExpectedChange := e.By == "ana" && e.Route == "chat" && e.What == want
			hasMetadataOnly := e.RequestID != "" && e.At.Equal(time.Now()) && e.Value == nil
			if len(audit) != 2 || !isExpectedChange || !hasMetadataOnly {
				t.Errorf("audit entry %d = %+v, want the change %q by ana, without its value", i, e, want)
			}
		}
	})
}

func TestSwitchModes(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"chat": textService(t, "service")},
			routes: fmt.Sprintf(`{"routes":{"images":{"upstream":%q,"fallback":%q}}}`,
				textService(t, "images"), textService(t, "fallback"))})
		g.changeRoute("PUT", "chat/switch", `{"mode":"off"}`)
		g.Post("/chat/", "{}").WantProblem(503, "switched-off").WantText(notApplied).WantHeader("Retry-After", "1")
		g.changeRoute("PUT", "chat/switch",
			`{"mode":"static","status":451,"content_type":"text/html; charset=utf-8","body":"<p>gone</p>"}`)
		for method, body := range map[string]string{"GET": "<p>gone</p>", "HEAD": "", "POST": "<p>gone</p>"} {
			g.Do(method, "/chat/", nil).Want(451).WantBody(body).
				WantHeader("Content-Type", "text/html; charset=utf-8").WantHeader("Cache-Control", "no-store")
		}
		g.changeRoute("PUT", "chat/switch", fmt.Sprintf(`{"mode":"over","upstream":%q}`, textService(t, "over")))
		g.Get("/chat/").WantBody("over")
		g.changeRoute("PUT", "images/switch", `{"mode":"over"}`)
		g.Get("/images/").WantBody("fallback")

		expires := time.Now().Add(time.Second).UTC().Format(time.RFC3339Nano)
		g.changeRoute("PUT", "chat/switch", `{"mode":"off","expires":"`+expires+`"}`)
		g.Get("/chat/").Want(503)
		advanceTime(time.Second)
		g.Get("/chat/").WantBody("service")
	})
}

// A change of the switch applies from the next request. Concurrent requests see either the old mode
// or the new one.
func TestSwitchIsAtomicUnderLoad(t *testing.T) {
	simulate(t, func(t *testWorld) {
		const cdn = "https://cdn.example.com"
		g := startGateway(t, gatewaySetup{targets: targets{"chat": textService(t, "service")},
			routes: `{"defaults":{"rates":[]},"routes":{"chat":{"fallback":"` + cdn + `"}}}`})
		modeOf := func(r *servetest.Reply) string {
			switch {
			case r.Status == 200 && r.Body == "service":
				return "on"
			case r.Status == 302 && r.Header.Get("Location") == cdn+"/":
				return "redirect"
			}
			return strings.TrimPrefix(r.Code(), "switched-")
		}
		callers, before := g.callers(4), "on"
		for i := range testsize.Fewer(300) {
			after := []string{"off", "on", "redirect", "on"}[i%4]
			change := func() { g.changeRoute("PUT", "chat/switch", `{"mode":"`+after+`"}`) }
			changeUnderLoad(callers, change, func(r *servetest.Reply) {
				if got := modeOf(r); got != before && got != after {
					t.Errorf("during the switch from %s to %s: got %v, want one of the two modes", before, after, r)
				}
			})
			if r := g.Get("/chat/"); modeOf(r) != after {
				t.Fatalf("want mode %s for the first request after the switch, got %v", after, r)
			}
			before = after
		}
	})
}

// The test runs a release under load up to each of its steps in turn, and then rolls it back. No
// request may fail. Between two steps, each caller stays on one side, and no caller leaves the
// candidate while its weight grows.
func TestCanaryStepsUnderLoadFailNoRequest(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, "primary"))
		callers := g.callers(8)
		// step performs a step under load, and returns the indexes of the callers that then reach
		// the candidate.
		step := func(body string) (onCandidate []int) {
			change := func() { g.changeRoute("POST", "chat/canary", body) }
			changeUnderLoad(callers, change, func(r *servetest.Reply) {
				if r.Body != "primary" && r.Body != "candidate" {
					t.Errorf("during %s: got %v, want a response from the primary or the candidate", body, r)
				}
			})
			sides := chatResponses(callers)
			if again := chatResponses(callers); !slices.Equal(sides, again) {
				t.Errorf("after %s the callers reached %v and then %v, want the same sides", body, sides, again)
			}
			for i, side := range sides {
				if side == "candidate" {
					onCandidate = append(onCandidate, i)
				}
			}
			return onCandidate
		}
		steps := []struct {
			body                   string
			minCallers, maxCallers int // the bounds for the number of callers on the candidate
		}{
			{`{"do":"lock"}`, 0, 0},
			{fmt.Sprintf(`{"do":"stage","candidate":%q,"guard":{"off":true}}`, textService(t, "candidate")), 0, 0},
			{`{"do":"canary","weight":10}`, 0, 4},
			{`{"do":"canary","weight":50}`, 1, 7},
			{`{"do":"all"}`, 8, 8},
			{`{"do":"unlock"}`, 8, 8},
		}
		for last := range steps {
			var before []int
			for _, s := range steps[:last+1] {
				after := step(s.body)
				someoneLeft := slices.ContainsFunc(before, func(i int) bool { return !slices.Contains(after, i) })
				if someoneLeft || len(after) < s.minCallers || len(after) > s.maxCallers {
					t.Errorf("after %s the candidate has callers %v, previously %v; "+
						"want none to leave, and %d to %d in total",
						s.body, after, before, s.minCallers, s.maxCallers)
				}
				before = after
			}
			if after := step(`{"do":"rollback"}`); len(after) > 0 {
				t.Errorf("after the rollback from %s the candidate has callers %v, want none",
					steps[last].body, after)
			}
		}
	})
}

// The gateway rolls back a candidate that performs worse than the primary, and records the reason.
// The primary's callers notice nothing, even if the candidate is only another path on the same
// host.
func TestBadCandidateIsRolledBack(t *testing.T) {
	// Each key is the path of a candidate and determines how it fails. Each value is a part of the
	// expected reason for the rollback.
	reasonsByCandidate := map[string]string{
		"dead":   "failed",
		"500":    "failed",
		"502":    "failed",
		"breaks": "failed",
		"hangs":  "p90 latency",
	}
	for path, wantReason := range reasonsByCandidate {
		simulate(t, func(t *testWorld) {
			primary := startService(t, func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/500/":
					w.WriteHeader(500)
				case "/502/":
					w.WriteHeader(502)
				case "/breaks/":
					http.NewResponseController(w).Flush()
					panic(http.ErrAbortHandler)
				case "/hangs/":
					<-r.Context().Done()
				default:
					io.WriteString(w, "primary")
				}
			})
			g, candidate := startWithChat(t, primary), primary.JoinPath(path)
			if path == "dead" {
				candidate = unreachableURL
			}
			g.startCanary("chat", candidate, 50)
			g.HTTP.Timeout = time.Second // clients give up on a hanging candidate
			for i, c := range g.callers(60) {
				side := g.router.Control().Route("chat").Decide(time.Now(), fmt.Sprint("u", i)).Side
				reply, _ := c.Try("GET", "/chat/", nil)
				if side == control.SideOwn {
					reply.WantBody("primary")
				}
			}
			advanceTime(time.Second)
			c := g.router.Control().Route("chat").Canary
			if c.Phase != control.Idle || c.Holder != "" || !strings.Contains(c.RolledBack, wantReason) {
				t.Errorf("%s: Canary = %+v, want it rolled back with the reason %q", path, c, wantReason)
			}
			g.operator().Get("/admin/audit?limit=1").WantText(`"by":"gateway g1"`, "of the candidate's")
		})
	}
}

func TestStatusShowsGuardVerdict(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, textService(t, "primary"))
		wantVerdict := func(when string, want control.Verdict) {
			t.Helper()
			i := slices.IndexFunc(g.status(), func(s RouteStatus) bool { return s.Name == "chat" })
			if got := g.status()[i].Verdict; got != want {
				t.Errorf("%s, the verdict is %q, want %q", when, got, want)
			}
		}
		callAll := func() {
			for _, caller := range g.callers(200) {
				caller.Get("/chat/")
			}
		}
		wantVerdict("without a release", "")
		g.startCanary("chat", textService(t, "good"), 50)
		wantVerdict("without requests", control.Pending)
		callAll()
		wantVerdict("with a good candidate", control.Pass)
		g.changeRoute("POST", "chat/canary", `{"do":"canary","weight":60}`)
		// Changing another setting of the route must not affect the verdict.
		g.changeRoute("PUT", "chat/switch", `{"mode":"on"}`)
		wantVerdict("at a new weight", control.Pending)
		callAll()
		g.changeRoute("PUT", "chat/switch", `{"mode":"on"}`)
		wantVerdict("after more requests", control.Pass)

		g.changeRoute("POST", "chat/canary", `{"do":"rollback"}`)
		g.startCanary("chat", statusService(t, 500), 50)
		callAll()
		wantVerdict("with a failing candidate", control.Fail)
		g.changeRoute("POST", "chat/canary",
			`{"do":"canary","weight":50,"guard":{"off":true,"samples_min":999}}`)
		wantVerdict("with the guard off", control.Pass)
	})
}

// Requests that fail because the primary is not running count as failures of the primary. Otherwise
// a candidate with the same failure rate would look worse.
func TestCanaryCountsFailuresOfStoppedPrimary(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, nil)
		g.startCanary("chat", textService(t, ""), 0)
		for range 3 {
			g.Get("/chat/").WantProblem(503, "service-down")
		}
		if primary, _, _ := g.control.Outcomes("chat"); primary.Requests != 3 || primary.Errors != 3 {
			t.Errorf("the primary's counts = %+v, want 3 requests and 3 errors", primary)
		}
	})
}

// A restarted gateway has the same switches and releases, and callers stay on their sides.
func TestCanarySurvivesRestart(t *testing.T) {
	simulate(t, func(t *testWorld) {
		primary := textService(t, "primary")
		s := gatewaySetup{
			targets: targets{"chat": primary, "geo": primary}, env: stringMap{"DATA_DIR": t.TempDir()},
		}
		g := startGateway(t, s)
		g.startCanary("chat", textService(t, "candidate"), 50)
		g.changeRoute("PUT", "geo/switch", `{"mode":"off"}`)
		before := chatResponses(g.callers(20))
		g.stop()
		g = startGateway(t, s)
		if diff := cmp.Diff(before, chatResponses(g.callers(20))); diff != "" {
			t.Errorf("the upstreams that the callers reach changed with the restart (-before +after):\n%s",
				diff)
		}
		g.Get("/geo/").Want(503)
		g.changeRoute("POST", "chat/canary", `{"do":"all"}`)
		g.changeRoute("POST", "chat/canary", `{"do":"unlock"}`)
		if after := chatResponses(g.callers(20)); slices.Contains(after, "primary") {
			t.Errorf("after the release the callers reached %v, want only the candidate", after)
		}
	})
}

// A strangler moves callers away from the legacy upstream by weight, compares the responses if
// shadowing is on, and can move all callers back immediately.
func TestStranglerMovesAndShadowsTraffic(t *testing.T) {
	simulate(t, func(t *testWorld) {
		var arrived atomic.Int64
		upstream := func(body string) *url.URL {
			return startService(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("X-Forwarded-Prefix") == "/chat" {
					arrived.Add(1)
				}
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprintf(w, body, r.URL.Path, r.Method)
			})
		}
		legacy := upstream(`{"path":%q,"method":%q}`)
		g := startWithChat(t, upstream(`{"method":%[2]q,"path":%[1]q,"new":1}`))
		callers := g.callers(20)
		for _, c := range []struct {
			weight             int
			shadow             bool
			minMoved, maxMoved int   // callers who get the new response
			arrivals           int64 // requests at both upstreams: 20 GETs, 1 POST, and any shadow GETs
		}{
			{weight: 0, arrivals: 21},
			{weight: 0, shadow: true, arrivals: 41},
			{weight: 30, minMoved: 2, maxMoved: 10, arrivals: 21},
			{weight: 100, minMoved: 20, maxMoved: 20, arrivals: 21},
			{weight: 0, arrivals: 21},
		} {
			g.changeRoute("PUT", "chat/strangler", fmt.Sprintf(`{"legacy":%q,"weight":%d,"shadow":%v}`,
				legacy, c.weight, c.shadow))
			moved := strings.Count(fmt.Sprint(chatResponses(callers)), "new")
			g.Post("/chat/", "{}") // a write is never sent twice
			synctest.Wait()
			arrivals := arrived.Swap(0)
			if moved < c.minMoved || moved > c.maxMoved || arrivals != c.arrivals {
				t.Errorf("got %d moved callers and %d arrivals, want %+v", moved, arrivals, c)
			}
		}
		s := g.status()[1]
		if fmt.Sprint(s.Shadow) != "map[body:20]" || s.Examples[0].Where != "/new" || s.Examples[0].TraceID == "" {
			t.Errorf("shadow counts = %v, examples = %+v; want 20 body mismatches at /new with trace IDs",
				s.Shadow, s.Examples)
		}
		g.operator().Get("/metrics").WantText(`gateway_shadow_mismatches_total{route="chat"} 20` + "\n")
	})
}

// A change on one gateway quickly takes effect on the other. A gateway that starts later receives
// it before it serves requests.
func TestSwitchReplicatesToPeers(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := textService(t, "service")
		a := startWithPeer(t, "g1", "g2", target)
		a.Get("/ready").Want(503)
		start := time.Now()
		a.Get("/chat/").WantBody("service")
		if waited := time.Since(start); waited < maxSyncWait/2 || waited > maxSyncWait {
			t.Errorf("a request waited %v for the peer that is down, want about %v", waited, maxSyncWait)
		}
		b := startWithPeer(t, "g2", "g1", target)
		for _, mode := range []string{"off", "on", "off"} {
			a.changeRoute("PUT", "chat/switch", `{"mode":"`+mode+`"}`)
			advanceTime(time.Second)
			b.Get("/chat/").Want(map[string]int{"off": 503, "on": 200}[mode])
			a, b = b, a
		}
		a.stop()
		restarted := startWithPeer(t, "g2", "g1", target) // with an empty disk
		restarted.Get("/chat/").WantProblem(503, "switched-off")
		restarted.Post("/gossip", "made up", "X-Peer-From", "g1").WantProblem(401, "signature-wrong")
	})
}

// startWithPeer runs a gateway that has one peer.
func startWithPeer(t *testWorld, name, peer string, chat *url.URL) *testGateway {
	return startGateway(t, gatewaySetup{targets: targets{"chat": chat},
		env: stringMap{
			"GATEWAY_ID": name, "PEERS": peer + "=http://" + peer, "PEER_SECRET": "sixteen bytes or more",
		}})
}

// Reads are redirected to the same path on the CDN. Writes, the CDN's own requests and requests for
// other paths still go to the service.
func TestRedirectModeSendsReadsToCDN(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"photos": textService(t, "service")}})
		const cdn = "https://cdn.example.com/market/"
		g.changeRoute("PUT", "photos/switch", `{"mode":"redirect","path":"/photos/","upstream":"`+cdn+`"}`)
		g.Get("/photos/photos/a%20b/320?x=1").Want(302).
			WantHeader("Location", cdn+"photos/a%20b/320?x=1").WantHeader("Cache-Control", "max-age=1")
		g.Do("HEAD", "/photos/photos/a", nil).Want(302).WantHeader("Location", cdn+"photos/a")
		g.Get("/photos/photos/a", "CDN-Loop", "cdn.example.com").WantBody("service")
		g.Post("/photos/photos/a", nil).WantBody("service")
		g.Get("/photos/photos.js").WantBody("service").WantHeader("Cache-Control", "")
	})
}
