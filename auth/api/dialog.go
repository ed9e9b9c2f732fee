package api

import (
	"bytes"
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"strings"

	"dongne/internal/serve"
	"dongne/internal/web"
)

//go:embed dialog.html dialog.css dialog.js
var dialogFiles embed.FS

var dialogTemplate = template.Must(
	template.New("dialog").Parse(string(web.Assemble(dialogFiles, "dialog.html"))))

// A dialog is a small page that shows a message, asks for confirmation, or sends the browser on.
type dialog struct {
	Language    language // set by write
	Title, Text string
	Items       []string

	// If Yes is set, the page has two buttons that post Request and the answer to Action.
	Yes, No string
	Action  string
	Request string

	// If Link is set, the page links to it. With Refresh, the browser follows the link by itself.
	// The URL is not sanitized, so the caller must have validated it.
	Link    template.URL
	Refresh bool

	// If PostTo is set, the browser posts Fields to it. The URL is not sanitized either.
	PostTo template.URL
	Fields url.Values
}

// write sends the page. It cannot be framed or cached.
func (d dialog) write(w http.ResponseWriter, r *http.Request) error {
	d.Language = languageOf(r)
	var page bytes.Buffer
	if err := dialogTemplate.Execute(&page, d); err != nil {
		return err
	}
	formAction := "form-action 'self'"
	if d.PostTo != "" {
		// The directive also applies to the redirects that follow the POST, and the app may
		// redirect to any site.
		formAction = "form-action *"
	}
	setPrivateHeaders(w)
	return serve.PageWith(page.Bytes(), formAction)(w, r)
}

// setPrivateHeaders keeps a response out of caches, and keeps its URL from the site that the browser
// visits next (RFC 9700, section 4.2.4).
func setPrivateHeaders(w http.ResponseWriter) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
}

// redirect responds with a 303 redirect to a URL that the caller has validated.
func redirect(w http.ResponseWriter, _ *http.Request, target string) error {
	setPrivateHeaders(w)
	w.Header().Set("Location", target) // http.Redirect would clean the path
	w.WriteHeader(http.StatusSeeOther)
	return nil
}

// redirectAfterForm is like redirect, for the response to a dialog's form. It redirects with a page,
// because browsers apply the dialog's form-action policy to every HTTP redirect after the POST.
func redirectAfterForm(w http.ResponseWriter, r *http.Request, target string) error {
	title := languageOf(r).Say("Redirecting…")
	return dialog{Title: title, Link: template.URL(target), Refresh: true}.write(w, r)
}

// withQuery adds parameters to a URL, which may already have a query.
func withQuery(target string, params url.Values) string {
	if strings.Contains(target, "?") {
		return target + "&" + params.Encode()
	}
	return target + "?" + params.Encode()
}
