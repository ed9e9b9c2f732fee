package gateway

import "testing"

func TestMetricsAreNotPublic(t *testing.T) {
	simulate(t, func(t *testWorld) {
		const key = "a key for the metrics"
		g := startGateway(t, gatewaySetup{
			env: stringMap{"METRICS_KEY": key},
			targets: targets{
				"chat": realService(t, "chat", t.auth, "METRICS_KEY", key),
				"pay":  realService(t, "pay", t.auth),
				"geo":  nil,
			},
		})
		for _, path := range []string{"/metrics", "/chat/metrics"} {
			g.Get(path).WantProblem(401, "unauthenticated")
			g.asUser("minji").Get(path).WantProblem(403, "scope-missing")
			g.asUser("root", AdminScope).Get(path).Want(200).WantText("http_requests_total")
			g.Get(g.adminURL + path).Want(200).WantText("http_requests_total")
		}
		// The gateway's metrics count the requests on its main port, and not those at ADMIN_ADDR.
		g.Get(g.adminURL + "/metrics").WantText(`http_requests_total{route="/chat/",status="403"} 1`)
		g.Get(g.adminURL+"/pay/metrics").WantProblem(502, "service-down").WantText("METRICS_KEY")
		g.Get(g.adminURL+"/geo/metrics").WantProblem(502, "service-down")
	})
}
