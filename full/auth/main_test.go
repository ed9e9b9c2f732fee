package main

import (
	"maps"
	"testing"

	"dongne/full/auth/api"
	"dongne/full/auth/node"
	"dongne/full/auth/service"
	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// The forward auth routes accept any method, which OpenAPI cannot express. openapi.yaml lists the
// methods that the proxies use instead.
func TestContract(t *testing.T) {
	routes := maps.Clone(service.Describe(openapi, &node.Node{}, node.Config{}, api.Proxies{}).Routes)
	for pattern, methods := range map[string][]string{
		"/authz/ext-authz/{path...}":           {"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"},
		"/authz/auth-request":                  {"GET"},
		"/authz/traefik":                       {"GET"},
		"/authz/caddy":                         {"GET"},
		"/authz/groups/{groups}/{endpoint...}": {"GET"},
		"/authz/pass-token/{endpoint...}":      {"GET"},
	} {
		if routes[pattern] == nil {
			t.Errorf("%s is not served", pattern)
		}
		for _, method := range methods {
			routes[method+" "+pattern] = routes[pattern]
		}
		delete(routes, pattern)
	}
	servetest.Routes(t, openapi, routes)
}
