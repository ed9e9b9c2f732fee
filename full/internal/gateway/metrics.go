package gateway

import (
	"io"
	"net/http"
	"net/url"
	"time"

	"dongne/full/internal/gateway/shadow"
	"dongne/full/internal/metrics"
	"dongne/full/internal/serve"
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

// maxMetricsBytes limits a service's response to /metrics.
const maxMetricsBytes = 16 << 20

// metricsRoutes returns the routes with which ADMIN_ADDR serves each service's metrics.
func (g *Gateway) metricsRoutes() map[string]serve.Handler {
	routes := map[string]serve.Handler{}
	for _, b := range g.backends {
		routes["GET /"+b.Name+"/metrics"] = func(w http.ResponseWriter, r *http.Request) error {
			return g.relayMetrics(w, r, b)
		}
	}
	return routes
}

func (g *Gateway) relayMetrics(w http.ResponseWriter, r *http.Request, b *Backend) error {
	header := http.Header{"Authorization": {"Bearer " + g.config.metricsKey}}
	target := &url.URL{Scheme: "http", Host: b.Name, Path: "/metrics"}
	response, body, err := fetch(r.Context(), b, target, header, maxMetricsBytes)
	if err != nil {
		return serviceDown(http.StatusBadGateway, "%s is not responding", b.Name).Because(err)
	}
	if response.StatusCode != http.StatusOK {
		return serviceDown(http.StatusBadGateway,
			"%s responded with %s; if it runs elsewhere, give it and the gateway the same METRICS_KEY",
			b.Name, response.Status)
	}
	w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
	_, err = w.Write(body)
	return err
}
