// This file counts the requests that pass through Wrap, and writes Prometheus's text format; see
// https://prometheus.io/docs/instrumenting/exposition_formats/.

package serve

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"dongne/internal/journal"
)

// RouteHeader tells the gateway which of a service's patterns has matched a request.
const RouteHeader = "X-Route"

// RecordRoutes returns a handler that calls mux, and lets [Wrap] see which pattern has matched.
func RecordRoutes(mux *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "CONNECT" { // The mux can report its path as the pattern.
			logLineOf(w).route = &r.Pattern // The mux is about to set it.
		}
		mux.ServeHTTP(w, r)
	}
}

// SetRoute counts a request under another pattern. Never pass a client's text, because each route
// stays in memory, here and in Prometheus.
func SetRoute(w http.ResponseWriter, route string) { logLineOf(w).route = &route }

// bucketSeconds has the upper bounds of a histogram's buckets.
var bucketSeconds = [...]float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10}

type histogram struct {
	buckets [len(bucketSeconds)]int64 // Each includes the ones before it.
	count   int64
	seconds float64
}

type labels struct {
	route  string
	status int
}

func (l labels) String() string { return fmt.Sprintf(`route=%q,status="%d"`, l.route, l.status) }

type metrics struct {
	dir  *journal.Dir
	open atomic.Int64 // requests

	mu       sync.Mutex
	finished map[labels]histogram
}

func (m *metrics) observe(request labels, seconds float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.finished[request]
	first, _ := slices.BinarySearch(bucketSeconds[:], seconds)
	for i := first; i < len(h.buckets); i++ {
		h.buckets[i]++
	}
	h.count++
	h.seconds += seconds
	m.finished[request] = h
}

// MetricHeader returns the lines that precede a metric's samples. Its kind is counter, gauge or
// histogram.
func MetricHeader(name, kind, help string) string {
	return fmt.Sprintf("# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, help, kind)
}

// WriteMetrics responds to GET /metrics, which only operators should see. A handler that calls it
// can then write its own metrics.
func WriteMetrics(w http.ResponseWriter, _ *http.Request) error {
	m := logLineOf(w).metrics
	m.mu.Lock()
	finished := maps.Clone(m.finished)
	m.mu.Unlock()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)

	var out bytes.Buffer
	write := func(name, kind string, value any, help string) {
		fmt.Fprint(&out, MetricHeader(name, kind, help), name, " ", value, "\n")
	}
	write("go_goroutines", "gauge", runtime.NumGoroutine(), "Goroutines that exist.")
	write("go_memory_bytes", "gauge", memory.Sys-memory.HeapReleased, "Memory that Go holds.")
	write("journal_syncs_total", "counter", m.dir.Syncs.Load(), "Syncs of the journals.")
	write("journal_written_bytes_total", "counter", m.dir.WrittenBytes.Load(), "Bytes appended.")
	write("http_open_requests", "gauge", m.open.Load(), "Open requests, including streams.")

	out.WriteString(MetricHeader("http_requests_total", "counter", "Finished requests."))
	for request, h := range finished {
		fmt.Fprintf(&out, "http_requests_total{%s} %d\n", request, h.count)
	}
	const name = "http_request_duration_seconds"
	out.WriteString(MetricHeader(name, "histogram", "Durations of finished requests."))
	for request, h := range finished {
		for i, count := range h.buckets {
			fmt.Fprintf(&out, "%s_bucket{%s,le=\"%g\"} %d\n", name, request, bucketSeconds[i], count)
		}
		fmt.Fprintf(&out, "%s_bucket{%s,le=\"+Inf\"} %d\n", name, request, h.count)
		fmt.Fprintf(&out, "%s_sum{%s} %g\n", name, request, h.seconds)
		fmt.Fprintf(&out, "%s_count{%s} %d\n", name, request, h.count)
	}

	SetLogLevel(w, slog.LevelDebug) // Prometheus would fill the log.
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, err := out.WriteTo(w)
	return err
}
