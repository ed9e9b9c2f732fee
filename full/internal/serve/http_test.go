package serve

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/wait"

	"github.com/google/go-cmp/cmp"
)

func TestAccessLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serveHandler(t,
			Service{Routes: routes{"GET /rooms/{room}": func(w http.ResponseWriter, r *http.Request) error {
				Logger(r.Context()).Info("inside")
				time.Sleep(1500 * time.Microsecond)
				return echoUser(w, r)
			}}})
		c.As("minji").Get("/rooms/secret?token=secret", "Traceparent", sampleParent)
		want := map[string]any{
			"time": "2000-01-01T00:00:00.0015Z", "level": "INFO", "msg": "request", "method": "GET",
			"route": "GET /rooms/{room}", "status": 200.0, "bytes": 5.0, "duration_ms": 1.5,
			"trace_id": sampleTrace, "user": "minji",
		}
		if diff := cmp.Diff(want, c.logLine("request", 0)); diff != "" {
			t.Errorf("log line mismatch (-want +got):\n%s", diff)
		}
		if line := c.logLine("inside", 0); line["trace_id"] != sampleTrace {
			t.Errorf("the handler's log line is %v, want the request's trace ID in it", line)
		}
	})
}

func TestLongRequestHasAShortLogLine(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"GET /a": okHandler}})
	long := strings.Repeat("A", maxURIBytes)
	c.Get("/" + long[1:]).Want(404)
	c.Get("/" + long).Want(414)
	c.Do(long, "/a", nil).Want(405)
	for i := range 3 {
		if line := fmt.Sprint(c.logLine("request", i)); len(line) > 1000 {
			t.Errorf("log line %d has %d bytes, want at most 1000", i, len(line))
		}
	}
}

// At the default level, a route in DebugLogRoutes logs only its failures.
func TestDebugLogRoutes(t *testing.T) {
	c := serveHandler(t, Service{DebugLogRoutes: []string{"GET /quiet"},
		Routes: routes{"GET /loud": okHandler, "GET /quiet": echoUser}})
	c.As("minji").Get("/quiet")
	c.Get("/quiet")
	c.Get("/loud")
	c.wantLogged(0, "code", "unauthenticated")
	c.wantLogged(1, "route", "GET /loud")
}

func TestUnmatchedRequestsGetProblems(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{
		"GET /a": okHandler, "POST /a": okHandler, "GET /tree/": okHandler,
		"GET /own404": func(w http.ResponseWriter, r *http.Request) error { w.WriteHeader(404); return nil },
	}})
	if r := c.Get("/nowhere").WantProblem(404, "not-found"); strings.Contains(r.Body, "outcome") {
		t.Errorf("the response to a GET has an outcome, want none: %v", r)
	}
	c.wantLogged(0, "route", "unmatched")
	c.Delete("/a").WantProblem(405, "method-not-allowed").WantText(notApplied).
		WantHeader("Allow", "GET, HEAD, POST")
	c.Do("HEAD", "/a", nil).Want(200).WantBody("").WantHeader("Content-Length", "3")
	c.Get("/tree").WantHeader("Location", "/tree/")
	c.Get("/own404").Want(404).WantBody("")
}

func TestHandlerErrors(t *testing.T) {
	cause := errors.New("disk on fire")
	c := serveHandler(t, Service{Routes: routes{
		"GET /known": func(w http.ResponseWriter, r *http.Request) error {
			w.Header().Set("ETag", `"x"`)
			p := Problem(409, "room-exists", "room %s exists", "a").RetryAfter(1500 * time.Millisecond)
			return fmt.Errorf("wrapped: %w", p)
		},
		"GET /unknown": failWith(cause),
		"GET /because": failWith(Problem(507, "disk-full", "the disk is full").Because(cause)),
		"GET /silent":  failWith(nil),
		"GET /unjson":  func(w http.ResponseWriter, r *http.Request) error { return JSON(w, 200, func() {}) },
		"GET /flushed": func(w http.ResponseWriter, r *http.Request) error {
			flush(w)
			return cause
		},
		"GET /partial": func(w http.ResponseWriter, r *http.Request) error {
			io.WriteString(w, "half")
			return cause
		},
	}})
	c.Get("/known").WantProblem(409, "room-exists").WantText(`"detail":"room a exists"`, retryable).
		WantHeader("Retry-After", "2").WantHeader("ETag", "")
	c.Get("/unknown", "Traceparent", sampleParent).
		WantBody(`{"type":"tag:dongne,2026:internal","title":"Internal Server Error","status":500,` +
			`"code":"internal","trace_id":"` + sampleTrace + `","retryable":false}`)
	c.wantLogged(1, "error", "disk on fire", "level", "ERROR", "trace_id", sampleTrace)
	if r := c.Get("/because").WantProblem(507, "disk-full"); strings.Contains(r.Body, "fire") {
		t.Errorf("the cause is in the response: %v", r)
	}
	c.wantLogged(2, "error", "disk on fire", "code", "disk-full")
	c.Get("/silent").Want(200).WantBody("")
	c.wantLogged(3, "status", 200.0)
	c.Get("/unjson").WantProblem(500, "internal")
	c.wantAborted("/partial")
	c.wantLogged(5, "aborted", true, "status", 200.0, "error", "disk on fire")
	c.wantAborted("/flushed")
}

func TestPanics(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"GET /{when}": func(w http.ResponseWriter, r *http.Request) error {
		switch r.PathValue("when") {
		case "status":
			w.WriteHeader(1000)
		case "buffered":
			io.WriteString(w, "half")
		case "flushed":
			flush(w)
		case "abort":
			panic(http.ErrAbortHandler)
		case "hijacked":
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
		}
		panic("secret")
	}}})
	if r := c.Get("/before").WantProblem(500, "internal"); strings.Contains(r.Body, "secret") {
		t.Errorf("the panic is in the response: %v", r)
	}
	c.wantLogged(0, "error", "panic: secret", "status", 500.0)
	for i, path := range []string{"/buffered", "/flushed", "/abort", "/hijacked"} {
		c.wantAborted(path)
		line := c.logLine("request", i+1)
		hasStack := strings.Contains(fmt.Sprint(line["stack"]), "TestPanics")
		wasCutOff := line["aborted"] == true || line["hijacked"] == true
		wantStack := path != "/abort"
		if !wasCutOff || hasStack != wantStack {
			t.Errorf("the log line of %s is %v, want aborted or hijacked, and a stack trace except for /abort", path, line)
		}
	}
	c.Get("/status").WantProblem(500, "internal")
}

// An aborted response is logged as a warning, unless the client has disconnected.
func TestLogLevelOfAbortedResponses(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{
		"GET /abort": func(w http.ResponseWriter, r *http.Request) error { panic(http.ErrAbortHandler) },
		"GET /stream": func(w http.ResponseWriter, r *http.Request) error {
			flush(w)
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		},
		"GET /wait": untilCanceled,
	}})
	c.wantAborted("/abort")
	c.wantLogged(0, "level", "WARN", "aborted", true)
	c.Open("GET", "/stream", nil).Body.Close()
	c.wantLogged(1, "level", "INFO", "aborted", true)
	c.dial("GET /wait HTTP/1.1\r\nHost: localhost\r\n\r\n").Close()
	c.wantLogged(2, "level", "INFO", "status", 499.0)
}

func untilCanceled(w http.ResponseWriter, r *http.Request) error {
	<-r.Context().Done()
	return r.Context().Err()
}

// bodyRoutes has three routes that read the request body: as JSON, as raw bytes, and with a limit
// of 20 bytes.
var bodyRoutes = routes{
	"POST /json": func(w http.ResponseWriter, r *http.Request) error { return Decode(r, new(any)) },
	"POST /raw":  discardBody,
	"POST /20": func(w http.ResponseWriter, r *http.Request) error {
		LimitBody(r, 20)
		return discardBody(w, r)
	},
}

func discardBody(w http.ResponseWriter, r *http.Request) error {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return fmt.Errorf("wrapped: %w", err)
	}
	return nil
}

func TestBodyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serveHandler(t, Service{Routes: bodyRoutes})
		for path, limit := range map[string]int{"/json": maxBodyBytes, "/raw": maxBodyBytes, "/20": 20} {
			for _, size := range []int{limit, limit + 1, 4 * maxBodyBytes} {
				body := "1" + strings.Repeat(" ", size-1)
				// A MultiReader hides the body's length, so the request uses chunked encoding.
				chunked := io.MultiReader(strings.NewReader(body))
				for _, reply := range []*testhttp.Reply{c.Post(path, body), c.Post(path, chunked)} {
					if size == limit {
						reply.Want(200)
					} else {
						reply.WantProblem(413, "body-too-large")
					}
				}
			}
		}
	})
}

func TestHeaderAndURILimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runServer(t, Service{Routes: routes{"GET /": okHandler}})
		c.Get("/"+strings.Repeat("x", maxURIBytes)).WantProblem(414, "uri-too-long")
		c.Get("/", "X-Long", strings.Repeat("x", maxHeaderBytes/2)).Want(200)
		c.Get("/", "X-Long", strings.Repeat("x", maxHeaderBytes)).WantProblem(431, "header-too-large")
		// net/http rejects a much larger header itself, so the response has no problem code.
		c.Get("/", "X-Long", strings.Repeat("x", 3*maxHeaderBytes)).WantProblem(431, "")
	})
}

func TestStalledRequestTimesOut(t *testing.T) {
	const stalledPost = " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{"
	const timedOut = `(?s)^HTTP/1.1 408 .*Connection: close.*"body-timeout".*"retryable":true}$`
	for _, tt := range []struct {
		request string
		want    string        // a regular expression for everything that the server sends
		after   time.Duration // when the server closes the connection
	}{
		{"GET / HTTP/1.1\r\nHost: local", "^$", headerTimeout},
		{"POST /json" + stalledPost, timedOut, readTimeout},
		{"POST /raw" + stalledPost, timedOut, readTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			startTime := time.Now()
			got, err := io.ReadAll(runServer(t, Service{Routes: bodyRoutes}).dial(tt.request))
			took := time.Since(startTime)
			if err != nil || took != tt.after || !regexp.MustCompile(tt.want).Match(got) {
				t.Errorf("the request %q got %q, %v after %v; want a match for %q after %v",
					tt.request, got, err, took, tt.want, tt.after)
			}
		})
	}
}

// Caddy reuses a connection for two minutes, so the server must close it later than that.
func TestIdleConnectionIsClosedAfterThreeMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := runServer(t, Service{}).dial("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
		startTime := time.Now()
		_, err := io.ReadAll(conn)
		if idle := time.Since(startTime); err != nil || idle != 3*time.Minute {
			t.Errorf("the connection was closed after %v with the error %v, want 3m0s", idle, err)
		}
	})
}

func TestOnlyStreamsOutliveTheTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runServer(t, Service{Streams: []string{"GET /declared"}, Routes: routes{
			"GET /declared": slowHandler,
			"GET /found":    streaming(slowHandler),
			"GET /unread": func(w http.ResponseWriter, r *http.Request) error {
				_, err := w.Write(make([]byte, 1<<20))
				return err
			},
		}})
		// This client never reads its response, so the write times out after 60 s. The two streams
		// take longer than that, and still finish. One is declared in Streams, and the other calls
		// Stream.
		c.dial("GET /unread HTTP/1.1\r\nHost: localhost\r\n\r\n")
		c.Get("/declared").WantBody("{}")
		c.Get("/found").WantBody("{}")
		c.wantLogged(0, "route", "GET /unread", "aborted", true, "duration_ms", 60_000.0)
	})
}

// slowHandler sends the header immediately, and the body only after both the read and the write
// timeout have passed.
func slowHandler(w http.ResponseWriter, r *http.Request) error {
	flush(w)
	if err := wait.Sleep(r.Context(), readTimeout+writeTimeout+time.Second); err != nil {
		return err
	}
	_, err := io.WriteString(w, "{}")
	return err
}

// streaming returns a handler that calls Stream before h.
func streaming(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := Stream(r); err != nil {
			return err
		}
		return h(w, r)
	}
}

func TestConcurrencyLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serveHandler(t, Service{Streams: []string{"GET /stream"}, Routes: routes{
			"GET /hold": slowHandler, "GET /stream": slowHandler, "GET /late": streaming(slowHandler),
			"/a": okHandler,
		}})
		for _, slots := range []semaphore{c.server.requestSlots, c.server.streamSlots} {
			for len(slots) < cap(slots)-1 { // leave one slot free
				slots.tryAcquire()
			}
		}
		c.Open("GET", "/stream", nil)
		c.Get("/a").Want(200)
		for _, path := range []string{"/stream", "/late"} {
			c.Get(path).WantProblem(503, "too-many-streams").WantHeader("Retry-After", "1")
		}
		c.Open("GET", "/hold", nil)
		c.Post("/a", nil).WantProblem(503, "overloaded").WantText(retryable, notApplied).
			WantHeader("Retry-After", "1")
		c.Get("/health").Want(200)
		c.Get("/ready").Want(200)
		c.Get("/metrics").WantText(`flight{kind="request"} 4096`, `flight{kind="stream"} 10000`)
		// Let the two open requests finish. The kind "shell" counts the request for /metrics
		// itself.
		time.Sleep(time.Hour)
		c.Get("/metrics").
			WantText(`flight{kind="request"} 4095`, `flight{kind="stream"} 9999`, `flight{kind="shell"} 1`)
	})
}

func TestDevelopmentModeRejectsForeignHostsAndOrigins(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"/a": okHandler}})
	hosts := "localhost localhost:1 LOCALHOST 127.0.0.1:9 127.9.9.9 [::1]:9 [::1] app.localhost:1"
	for host := range strings.FieldsSeq(hosts) {
		c.Get("/a", "Host", host).Want(200)
	}
	for host := range strings.FieldsSeq(`evillocalhost evil.example localhost.evil.example
		127.0.0.1.evil.example:80 10.0.0.1 [::2]:1 0.0.0.0`) {
		c.Get("/a", "Host", host).WantProblem(421, "host-not-loopback")
	}
	c.Post("/a", nil, "Origin", "https://evil.example").WantProblem(403, "cross-origin").WantText(notApplied)
	c.Post("/a", nil, "Sec-Fetch-Site", "cross-site").WantProblem(403, "cross-origin")
	c.Post("/a", nil, "Sec-Fetch-Site", "same-origin").Want(200)
	c.Post("/a", nil, "Origin", c.URL).Want(200)
	c.Post("/a", nil).Want(200)
	c.Get("/a", "Origin", "https://evil.example").Want(200)
}

// Service.Guard sees every request before any route does. It can change the request, reject it, or
// send it to a dynamic route, which is not registered with the mux.
func TestGuard(t *testing.T) {
	c := serveHandler(t, Service{
		AnyOrigin:     true,
		Routes:        routes{"POST /a": echoUser},
		DynamicRoutes: routes{"other/": okHandler},
		Guard: func(w http.ResponseWriter, r *http.Request) error {
			switch r.URL.Path {
			case "/closed":
				return Problem(403, "guarded", "not here")
			case "//a//b":
				r.Pattern = "other/"
			}
			r.Header.Set("X-User", "guarded")
			w.Header().Set("X-Seen", "yes")
			return nil
		},
	})
	c.As("ana").Post("/a", nil).WantBody("guarded").WantHeader("X-Seen", "yes")
	c.Post("/closed", nil).WantProblem(403, "guarded").WantText(notApplied)
	c.Post("//a//b", nil, "Origin", "https://evil.example").WantBody("{}")
	c.Get("/other/").Want(404)
}

func TestIdempotencyKey(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{"GET /": func(w http.ResponseWriter, r *http.Request) error {
		key, err := IdempotencyKey(r)
		w.Header().Set("Key", key)
		return err
	}}})
	const name = "Idempotency-Key"
	for _, key := range []string{"", "k!~", strings.Repeat("k", 255)} {
		c.Get("/", name, key).Want(200).WantHeader("Key", key)
	}
	for _, key := range []string{"", "a b", "é", strings.Repeat("k", 256)} {
		c.getWithRawHeaders("/", name, key).WantProblem(400, "idempotency-key-invalid")
	}
	c.getWithRawHeaders("/", name, "k", name, "k").WantProblem(400, "idempotency-key-invalid")
}

// An EventSource stops reconnecting after a status such as 503. If the error is temporary, the
// server therefore sends a 200 stream with a retry field instead.
func TestEventSourceGetsRetryField(t *testing.T) {
	down := Problem(503, "away", "not now")
	c := serveHandler(t, Service{Routes: routes{
		"/temporary":     failWith(down.RetryAfter(2 * time.Second)),
		"GET /permanent": failWith(down),
	}})
	source := c.With("Accept", "text/event-stream", "Cache-Control", "no-cache")
	reply := source.Get("/temporary").Want(200).WantHeader("Content-Type", "text/event-stream")
	if !regexp.MustCompile(`^retry: [23]\d{3}\n\n$`).MatchString(reply.Body) {
		t.Errorf("%v, want a retry after 2 to 4 s", reply)
	}
	source.Get("/temporary", "Cache-Control", "").Want(503)
	source.Get("/temporary", "Accept", "").Want(503)
	source.Get("/temporary", "Accept", "text/event-stream, */*").Want(503)
	source.Post("/temporary", nil).Want(503)
	source.Get("/permanent").Want(503)
	source.Get("/nothing").Want(404)
}

func TestFullDiskIsNotAnInternalError(t *testing.T) {
	full := fmt.Errorf("write a file: %w", syscall.ENOSPC)
	c := serveHandler(t, Service{Routes: routes{"GET /full": failWith(full)}})
	c.Get("/full").WantProblem(507, "disk-full")
}
