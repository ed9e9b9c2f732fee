package gateway

import (
	"bytes"
	"embed"
	"net/http"
	"strings"

	"dongne/full/internal/edge/login"
	"dongne/full/internal/serve"
	"dongne/full/internal/web"
)

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

// pages serves the start page and the login page.
type pages struct {
	router   *Router
	start    serve.Handler // links to every service, and shows the routes' settings to operators
	home     string        // the path of the service that provides a home page, or ""
	homeInfo specInfo      // describes that service

	// hasLogin is false if there is no auth, or if users log in with another identity provider.
	hasLogin bool
}

func newPages(rt *Router, otherProvider bool) *pages {
	text := page
	if otherProvider {
		text = bytes.Replace(page, []byte("<body>"), []byte("<body data-other-provider>"), 1)
	}
	p := &pages{
		router:   rt,
		start:    serve.Page(text),
		hasLogin: rt.Sessions.Verify != nil && !otherProvider,
	}
	for _, proxy := range rt.proxies {
		if proxy.Backend != nil && proxy.Backend.info.home && proxy.Host == "" {
			p.home = proxy.Path
			p.homeInfo = proxy.Backend.info
			break
		}
	}
	return p
}

// serveStart handles GET /, and normally serves the start page. If a service provides a home page,
// serveStart instead redirects logged-in users to that page, and anonymous browsers to the login
// page. It never redirects operators, anonymous clients that are not browsers, or a URL with a
// query, such as /?services.
func (p *pages) serveStart(w http.ResponseWriter, r *http.Request) error {
	if p.home == "" {
		return p.start(w, r)
	}
	_, err := p.router.applySession(w, r)
	if err != nil || r.URL.RawQuery != "" {
		return p.start(w, r)
	}
	w.Header().Set("Cache-Control", "no-store")
	caller, err := serve.Caller(r)
	switch {
	case err == nil && !caller.May(AdminScope):
		http.Redirect(w, r, p.home, http.StatusFound)
	case err != nil && p.hasLogin && serve.Navigates(r.Header):
		http.Redirect(w, r, homePath(r)+loginPageName, http.StatusFound)
	default:
		return p.start(w, r)
	}
	return nil
}

// serveLogin handles GET /login, and normally serves the login page. If the user will land on a
// service's home page after the login, the login page shows that service's summary.
//
// If the gateway has no login to offer, serveLogin serves the start page, which explains how to
// authenticate. If the request is for an app's host that shares its session cookies with auth's
// public host, serveLogin redirects to the login page on auth's host.
func (p *pages) serveLogin(w http.ResponseWriter, r *http.Request) error {
	if !p.hasLogin {
		return p.start(w, r)
	}
	sessions := p.router.Sessions
	site := sessions.Site(r)
	next := sessions.Next(r)
	if _, isDefault := p.router.hostFor(r.Host); isDefault {
		links := login.Links{API: loginAPIPrefix, Account: "/auth/", Next: next}
		if next == "" || next == "/" || strings.HasPrefix(next, p.home) {
			links.Summary, links.KoreanSummary = p.homeInfo.summary, p.homeInfo.koreanSummary
		}
		return login.Serve(w, links)
	}
	if !sessions.UsesLoginURL(site) {
		return login.Serve(w, login.Links{API: loginAPIPrefix, Next: next})
	}
	if next == "" || strings.HasPrefix(next, "/") {
		next = site.Origin() + next
	}
	query := r.URL.Query()
	query.Set("next", next)
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, sessions.LoginURL()+"?"+query.Encode(), http.StatusSeeOther)
	return nil
}

// docsPath returns the path of the API reference. That is /docs, or /gateway/docs if a route
// matches /docs.
func (rt *Router) docsPath() string {
	if proxy, _ := rt.hosts[""].find("/docs"); proxy != nil {
		return ownPrefix + "/docs"
	}
	return "/docs"
}
