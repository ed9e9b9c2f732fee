package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/serve"
	"dongne/internal/token"
)

// endless are the starts of responses that never end, by path.
var endless = map[string]string{
	"websocket": "101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
	"events":    "200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n:\r\n",
	"ndjson":    "200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n",
	"gzipped":   "200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
	"until-eof": "200 OK\r\n\r\na",
	"download":  "200 OK\r\nContent-Length: 1000\r\n\r\na",
	"long-poll": "",
}

// stalling is an upstream that starts one of the endless responses. It reports when a request
// arrives, and when its connection closes.
func stalling(t *testing.T) (target *url.URL, arrived, closed chan bool) {
	arrived, closed = make(chan bool, 100), make(chan bool, 100)
	target = rawService(t, func(c net.Conn, r *bufio.Reader) {
		request, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		if start := endless[request.URL.Path[1:]]; start != "" {
			io.WriteString(c, "HTTP/1.1 "+start)
		}
		arrived <- true
		io.Copy(io.Discard, r)
		closed <- true
	})
	return target, arrived, closed
}

// openUnfinished starts a request. The function that it returns waits for the end, and checks that
// the response was cut, or that a response which had not started has the given status.
func openUnfinished(t *testing.T, g *gate, route, kind, credential string) (wantCut func(status int)) {
	t.Helper()
	conn, r := dial(t, g.url)
	header := credential + "\r\nAccept-Encoding: gzip"
	if kind == "websocket" {
		header += "\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13"
	}
	fmt.Fprintf(conn, "GET /%s/%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n", route, kind, header)
	if kind == "long-poll" {
		return func(status int) {
			response, err := http.ReadResponse(r, nil)
			if err != nil || response.StatusCode != status {
				t.Errorf("%s/%s: got %v, %v, want status %d", route, kind, response, err, status)
			}
		}
	}
	response, err := http.ReadResponse(r, nil)
	if err != nil || response.StatusCode > 200 {
		t.Fatalf("%s/%s: got %v, %v", route, kind, response, err)
	}
	body, want := io.Reader(response.Body), io.ErrUnexpectedEOF
	if kind == "websocket" {
		body, want = r, nil // the missing close frame shows that it was cut
	}
	return func(int) {
		if _, err := io.ReadAll(body); err != want {
			t.Errorf("%s/%s ended with %v, want %v", route, kind, err, want)
		}
	}
}

func awaitAll(t *testing.T, what string, events <-chan bool, n int) {
	t.Helper()
	for i := range n {
		select {
		case <-events:
		case <-time.After(patience):
			t.Fatalf("only %d of %d %s", i, n, what)
		}
	}
}

func TestUnfinishedResponsesEndWithRights(t *testing.T) {
	for event, c := range map[string]struct {
		change func(a *fakeAuth)
		status int
	}{
		"revoked":    {func(a *fakeAuth) { a.revoked = []string{"s_minji"} }, http.StatusUnauthorized},
		"group lost": {func(a *fakeAuth) { a.groups = []string{"other"} }, http.StatusForbidden},
	} {
		t.Run(event, func(t *testing.T) {
			target, arrived, closed := stalling(t)
			g := open(t, setup{targets: map[string]*url.URL{"logs": target}, routes: `{"routes":{
				"logs": {"groups":["staff"]}, "shop": {"upstream":"` + target.String() + `","groups":["a","staff"]}}}`})
			g.front.watchAfter, g.front.groupCheckEvery = 0, 20*time.Millisecond
			access := g.auth.mint("minji", time.Hour, "staff")
			g.auth.set(func() { g.auth.groups, g.auth.apiKeys = []string{"staff"}, map[string]string{"dk_1": access} })
			var cuts []func(int)
			for _, credential := range []string{
				"Cookie: " + accessCookie + "=" + access, "Authorization: Bearer " + access, "Authorization: Bearer dk_1",
			} {
				for kind := range endless {
					cuts = append(cuts, openUnfinished(t, g, "shop", kind, credential))
				}
				cuts = append(cuts, openUnfinished(t, g, "logs", "ndjson", credential))
			}
			awaitAll(t, "requests arrived", arrived, len(cuts))
			soon(t, "the groups were confirmed", func() bool { return g.auth.count("/revocations/sessions") > 2*len(cuts) })
			if len(closed) > 0 {
				t.Fatalf("%d responses were closed while the user had their rights", len(closed))
			}
			g.auth.set(func() { c.change(g.auth) })
			awaitAll(t, "upstream connections closed", closed, len(cuts))
			for _, wantCut := range cuts {
				wantCut(c.status)
			}
			if e := g.front.Lane("shop").endpoint(target); e.health(time.Now()) != healthy {
				t.Error("the cuts count as failures of the upstream")
			}
		})
	}
}

func TestUploadEndsWithSession(t *testing.T) {
	target, arrived, closed := stalling(t)
	g := open(t, setup{routes: `{"routes":{"shop":{"upstream":"` + target.String() + `"}}}`})
	g.front.watchAfter = 0
	conn, r := dial(t, g.url)
	fmt.Fprintf(conn, "POST /shop/long-poll HTTP/1.1\r\nHost: localhost\r\n%s\r\nTransfer-Encoding: chunked\r\n\r\n8000\r\n%s\r\n",
		g.auth.bearer("minji"), strings.Repeat("a", 0x8000))
	awaitAll(t, "requests arrived", arrived, 1)
	g.auth.set(func() { g.auth.revoked = []string{"s_minji"} })
	awaitAll(t, "upstream connections closed", closed, 1)
	response, err := http.ReadResponse(r, nil)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(response.Body)
	if got := wantProblem(t, response, string(body), http.StatusUnauthorized, "token-invalid"); got != "unknown" {
		t.Errorf("the outcome is %q, want unknown", got)
	}
}

func TestLogoutGetsItsResponse(t *testing.T) {
	g := open(t, setup{})
	g.front.watchAfter = 0
	access, release := g.auth.mint("minji", time.Hour), make(chan struct{})
	g.auth.set(func() { g.auth.gate = release })
	conn, r := dial(t, g.url)
	fmt.Fprintf(conn, "POST /auth/logout HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", access)
	soon(t, "auth has the request", func() bool { return g.auth.count("/logout") == 1 })
	g.auth.set(func() { g.auth.revoked = []string{"s_minji"} })
	soon(t, "the gateway knows of the logout", func() bool {
		_, err := g.verifier.Verify(access)
		return err != nil
	})
	close(release)
	if response, err := http.ReadResponse(r, nil); err != nil || response.StatusCode != http.StatusNoContent {
		t.Errorf("got %v, %v, want status 204", response, err)
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// neverRevoked is a verifier that is up to date and knows of no revocation.
type neverRevoked struct{ serve.Verifier }

func (neverRevoked) AfterRevoked(*token.Claims, func()) func() { return func() {} }
func (neverRevoked) Age() time.Duration                        { return 0 }

// cutAfter returns when a response is cut whose token expires after 5 minutes, or 0 if it lasts a day.
func cutAfter(t *testing.T, auth http.RoundTripper, groups []string, session string, length int64, stream bool) time.Duration {
	sessions := &Sessions{Transport: auth, Auth: func() *url.URL { return &url.URL{Scheme: "http", Host: "auth"} }}
	front := &Front{FrontOptions: FrontOptions{Sessions: sessions, Verifier: neverRevoked{}},
		watchAfter: watchAfter, groupCheckEvery: groupCheckEvery}
	lane, start := &Lane{Route: Route{Groups: groups}, front: front}, time.Now()
	ctx, cancel := context.WithCancelCause(t.Context())
	p := &passage{lane: lane, r: httptest.NewRequest("GET", "/", nil), cancel: cancel}
	w := p.newWatch(&token.Claims{Session: session, Expires: start.Add(5 * time.Minute)})
	defer w.close()
	w.start()
	w.limitToToken(&http.Response{ContentLength: length}, stream)
	select {
	case <-ctx.Done():
		t.Log(context.Cause(ctx))
		return time.Since(start)
	case <-time.After(24 * time.Hour):
		return 0
	}
}

func TestGroupCheckTiming(t *testing.T) {
	const member, down = `{"active":true,"in_group":true}`, ""
	for name, c := range map[string]struct {
		from, until time.Duration // in between, auth responds with body and not with member
		body        string
		min, max    time.Duration // after which the response is cut
	}{
		"keeps the group": {},
		"loses it":        {time.Hour, 24 * time.Hour, `{"active":true,"in_group":false}`, time.Hour, 61 * time.Minute},
		"short outage":    {time.Hour, 63 * time.Minute, down, 0, 0},
		"long outage":     {time.Hour, 24 * time.Hour, down, 63 * time.Minute, 65 * time.Minute},
		"older auth":      {0, 24 * time.Hour, `{"active":true}`, 4 * time.Minute, 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				auth := roundTripFunc(func(r *http.Request) (*http.Response, error) {
					body := member
					if at := time.Since(start); c.from <= at && at < c.until {
						body = c.body
					}
					if body == down {
						<-r.Context().Done()
						return nil, errors.New("timeout")
					}
					return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(body))}, nil
				})
				if got := cutAfter(t, auth, []string{"staff"}, "s_1", -1, true); got < c.min || got > c.max {
					t.Errorf("cut after %v, want %v to %v", got, c.min, c.max)
				}
			})
		})
	}
}

func TestTokenExpiryCutsOnlyWhatCannotBeWatched(t *testing.T) {
	const expiry = 5 * time.Minute
	auth := http.RoundTripper(roundTripFunc(nil))
	for name, c := range map[string]struct {
		auth    http.RoundTripper
		groups  []string
		session string
		length  int64
		stream  bool
		want    time.Duration
	}{
		"user's stream":                 {auth, nil, "s_1", -1, true, 0},
		"user's export":                 {auth, nil, "s_1", -1, false, 0},
		"service's stream":              {auth, nil, "", -1, true, expiry},
		"service's export":              {auth, nil, "", -1, false, 0},
		"other provider, chunked":       {nil, nil, "", -1, false, expiry},
		"other provider, file":          {nil, nil, "", 1000, false, 0},
		"other provider, file of group": {nil, []string{"staff"}, "", 1000, false, expiry},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := cutAfter(t, c.auth, c.groups, c.session, c.length, c.stream); got != c.want {
				t.Errorf("%s: cut after %v, want %v", name, got, c.want)
			}
		})
	}
}
