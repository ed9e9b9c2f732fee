// Package apidocs holds the page at /docs, which renders a service's OpenAPI spec and lets the
// reader send requests to the service. The page is the same for every service. It loads the spec
// from openapi.json, relative to its own URL.
//
// Start with page.js. Each script's first comment describes its job. Text from the spec or from
// a response is only ever added as text nodes, never parsed as HTML.
package apidocs

import (
	"bytes"
	"embed"
	"html"

	"dongne/full/internal/web"
)

//go:embed *.html *.css *.js
var files embed.FS

// Page returns the page as one HTML document. Its header shows the name of the service.
func Page(service string) []byte {
	named := `data-service="` + html.EscapeString(service) + `"`
	return bytes.Replace(web.Page(files), []byte(`data-service=""`), []byte(named), 1)
}
