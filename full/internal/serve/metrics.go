package serve

import (
	"crypto/subtle"
	"fmt"
	"io"
	"net/http"
	rtmetrics "runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dongne/full/internal/metrics"
)

// durationBuckets are the upper bounds of the request duration histogram.
var durationBuckets = [...]time.Duration{
	500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond,
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2500 * time.Millisecond,
	5 * time.Second, 10 * time.Second,
}

// statusCount is one more than the highest status that net/http lets a handler write.
const statusCount = 1000

// routeMetrics counts the requests of one route. The zero value is ready to use, and it is safe for
// concurrent use.
type routeMetrics struct {
	byStatus   [statusCount]atomic.Uint64 // status 0 means hijacked, or aborted before the header
	buckets    [len(durationBuckets) + 1]atomic.Uint64
	totalNanos atomic.Uint64
}

// add counts a finished request. If recordDuration is true, it also adds d to the duration
// histogram.
func (m *routeMetrics) add(status int, d time.Duration, recordDuration bool) {
	m.byStatus[status].Add(1)
	if !recordDuration {
		return
	}
	i, _ := slices.BinarySearch(durationBuckets[:], d)
	m.buckets[i].Add(1)
	m.totalNanos.Add(uint64(max(d, 0)))
}

const minMetricsKeyBytes = 16

// metricsHandler admits only administrators and callers with METRICS_KEY, because metrics reveal the
// numbers of users and payments. Unlike a token, the key also works while auth is down.
func (s *Server) metricsHandler() Handler {
	if other := s.service.MetricsOf; other != nil {
		return other.handleMetrics
	}
	forAdmins := Scoped(AdminScope, s.handleMetrics)
	return func(w http.ResponseWriter, r *http.Request) error {
		key, _ := parseBearerToken(r.Header) // forAdmins reports an invalid header
		if key != "" && subtle.ConstantTimeCompare([]byte(key), []byte(s.config.metricsKey)) == 1 {
			return s.handleMetrics(w, r)
		}
		return forAdmins(w, r)
	}
}

// handleMetrics responds in the Prometheus text format.
func (s *Server) handleMetrics(w http.ResponseWriter, r *http.Request) error {
	var b strings.Builder
	s.writeRequestMetrics(&b)
	s.writeProcessMetrics(&b)
	if s.verifier != nil {
		s.verifier.Metrics(&b)
	}
	if s.service.Metrics != nil {
		s.service.Metrics(&b)
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, err := io.WriteString(w, b.String())
	return err
}

func (s *Server) writeRequestMetrics(w io.Writer) {
	total := metrics.Counter(w, "http_requests_total",
		"Completed requests by route pattern and status. Status 0 means hijacked or aborted.")
	for _, r := range s.routes {
		for status := range r.metrics.byStatus {
			if n := r.metrics.byStatus[status].Load(); n > 0 {
				total.Sample(n, "route", r.pattern, "status", strconv.Itoa(status))
			}
		}
	}

	bucket, sum, count := metrics.Histogram(w, "http_request_duration_seconds",
		"Duration of completed requests, excluding streams.")
	for _, r := range s.routes {
		seconds := time.Duration(r.metrics.totalNanos.Load()).Seconds()
		if seconds == 0 && r.metrics.buckets[0].Load() == 0 {
			continue // the route has no recorded duration yet
		}
		var n uint64
		for i := range r.metrics.buckets {
			bound := "+Inf"
			if i < len(durationBuckets) {
				bound = fmt.Sprint(durationBuckets[i].Seconds())
			}
			n += r.metrics.buckets[i].Load()
			bucket.Sample(n, "route", r.pattern, "le", bound)
		}
		sum.Sample(seconds, "route", r.pattern)
		count.Sample(n, "route", r.pattern)
	}

	inFlight := metrics.Gauge(w, "http_requests_in_flight",
		"Requests in progress by kind: request, stream, or shell for built-in routes such as /health.")
	inFlight.Sample(len(s.requestSlots), "kind", "request")
	inFlight.Sample(len(s.streamSlots), "kind", "stream")
	inFlight.Sample(len(s.builtinSlots), "kind", "shell")
}

// runtimeMetrics are the values from runtime/metrics that /metrics exposes. A name that ends in
// _total is a counter, and any other is a gauge.
var runtimeMetrics = []struct{ source, name, help string }{
	{"/sched/goroutines:goroutines", "go_goroutines",
		"Number of live goroutines."},
	{"/sched/gomaxprocs:threads", "go_sched_gomaxprocs_threads",
		"Current value of GOMAXPROCS."},
	{"/memory/classes/total:bytes", "go_memory_mapped_bytes",
		"Memory mapped by the Go runtime."},
	{"/memory/classes/heap/released:bytes", "go_memory_released_bytes",
		"Mapped memory that has been returned to the operating system."},
	{"/memory/classes/heap/objects:bytes", "go_memory_heap_objects_bytes",
		"Memory used by live objects and by dead objects that have not been freed yet."},
	{"/memory/classes/heap/stacks:bytes", "go_memory_stacks_bytes",
		"Memory reserved for goroutine stacks."},
	{"/gc/heap/live:bytes", "go_gc_heap_live_bytes",
		"Heap memory that the last garbage collection marked as live."},
	{"/gc/heap/goal:bytes", "go_gc_heap_goal_bytes",
		"Target heap size for the end of the next garbage collection."},
	{"/gc/gomemlimit:bytes", "go_gc_memory_limit_bytes",
		"Memory limit of the Go runtime."},
	{"/gc/heap/allocs:bytes", "go_gc_heap_allocs_bytes_total",
		"Bytes allocated on the heap."},
	{"/gc/heap/allocs:objects", "go_gc_heap_allocs_objects_total",
		"Objects allocated on the heap."},
	{"/gc/cycles/total:gc-cycles", "go_gc_cycles_total",
		"Completed garbage collections."},
	{"/cpu/classes/gc/total:cpu-seconds", "go_gc_cpu_seconds_total",
		"Estimated CPU time spent on garbage collection."},
	{"/sync/mutex/wait/total:seconds", "go_sync_mutex_wait_seconds_total",
		"Time that goroutines have spent waiting for mutexes."},
}

func (s *Server) writeProcessMetrics(w io.Writer) {
	info := s.processInfo
	metrics.Gauge(w, "build_info", "Name, version and commit of the service, as labels. Always 1.").
		Sample(1, "service", s.service.Name, "version", info.Version, "commit", info.Commit)
	metrics.Gauge(w, "start_time_seconds", "Start time of the service, in Unix time.").
		Sample(fmt.Sprintf("%.3f", float64(info.Started.UnixMilli())/1000))
	if s.spans != nil {
		spans := metrics.Counter(w, "trace_spans_total", "Trace spans by outcome: exported or dropped.")
		spans.Sample(s.spans.exported.Load(), "outcome", "exported")
		spans.Sample(s.spans.dropped.Load(), "outcome", "dropped")
	}
	if s.shipper != nil {
		lines := metrics.Counter(w, "log_lines_total",
			"Log lines for LOGS_URL by outcome: shipped or dropped.")
		lines.Sample(s.shipper.dropped.Load(), "outcome", "dropped")
		lines.Sample(s.shipper.shipped.Load(), "outcome", "shipped")
	}
	for _, m := range runtimeMetrics {
		declare := metrics.Gauge
		if strings.HasSuffix(m.name, "_total") {
			declare = metrics.Counter
		}
		value := readRuntimeMetric(m.source)
		switch value.Kind() {
		case rtmetrics.KindUint64:
			declare(w, m.name, m.help).Sample(value.Uint64())
		case rtmetrics.KindFloat64:
			declare(w, m.name, m.help).Sample(value.Float64())
		}
	}
}

func readRuntimeMetric(name string) rtmetrics.Value {
	samples := []rtmetrics.Sample{{Name: name}}
	rtmetrics.Read(samples)
	return samples[0].Value
}
