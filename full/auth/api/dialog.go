package api

import (
	"bytes"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/web"
)

//go:embed dialog.html dialog.css dialog.js
var dialogFiles embed.FS

var dialogTemplate = template.Must(
	template.New("dialog").Parse(string(web.Assemble(dialogFiles, "dialog.html"))))

// A dialog is a small page that shows a message, asks for confirmation, or redirects the browser.
type dialog struct {
	Language    language // set by write
	Title, Text string
	Items       []string

	// If Yes is set, the page has a form with two buttons. The fields Yes and No hold their labels.
	// The form posts the user's answer to the URL in Action, together with Request, which is the
	// query string of the original request.
	Yes, No string
	Action  string
	Request string

	// If Link is set, the page links to it. If Refresh is also set, the browser follows the link
	// automatically. The URL is not sanitized, so the caller must have validated it.
	Link    template.URL
	Refresh bool

	// If PostTo is set, the browser automatically posts Fields to it. Like Link, this URL is not
	// sanitized.
	PostTo template.URL
	Fields url.Values
}

// write sends the page, with headers that forbid framing and caching it.
func (d dialog) write(w http.ResponseWriter, r *http.Request) error {
	d.Language = languageOf(r)
	var page bytes.Buffer
	if err := dialogTemplate.Execute(&page, d); err != nil {
		return err
	}
	contentSecurityPolicy := "form-action 'self'"
	if d.PostTo != "" {
		// Replace the form-action directive with a harmless one. Browsers would apply form-action
		// also to the redirects with which the app responds to the POST, and those can go anywhere.
		contentSecurityPolicy = "img-src data:"
	}
	setPrivateHeaders(w)
	// Override the no-referrer policy from setPrivateHeaders. Under that policy, the browser would
	// submit the page's form with "Origin: null". Over plain HTTP, browsers send no Sec-Fetch-Site
	// header either, so auth would reject the form as cross-origin.
	w.Header().Set("Referrer-Policy", "same-origin")
	return serve.PageWith(page.Bytes(), contentSecurityPolicy)(w, r)
}

// setPrivateHeaders keeps a response out of caches, and hides its URL from the site that the
// browser visits next (RFC 9700, section 4.2.4).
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

// redirectFromDialog sends the browser to a validated URL, in response to a request that may come
// from a dialog's form. It responds to a POST with a page that navigates to the target, and to any
// other request with a 303 redirect. After a POST, an HTTP redirect to another site would be
// blocked, because browsers apply the dialog's form-action policy to the redirect.
func redirectFromDialog(w http.ResponseWriter, r *http.Request, target string) error {
	if r.Method != http.MethodPost {
		return redirect(w, r, target)
	}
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

// errMalformedLink is the error response for a query string that an app did not encode correctly.
var errMalformedLink = badRequest("query-invalid",
	"the link that brought you here is malformed; go back to the app and try again")

// formProblem converts an error from readForm to a serve.Problem whose text addresses a user in a
// browser.
func formProblem(err error) error {
	if e, ok := errors.AsType[*oauthError](err); ok {
		return badRequest("request-invalid",
			"the form that brought you here is invalid (%s); go back to the app and try again", e.Description)
	}
	return err
}
