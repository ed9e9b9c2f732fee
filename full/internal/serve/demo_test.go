package serve

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"dongne/full/internal/token"
)

func TestDemoRejectsProxiedRequests(t *testing.T) {
	const forwardedFor, site = "X-Forwarded-For", "Sec-Fetch-Site"
	for _, tt := range []struct {
		trusted string
		header  []string
		want    int
	}{
		{"", nil, 200},
		{"", []string{forwardedFor, "127.0.0.1"}, 403},
		{"", []string{"X-Forwarded-Host", "localhost"}, 403},
		{"", []string{"X-Forwarded-Proto", "https"}, 403},
		{"", []string{"Forwarded", "for=192.0.2.1"}, 403},
		{"", []string{"Via", "1.1 Caddy"}, 403},
		{"", []string{site, "same-origin", "Referer", "https://dongne.example/"}, 403},
		{"", []string{site, "same-origin", "Referer", "http://shop.localhost:8080/"}, 200},
		{"", []string{site, "cross-site", "Referer", "https://manual.example/"}, 200},
		// The gateway forwards requests like this one to its services.
		{"127.0.0.1", []string{forwardedFor, "::1", "X-Forwarded-Host", "localhost:8080"}, 200},
		{"127.0.0.1", []string{forwardedFor, "192.0.2.1"}, 403},
		{"127.0.0.1", []string{forwardedFor, "127.0.0.1, 192.0.2.1"}, 403},
		{"127.0.0.1", []string{forwardedFor, "::1", "X-Forwarded-Host", "dongne.example"}, 403},
		{"127.0.0.1", []string{"X-Real-IP", "192.0.2.1"}, 403},
	} {
		// The check does not depend on how the demo identifies its callers.
		for _, verifier := range []Verifier{nil, newFakeVerifier(nil)} {
			service := Service{Verifier: verifier, Routes: routes{"GET /a": okHandler}}
			c := serveHandler(t, service, "DEMO", "true", "TRUSTED_PROXIES", tt.trusted)
			if got := c.Get("/a", tt.header...).Status; got != tt.want {
				t.Errorf("%+v: the status is %d", tt, got)
			}
		}
	}
}

func TestDemoRejectsHTTP10(t *testing.T) {
	r := httptest.NewRequest("GET", "http://127.0.0.1/health", nil)
	r.ProtoMinor = 0
	w := httptest.NewRecorder()
	newFixture(t, Service{}).server.ServeHTTP(w, r)
	if w.Code != http.StatusForbidden {
		t.Errorf("the status is %d, want 403", w.Code)
	}
}

func TestDemoOnly(t *testing.T) {
	service := Service{Verifier: newFakeVerifier(nil), Routes: routes{"POST /a": DemoOnly(okHandler)}}
	serveHandler(t, service).Post("/a", nil).WantProblem(403, "demo-off")
	serveHandler(t, service, "DEMO", "true").Post("/a", nil).Want(200)
}

func TestMetricsNeedAdminOrKey(t *testing.T) {
	const key = "0123456789abcdef"
	service := Service{Verifier: newFakeVerifier(map[string]*token.Claims{
		"minji": newClaims("minji", "pay:read"), "root": newClaims("root", AdminScope),
	})}
	for _, setting := range []string{"", key} {
		c := serveHandler(t, service, "METRICS_KEY", setting)
		c.Get("/metrics").WantProblem(401, "unauthenticated")
		c.Bearer(key[1:]).Get("/metrics").WantProblem(401, "token-invalid")
		c.Bearer("minji").Get("/metrics").WantProblem(403, "scope-missing")
		c.Bearer("root").Get("/metrics").Want(200)
	}
	withKey := serveHandler(t, service, "METRICS_KEY", key).Bearer(key)
	withKey.Get("/metrics").Want(200)
	withKey.Get(ProcessPath).Want(401)
}
