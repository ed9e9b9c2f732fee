//go:build unix

package test

import (
	"strings"
	"testing"
)

// These tests check the table of services and the flags in the gateway's main.go.

func TestGatewayNamesTheUser(t *testing.T) {
	t.Parallel()
	// The services must not inherit USER_HEADER.
	p := newGateway(t, "USER_HEADER=X-Forged", "ADMIN_PASSWORD="+authPassword)
	p.Start(t)
	c := p.Client(t).With("X-User", "admin", "X-Forged", "admin", "X-Auth-Request-User", "admin")
	c.Get("/").Want(302).WantHeader("Location", "openapi.yaml")
	for _, path := range []string{"/openapi.yaml", "/chat/openapi.yaml"} {
		c.Get(path).WantText("openapi: 3")
	}
	for _, path := range []string{
		"/chat/rooms", "/geo/lookup", "/auth/login", "/chat/openapi.yaml/%2e%2e/rooms",
	} {
		c.Get(path).WantProblem(401, "unauthenticated").
			WantHeader("WWW-Authenticate", `Bearer realm="auth"`)
	}
	c.Get("/chat/openapi.yaml/../rooms").WantHeader("Location", "/chat/rooms")
	c.Post("/chat/openapi.yaml", nil).WantProblem(401, "unauthenticated")
	reset := map[string]string{"login": "anna", "code": "a", "new_password": authPassword}
	c.Post("/auth/password/reset", reset).WantProblem(401, "reset-code-wrong")
	authForm(c).Post("/auth/oauth2/token", authTokens{}.grant()).Want(400).WantText("invalid_grant")

	anna := c.Bearer(gatewayToken(c, "anna"))
	for _, id := range []string{"a%2Fb", "a%5cb", "a%252Fb", "%2e%2e;"} {
		anna.Get("/search/documents/"+id).WantProblem(400, "path-invalid")
	}
	anna.Get("/logs/search").WantProblem(403, "scope-missing")
	anna.Post("/chat/gossip", "{}").WantProblem(401, "signature-invalid")
	anna.Post("/demo/samples", nil).WantProblem(404, "not-found")
	anna.Post("/shop/wallet", nil).WantProblem(404, "not-found")
	anna.Get("/search/search?q=50%").WantProblem(400, "query-invalid")
	anna.Post("/chat/rooms", `{"kind":"group"}`, "Connection", "X-User", "Host", "shop.example").
		Want(201).WantText(`"owner":"anna"`)
	anna.Get("/chat/rooms", "Cookie", strings.Repeat("a", 32<<10)).Want(200)
	anna.Get("/chat/rooms", "Cookie", strings.Repeat("a", 80<<10)).Want(431)

	annas := anna.Stream("/chat/stream")
	admins := c.Bearer(gatewayToken(c, "admin")).Stream("/chat/stream")
	anna.Post("/auth/logout", nil).Want(204)
	anna.Get("/chat/rooms").WantProblem(401, "token-invalid")
	annas.AwaitEnd() // Auth gives the same 401 after a ban and an expiry.
	p.End(t)
	admins.AwaitEnd()
}

func TestOnlyTheShopIsGuarded(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]bool{"-shop": true, "-demo": false} {
		p := newGateway(t)
		p.Args = []string{flag}
		p.Start(t)
		c := p.Client(t)
		c.Bearer(gatewayToken(c, "anna")).Post("/shop/wallet", nil).Want(204)
		p.End(t)
		if got := strings.Contains(p.Stdout(), `"msg":"write"`); got != want {
			t.Errorf("with %s, the write is logged: %t, want %t", flag, got, want)
		}
	}
}
