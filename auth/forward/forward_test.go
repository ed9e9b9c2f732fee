package forward

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"dongne/internal/edge"
	_ "dongne/internal/testsize" // fixes the seed of rapid
)

// asking is a question before it is put into a dialect.
type asking struct {
	method, scheme, host, target, address string
}

var plain = asking{"PUT", "https", "shop.example:8443", "/rooms/%EB%8F%99?after=%2F", "192.0.2.7"}

// request puts a into a dialect.
func request(d Dialect, a asking) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "http://auth.test"+d.Path(), nil)
	set := func(pairs ...string) {
		for i := 0; i < len(pairs); i += 2 {
			r.Header.Set(pairs[i], pairs[i+1])
		}
	}
	switch d {
	case ExtAuthz:
		r.Method, r.Host, r.RequestURI = a.method, a.host, d.Path()+a.target
		set("X-Envoy-External-Address", a.address)
	case AuthRequest:
		set("X-Original-Method", a.method, "X-Original-URL", a.scheme+"://"+a.host+a.target, "X-Real-IP", a.address)
	default:
		set("X-Forwarded-Method", a.method, "X-Forwarded-Proto", a.scheme, "X-Forwarded-Host", a.host, "X-Forwarded-Uri", a.target,
			"X-Forwarded-For", a.address)
	}
	return r
}

// want is what Ask makes of plain.
func want(d Dialect) Question {
	q := Question{Method: "PUT", Scheme: "https", Host: "shop.example:8443",
		Target: "/rooms/%EB%8F%99?after=%2F", Path: "/rooms/동",
		Address: netip.MustParseAddr("192.0.2.7"), Cookies: []*http.Cookie{}}
	if d == ExtAuthz {
		q.Scheme = ""
	}
	return q
}

var comparers = cmp.Options{cmp.Comparer(func(a, b netip.Addr) bool { return a == b }), cmpopts.EquateEmpty()}

// asked asks, and fails the test on an error.
func asked(t *testing.T, d Dialect, r *http.Request) Question {
	t.Helper()
	q, err := Ask(d, r)
	if err != nil {
		t.Fatalf("Ask(%v): %v", d, err)
	}
	return q
}

// wantDenial checks that Ask returns a Denial with a status, and an empty question.
func wantDenial(t *testing.T, d Dialect, r *http.Request, status int) {
	t.Helper()
	q, err := Ask(d, r)
	denial, _ := errors.AsType[*Denial](err)
	if denial == nil || denial.Status != status || !cmp.Equal(Question{}, q, comparers) {
		t.Errorf("Ask(%v, %s %.100q at %q, %.100q) = %+v, %v; want a denial with %d",
			d, r.Method, r.RequestURI, r.Host, r.Header, q, err, status)
	}
}

func TestAsk(t *testing.T) {
	for _, d := range Dialects {
		r := request(d, plain)
		r.Header.Set("Authorization", "bearer  abc-._~+/123==")
		r.Header["Cookie"] = []string{"a=1; b=2", "a=3"}
		q := want(d)
		q.Bearer = "abc-._~+/123=="
		for _, pair := range []string{"a=1", "b=2", "a=3"} {
			name, value, _ := strings.Cut(pair, "=")
			q.Cookies = append(q.Cookies, &http.Cookie{Name: name, Value: value})
		}
		if diff := cmp.Diff(q, asked(t, d, r), comparers); diff != "" {
			t.Errorf("Ask(%v) mismatch (-want +got):\n%s", d, diff)
		}
	}
}

func TestOf(t *testing.T) {
	for path, want := range map[string]string{
		"/authz/ext-authz": "ext-authz", "/authz/ext-authz/": "ext-authz", "/authz/ext-authz/a/b": "ext-authz",
		"/authz/auth-request": "auth-request", "/authz/traefik": "traefik", "/authz/caddy": "caddy",
		"/authz/ext-authzz": "", "/authz/caddy/": "", "/authz/caddy/x": "", "/authz": "", "": "", "/authz/Caddy": "",
	} {
		got := ""
		if d, ok := Of(path); ok {
			got = d.String()
		}
		if got != want {
			t.Errorf("Of(%q) = %q, want %q", path, got, want)
		}
	}
}

func TestTargets(t *testing.T) {
	for _, d := range Dialects {
		a := plain
		for target, want := range map[string]string{
			"/":                 "/",
			"/?":                "/",
			"/a?b=c?d":          "/a",
			"/a%20b/%ED%95%9C":  "/a b/한",
			"/100%25":           "/100%",
			"/a/?x=../..%2f%00": "/a/",
		} {
			a.target = target
			if q := asked(t, d, request(d, a)); q.Path != want || q.Target != target {
				t.Errorf("Ask(%v, %q) = %+v; want the path %q", d, target, q, want)
			}
		}
		for _, a.target = range []string{
			"/a%2fb", "/a%2Fb", "/a%5cb", `/a\b`, "/a/../b", "/a/%2e%2E/b", "/./a",
			"/a/..", "/a/..;x=1/b", "//a", "/a//b", "/a%00", "/a%0d%0ab", "/a%7f",
			"/a%252e", "/a%252fb", "/a%c0%af", "/a%", "/a%g0", "/a#b", "/a?b#c",
			"/a b", "/a?b c", "/a\x01", "/a?\x7f",
		} {
			wantDenial(t, d, request(d, a), http.StatusBadRequest)
		}
	}
}

// Where a dialect has more ways to write a target than a path.
func TestOddTargets(t *testing.T) {
	for _, c := range []struct {
		d            Dialect
		target, want string
	}{
		{ExtAuthz, "", "/"}, {ExtAuthz, "?a=b", "/"}, {ExtAuthz, "z/a", ""}, {ExtAuthz, "*", ""},
		{AuthRequest, "", "/"}, {AuthRequest, "?a=b", "/"}, {AuthRequest, "*", ""},
		{Traefik, "", ""}, {Traefik, "?a", ""}, {Traefik, "*", ""}, {Traefik, "http://x/a", ""}, {Caddy, "a", ""},
	} {
		a := plain
		a.target = c.target
		if c.want == "" {
			wantDenial(t, c.d, request(c.d, a), http.StatusBadRequest)
		} else if q := asked(t, c.d, request(c.d, a)); q.Path != c.want {
			t.Errorf("Ask(%v, %q) = %q; want %q", c.d, c.target, q.Path, c.want)
		}
	}
	for _, uri := range []string{"", "http://auth.test/authz/ext-authz/a", "/authz/caddy", "/AUTHZ/ext-authz/a"} {
		r := request(ExtAuthz, plain)
		r.RequestURI = uri
		wantDenial(t, ExtAuthz, r, http.StatusBadRequest)
	}
	long := plain
	long.target = "/" + strings.Repeat("a", TargetBytesMax)
	for _, d := range Dialects {
		wantDenial(t, d, request(d, long), http.StatusRequestURITooLong)
	}
}

func TestFields(t *testing.T) {
	var a asking
	for _, c := range []struct {
		field    *string
		read     func(Question) string
		accepted map[string]string
		rejected []string
	}{
		{&a.method, func(q Question) string { return q.Method },
			map[string]string{"VERSION-CONTROL": "VERSION-CONTROL"},
			[]string{"get", "GET /", strings.Repeat("A", 33)}},
		{&a.host, func(q Question) string { return q.Host },
			map[string]string{"SHOP.Example": "shop.example", "[2001:db8::1]:80": "[2001:db8::1]:80", "[::1]": "[::1]"},
			[]string{"[fe80::1%eth0]", "[::1", "::1", "[192.0.2.1]", "", ":80", "shop.example:", "shop.example:8a",
				"shop.example:000080", "ann@shop.example", "a.example,b.example", "동네.example",
				strings.Repeat("a", 256)}},
		{&a.address, func(q Question) string { return q.Address.String() },
			map[string]string{"2001:db8::7": "2001:db8::7", "::ffff:192.0.2.9": "192.0.2.9",
				"192.0.2.9:5000": "192.0.2.9", "[::2]:5000": "::2", "10.0.0.1, 192.0.2.9": "192.0.2.9"},
			[]string{"", "unknown", "192.0.2.9,"}},
	} {
		a = plain
		for _, d := range Dialects {
			for value, want := range c.accepted {
				*c.field = value
				if got := c.read(asked(t, d, request(d, a))); got != want {
					t.Errorf("Ask(%v) reads %q as %q, want %q", d, value, got, want)
				}
			}
			for _, value := range c.rejected {
				*c.field = value
				wantDenial(t, d, request(d, a), http.StatusBadRequest)
			}
		}
	}
}

func TestScheme(t *testing.T) {
	for scheme, want := range map[string]string{"http": "http", "https": "https", "ws": "http", "wss": "https", "": "", "HTTP": "", "ftp": ""} {
		for _, d := range []Dialect{AuthRequest, Traefik, Caddy} {
			a := plain
			a.scheme = scheme
			if want == "" {
				wantDenial(t, d, request(d, a), http.StatusBadRequest)
			} else if q := asked(t, d, request(d, a)); q.Scheme != want {
				t.Errorf("Ask(%v) with scheme %q = %q; want %q", d, scheme, q.Scheme, want)
			}
		}
	}
}

// needed are the headers of each dialect that must come exactly once.
var needed = map[Dialect][]string{
	ExtAuthz:    nil,
	AuthRequest: {"X-Original-Method", "X-Original-Url"},
	Traefik:     {"X-Forwarded-Method", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Uri"},
	Caddy:       {"X-Forwarded-Method", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Uri"},
}

// addressed is the header of each dialect that has the client's address.
var addressed = map[Dialect]string{ExtAuthz: "X-Envoy-External-Address", AuthRequest: "X-Real-Ip", Traefik: "X-Forwarded-For", Caddy: "X-Forwarded-For"}

func TestMissingAndDuplicate(t *testing.T) {
	for _, d := range Dialects {
		for _, name := range needed[d] {
			value := request(d, plain).Header.Get(name)
			for _, values := range [][]string{nil, {""}, {value, value}} {
				r := request(d, plain)
				r.Header[name] = values
				wantDenial(t, d, r, http.StatusBadRequest)
			}
		}
		r := request(d, plain)
		r.Header.Del(addressed[d])
		if q := asked(t, d, r); q.Address.IsValid() {
			t.Errorf("Ask(%v) without an address: %v", d, q.Address)
		}
		r.Header[addressed[d]] = []string{"10.0.0.1", "192.0.2.9"}
		if q := asked(t, d, r); q.Address != netip.MustParseAddr("192.0.2.9") {
			t.Errorf("Ask(%v) with two lines of addresses: %v", d, q.Address)
		}
	}
}

func TestAuthorization(t *testing.T) {
	for _, d := range Dialects {
		for value, want := range map[string]string{
			"Bearer abc": "abc", "BEARER abc": "abc", "Bearer   abc ": "abc", "Bearer " + strings.Repeat("a", BearerBytesMax): strings.Repeat("a", BearerBytesMax),
			"Basic YTpka194": "dk_x", "Basic YTpi": "", "Digest a=b": "", "": "", "Bearerabc": "", "Negotiate": "",
		} {
			r := request(d, plain)
			r.Header.Set("Authorization", value)
			if got := asked(t, d, r).Bearer; got != want {
				t.Errorf("Ask(%v) with %.40q: %.40q, want %.40q", d, value, got, want)
			}
		}
		for _, value := range []string{"Bearer", "Bearer ", "Bearer a b", "Bearer a,b", "Bearer =", "Bearer a=b", "Bearer \"a\"", "Bearer é", "Bearer a\tb",
			"Bearer " + strings.Repeat("a", BearerBytesMax+1)} {
			r := request(d, plain)
			r.Header.Set("Authorization", value)
			wantDenial(t, d, r, http.StatusUnauthorized)
		}
		for _, values := range [][]string{{"Bearer a", "Bearer a"}, {"Basic YTpi", "Bearer a"}, {"", ""}} {
			r := request(d, plain)
			r.Header["Authorization"] = values
			wantDenial(t, d, r, http.StatusBadRequest)
		}
	}
}

// TestBrowsers: what a browser says of a request tells whether it can be sent to log in, and whether its cookie may count.
func TestBrowsers(t *testing.T) {
	for _, c := range []struct {
		method, header string
		opens, foreign bool
	}{
		{"GET", "Sec-Fetch-Mode: navigate, Sec-Fetch-Site: cross-site", true, false},
		{"GET", "Accept: text/html", true, false},
		{"GET", "Accept: */*", false, false},
		{"POST", "Sec-Fetch-Mode: navigate, Sec-Fetch-Site: same-origin", true, false},
		{"POST", "Sec-Fetch-Mode: cors, Sec-Fetch-Site: same-site", false, true},
		{"POST", "Origin: https://shop.example:8443", false, false},
		{"POST", "Origin: https://shop.example", false, true},
		{"GET", "Sec-Fetch-Mode: websocket, Sec-Fetch-Site: same-site, Sec-Websocket-Key: x", false, true},
		{"GET", "Origin: https://shop.example:8443, Sec-Websocket-Key: x", false, false},
	} {
		for _, d := range Dialects {
			a := plain
			a.method = c.method
			r := request(d, a)
			for line := range strings.SplitSeq(c.header, ", ") {
				name, value, _ := strings.Cut(line, ": ")
				r.Header.Set(name, value)
			}
			if q := asked(t, d, r); q.Opens != c.opens || q.Foreign != c.foreign {
				t.Errorf("%v %s with %s: opens %v, foreign %v", d, c.method, c.header, q.Opens, q.Foreign)
			}
		}
	}
}

// An identity header is rejected in every spelling, unless the proxy overwrites it.
func TestIdentityHeaders(t *testing.T) {
	for name, good := range map[string]bool{
		HeaderUser: true, HeaderUsername: true, HeaderEmail: true, HeaderGroups: true, "X_auth": true,
		"X-User-Agent": true, "X-Auth-Token": true, "X-Forwarded-Port": true, "X-Request-Id": true, "Cf-Connecting-Ip": true,
		"X_auth_request_user": false, "X-Auth_request-User": false, "X.auth.request.email": false, "x_AUTH-Request_Groups": false,
		"X-Auth-Request-Access-Token": false, "X-Forwarded-User": false, "X-User": false, "Remote-User": false, "Remote_user": false,
	} {
		for _, d := range Dialects {
			r := request(d, plain)
			r.Header[name] = []string{"root"}
			if good {
				asked(t, d, r)
			} else {
				wantDenial(t, d, r, http.StatusBadRequest)
			}
		}
	}
}

// foreignHeaders are what a dialect must not read: those of the others, and whatever else proxies use.
func foreignHeaders(d Dialect) http.Header {
	h := http.Header{
		"X-Original-Uri": {"/admin"}, "X-Original-Host": {"evil.example"}, "Forwarded": {"for=203.0.113.1;host=evil.example;proto=http"},
		"X-Client-Ip": {"203.0.113.1"}, "True-Client-Ip": {"203.0.113.1"}, "X-Http-Method-Override": {"GET"}, "X-Rewrite-Url": {"/admin"},
		"X-Auth-Request-User": {"root"}, "X-Forwarded-Prefix": {"/admin"},
		"X-Forwarded-Port": {"1"}, "X-Forwarded-Server": {"evil.example"}, "X-Forwarded-Scheme": {"http"}, "X-Forwarded-Ssl": {"off"},
		"X-Envoy-Original-Path": {"/admin"}, "X-Envoy-Original-Method": {"GET"}, "X-Access-Token": {"abc"}, "Proxy-Authorization": {"Bearer abc"},
	}
	evil := asking{"DELETE", "http", "evil.example", "/admin/%2e%2e", "203.0.113.1"}
	for _, other := range Dialects {
		for name, values := range request(other, evil).Header {
			if name != addressed[d] && !slices.Contains(needed[d], name) {
				h[name] = values
			}
		}
	}
	return h
}

// foreign says which headers that are none of the dialect's change what ask makes of a request.
func foreign(d Dialect, ask func(Dialect, *http.Request) (Question, error)) (problems []string) {
	headers := foreignHeaders(d)
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		for _, values := range [][]string{headers[name], {headers[name][0], headers[name][0]}, {""}, {"\x00"}} {
			r := request(d, plain)
			r.Header[name] = values
			if q, err := ask(d, r); err != nil || !cmp.Equal(q, want(d), comparers) {
				problems = append(problems, name)
				break
			}
		}
	}
	r := request(d, plain)
	maps.Copy(r.Header, headers)
	if q, err := ask(d, r); err != nil || !cmp.Equal(q, want(d), comparers) {
		problems = append(problems, "all together")
	}
	if d != ExtAuthz { // the request itself is the proxy's, not the client's
		r := request(d, plain)
		r.Method, r.Host, r.RequestURI = "DELETE", "evil.example", "/authz/x/admin/%2e%2e?q"
		if q, err := ask(d, r); err != nil || !cmp.Equal(q, want(d), comparers) {
			problems = append(problems, "the request itself")
		}
	}
	return problems
}

func TestForeignHeadersChangeNothing(t *testing.T) {
	for _, d := range Dialects {
		if problems := foreign(d, Ask); problems != nil {
			t.Errorf("Ask(%v) reads %q", d, problems)
		}
	}
	// An Ask that takes the client's address, or the method, from wherever it finds one.
	mutant := func(d Dialect, r *http.Request) (Question, error) {
		q, err := Ask(d, r)
		if a, err := netip.ParseAddr(r.Header.Get("X-Real-IP")); err == nil {
			q.Address = a
		}
		if m := r.Header.Get("X-Forwarded-Method"); m != "" && m != "\x00" {
			q.Method = m
		}
		return q, err
	}
	for d, want := range map[Dialect][]string{
		ExtAuthz: {"X-Forwarded-Method", "X-Real-Ip", "all together"}, AuthRequest: {"X-Forwarded-Method", "all together"},
		Traefik: {"X-Real-Ip", "all together"}, Caddy: {"X-Real-Ip", "all together"},
	} {
		if diff := cmp.Diff(want, foreign(d, mutant)); diff != "" {
			t.Errorf("the mutant's %v is not caught (-want +got):\n%s", d, diff)
		}
	}
}

// A header that is neither the dialect's nor an identity header changes nothing.
func TestAnyHeaderChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := rapid.SampledFrom(Dialects[:]).Draw(t, "dialect")
		name := http.CanonicalHeaderKey(rapid.StringMatching(`X-(Forwarded|Original|Real|Envoy)-[A-Za-z-]{1,8}`).Draw(t, "name"))
		if name == addressed[d] || slices.Contains(needed[d], name) || edge.IsIdentityHeader(name) {
			return
		}
		r := request(d, plain)
		r.Header[name] = rapid.SliceOfN(rapid.String(), 1, 2).Draw(t, "values")
		q, err := Ask(d, r)
		if diff := cmp.Diff(want(d), q, comparers); err != nil || diff != "" {
			t.Errorf("Ask(%v) with %s: %v, mismatch (-want +got):\n%s", d, name, err, diff)
		}
	})
}

// FuzzAsk: no request makes Ask panic, and what it accepts keeps its promises; and all dialects make the same of it.
func FuzzAsk(f *testing.F) {
	f.Add("GET", "https", "a.example", "/a/b?c", "192.0.2.1", "Bearer abc")
	f.Add("PUT", "wss", "[::1]:80", "/%ED%95%9C?%00", "::1, 2.2.2.2:80", "Basic x")
	f.Add("X", "http", "a/..", "//%2e/?#", "", "bearer =")
	f.Fuzz(func(t *testing.T, method, scheme, host, target, address, authorization string) {
		accepted := map[Dialect]Question{}
		for _, d := range Dialects {
			r := request(d, asking{method, scheme, host, target, address})
			r.Header.Set("Authorization", authorization)
			q, err := Ask(d, r)
			var denial *Denial
			if err != nil {
				if !errors.As(err, &denial) || denial.Status < 400 || !cmp.Equal(q, Question{}, comparers) {
					t.Errorf("Ask(%v) = %+v, %v", d, q, err)
				}
				continue
			}
			accepted[d] = q
			if problem := broken(d, q); problem != "" {
				t.Errorf("Ask(%v) = %+v: %s", d, q, problem)
			}
		}
		for _, d := range Dialects[1:] {
			q, ok := accepted[d]
			if first, both := accepted[Traefik]; ok && both && !cmp.Equal(first, q, comparers) {
				t.Errorf("%v and %v make two things of it: %+v, %+v", Traefik, d, first, q)
			}
		}
	})
}

// broken says which promise a question does not keep.
func broken(d Dialect, q Question) string {
	switch {
	case !validMethod(q.Method):
		return "method"
	case q.Host == "" || q.Host != strings.ToLower(q.Host) || strings.ContainsAny(q.Host, "/?#@\\ ,"):
		return "host"
	case !strings.HasPrefix(q.Path, "/") || strings.ContainsAny(q.Path, "\\\x00\r\n\x7f") || strings.Contains(q.Path+"/", "/../") ||
		strings.Contains(q.Path+"/", "/./") || strings.Contains(q.Path, "//"):
		return "path"
	case strings.ContainsAny(q.Target, "# \x00\r\n"):
		return "query"
	case (q.Scheme == "") != (d == ExtAuthz) || q.Scheme != "" && q.Scheme != "http" && q.Scheme != "https":
		return "scheme"
	case strings.ContainsAny(q.Bearer, " ,\"\r\n"):
		return "bearer"
	}
	return ""
}

func BenchmarkAsk(b *testing.B) {
	for _, d := range Dialects {
		b.Run(d.String(), func(b *testing.B) {
			r := request(d, plain)
			r.Header.Set("Authorization", "Bearer "+strings.Repeat("a", 400))
			for b.Loop() {
				if _, err := Ask(d, r); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
