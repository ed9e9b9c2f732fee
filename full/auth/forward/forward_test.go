package forward

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
)

var dialects = []Dialect{ExtAuthz, AuthRequest, Traefik, Caddy}

var sampleRequest = Request{Method: "PUT", Scheme: "https", Host: "shop.example:8443",
	Target: "/rooms/%EB%8F%99?after=%2F", Path: "/rooms/동"}

// encode returns the subrequest that a proxy sends for req.
func encode(d Dialect, req Request) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/authz/"+string(d), nil)
	switch d {
	case ExtAuthz:
		r.Method, r.Host = req.Method, req.Host
		r.RequestURI += req.Target
	case AuthRequest:
		r.Header.Set("X-Original-Method", req.Method)
		r.Header.Set("X-Original-URL", req.Scheme+"://"+req.Host+req.Target)
	default:
		r.Header.Set("X-Forwarded-Method", req.Method)
		r.Header.Set("X-Forwarded-Proto", req.Scheme)
		r.Header.Set("X-Forwarded-Host", req.Host)
		r.Header.Set("X-Forwarded-Uri", req.Target)
	}
	return r
}

// parse returns the parsed request and the HTTP status that auth would respond with. The status is
// 200 if parsing succeeds.
func parse(r *http.Request) (Request, int) {
	endpoint, ok := FindEndpoint(r)
	if !ok {
		return Request{}, http.StatusNotFound
	}
	req, err := endpoint.Parse(r)
	if problem, ok := errors.AsType[*serve.Error](err); ok {
		return req, problem.Status()
	}
	return req, http.StatusOK
}

func wantStatus(t *testing.T, r *http.Request, want int) Request {
	t.Helper()
	req, status := parse(r)
	if status != want {
		t.Errorf("%s %.100q at %.100q with %.100q: status %d, want %d",
			r.Method, r.RequestURI, r.Host, r.Header, status, want)
	}
	return req
}

// A dialect reads its own headers, and ignores the headers of the other dialects.
func TestParse(t *testing.T) {
	forged := Request{Method: "DELETE", Scheme: "http", Host: "evil.example", Target: "/admin"}
	for _, d := range dialects {
		r := encode(d, sampleRequest)
		own := r.Header
		r.Header = http.Header{"Forwarded": {"host=evil.example"}, "X-Envoy-Original-Path": {"/admin"}}
		for _, other := range dialects {
			maps.Copy(r.Header, encode(other, forged).Header)
		}
		maps.Copy(r.Header, own)
		want := sampleRequest
		if d == ExtAuthz {
			want.Scheme = ""
		}
		if diff := cmp.Diff(want, wantStatus(t, r, 200)); diff != "" {
			t.Errorf("%s: mismatch (-want +got):\n%s", d, diff)
		}
		// Each of the dialect's own headers must not be missing, empty or repeated.
		for name, values := range own {
			for _, invalid := range [][]string{nil, {""}, {values[0], values[0]}} {
				r := encode(d, sampleRequest)
				r.Header[name] = invalid
				wantStatus(t, r, 400)
			}
		}
	}
}

func TestEndpointAndGroupParsing(t *testing.T) {
	// In every case, the client's own request is for /?groups=client. If a Caddy subrequest has
	// that same query, Caddy has copied it from the client's request. Envoy's query is always the
	// client's. Any other query was configured by the operator, and is rejected if it names groups.
	for _, c := range []struct {
		uri    string
		status int
		groups string // the required groups, separated by spaces
	}{
		{"/authz/ext-authz", 200, ""},
		{"/authz/ext-authz?groups=a", 200, ""},
		{"/authz/ext-authz/groups/a/traefik", 200, ""},
		{"/authz/caddy?groups=client", 200, ""}, // the client's query
		{"/authz/groups/a/caddy?groups=client", 200, "a"},
		{"/authz/caddy?groups=a", 400, ""},
		{"/authz/traefik?groups=client", 400, ""},
		{"/authz/groups/a,pay%3Awrite/traefik", 200, "a pay:write"},
		{"/authz/groups/caddy/ext-authz/x", 200, "caddy"},
		{"/authz/traefik?groups=a", 400, ""},
		{"/authz/traefik?allowed_groups=a", 400, ""},
		{"/authz/groups//traefik", 400, ""},
		{"/authz/groups/a,/traefik", 400, ""},
		{"/authz/groups/a/ext-authz/../../../traefik", 400, ""},
		{"/authz/ext-authzz", 404, ""},
		{"/authz/caddy/", 404, ""},
		{"/authz/Caddy", 404, ""},
		{"/authz/groups/a", 404, ""},
		{"http://auth.test/authz/ext-authz/a", 404, ""},
	} {
		r := httptest.NewRequest(http.MethodGet, c.uri, nil)
		r.Header = encode(Traefik, sampleRequest).Header
		r.Header.Set("X-Forwarded-Uri", "/?groups=client")
		if req := wantStatus(t, r, c.status); !slices.Equal(req.Groups, strings.Fields(c.groups)) {
			t.Errorf("%s requires the groups %q, want %q", c.uri, req.Groups, c.groups)
		}
	}
}

func TestMethodHostAndTargetValidation(t *testing.T) {
	var req Request
	for _, c := range []struct {
		field    *string              // the field of req that the case varies
		result   func(Request) string // reads the parsed value
		accepted map[string]string    // maps an input to its parsed value
		rejected []string
	}{
		{
			field:    &req.Method,
			result:   func(req Request) string { return req.Method },
			accepted: map[string]string{"VERSION-CONTROL": "VERSION-CONTROL"},
			rejected: []string{"get", "GET /", "GET\n", strings.Repeat("A", 33)},
		},
		{
			field:  &req.Host,
			result: func(req Request) string { return req.Host },
			accepted: map[string]string{
				"SHOP.Example": "shop.example", "[2001:db8::1]:80": "[2001:db8::1]:80", "[::1]": "[::1]",
			},
			rejected: []string{
				"[fe80::1%eth0]", "[::1", "::1", "[192.0.2.1]", "", ":80", "shop.example:", "shop.example:8a",
				"shop.example:000080", "ann@shop.example", "a.example,b.example", "동네.example",
				strings.Repeat("a", 256),
			},
		},
		{
			field:  &req.Target,
			result: func(req Request) string { return req.Path },
			accepted: map[string]string{
				"/":                 "/",
				"/?":                "/",
				"/a?b=c?d":          "/a",
				"/a%20b/%ED%95%9C":  "/a b/한",
				"/100%25":           "/100%",
				"/a/?x=../..%2f%00": "/a/",
				"/@scope%2Fname":    "/@scope/name",
				"//a":               "/a",
				"/a%5Cb":            "/a/b",
			},
			rejected: []string{
				`/a\b`, "/a/../b", "/a/%2e%2E/b", "/a%2f..%2fb", "/a/%252e%252e", "/./a", "/a/..;x=1/b",
				"/a%00", "/a%0d%0ab", "/a%7f", "/a#b", "/a?b#c", "/a b", "/a?b c", "/a\x01", "/a?\x7f",
			},
		},
	} {
		req = sampleRequest
		for _, d := range dialects {
			for value, want := range c.accepted {
				*c.field = value
				if got := c.result(wantStatus(t, encode(d, req), 200)); got != want {
					t.Errorf("%s reads %q as %q, want %q", d, value, got, want)
				}
			}
			for _, value := range c.rejected {
				*c.field = value
				wantStatus(t, encode(d, req), 400)
			}
		}
	}
}

func TestSchemeAndTarget(t *testing.T) {
	for _, c := range []struct {
		dialect        Dialect
		scheme, target string
		status         int
		want           string // the parsed scheme, followed by the parsed target
	}{
		{Traefik, "ws", "/", 200, "http/"},
		{Traefik, "wss", "/", 200, "https/"},
		{Traefik, "HTTP", "/", 400, ""},
		{AuthRequest, "ftp", "/", 400, ""},
		{AuthRequest, "http", "?/admin", 400, ""}, // the client's Host header ended with "?"
		{ExtAuthz, "", "?a=b", 200, "/?a=b"},
		{Traefik, "http", "?a=b", 400, ""},
		{Caddy, "http", "http://x/a", 400, ""},
		{Caddy, "http", "/" + strings.Repeat("a", maxTargetBytes), 414, ""},
	} {
		req := sampleRequest
		req.Scheme, req.Target = c.scheme, c.target
		if got := wantStatus(t, encode(c.dialect, req), c.status); got.Scheme+got.Target != c.want {
			t.Errorf("%s: got %+v, want %q", c.dialect, got, c.want)
		}
	}
}

// An identity header is rejected in every spelling, unless the proxy overwrites it.
func TestIdentityHeaders(t *testing.T) {
	for status, names := range map[int][]string{
		200: {"X-Auth-Request-User", "X-Auth-Request-Preferred-Username", "X-Auth-Request-Email",
			"X-Auth-Request-Groups", "X_auth", "X-User-Agent", "X-Auth-Token", "X-Forwarded-Port", "X-Request-Id",
			"Cf-Connecting-Ip", "Authorization"},
		400: {"X_auth_request_user", "X-Auth_request-User", "X.auth.request.email", "x_AUTH-Request_Groups",
			"X-Auth-Request-Access-Token", "X-Forwarded-User", "X-User", "Remote-User", "Remote_user"},
	} {
		for _, d := range dialects {
			for _, name := range names {
				r := encode(d, sampleRequest)
				r.Header[name] = []string{"root"}
				wantStatus(t, r, status)
			}
			r := encode(d, sampleRequest)
			r.Header["Authorization"] = []string{"Basic YTpi", "Bearer a"}
			wantStatus(t, r, 400)
		}
	}
}

// FuzzParse checks that an accepted request is safe to use in a URL, and that its path has no ".."
// segment.
func FuzzParse(f *testing.F) {
	f.Add("GET", "https", "a.example", "/a/b?c")
	f.Add("PUT", "wss", "[::1]:80", "/%ED%95%9C?%00")
	f.Add("X", "http", "a/..", "//%2e/?#")
	f.Fuzz(func(t *testing.T, method, scheme, host, target string) {
		for _, d := range dialects {
			req, status := parse(encode(d, Request{Method: method, Scheme: scheme, Host: host, Target: target}))
			safeHost := req.Host != "" && !strings.ContainsAny(req.Host, "/?#@\\ ,")
			safeTarget := strings.HasPrefix(req.Target, "/") && !strings.ContainsAny(req.Target, "# \x00\r\n")
			safePath := !strings.Contains(req.Path+"/", "/../")
			if status == http.StatusOK && !(safeHost && safeTarget && safePath) {
				t.Errorf("%s accepted the unsafe request %+v", d, req)
			}
		}
	})
}
