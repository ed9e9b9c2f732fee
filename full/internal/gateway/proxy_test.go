package gateway

import (
	"io"
	"net/http"
	"net/http/httputil"
	"strings"
	"testing"
)

func TestProxyRewritesRequestHeaders(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Content-Type-Options", "nosniff")
			w.Header().Set("Connection", "X-Hop")
			w.Header().Set("X-Hop", "1")
			w.WriteHeader(http.StatusCreated)
			r.Header.Del("Traceparent") // see TestTraceContextIsPropagated
			request, _ := httputil.DumpRequest(r, true)
			w.Write(request)
		})
		const uri = "/rooms/a%3Ab/x%20y?q=1;2&z=%zz"
		reply := startWithChat(t, target).sendRaw(requestHead("POST /chat"+uri,
			"X-User: u1", "X-Auth-Request-User: u1", "X_user: u1", "Idempotency-Key: k",
			"Accept-Encoding: br", "User-Agent: me",
			"X-Forwarded-For: 6.6.6.6", "X-Forwarded-Host: evil", "X-Forwarded-Prefix: /evil",
			"Forwarded: for=6.6.6.6",
			"Connection: X-Secret-Hop", "X-Secret-Hop: 1", "Origin: http://localhost",
			"Content-Length: 5") + "hello").readReply()
		reply.Want(201).WantHeader("X-Hop", "").WantBody(strings.Join([]string{
			"POST " + uri + " HTTP/1.1", "Host: " + target.Host, "Accept-Encoding: br",
			"Content-Length: 5", "Idempotency-Key: k",
			"Origin: " + target.String(), "User-Agent: me", "X-Forwarded-For: 127.0.0.1",
			"X-Forwarded-Host: localhost",
			"X-Forwarded-Prefix: /chat", "X-Forwarded-Proto: http", "", "hello"}, "\r\n"))
		if got := reply.Header["X-Content-Type-Options"]; len(got) != 1 {
			t.Errorf("X-Content-Type-Options = %q, want one value although the gateway and the service both set it", got)
		}
	})
}

func TestProxyPaths(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RequestURI) })
		g := startGateway(t, gatewaySetup{targets: targets{"chat": target, "deep": target.JoinPath("under")}})
		for path, want := range map[string]string{
			"/chat/": "/", "/chat/?": "/?", "/chat/rooms": "/rooms", "/chat/chat/": "/chat/",
			"/%63hat/a%3Ab": "/a%3Ab", "/deep/rooms?a=b": "/under/rooms?a=b",
		} {
			g.Get(path).WantBody(want)
		}
		g.Get("/chat").Want(307).WantHeader("Location", "/chat/")
	})
}

func TestProxyRewritesLocation(t *testing.T) {
	simulate(t, func(t *testWorld) {
		target := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", r.Header.Get("To"))
			w.WriteHeader(http.StatusSeeOther)
		})
		g := startWithChat(t, target)
		for _, c := range []struct{ location, want string }{
			{"/rooms/1?a=b#c", "/chat/rooms/1?a=b#c"},
			{"/a%2Fb", "/chat/a%2Fb"},
			{target.String() + "/rooms", "/chat/rooms"},
			{"rooms", "rooms"},
			{"?page=2", "?page=2"},
			{"https://elsewhere.example/x", "https://elsewhere.example/x"},
			{"//elsewhere.example/x", "//elsewhere.example/x"},
		} {
			g.Get("/chat/", "To", c.location).WantHeader("Location", c.want)
		}
	})
}

// Events arrive one by one while the response is open, whether it is chunked or ends with its
// connection. A stream does not count as a request in flight, so it does not delay the shutdown.
func TestProxyStreams(t *testing.T) {
	for _, c := range []struct{ framing, event, end string }{
		{"Transfer-Encoding: chunked", "8\r\ndata: a\n\r\n", "0\r\n\r\n"},
		{"Connection: close", "data: a\n", ""},
	} {
		simulate(t, func(t *testWorld) {
			next := make(chan string)
			g := startWithChat(t, rawService(t, func(conn rawConn, _ *http.Request) {
				conn.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream; charset=utf-8\r\n" +
					c.framing + "\r\n\r\n")
				for data := range next {
					conn.send(data)
				}
			}))
			body := g.Open("GET", "/chat/stream", nil).Body
			for range 2 {
				next <- c.event
				wantRead(t, body, "data: a\n")
				g.wantInFlight(0)
			}
			next <- c.end
			close(next)
			wantEnd(t, body, nil)
		})
	}
}

// Every failure of a service results in a retryable problem. For a write, the problem also reports
// the outcome.
func TestUnavailableServiceReturnsRetryableProblem(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, nil)
		wantDown := func(status int, detail, outcome string) {
			t.Helper()
			read := g.Get("/chat/").WantProblem(status, "service-down").
				WantText(detail, `"retryable":true`).WantHeader("Retry-After", "1")
			if strings.Contains(read.Body, "outcome") {
				t.Errorf("GET returned %v, want no outcome for a read", read)
			}
			g.Post("/chat/", "{}").WantProblem(status, "service-down").WantText(outcome)
		}
		chat := g.router.Proxy("chat").Backend
		wantDown(503, "chat is starting", notApplied)
		chat.setListening(unreachableURL.Host)
		wantDown(502, "did not respond", notApplied)
		chat.setListening(rawService(t, func(rawConn, *http.Request) {}).Host)
		wantDown(502, "did not respond", outcomeUnknown)
		chat.setListening(rawService(t, func(c rawConn, _ *http.Request) { io.Copy(io.Discard, c) }).Host)
		wantDown(504, "did not respond in time", outcomeUnknown)
		chat.setDown(Restarting)
		wantDown(503, "chat is restarting", notApplied)
	})
}
