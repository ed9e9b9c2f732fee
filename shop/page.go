// This file serves the page, which needs no login. Its own code starts in page/main.js.

package shop

import (
	"embed"
	"net/http"

	"dongne/internal/serve"
)

//go:embed page
var pageFiles embed.FS

//go:embed page/index.html
var indexHTML []byte

func pageHandler(html []byte) serve.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) error {
		setPageHeaders(w.Header())
		_, err := w.Write(html)
		return err
	}
}

// getPageFile responds to /shop/page/NAME with that file of the directory page.
func getPageFile(w http.ResponseWriter, r *http.Request) error {
	setPageHeaders(w.Header())
	http.StripPrefix("/shop", http.FileServerFS(pageFiles)).ServeHTTP(w, r)
	return nil
}

func setPageHeaders(header http.Header) {
	header.Set("X-Frame-Options", "DENY")   // Another site could trick a user into a click.
	header.Set("Cache-Control", "no-cache") // A CDN could mix the files of two versions.
}
