package gateway

import (
	"io"
	"time"

	"dongne/full/internal/gateway/shadow"
	"dongne/full/internal/metrics"
)

// writeMetrics writes the metrics of the routes and of the control node.
func (g *Gateway) writeMetrics(w io.Writer) {
	limited := map[string]uint64{}
	retried := map[string]uint64{}
	rejected := map[string]uint64{}
	mismatches := map[string]uint64{}
	openCircuits := 0
	now := time.Now()
	for _, proxy := range g.router.proxies {
		limited[proxy.Name] = proxy.stats.limited.Load()
		retried[proxy.Name] = proxy.stats.retried.Load()
		rejected[proxy.Name] = proxy.stats.circuitOpen.Load()
		for _, o := range []shadow.Outcome{shadow.Status, shadow.Header, shadow.Body} {
			mismatches[proxy.Name] += proxy.shadow.Count(o)
		}
		proxy.mu.Lock()
		for _, e := range proxy.endpoints {
			if e.health(now) != healthy {
				openCircuits++
			}
		}
		proxy.mu.Unlock()
	}
	metrics.Counter(w, "gateway_rate_limited_total", "Requests rejected by a rate limit.").
		SampleBy("route", limited)
	metrics.Counter(w, "gateway_retries_total", "Retries sent to upstreams.").
		SampleBy("route", retried)
	metrics.Counter(w, "gateway_circuit_refused_total",
		"Requests rejected because all upstreams were unreachable.").
		SampleBy("route", rejected)
	metrics.Counter(w, "gateway_shadow_mismatches_total",
		"Shadow responses that differed from the response sent to the client.").
		SampleBy("route", mismatches)
	metrics.Gauge(w, "gateway_circuits_open", "Upstreams that are unreachable or fail repeatedly.").
		Sample(openCircuits)
	metrics.Counter(w, "gateway_retries_refused_total",
		"Retries skipped because the retry budget was used up.").
		Sample(g.router.retryBudget.Rejected())
	g.control.Metrics(w)
}
