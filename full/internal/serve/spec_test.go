package serve

import (
	"strings"
	"testing"
)

const smallSpec = "openapi: 3.1.0\ninfo: {title: t}\nservers: [{url: 'http://127.0.0.1:1'}]\npaths: {}\n"

func TestSpecFormats(t *testing.T) {
	c := serveHandler(t, Service{OpenAPI: []byte(smallSpec)})
	c.Get("/openapi.yaml", "Host", "localhost:7").WantHeader("Content-Type", "application/yaml").
		WantHeader("Cache-Control", "no-store").WantHeader("X-Content-Type-Options", "nosniff").
		WantText("openapi: 3.1.0\ninfo:\n  title: t\nservers:\n  - url: /\n", "- url: http://localhost:7\n")
	c.Get("/openapi.json").WantHeader("Content-Type", "application/json").
		WantText(`{"openapi":"3.1.0","info":{"title":"t"},"servers":[{"url":"/",`, `}],"paths":{}}`)
}

func TestSpecServers(t *testing.T) {
	c := serveHandler(t, Service{OpenAPI: []byte(smallSpec), Verifier: newFakeVerifier(nil)})
	// The expected JSON is built from two pieces. relative follows the URL of the first server
	// entry, and absolute precedes the URL of the second.
	const relative, absolute = `","description":"Relative to this document"}`, `,{"url":"`
	for _, tt := range []struct{ proto, host, prefix, want string }{
		{"", "", "", "/" + relative + absolute + `http://localhost:7"`},
		{"http", "[::1]:8", "/chat", "/chat" + relative + absolute + `http://[::1]:8/chat"`},
		{"https", "a.example", "/v1/chat/", "/v1/chat" + relative + absolute + `https://a.example/v1/chat"`},
		// Invalid headers are ignored. With an invalid host, the second entry is left out.
		{"javascript", "", "//a.example", "/" + relative + absolute + `http://localhost:7"`},
		{"", `a"<b>`, "/{a}", "/" + relative + "]"},
	} {
		c.Get("/openapi.json", "Host", "localhost:7", "X-Forwarded-Proto", tt.proto,
			"X-Forwarded-Host", tt.host, "X-Forwarded-Prefix", tt.prefix).
			WantText(`"servers":[{"url":"` + tt.want)
	}
}

func TestSpecIsRenderedOnce(t *testing.T) {
	const items = 10_000
	c := serveHandler(t, Service{OpenAPI: []byte(smallSpec + "x-items:\n" + strings.Repeat("- 1a\n", items))})
	for _, path := range []string{"/openapi.yaml", "/openapi.json"} {
		if allocs := testing.AllocsPerRun(1, func() { c.Get(path).Want(200) }); allocs >= items {
			t.Errorf("GET %s allocates %v times, want fewer than the spec's %d items", path, allocs, items)
		}
	}
}

func TestInvalidSpec(t *testing.T) {
	c := serveHandler(t, Service{OpenAPI: []byte("a: b: c")})
	c.Get("/openapi.yaml").Want(200).WantBody("a: b: c")
	c.Get("/openapi.json").WantProblem(500, "spec-invalid").WantText("line 1")
}

func TestServiceOverridesOptionalRoute(t *testing.T) {
	// The service has no spec, so the built-in route responds with 404. A 200 comes from the
	// service's own route.
	for pattern, want := range map[string]int{
		"GET /openapi.json": 200, "/openapi.json": 200, "POST /openapi.json": 404, "GET /{name}": 404,
	} {
		serveHandler(t, Service{Routes: routes{pattern: okHandler}}).Get("/openapi.json").Want(want)
	}
}
