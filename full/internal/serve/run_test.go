package serve

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testhttp"
)

// wantRunning lets a second of virtual time pass, and then checks that Run has not returned.
func (f *fixture) wantRunning() {
	f.T.Helper()
	time.Sleep(time.Second)
	if len(f.done) > 0 {
		f.T.Fatalf("Run returned %v while a handler was running", <-f.done)
	}
}

func TestShutdownClosesStreamsAndWaitsForRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *fixture
		c = runServer(t, Service{Streams: []string{"GET /stream"}, Routes: routes{
			"GET /stream": func(w http.ResponseWriter, r *http.Request) error {
				flush(w)
				<-Draining(r.Context())
				// The listener must be closed by now, so that a client reconnects to another node.
				c.wantAborted("/ready")
				_, err := io.WriteString(w, "bye")
				return err
			},
			"GET /slow": func(w http.ResponseWriter, r *http.Request) error {
				time.Sleep(drainTimeout / 2)
				return okHandler(w, r)
			},
		}})
		stream := c.Open("GET", "/stream", nil)
		go func() { c.Get("/slow").WantBody("{}") }()
		synctest.Wait()
		c.stop()
		if rest, err := io.ReadAll(stream.Body); string(rest) != "bye" || err != nil {
			t.Errorf("the stream ends with %q, %v; want bye", rest, err)
		}
		c.wantRunning()
		if err := c.shutDown(); err != nil {
			t.Error(err)
		}
		if line := c.logLine("draining", 0); line["requests"] != 1.0 || line["streams"] != 1.0 {
			t.Errorf("log line = %v, want 1 request and 1 stream", line)
		}
	})
}

// After drainTimeout, the requests are canceled. A handler that respects its context can still
// respond, and the connections of the other handlers are closed.
func TestShutdownCancelsRequestsAfterTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		c := runServer(t, Service{Routes: routes{
			"GET /polite": untilCanceled,
			"GET /stuck":  func(w http.ResponseWriter, r *http.Request) error { <-release; return nil },
		}})
		var clients sync.WaitGroup
		clients.Go(func() { c.Get("/polite").WantProblem(503, "cut") })
		clients.Go(func() { c.wantAborted("/stuck") })
		synctest.Wait()
		wantError(t, c.shutDown(), "timed out after 15s; canceled 2 requests")
		clients.Wait()
	})
}

func TestShutdownWaitsForHijackedHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runServer(t, Service{Streams: []string{"GET /"}, Routes: routes{
			"GET /": func(w http.ResponseWriter, r *http.Request) error {
				conn, _, _ := http.NewResponseController(w).Hijack()
				<-Draining(r.Context())
				time.Sleep(drainTimeout / 2)
				return conn.Close()
			},
		}})
		c.dial("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		synctest.Wait()
		c.stop()
		c.wantRunning()
		if err := c.shutDown(); err != nil {
			t.Error(err)
		}
		c.wantLogged(0, "hijacked", true, "status", nil)
	})
}

func TestShutdownDoesNotWaitForUnusedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runServer(t, Service{})
		c.dial("")
		synctest.Wait()
		startTime := time.Now()
		if err := c.shutDown(); err != nil || time.Since(startTime) >= time.Second {
			t.Errorf("Run returned %v after %v, want nil within a second", err, time.Since(startTime))
		}
	})
}

// listen runs a service on a real socket, and returns once the service has logged its address. The
// pairs are the names and values of environment variables.
func listen(t *testing.T, service Service, pairs ...string) *fixture {
	f := newFixture(t, service, pairs...)
	f.T = t
	f.launch()
	f.Client = testhttp.NewClient(t, f.logLine("listening", 0)["url"].(string))
	return f
}

// The address is logged at any LOG_LEVEL, so that a parent process can learn the port. A second
// service on the same port fails.
func TestAddressIsLoggedAtAnyLevel(t *testing.T) {
	c := listen(t, Service{}, "LOG_LEVEL", "error")
	c.Get("/health").Want(200)
	port := c.URL[strings.LastIndex(c.URL, ":")+1:]
	wantError(t, Run(t.Context(), env("PORT", port), io.Discard, Service{}), "PORT", port)
}

func TestCustomListener(t *testing.T) {
	// This server is needed only for its certificate, and for a client that trusts the certificate.
	tlsServer := httptest.NewTLSServer(nil)
	defer tlsServer.Close()
	c := listen(t, Service{
		Secure:   true,
		Listener: func(l net.Listener) (net.Listener, error) { return tls.NewListener(l, tlsServer.TLS), nil },
	})
	c.HTTP = tlsServer.Client()
	c.Get("/health").Want(200) // this succeeds only if the logged URL starts with https

	broken := func(l net.Listener) (net.Listener, error) { return nil, errors.Join(l.Close(), io.EOF) }
	wantError(t, Run(t.Context(), env(), io.Discard, Service{Listener: broken}), "EOF")
}

// One request to stop can arrive as two signals. A terminal signals its entire foreground group,
// and timeout(1) signals its child and then the group.
func TestRepeatedSignalsCountAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals, canceled, startTime := make(chan os.Signal, 1), false, time.Now()
		returnedAfter := time.Duration(-1) // the time from the first signal until awaitSignals returns
		go func() {
			awaitSignals(signals, func() { canceled = true })
			returnedAfter = time.Since(startTime)
		}()
		synctest.Wait()
		if canceled {
			t.Error("awaitSignals called cancel before any signal")
		}
		// These are the times of the signals. The first three count as one, so only the fourth
		// makes awaitSignals return.
		for _, at := range []time.Duration{0, 0, repeatedSignalWindow - 1, time.Minute} {
			time.Sleep(at - time.Since(startTime))
			if returnedAfter >= 0 {
				t.Fatalf("awaitSignals returned %v after the first signal, want not before %v", returnedAfter, at)
			}
			signals <- syscall.SIGTERM
			synctest.Wait()
			if !canceled {
				t.Error("awaitSignals did not call cancel after a signal")
			}
		}
		if returnedAfter != time.Minute {
			t.Errorf("awaitSignals returned %v after the first signal, want %v", returnedAfter, time.Minute)
		}
	})
}
