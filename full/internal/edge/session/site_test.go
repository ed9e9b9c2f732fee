package session

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dongne/full/internal/serve"
)

func newManager(issuer, domain string) *Manager {
	return &Manager{
		Issuer: func() string { return issuer },
		Domain: domain,
		Host:   func(r *http.Request) string { return r.Host },
	}
}

func TestSiteAtDecidesSecure(t *testing.T) {
	for _, c := range []struct {
		issuer, host      string
		https, wantSecure bool
	}{
		// Each row has the issuer, the requested host, whether the request is known to have used
		// HTTPS, and whether the cookies must be Secure.
		{"http://127.0.0.1:8080/auth", "127.0.0.1:8080", false, false},
		{"http://127.0.0.1:8080/auth", "shop.example.org", true, true},
		{"https://id.example.com/auth", "id.example.com", false, true},
		{"https://id.example.com/auth", "SHOP.example.com:443", false, true},
		{"https://id.example.com:8443/auth", "shop.example.com:8443", false, true},
		// Another port, such as the admin listener's.
		{"https://id.example.com/auth", "id.example.com:9090", false, false},
		{"https://id.example.com/auth", "localhost", false, false},
		{"https://id.example.com/auth", "notexample.com", false, false},
		{"", "id.example.com", false, false},
	} {
		if got := newManager(c.issuer, "example.com").SiteAt(c.host, c.https); got.Secure != c.wantSecure {
			t.Errorf("issuer %q: SiteAt(%q, %v).Secure = %v, want %v",
				c.issuer, c.host, c.https, got.Secure, c.wantSecure)
		}
	}
}

// A login redirects only to hosts that receive its cookies. Each key is the URL of a login page.
func TestCheckNext(t *testing.T) {
	m := newManager("http://127.0.0.1:8080/auth", "example.com")
	for page, c := range map[string]struct{ allowed, rejected []string }{
		"http://localhost:8080/login": {
			allowed: []string{"/", "/chat/?a=b#c", "http://localhost:9000/a?b=c", "http://LOCALHOST/"},
			rejected: []string{"chat", "//evil.example", "/\\evil.example", "/\t/evil.example", "\\/evil.example",
				"/a\r\nSet-Cookie: x", "javascript:alert(1)", "https:evil.example", "https://evil.example/",
				"http://localhost@evil.example/", "http://u@localhost/", "http://localhost.evil.example/",
				"ftp://localhost/", "http://127.0.0.1/", "https://app.example.com/"},
		},
		"http://[::1]:8080/login": {allowed: []string{"http://[::1]:9000/"}},
		"https://login.example.com:8443/login": {
			allowed:  []string{"https://app.example.com/x", "https://example.com/"},
			rejected: []string{"http://app.example.com/x", "https://evilexample.com/", "https://a;b.example.com/"},
		},
	} {
		r := httptest.NewRequest(http.MethodGet, page, nil)
		for _, next := range c.allowed {
			if got := m.CheckNext(r, next); got != next {
				t.Errorf("at %s: CheckNext(%q) = %q, want it unchanged", page, next, got)
			}
		}
		for _, next := range c.rejected {
			if got := m.CheckNext(r, next); got != "" {
				t.Errorf("at %s: CheckNext(%q) = %q, want it rejected", page, next, got)
			}
		}
	}
	r := httptest.NewRequest(http.MethodGet, "https://login.example.com/login?next=https://app.example.com/", nil)
	if got := newManager("https://login.example.com", "").Next(r); got != "" {
		t.Errorf("without a cookie domain: Next = %q, want it rejected", got)
	}
}

func TestReadDomain(t *testing.T) {
	for domain, valid := range map[string]bool{
		"": true, "example.com": true, "a-b.example.co.kr": true, "xn--2e0b17h.kr": true,
		".example.com": false, "example.com.": false, "com": false, "localhost": false, "Example.com": false,
		"https://example.com": false, "example.com:443": false, "127.0.0.1": false, "a..b": false,
		"a.-b": false, "*.example.com": false, "a.b; Path=/x": false,
	} {
		env := serve.NewSettings(func(name string) string {
			return map[string]string{"COOKIE_DOMAIN": domain}[name]
		})
		ReadDomain(env)
		err := env.Err()
		rejected := strings.Contains(fmt.Sprint(err), "COOKIE_DOMAIN")
		if rejected == valid {
			t.Errorf("ReadDomain with COOKIE_DOMAIN=%q: error = %v, want valid = %v", domain, err, valid)
		}
	}
}
