package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// wantDuration checks how long work takes on synctest's clock.
func wantDuration(t *testing.T, name string, want time.Duration, work func()) {
	t.Helper()
	start := time.Now()
	work()
	if got := time.Since(start); got != want {
		t.Errorf("%s took %v, want %v", name, got, want)
	}
}

func TestHungServiceBlocksNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume := make(chan bool)
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) { <-resume }, io.Discard)
		anna := c.with("Authorization", "anna")
		var waiting sync.WaitGroup
		for range maxSlots {
			waiting.Go(func() {
				wantDuration(t, "a request to chat", maxSilence+time.Second, func() {
					anna.want("GET /chat/rooms", "", 502, "service-down")
				})
			})
		}
		synctest.Wait()
		wantDuration(t, "a request to logs", 0, func() { anna.want("GET /logs/search", "", 200, "") })
		wantDuration(t, "/health", maxProbeWait, func() { c.want("GET /health", "", 503, `hang: chat"`) })
		waiting.Wait()
		wantDuration(t, "an upload that chat never reads", maxSilence+time.Second, func() {
			request, _ := http.NewRequest("POST", "/chat/rooms", strings.NewReader(strings.Repeat("a", 1<<20)))
			if err := c.g.Forward(nil, request, "chat", "anna"); err == nil {
				t.Error("the upload has succeeded")
			}
		})

		close(resume)
		c.want("GET /health", "", 200, `"ok"`)
		anna.want("GET /chat/rooms", "", 200, "")
		time.Sleep(time.Hour) // The server waits before it closes the upload's connection.
	})
}

func TestHealthOfAnOwnersService(t *testing.T) {
	for status, want := range map[int]int{404: 200, 503: 503} {
		synctest.Test(t, func(t *testing.T) {
			respond := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
			startInMemory(t, time.Hour, respond, io.Discard).want("GET /health", "", want, "")
		})
	}
}

// The request log takes context.Canceled for a client that has left, and not for a failure.
func TestAbandonedHealthCheckBlamesNoService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard)
		ctx, leave := context.WithCancel(t.Context())
		leave()
		request := httptest.NewRequestWithContext(ctx, "GET", "/health", nil)
		if err := c.g.getHealth(httptest.NewRecorder(), request); !errors.Is(err, context.Canceled) {
			t.Errorf("getHealth(an abandoned request) = %v, want %v", err, context.Canceled)
		}
	})
}

func TestOnlySilenceEndsAResponse(t *testing.T) {
	for _, test := range []struct {
		contentType               string
		servicePause, clientPause time.Duration
		want                      string
	}{
		{"text/csv", maxSilence - 1, 0, "abc<nil>"},
		{"text/csv", maxSilence + 1, 0, "aunexpected EOF"},
		{"text/csv", time.Second, maxSilence + 5*time.Second, "abc<nil>"},
		{"text/event-stream", maxSilence + 1, 0, "abc<nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := startInMemory(t, time.Hour, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", test.contentType)
				for _, part := range []string{"a", "b"} {
					fmt.Fprint(w, part)
					http.NewResponseController(w).Flush()
					time.Sleep(test.servicePause)
				}
				fmt.Fprint(w, "c")
			}, io.Discard)
			request, _ := http.NewRequest("GET", c.url+"/chat/export", nil)
			response, err := c.transport.RoundTrip(request)
			must(t, err)
			defer response.Body.Close()
			time.Sleep(test.clientPause)
			body, err := io.ReadAll(response.Body)
			if got := fmt.Sprint(string(body), err); got != test.want {
				t.Errorf("%+v: got %s", test, got)
			}
			time.Sleep(time.Hour)
		})
	}
}

func TestCallOfAHungServiceTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume := make(chan bool)
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) { <-resume }, io.Discard)
		call := func() error {
			_, err := c.g.Call(t.Context(), "chat", "GET /rooms", http.Header{}, "", nil)
			return err
		}
		wantDuration(t, "the call", c.g.Client.Timeout, func() { wantError(t, call(), "service-down") })
		close(resume)
		must(t, call())
	})
}

func TestStaleCopyOfTheBackupIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "shop")
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard,
			func(g *Gateway) { g.Backup = backup })
		c.want("GET /health", "", 200, `"ok"`) // No copy was ever sent.
		must(t, os.WriteFile(backup+".sent", nil, 0o600))
		must(t, os.Chtimes(backup+".sent", time.Now(), time.Now()))
		time.Sleep(maxCopyAge)
		c.want("GET /health", "", 200, `"ok"`)
		time.Sleep(time.Second)
		c.want("GET /health", "", 200, `"degraded"`)
		c.want("GET /health", "", 200, `"backup_copy":"stale"`)
	})
}
