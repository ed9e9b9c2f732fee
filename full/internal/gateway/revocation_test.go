package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// endlessResponses maps a path to the start of a response that never ends.
var endlessResponses = map[string]string{
	"websocket": "101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
	"events":    "200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n:\r\n",
	"ndjson":    "200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n",
	"gzipped":   "200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
	"until-eof": "200 OK\r\n\r\na",
	"download":  "200 OK\r\nContent-Length: 1000\r\n\r\na",
	"long-poll": "",
}

// stallingService returns an upstream that starts one of the endlessResponses, and a counter of its
// open requests.
func stallingService(t *testWorld) (*url.URL, *atomic.Int64) {
	var pending atomic.Int64
	return rawService(t, func(c rawConn, r *http.Request) {
		pending.Add(1)
		defer pending.Add(-1)
		if start := endlessResponses[r.URL.Path[1:]]; start != "" {
			c.send("HTTP/1.1 " + start)
		}
		io.Copy(io.Discard, c.in)
	}), &pending
}

// startEndlessRequest starts a request of the given kind, which is a key of endlessResponses. The
// returned function checks that the response was aborted. A long poll has not started its response,
// so for that kind, the function checks that the client gets the given status instead.
func startEndlessRequest(g *testGateway, route, kind, credential string) (wantAborted func(status int)) {
	request := "GET /" + route + "/" + kind
	switch kind {
	case "long-poll":
		c := g.sendRaw(requestHead(request, credential))
		return func(status int) { c.wantResponse(status) }
	case "websocket":
		c := g.sendRaw(requestHead(request, credential, websocketHeaders))
		c.wantResponse(101)
		return func(int) { wantEnd(g.t, c.in, nil) } // an aborted WebSocket has no close frame
	}
	body := g.sendRaw(requestHead(request, credential, "Accept-Encoding: gzip")).wantResponse(200).Body
	return func(int) {
		if _, err := io.ReadAll(body); err != io.ErrUnexpectedEOF {
			g.t.Errorf("%s ended with %v, want an unexpected EOF", request, err)
		}
	}
}

func TestResponsesAreAbortedWhenAccessIsLost(t *testing.T) {
	for status, loseAccess := range map[int]func(a *fakeAuth){
		http.StatusUnauthorized: (*fakeAuth).revoke,
		http.StatusForbidden:    func(a *fakeAuth) { a.update(func() { a.groups = []string{"other"} }) },
	} {
		simulate(t, func(t *testWorld) {
			target, pending := stallingService(t)
			g := startGateway(t, gatewaySetup{targets: targets{"logs": target},
				routes: fmt.Sprintf(`{"defaults":{"timeout":"10m"},"routes":{
				"logs": {"groups":["staff"]}, "shop": {"upstream":%q,"groups":["a","staff"]}}}`, target)})
			access := t.auth.mint("minji", time.Hour, "staff")
			t.auth.update(func() { t.auth.groups, t.auth.apiKeys = []string{"staff"}, stringMap{"dk_1": access} })
			var abortChecks []func(int)
			for _, credential := range []string{
				"Cookie: " + accessCookie + "=" + access, "Authorization: Bearer " + access,
				"Authorization: Bearer dk_1",
			} {
				for kind := range endlessResponses {
					abortChecks = append(abortChecks, startEndlessRequest(g, "shop", kind, credential))
				}
				abortChecks = append(abortChecks, startEndlessRequest(g, "logs", "ndjson", credential))
			}
			advanceTime(watchAfter + groupCheckInterval)
			t.wantCount("/revocations/sessions", len(abortChecks))
			before := pending.Load()
			loseAccess(t.auth)
			advanceTime(groupCheckInterval)
			if after := pending.Load(); before != int64(len(abortChecks)) || after != 0 {
				t.Fatalf("got %d open requests before the loss of access and %d after it, want %d and 0",
					before, after, len(abortChecks))
			}
			for _, wantAborted := range abortChecks {
				wantAborted(status)
			}
			g.wantNoFailure("shop", target)
		})
	}
}

func TestUploadEndsWithSession(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target, pending := stallingService(t)
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q}}}`, target)})
		c := g.sendRaw(requestHead("POST /shop/long-poll", "Authorization: "+t.auth.bearer("minji"),
			"Transfer-Encoding: chunked"))
		c.send("8000\r\n" + strings.Repeat("a", 0x8000) + "\r\n")
		advanceTime(watchAfter)
		before := pending.Load()
		t.auth.revoke()
		c.readReply().WantProblem(401, "token-invalid").WantText(outcomeUnknown)
		synctest.Wait()
		if after := pending.Load(); before != 1 || after != 0 {
			t.Errorf("%d uploads were open before the logout and %d after it, want 1 and 0", before, after)
		}
	})
}

// A logout revokes the session of its own request, but must not be aborted because of that.
func TestLogoutGetsItsResponse(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{})
		t.auth.update(func() { t.auth.unblock = make(chan struct{}) })
		c := g.sendRaw(requestHead("POST /auth/logout", "Authorization: "+t.auth.bearer("minji")))
		synctest.Wait()
		t.auth.revoke()
		advanceTime(2 * watchAfter)
		close(t.auth.unblock)
		c.wantResponse(204)
	})
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// neverRevoked is a verifier that is up to date and knows of no revocation.
type neverRevoked struct{ serve.Verifier }

func (neverRevoked) AfterRevoked(*token.Claims, func()) func() { return func() {} }
func (neverRevoked) Age() time.Duration                        { return 0 }

// timeUntilAbort watches a response to a caller whose token expires after 5 minutes. It returns the
// time until the response is aborted, or 0 if that does not happen within a day. If auth is nil,
// the token is from another identity provider. length is the response's Content-Length, or -1 if
// that is unknown.
func timeUntilAbort(
	t *testing.T, auth http.RoundTripper, groups []string, session string, length int64, stream bool,
) time.Duration {
	router := &Router{Sessions: &Sessions{Transport: auth}, Verifier: neverRevoked{}}
	proxy, start := &Proxy{Route: Route{Groups: groups}, router: router}, time.Now()
	ctx, cancel := context.WithCancelCause(t.Context())
	p := &proxyRequest{proxy: proxy, r: httptest.NewRequest("GET", "/", nil), cancel: cancel}
	w := p.newAccessWatch(&token.Claims{Session: session, Expires: start.Add(5 * time.Minute)})
	defer w.close()
	w.start()
	w.abortAtTokenExpiry(&http.Response{ContentLength: length}, stream)
	select {
	case <-ctx.Done():
		t.Log(context.Cause(ctx))
		return time.Since(start)
	case <-time.After(24 * time.Hour):
		return 0
	}
}

func TestGroupCheckTiming(t *testing.T) {
	const memberBody, noResponse = `{"active":true,"in_group":true}`, ""
	for name, c := range map[string]struct {
		from, until time.Duration // in this period, auth responds with body instead of memberBody
		body        string
		min, max    time.Duration // the range of the time until the abort; 0 if there is none
	}{
		"keeps the group": {},
		"loses it": {
			from: time.Hour, until: 24 * time.Hour, body: `{"active":true,"in_group":false}`,
			min: time.Hour, max: 61 * time.Minute,
		},
		"short outage": {from: time.Hour, until: 63 * time.Minute, body: noResponse},
		"long outage": {
			from: time.Hour, until: 24 * time.Hour, body: noResponse,
			min: 63 * time.Minute, max: 65 * time.Minute,
		},
		"older auth": {
			until: 24 * time.Hour, body: `{"active":true}`,
			min: 4 * time.Minute, max: 5 * time.Minute,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				auth := roundTripFunc(func(r *http.Request) (*http.Response, error) {
					body := memberBody
					if at := time.Since(start); c.from <= at && at < c.until {
						body = c.body
					}
					if body == noResponse {
						<-r.Context().Done()
						return nil, errors.New("timeout")
					}
					return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(body))}, nil
				})
				const unknownLength, isStream = -1, true
				got := timeUntilAbort(t, auth, []string{"staff"}, "s_1", unknownLength, isStream)
				if got < c.min || got > c.max {
					t.Errorf("aborted after %v, want %v to %v", got, c.min, c.max)
				}
			})
		})
	}
}

func TestTokenExpiryAbortsOnlySessionlessResponses(t *testing.T) {
	const expiry = 5 * time.Minute
	auth := http.RoundTripper(roundTripFunc(nil))
	for name, c := range map[string]struct {
		auth    http.RoundTripper
		groups  []string
		session string
		length  int64
		stream  bool
		want    time.Duration // the time until the abort, or 0 if there is none
	}{
		"user's stream":                 {auth: auth, session: "s_1", length: -1, stream: true},
		"user's export":                 {auth: auth, session: "s_1", length: -1},
		"service's stream":              {auth: auth, length: -1, stream: true, want: expiry},
		"service's export":              {auth: auth, length: -1},
		"other provider, chunked":       {length: -1, want: expiry},
		"other provider, file":          {length: 1000},
		"other provider, file of group": {groups: []string{"staff"}, length: 1000, want: expiry},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := timeUntilAbort(t, c.auth, c.groups, c.session, c.length, c.stream); got != c.want {
				t.Errorf("%s: aborted after %v, want %v", name, got, c.want)
			}
		})
	}
}
