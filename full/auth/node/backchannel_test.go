package node

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/webhook"
)

// noResponse is a pseudo status for an app that accepts a request and never responds.
const noResponse = 0

// fakeApps is an HTTP transport that simulates the apps "shop" and "wiki". Each app's host name
// equals its client ID. fakeApps is also an io.Writer, which collects the node's log lines.
type fakeApps struct {
	mu sync.Mutex
	// status holds the HTTP status to respond with. A key is a session ID or an app's host, and the
	// session ID takes precedence. The default is 204.
	status   map[string]int
	requests []logoutRequest
	logs     bytes.Buffer // the node's log lines
}

type logoutRequest struct {
	Session string `json:"sid"`
	ID      string `json:"jti"`
	Expires int64  `json:"exp"`
	host    string
	at      time.Time
}

func (f *fakeApps) RoundTrip(r *http.Request) (*http.Response, error) {
	request := logoutRequest{host: r.URL.Host, at: time.Now()}
	payload := strings.Split(r.PostFormValue("logout_token"), ".")[1]
	if err := json.Unmarshal(must(base64.RawURLEncoding.DecodeString(payload)), &request); err != nil {
		return nil, err
	}
	status := f.record(request)
	if status == noResponse {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	header := http.Header{"Location": {"https://elsewhere/"}}
	return &http.Response{StatusCode: status, Header: header, Body: http.NoBody}, nil
}

func (f *fakeApps) record(r logoutRequest) (status int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, r)
	for _, key := range []string{r.Session, r.host} {
		if status, set := f.status[key]; set {
			return status
		}
	}
	return http.StatusNoContent
}

func (f *fakeApps) setStatus(key string, status int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status[key] = status
}

func (f *fakeApps) received(host string) []logoutRequest {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.requests), func(r logoutRequest) bool { return r.host != host })
}

func (f *fakeApps) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.logs.Write(line)
}

func (f *fakeApps) wantLog(t *testing.T, text string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !strings.Contains(f.logs.String(), text) {
		t.Errorf("the log lacks %q:\n%.2000s", text, &f.logs)
	}
}

func (f *fakeApps) configure(c *Config) {
	c.LogoutTransport = f
	c.Logger = slog.New(slog.NewTextHandler(f, nil))
	for _, id := range []string{"shop", "wiki"} {
		c.Clients = append(c.Clients, Client{
			ID:     id,
			App:    realm.Client{Redirects: []string{"https://" + id + "/"}, FirstParty: true},
			Logout: realm.LogoutEndpoint{URI: "https://" + id + "/logout"},
		})
	}
}

// testDelivery runs a test in virtual time, with a node that sends its logouts to fake apps.
func testDelivery(t *testing.T, test func(t *testing.T, s *testNode, apps *fakeApps)) {
	synctest.Test(t, func(t *testing.T) {
		apps := &fakeApps{status: map[string]int{}}
		test(t, openTestNode(t, apps.configure), apps)
	})
}

// logInToApp logs ana in to an app, and returns the ID of the app's session.
func (s *testNode) logInToApp(client string) string {
	grant := realm.Grant{User: ana, LogIn: fromSession(s.logIn(ana)).Session, Client: client}
	const consented = false
	code := must(s.Grant(s.t.Context(), grant, consented, fromIP(1)))
	must(s.Redeem(s.t.Context(), s.clients[client].App, Redemption{Code: code}, fromIP(1)))
	return realm.GrantSession(code).String()
}

func (s *testNode) endSessions() { s.apply(&realm.EndSessions{User: ana}) }

// wantLogoutMetric checks that the metrics have a line that consists of "auth_backchannel_logouts_"
// followed by the given suffix.
func (s *testNode) wantLogoutMetric(suffix string) {
	s.t.Helper()
	var output strings.Builder
	s.logouts.writeMetrics(&output)
	if !strings.Contains(output.String(), "auth_backchannel_logouts_"+suffix+"\n") {
		s.t.Errorf("the metrics lack %s:\n%s", suffix, &output)
	}
}

func TestLogoutIsRetriedWithBackoff(t *testing.T) {
	for _, status := range []int{307, 404, 429, 503} {
		testDelivery(t, func(t *testing.T, s *testNode, apps *fakeApps) {
			apps.setStatus("shop", status)
			s.logInToApp("shop")
			s.endSessions()
			time.Sleep(5 * time.Minute)
			attempts := apps.received("shop")
			if len(attempts) < 9 || len(apps.received("elsewhere")) > 0 {
				t.Fatalf("status %d: got %d attempts, want at least 9 and no redirect followed",
					status, len(attempts))
			}
			for i, next := range attempts[1:] {
				delay := next.at.Sub(attempts[i].at)
				longest := min(time.Second<<i, 30*time.Second) // the backoff doubles, up to 30s
				if delay < longest/2 || delay > longest || next.ID == attempts[i].ID {
					t.Errorf("retry %d came after %v, want between half and all of %v, and a new token ID",
						i, delay, longest)
				}
			}
			apps.wantLog(t, `msg="back-channel logout failed" client=shop error="responded with status`)
			s.wantLogoutMetric(`pending{client="shop"} 1`)

			apps.setStatus("shop", 200)
			s.clock.advance(time.Hour)
			time.Sleep(2 * time.Minute)
			s.wantLogoutMetric(`total{outcome="delivered"} 1`)
			last := apps.received("shop")[len(apps.received("shop"))-1]
			if last.Expires != s.Now().Add(2*time.Minute).Unix() {
				t.Errorf("the last token expires at %d, want 2 minutes after %d", last.Expires, s.Now().Unix())
			}
		})
	}
}

func TestHangingAppDelaysNoOther(t *testing.T) {
	testDelivery(t, func(t *testing.T, s *testNode, apps *fakeApps) {
		apps.setStatus("shop", noResponse)
		for range 3 {
			s.logInToApp("shop")
		}
		s.endSessions()
		time.Sleep(time.Second)
		s.logInToApp("wiki")
		s.endSessions()
		time.Sleep(time.Second)
		if shop, wiki := len(apps.received("shop")), len(apps.received("wiki")); shop != 1 || wiki != 1 {
			t.Errorf("the shop has %d requests and the wiki %d, want 1 each", shop, wiki)
		}
		time.Sleep(webhook.AttemptTimeout)
		apps.wantLog(t, `client=shop error="no response within 15s"`)
		s.wantLogoutMetric(`total{outcome="failed"} 1`)
	})
}

func TestFailingLogoutBlocksNoOther(t *testing.T) {
	testDelivery(t, func(t *testing.T, s *testNode, apps *fakeApps) {
		failing := s.logInToApp("shop")
		apps.setStatus(failing, 500)
		s.endSessions()
		rejected := s.logInToApp("shop")
		apps.setStatus(rejected, 400)
		s.logInToApp("shop")
		s.endSessions()
		time.Sleep(time.Minute)
		s.wantLogoutMetric(`total{outcome="delivered"} 1`)
		s.wantLogoutMetric(`total{outcome="rejected"} 1`)
		s.wantLogoutMetric(`pending{client="shop"} 1`)
		apps.wantLog(t, `see the app's log" client=shop user=ana session=`+rejected)

		s.clock.advance(logoutRetryPeriod - time.Second)
		time.Sleep(time.Minute)
		s.wantLogoutMetric(`total{outcome="abandoned"} 0`)
		s.clock.advance(time.Second)
		time.Sleep(2 * time.Minute)
		s.wantLogoutMetric(`total{outcome="abandoned"} 1`)
		apps.wantLog(t, `may still have the session" client=shop user=ana session=`+failing)
	})
}

// After a restart, even an overdue logout is attempted once more. A finished logout is not sent
// again.
func TestLogoutSurvivesRestart(t *testing.T) {
	testDelivery(t, func(t *testing.T, s *testNode, apps *fakeApps) {
		apps.setStatus("shop", noResponse)
		session := s.logInToApp("shop")
		s.endSessions()
		time.Sleep(time.Second)
		apps.setStatus("shop", 200)
		s.close()
		s.clock.advance(2 * logoutRetryPeriod)
		s.reopen()
		time.Sleep(time.Second)
		s.restart()
		time.Sleep(time.Second)
		if got := apps.received("shop"); len(got) != 2 || got[1].Session != session {
			t.Errorf("the shop received %+v, want the interrupted request and one more", got)
		}
	})
}

func TestLogoutEndpointsFollowClients(t *testing.T) {
	testDelivery(t, func(t *testing.T, s *testNode, apps *fakeApps) {
		blog := Registration{ID: "blog", Redirects: []string{"https://blog/"}, LogoutURI: "https://blog/out"}
		const replaceSecret = false
		must(s.Register(t.Context(), blog, replaceSecret, "root", fromIP(1)))
		slots := s.slotCount()
		s.restart()
		if s.slotCount() != slots {
			t.Error("a restart with the same CLIENTS wrote to the log")
		}
		s.config.Clients = s.config.Clients[:1] // keeps the shop, and removes the wiki
		s.config.Clients[0].Logout.URI = "https://shop/new"
		s.restart()
		uris := map[string]string{"shop": "https://shop/new", "wiki": "", "blog": blog.LogoutURI}
		for id, want := range uris {
			if got := s.LogoutEndpoint(id).URI; got != want {
				t.Errorf("the endpoint of %s is %q, want %q", id, got, want)
			}
		}
	})
}

// The process that revoked the session stops while the app is still down, so another process must
// deliver the logout.
func TestAnotherProcessDeliversLogout(t *testing.T) {
	apps := &fakeApps{status: map[string]int{"shop": 503}}
	n := openThreeNodes(t, apps.configure)
	n[0].logInToApp("shop")
	n[0].endSessions()
	n[0].close()
	wantError(t, "CatchUp", n[1].CatchUp(t.Context()), nil)
	apps.setStatus("shop", 200)
	testwait.Eventually(t, "another process delivers the logout", func() bool {
		delivered := n[1].logouts.delivered.Load() + n[2].logouts.delivered.Load()
		return delivered > 0 && len(n[1].logouts.backlog()) == 0
	})
}
