package serve

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func sendDebug(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	routes := []Route{DebugRoute(func(handle HandlerFunc) HandlerFunc { return handle })}
	Handler(nil, maxBodyBytes, routes).ServeHTTP(w, r)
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
		if w := sendDebug(r); w.Code != 200 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("GET %s = %d %.100q, want %q", path, w.Code, w.Body, want)
		}
	}
}

// Behind the gateway, an absolute path would lead to the gateway's own profiles.
func TestRedirectToTheProfilesIsRelative(t *testing.T) {
	r := get("http://localhost/debug/pprof")
	if got := sendDebug(r).Header().Get("Location"); got != "pprof/" {
		t.Errorf("GET /debug/pprof leads to %q, want pprof/", got)
	}
}
