package serve

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func sendDebug(access Access, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	routes := []Route{DebugRoute(access.WithOperator)}
	Handler(discard, nil, maxBodyBytes, routes).ServeHTTP(w, r)
	return w
}

func TestProfilesAndVariables(t *testing.T) {
	for path, want := range map[string]string{
		"/debug/vars":                    `"memstats"`,
		"/debug/pprof/":                  "goroutine?debug=1",
		"/debug/pprof/cmdline":           "serve.test",
		"/debug/pprof/goroutine?debug=2": "TestProfilesAndVariables",
		"/debug/pprof/heap?gc=1&debug=1": "heap profile",
		"/debug/pprof/profile?seconds=1": "\x1f\x8b", // gzip
		"/debug/pprof/trace?seconds=0.1": "trace\x00",
	} {
		r := get("http://localhost" + path)
		r.RemoteAddr = "127.0.0.1:1"
		if w := sendDebug(Access{}, r); w.Code != 200 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("GET %s = %d %.100q, want %q", path, w.Code, w.Body, want)
		}
	}
}

// Behind the gateway, an absolute path would lead to the gateway's own profiles.
func TestRedirectToTheProfilesIsRelative(t *testing.T) {
	r := get("http://localhost/debug/pprof")
	r.RemoteAddr = "127.0.0.1:1"
	if got := sendDebug(Access{}, r).Header().Get("Location"); got != "pprof/" {
		t.Errorf("GET /debug/pprof leads to %q, want pprof/", got)
	}
}

func TestOnlyOperatorsGetProfiles(t *testing.T) {
	for _, test := range []struct {
		userHeader, from, host, header string
		want                           int
	}{
		{"", "127.0.0.1:1", "localhost", "", 200},
		{"", "[::1]:1", "[::1]:8082", "", 200},
		{"", "192.0.2.1:1", "localhost", "", 401},
		{"", "@", "localhost", "X-User: anna", 403}, // as from the gateway's socket
		{"", "@", "localhost", "X-User: admin", 200},
		{"", "127.0.0.1:1", "rebound.example", "X-User: admin", 421},
		{"", "127.0.0.1:1", "localhost", "X-Forwarded-For: 192.0.2.1", 421},
		{"X-Login", "127.0.0.1:1", "localhost", "X-User: admin", 401},
		{"X-Login", "127.0.0.1:1", "localhost", "X-Login: anna", 403},
		{"X-Login", "192.0.2.1:1", "shop.example", "X-Login: admin", 200},
	} {
		r := get("http://" + test.host + "/debug/vars")
		r.RemoteAddr = test.from
		if name, value, found := strings.Cut(test.header, ": "); found {
			r.Header.Set(name, value)
		}
		if got := sendDebug(Access{test.userHeader, "admin"}, r).Code; got != test.want {
			t.Errorf("GET /debug/vars with %+v = %d", test, got)
		}
	}
}
