package serve_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
)

// TestLimitedKey: a limited key works where one of its scopes is required or allowed. A handler
// that only calls User rejects it without any change.
func TestLimitedKey(t *testing.T) {
	asUser := func(_ http.ResponseWriter, r *http.Request) error {
		_, err := serve.User(r)
		return err
	}
	auth := servetest.NewAuth(t)
	env := map[string]string{"AUTH_URL": auth.URL}
	getenv := serve.Env(serve.Common("notes", 0), func(name string) string { return env[name] })
	handler, err := serve.New(t.Context(), getenv, io.Discard, serve.Service{Name: "notes", Routes: map[string]serve.Handler{
		"GET /ordinary": asUser,
		"GET /scoped":   serve.Scoped("notes:read", asUser),
		"GET /allowed": func(w http.ResponseWriter, r *http.Request) error {
			serve.AllowScopes(r, "notes:read")
			return asUser(w, r)
		},
		"GET /fallback": func(w http.ResponseWriter, r *http.Request) error {
			if _, err := serve.Scope(r, "notes:read"); err == nil {
				return nil
			}
			return asUser(w, r)
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(handler)
	defer server.Close()
	servetest.AwaitReady(t, server.URL)
	for _, test := range []struct {
		name, token string
		statuses    [4]int
	}{
		{"login", auth.Token("ann"), [4]int{200, 403, 200, 200}},
		{"key for notes", auth.LimitedKey("ann", "notes:read"), [4]int{403, 200, 200, 200}},
		{"key for logs", auth.LimitedKey("ann", "logs:read"), [4]int{403, 403, 403, 403}},
		{"key without scope", auth.LimitedKey("ann"), [4]int{403, 403, 403, 403}},
	} {
		for i, path := range []string{"/ordinary", "/scoped", "/allowed", "/fallback"} {
			r, w := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer "+test.token)
			handler.ServeHTTP(w, r)
			if w.Code != test.statuses[i] {
				t.Errorf("%s: GET %s: %d %s, want %d", test.name, path, w.Code, w.Body, test.statuses[i])
			}
		}
	}
}
