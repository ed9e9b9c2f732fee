package serve

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"regexp"
	"strings"

	"dongne/full/internal/web"
)

// inlineParts matches a page's inline scripts and styles.
var inlineParts = regexp.MustCompile(`(?s)<(script|style)>(.*?)</(?:script|style)>`)

// modulePreloadTag appears in a page that imports JavaScript modules from its service.
var modulePreloadTag = []byte(`<link rel="modulepreload"`)

// Page returns a handler that serves an embedded HTML page with a strict Content-Security-Policy.
// The policy allows the page's inline scripts and styles by their hashes, so an injected script does
// not run. The page may fetch only from its own origin. If it preloads a module, it may also import
// scripts from that origin.
func Page(html []byte) Handler { return PageWith(html, "form-action 'none'") }

// PageWith is like Page, with custom policy directives for forms and, optionally, images. For
// example, "form-action 'self'" lets forms post to the service, and
// "form-action 'none'; img-src 'self' data: https:" allows images from a CDN.
func PageWith(html []byte, directives string) Handler {
	write := PageWriter(html, directives)
	return func(w http.ResponseWriter, r *http.Request) error { return write(w, html) }
}

// PageWriter is like PageWith, for a page whose markup differs between requests. It returns a
// function that writes one variant of the page. The policy is computed once from the given page, so
// every variant must have the same inline scripts and styles as that page.
func PageWriter(page []byte, directives string) func(w http.ResponseWriter, variant []byte) error {
	sources := map[string][]string{
		"script": inlineHashes(page, "script"),
		"style":  inlineHashes(page, "style"),
	}
	if bytes.Contains(page, modulePreloadTag) {
		sources["script"] = append(sources["script"], "'self'")
	}
	if !strings.Contains(directives, "img-src ") {
		directives += "; img-src 'self' data:"
	}
	policy := "default-src 'none'; connect-src 'self'; base-uri 'none'; frame-ancestors 'none'; " + directives
	for _, kind := range []string{"script", "style"} {
		if len(sources[kind]) > 0 {
			policy += "; " + kind + "-src " + strings.Join(sources[kind], " ")
		}
	}
	return func(w http.ResponseWriter, variant []byte) error {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		_, err := w.Write(variant)
		return err
	}
}

// inlineHashes returns the Content-Security-Policy sources that allow a page's inline elements of
// one kind, which is "script" or "style".
func inlineHashes(html []byte, kind string) []string {
	var sources []string
	for _, part := range inlineParts.FindAllSubmatch(html, -1) {
		if string(part[1]) == kind {
			sum := sha256.Sum256(web.NormalizeNewlines(part[2]))
			sources = append(sources, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
		}
	}
	return sources
}

// Script returns a handler that serves an embedded JavaScript module.
func Script(text []byte) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		w.Header().Set("Cache-Control", "no-cache")
		_, err := w.Write(text)
		return err
	}
}
