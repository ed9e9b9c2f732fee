package gateway

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"dongne/full/internal/gateway/control"
)

// keyedSpec declares Idempotency-Key in each way that OpenAPI allows. It also mentions the name in
// places that do not declare the header.
const keyedSpec = `openapi: 3.1.0
info:
  title: shop
paths:
  /block:
    post:
      parameters:
        - in: header
          name: Idempotency-Key
    patch:
      summary: Another method of the same path
  /flow/{id}:
    post:
      parameters:
        - { in: header, name: "idempotency-key", schema: { type: string } }
  /flow/plain:
    post:
      summary: A fixed path that the template above also matches
  /{index}/{action}:
    post:
      summary: A less specific template
  /documents:bulk:
    post:
      parameters:
        - $ref: "#/components/parameters/Key"
  /shared:
    parameters:
      - $ref: "#/components/parameters/Key"
    patch:
      summary: Inherits the parameters of its path
  /mentioned:
    post:
      description: |
        name: Idempotency-Key
      parameters:
        - $ref: "#/components/parameters/KeyHint"
components:
  parameters:
    Key:
      name: Idempotency-Key
      in: header
    KeyHint:
      name: Idempotency-Key-Hint
      in: header
`

// The service stores each request and then drops the connection, so every retry is a duplicate
// unless the service implements the key.
func TestKeyedRetryNeedsDeclaration(t *testing.T) {
	simulate(t, func(t *testWorld) {
		s := newScriptedService(t)
		g := startGateway(t, gatewaySetup{
			targets: targets{"shop": s.url},
			specs:   stringMap{"shop": keyedSpec},
			routes:  fmt.Sprintf(`{"routes":{"app":{"upstream":%q}}}`, s.url),
		})
		// A request arrives twice if the gateway retries it, and otherwise once.
		for _, c := range []struct {
			method, path string
			wantArrivals int
		}{
			{"POST", "/shop/block", 2},
			{"POST", "/shop/flow/17?x=1", 2},
			{"POST", "/shop/documents:bulk", 2},
			{"PATCH", "/shop/shared", 2},
			{"PATCH", "/shop/block", 1},
			{"POST", "/shop/flow/plain", 1},
			{"POST", "/shop/flow/17/more", 1},
			{"POST", "/shop/mentioned", 1},
			{"POST", "/shop/unknown", 1},
			{"POST", "/app/block", 1},
		} {
			s.script(0) // drop the connection once
			g.Do(c.method, c.path, "{}", "Idempotency-Key", "k")
			if got := len(s.receivedBodies()); got != c.wantArrivals {
				t.Errorf("%s %s arrived %d times, want %d", c.method, c.path, got, c.wantArrivals)
			}
			s.script()
			g.Get(c.path) // a success, so that the circuit stays closed
		}
	})
}

// The candidate and the primary each drop the connection after they have read the request. A PUT is
// then retried at the fallback. A POST is not, because the fallback could not recognize the
// Idempotency-Key.
func TestKeyedRetryAvoidsFallback(t *testing.T) {
	for _, c := range []struct {
		method   string
		arrivals int // at the fallback
	}{
		{method: "POST", arrivals: 0},
		{method: "PUT", arrivals: 1},
	} {
		simulate(t, func(t *testWorld) {
			shop, fallback := newScriptedService(t), newScriptedService(t)
			g := startGateway(t, gatewaySetup{
				targets: targets{"shop": shop.url},
				specs:   stringMap{"shop": keyedSpec},
				routes: fmt.Sprintf(`{"routes":{"shop":{"fallback":%q,"retries":{"attempts":3}}}}`,
					fallback.url),
			})
			candidate := newScriptedService(t)
			candidate.script(0)
			shop.script(0)
			r := httptest.NewRequest(c.method, "/shop/block", nil)
			r.Header.Set("Idempotency-Key", "k")
			proxy := g.router.Proxy("shop")
			decision := control.Decision{Mode: control.On, Side: control.SideCandidate, Upstream: candidate.url}
			proxy.forward(&proxyRequest{proxy: proxy, w: httptest.NewRecorder(), r: r, decision: decision})
			atCandidate := len(candidate.receivedBodies())
			atPrimary := len(shop.receivedBodies())
			atFallback := len(fallback.receivedBodies())
			if atCandidate != 1 || atPrimary != 1 || atFallback != c.arrivals {
				t.Errorf("%s reached the candidate %d, the primary %d and the fallback %d times, want 1, 1 and %d",
					c.method, atCandidate, atPrimary, atFallback, c.arrivals)
			}
		})
	}
}
