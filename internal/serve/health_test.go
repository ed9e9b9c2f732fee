package serve

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealthIsNotLogged(t *testing.T) {
	w, log := send(get("/health"), nil)
	const want = `{"commit":"unknown","status":"ok","uptime_seconds":`
	if w.Code != 200 || !strings.HasPrefix(w.Body.String(), want) || log != "" {
		t.Errorf("GET /health = %d %s with the log %q, want %s and no log", w.Code, w.Body, log, want)
	}
}

func TestHealthHasTheUptime(t *testing.T) {
	defer func(actual time.Time) { started = actual }(started)
	synctest.Test(t, func(t *testing.T) {
		started = time.Now()
		time.Sleep(90 * time.Second)
		const want = `"uptime_seconds":90,"version":"`
		if w, _ := send(get("/health"), nil); !strings.Contains(w.Body.String(), want) {
			t.Errorf("GET /health = %s, want %s", w.Body, want)
		}
	})
}

func TestServiceAddsToItsHealth(t *testing.T) {
	own := func(w http.ResponseWriter, _ *http.Request) error {
		return WriteHealth(w, map[string]any{"status": "degraded", "queue": 7})
	}
	w := httptest.NewRecorder()
	routes := []Route{{Pattern: "GET /health", Handle: own}}
	Handler(nil, maxBodyBytes, routes).ServeHTTP(w, get("/health?from=monitor"))
	const want = `{"commit":"unknown","queue":7,"status":"degraded",`
	if w.Code != 200 || !strings.HasPrefix(w.Body.String(), want) {
		t.Errorf("GET /health = %d %s, want 200 %s", w.Code, w.Body, want)
	}
}

func TestHealthFailsWhileAHandlerIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unlock := make(chan bool)
		handler := Handler(nil, maxBodyBytes, []Route{{
			Pattern: "/own",
			Handle:  func(http.ResponseWriter, *http.Request) error { <-unlock; return nil },
		}})
		want := func(when string, status int) {
			t.Helper()
			synctest.Wait()
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, get("/health"))
			if w.Code != status {
				t.Errorf("GET /health %s = %d, want %d", when, w.Code, status)
			}
		}
		ctx, leave := context.WithCancel(t.Context())
		go handler.ServeHTTP(httptest.NewRecorder(), get("/own").WithContext(ctx))
		time.Sleep(time.Hour)
		want("during a stream", 200)
		leave()
		time.Sleep(stuckAfter - 1)
		want("just after the client has left", 200)
		time.Sleep(time.Nanosecond)
		want("later", 503)
		close(unlock)
		want("after the handler has returned", 200)
	})
}
