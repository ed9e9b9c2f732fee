package api

import (
	"net/http"

	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
	"dongne/full/pay/node"
)

// webhookRoutes returns the handlers that manage webhooks. They all require ScopeWrite. A caller
// with that scope can manage every webhook, including those that other users registered.
func webhookRoutes(n *node.Node) map[string]serve.Handler {
	routes := map[string]serve.Handler{}
	for pattern, route := range outbox.Routes(n.Webhooks) {
		if isReadPattern(pattern) {
			routes[pattern] = readHandler(ScopeWrite,
				func(w http.ResponseWriter, r *http.Request, caller serve.Identity) error {
					// A read has no idempotency key.
					return route(w, r, caller.User, "")
				})
			continue
		}
		routes[pattern] = writeHandler(ScopeWrite,
			func(w http.ResponseWriter, r *http.Request, caller serve.Identity, key string) error {
				return route(w, r, caller.User, key)
			})
	}
	return routes
}
