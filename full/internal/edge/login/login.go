// Package login serves the login page. Both auth and the gateway use it, and the gateway serves the
// page on each of its hosts. The page offers every login method that auth has enabled, as well as
// sign-up, invitations and password resets.
//
// The page's script gets tokens from auth's JSON API, exchanges them for session cookies by posting
// to the endpoint "session", and then opens the next URL. It does not submit an HTML form, because
// Chromium applies the Content-Security-Policy directive form-action to every redirect that follows
// a submission, which would block an app's own redirects. Start reading at the end of page.js.
package login

import (
	"bytes"
	"embed"
	"fmt"
	"html"
	"net/http"

	"dongne/full/internal/serve"
	"dongne/full/internal/web"
)

//go:embed page.html page.css *.js
var files embed.FS

var (
	page      = web.Page(files)
	writePage = serve.PageWriter(page, "form-action 'none'")
)

// Links holds the URLs that the login page calls, and the one that it opens after a login. The
// endpoints "whoami" and "logout" are not configurable, and must have the same path prefix as the
// page.
type Links struct {
	// API is the prefix of auth's login endpoints, or "" if they have the same path prefix as the
	// page.
	API string
	// Account is the prefix of auth's other endpoints, or "" if this host does not serve them. The
	// page needs them to show the user's name, and to ask a new user to choose a name.
	Account string
	// Next is the URL that the page opens after the login. The caller must have validated it. If
	// Next is "", the page opens the root of the host when API is set, and auth's account page
	// otherwise.
	Next string
	// Summary describes the site that Next points to, and replaces the page's default greeting. If
	// KoreanSummary is set, the Korean version of the page shows it instead of Summary.
	Summary, KoreanSummary string
}

// Serve writes the login page.
func Serve(w http.ResponseWriter, links Links) error {
	body := fmt.Appendf(nil, `<body data-api-prefix="%s" data-account-prefix="%s" data-next="%s" `+
		`data-summary="%s" data-summary-ko="%s">`,
		html.EscapeString(links.API), html.EscapeString(links.Account), html.EscapeString(links.Next),
		html.EscapeString(links.Summary), html.EscapeString(links.KoreanSummary))
	w.Header().Set("Cache-Control", "no-store")
	return writePage(w, bytes.Replace(page, []byte("<body>"), body, 1))
}
