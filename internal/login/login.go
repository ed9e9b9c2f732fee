// Package login serves the login page, for auth and for the gateway on every host. The page offers
// every login method that auth has enabled, as well as sign-up, invitations and password resets.
//
// The page's script gets tokens from auth's JSON API, exchanges them for session cookies with
// POST session, and then opens the next URL. It submits no form, because Chromium applies the
// form-action directive to every redirect that follows a form, including an app's own redirects.
// Start reading at the end of page.js.
package login

import (
	"bytes"
	"embed"
	"fmt"
	"html"
	"net/http"

	"dongne/internal/serve"
	"dongne/internal/web"
)

//go:embed page.html page.css *.js
var files embed.FS

var (
	page      = web.Page(files)
	writePage = serve.PageWriter(page, "form-action 'none'")
)

// Serve writes the login page. The page calls auth's login endpoints under apiPrefix, which is "" if
// they are next to the page. The endpoints whoami and logout must always be next to the page.
//
// The page opens next after the login, so the caller must have validated it. If next is "", the page
// opens auth's account page, or the root of the host if there is an apiPrefix.
func Serve(w http.ResponseWriter, apiPrefix, next string) error {
	body := fmt.Appendf(nil, `<body data-api-prefix="%s" data-next="%s">`,
		html.EscapeString(apiPrefix), html.EscapeString(next))
	w.Header().Set("Cache-Control", "no-store")
	return writePage(w, bytes.Replace(page, []byte("<body>"), body, 1))
}
