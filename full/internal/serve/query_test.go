package serve

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestListAndLimit(t *testing.T) {
	c := serveHandler(t, Service{Routes: routes{
		"GET /n": func(w http.ResponseWriter, r *http.Request) error {
			n, err := Limit(r, 20, 200)
			if err != nil {
				return err
			}
			return List(w, []int{n}, "cursor")
		},
		"GET /none": func(w http.ResponseWriter, r *http.Request) error { return List[int](w, nil, "") },
	}})
	for query, want := range map[string]string{"": "20", "?limit=1": "1", "?limit=200": "200", "?limit=": "20"} {
		c.Get("/n" + query).WantBody(`{"items":[` + want + `],"next":"cursor"}`)
	}
	for _, limit := range []string{"0", "201", "-1", "x", "1.0"} {
		c.Get("/n?limit="+limit).WantProblem(400, "query-invalid")
	}
	c.Get("/none").WantBody(`{"items":[]}`)
}

func TestPage(t *testing.T) {
	const script, style = "\nlet a = 1 < 2\n", "p { color: red }"
	html := "<!doctype html><style>" + style + "</style><p>x</p><script>" + script + "</script>"
	c := serveHandler(t, Service{Routes: routes{
		"GET /{$}":       Page([]byte(html)),
		"GET /shop":      PageWith([]byte(html), "form-action 'self'; img-src https:"),
		"GET /modular":   Page([]byte(html + `<link rel="modulepreload" href="client.js">`)),
		"GET /client.js": Script([]byte("export {}")),
	}})
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	const policy, defaultRules = "Content-Security-Policy", "form-action 'none'; img-src 'self' data:"
	want := "default-src 'none'; connect-src 'self'; base-uri 'none'; frame-ancestors 'none'; " + defaultRules +
		"; script-src " + hash(script) + "; style-src " + hash(style)
	c.Get("/").WantBody(html).WantHeader("Content-Type", "text/html; charset=utf-8").WantHeader(policy, want)
	c.Get("/shop").WantHeader(policy, strings.Replace(want, defaultRules, "form-action 'self'; img-src https:", 1))
	c.Get("/modular").WantHeader(policy, strings.Replace(want, "; style-src", " 'self'; style-src", 1))
	c.Get("/client.js").WantBody("export {}").WantHeader("Content-Type", "text/javascript; charset=utf-8")
}

func TestPagePolicyIgnoresLineEndings(t *testing.T) {
	const html = "<style>\np {}\n</style>\n<script>\nlet a\n\nlet b\n</script>\n"
	for _, newline := range []string{"\r\n", "\r"} {
		saved := strings.ReplaceAll(html, "\n", newline)
		c := serveHandler(t, Service{Routes: routes{
			"GET /lf":    Page([]byte(html)),
			"GET /saved": Page([]byte(saved)),
		}})
		const policy = "Content-Security-Policy"
		want := c.Get("/lf").Header.Get(policy)
		c.Get("/saved").WantHeader(policy, want)
	}
}

func TestErrorMappings(t *testing.T) {
	unknown, busy := errors.New("no such room"), errors.New("too fast")
	c := serveHandler(t, Service{
		ErrorMappings: []ErrorMapping{MapError(unknown, 404, "room-unknown"), MapError(busy, 429, "too-fast")},
		Routes: routes{
			"GET /unknown": failWith(fmt.Errorf("room a: %w", unknown)),
			"GET /busy":    failWith(busy),
			"GET /other":   failWith(io.EOF),
		},
	})
	c.Get("/unknown").WantProblem(404, "room-unknown").WantText(`"detail":"room a: no such room"`)
	c.Get("/busy").WantProblem(429, "too-fast").WantHeader("Retry-After", "1")
	c.Get("/other").WantProblem(500, "internal")
}
