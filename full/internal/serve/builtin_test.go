package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/version"

	"github.com/google/go-cmp/cmp"
)

func TestHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serveHandler(t, Service{Name: "chat"})
		time.Sleep(time.Second)
		c.Get("/health").WantText(`{"service":"chat","version":"`, `","uptime_seconds":1,"commit":"`,
			`"commit_time":"`, `"dirty":`)
	})
}

func TestParseBuild(t *testing.T) {
	dirty := &debug.BuildInfo{Main: debug.Module{Version: "v99.0.0"}, Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: "abc"}, {Key: "vcs.time", Value: "noon"}, {Key: "vcs.modified", Value: "true"},
	}}
	want := []build{
		{Version: "v" + version.Number, Commit: unknown, CommitTime: unknown},
		{Version: "v" + version.Number, Commit: unknown, CommitTime: unknown},
		{Version: "v99.0.0", Commit: "abc", CommitTime: "noon", Dirty: new(true)},
	}
	got := []build{parseBuild(nil, false), parseBuild(&debug.BuildInfo{}, true), parseBuild(dirty, true)}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("parseBuild mismatch (-want +got):\n%s", diff)
	}
}

func TestReady(t *testing.T) {
	readyErr, writeFailure := errors.New("replaying the log"), ""
	c := serveHandler(t, Service{
		Ready:        func(context.Context) error { return readyErr },
		WriteFailure: func() string { return writeFailure },
	})
	c.Get("/ready").WantProblem(503, "starting").WantText(`"detail":"replaying the log"`).
		WantHeader("Retry-After", "1")
	c.wantLogged(0, "level", "INFO")
	readyErr = Problem(503, "log-stopped", "it has stopped")
	c.Get("/ready").WantProblem(503, "log-stopped")
	readyErr = nil
	c.Get("/ready").Want(200).WantBody(`{"ready":true}`)
	writeFailure = "the store is full"
	c.Get("/ready").Want(200).WantBody(`{"ready":true,"writes_lost":"the store is full"}`)
}

func TestNewDrainsWhenItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s, _ := New(ctx, env(), io.Discard, Service{})
		c := testhttp.Serve(t, s)
		cancel()
		<-s.draining.Done()
		c.Get("/ready").WantProblem(503, "draining")
		c.Get("/health").Want(200)
	})
}

func TestHelpersDoNothingOutsideOfARequest(t *testing.T) {
	r := httptest.NewRequest("GET", "/", nil)
	if Draining(r.Context()) != nil || TraceID(r.Context()) != "" || Address(r).IsValid() {
		t.Error("Draining, TraceID or Address returned a value outside of a request, want zero values")
	}
	Logger(r.Context()).Info("goes nowhere")
	stop := AfterTokenInvalid(r, func() {
		t.Error("AfterTokenInvalid called its function outside of a request")
	})
	stop()
	wantError(t, echoUser(nil, r), "not a request")
}

func TestMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serveHandler(t, Service{
			Streams: []string{"GET /stream"},
			Metrics: func(w io.Writer) { fmt.Fprintln(w, "chat_rooms 7") },
			Routes: routes{
				"GET /stream": okHandler,
				// This route takes as long as its path specifies.
				"GET /{d}": func(w http.ResponseWriter, r *http.Request) error {
					d, _ := time.ParseDuration(r.PathValue("d"))
					time.Sleep(d)
					return nil
				},
			},
		})
		// Five of these requests go to GET /{d}, and last 21.001001 s in total. /a/secret matches
		// no route. The start time below is the start of synctest's clock, 2000-01-01.
		for _, path := range []string{"/0s", "/500us", "/501us", "/10s", "/11s", "/a/secret", "/stream"} {
			c.Get(path)
		}
		reply := c.Get("/metrics").WantHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		for line := range strings.Lines(`http_requests_total{route="GET /{d}",status="200"} 5
http_requests_total{route="unmatched",status="404"} 1
http_requests_total{route="GET /stream",status="200"} 1
http_request_duration_seconds_bucket{route="GET /{d}",le="0.0005"} 2
http_request_duration_seconds_bucket{route="GET /{d}",le="0.001"} 3
http_request_duration_seconds_bucket{route="GET /{d}",le="10"} 4
http_request_duration_seconds_bucket{route="GET /{d}",le="+Inf"} 5
http_request_duration_seconds_sum{route="GET /{d}"} 21.001001
http_request_duration_seconds_count{route="GET /{d}"} 5
start_time_seconds 946684800.000
# TYPE go_goroutines gauge
# TYPE go_gc_cycles_total counter
chat_rooms 7
`) {
			reply.WantText("\n" + line)
		}
		for _, m := range runtimeMetrics {
			reply.WantText("\n" + m.name + " ")
		}
		if strings.Contains(reply.Body, "secret") || strings.Contains(reply.Body, `count{route="GET /stream"}`) {
			t.Errorf("the metrics contain a request path or the duration of a stream, want neither:\n%s", reply.Body)
		}
	})
}
