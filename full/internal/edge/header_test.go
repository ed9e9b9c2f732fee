package edge

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var (
	// clientHeaders are names that Strip must keep.
	clientHeaders = []string{
		"Accept", "Accept-Encoding", "Authorization", "Content-Length", "Content-Type", "Cookie",
		"Date", "Idempotency-Key", "If-Match", "Last-Event-Id", "Origin", "Referer",
		"Sec-Fetch-Site", "Sec-Websocket-Key", "Traceparent", "Tracestate", "User-Agent",
		"X-Requested-With", "X-Csrf-Token", "X-Request-Id", "X-Usage", "Remoteness", "Expect",
	}
	// proxyHeaders are names that Strip must remove.
	proxyHeaders = []string{
		"X-Auth-Request-User", "X-Auth-Request-Email", "X-Auth-Request-Groups", "X-User",
		"X-User-Id", "X-Email", "X-Groups", "X-Forwarded-For", "X-Forwarded-Proto",
		"X-Forwarded-Host", "X-Forwarded-User", "X-Forwarded-Prefix", "X-Forwarded-Client-Cert",
		"X-Forwarded", "Forwarded", "X-Real-Ip", "X-Original-Url", "X-Original-Method",
		"X-Original-Forwarded-For", "X-Envoy-External-Address", "X-Envoy-Original-Path",
		"True-Client-Ip", "Cf-Connecting-Ip", "Cf-Access-Jwt-Assertion", "Fastly-Client-Ip",
		"X-Client-Ip", "Client-Ip", "X-Cluster-Client-Ip", "X-Azure-Clientip",
		"X-Appengine-User-Ip", "Remote-User", "Remote-Groups", "X-Remote-User", "X-Remote-Group",
		"X-Webauth-User", "X-Goog-Authenticated-User-Email", "X-Amzn-Oidc-Identity",
		"X-Ms-Client-Principal-Name", "X-Ssl-Client-Verify", "Ssl-Client-Cert",
		"Tailscale-User-Login", "X-Http-Method-Override", "X-Http-Method", "X-Method-Override",
		"X-Rewrite-Url", "X-Host", "X-Scheme", "Front-End-Https", "X-Accel-Redirect",
		"X-Sendfile-Type", "Proxy", "X-Middleware-Subrequest", "X-Auth-Request-Preferred-Username",
		"X_user", "X_forwarded_for", "Content_length", "_", "Http2-Settings", refusedField,
	}
)

func TestStrip(t *testing.T) {
	h, want := http.Header{}, http.Header{}
	for _, name := range clientHeaders {
		h.Add(name, "1")
		want.Add(name, "1")
	}
	for _, name := range proxyHeaders {
		if http.CanonicalHeaderKey(name) != name {
			t.Fatalf("%q is not a canonical header name", name)
		}
		h[name] = []string{"1", "2"}
	}
	if n := Strip(h); n != len(proxyHeaders) {
		t.Errorf("Strip = %d, want %d", n, len(proxyHeaders))
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(h))); diff != "" {
		t.Errorf("names after Strip mismatch (-want +got):\n%s", diff)
	}
	if n := Strip(h); n != 0 {
		t.Errorf("second Strip = %d, want 0", n)
	}
}

func TestStripAllowsOnlyWebSocketUpgrade(t *testing.T) {
	for _, c := range []struct {
		values      []string
		wantRemoved int
	}{
		{[]string{"websocket"}, 0},
		{[]string{"WebSocket"}, 0},
		{[]string{"h2c"}, 1},
		{[]string{"websocket, h2c"}, 1},
		{[]string{"websocket", "h2c"}, 1},
		{[]string{""}, 1},
	} {
		if got := Strip(http.Header{"Upgrade": c.values}); got != c.wantRemoved {
			t.Errorf("Strip(Upgrade: %q) = %d, want %d", c.values, got, c.wantRemoved)
		}
	}
}

// A proxy header must be removed in any mix of upper and lower case, and also if other punctuation
// replaces its hyphens.
func TestStripRemovesEverySpelling(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := []byte(rapid.SampledFrom(proxyHeaders).Draw(t, "name"))
		for i := range name {
			switch rapid.IntRange(0, 3).Draw(t, "change") {
			case 0:
				name[i] = strings.ToUpper(string(name[i]))[0]
			case 1:
				name[i] = strings.ToLower(string(name[i]))[0]
			case 2:
				if name[i] == '-' {
					name[i] = rapid.SampledFrom([]byte("_.!#$%&'*+^`|~")).Draw(t, "mark")
				}
			}
		}
		h := http.Header{}
		h.Add(string(name), "1")
		Strip(h)
		if len(h) != 0 {
			t.Fatalf("Strip did not remove %q: %v", name, h)
		}
	})
}
