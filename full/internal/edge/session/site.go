package session

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"dongne/full/internal/serve"
)

// warningInterval is the minimum time between warnings about misconfigured proxies. Any client can
// trigger these warnings, so they must not flood the log.
const warningInterval = time.Minute

// A Site is the host and scheme to which a browser has sent a request.
type Site struct {
	Host   string // including the port, if the URL had one
	Secure bool   // the browser used HTTPS, so its cookies must be Secure
}

// Scheme returns "https" or "http".
func (s Site) Scheme() string {
	if s.Secure {
		return "https"
	}
	return "http"
}

// Origin returns the site's scheme and host, such as "https://shop.example.com".
func (s Site) Origin() string { return s.Scheme() + "://" + s.Host }

// An installation holds the values that are derived from the issuer.
type installation struct {
	issuer       string
	site         Site   // the issuer's own site
	hostSuffix   string // suffix of the names of one host's cookies
	domainSuffix string // suffix of the names of the cookies that the domain's hosts share
}

func (m *Manager) installation() *installation {
	issuer := m.Issuer()
	if cached := m.cached.Load(); cached != nil && cached.issuer == issuer {
		return cached
	}
	suffix := func(domain string) string {
		sum := sha256.Sum256([]byte(issuer + "\n" + domain))
		return "_" + hex.EncodeToString(sum[:4])
	}
	inst := &installation{issuer: issuer, hostSuffix: suffix(""), domainSuffix: suffix(m.Domain)}
	if u, err := url.Parse(issuer); err == nil {
		inst.site = Site{Host: u.Host, Secure: u.Scheme == "https"}
	}
	m.cached.Store(inst)
	return inst
}

// Site returns the site of a request. If the request comes from one of TRUSTED_PROXIES with a valid
// X-Forwarded-Proto header, that header determines whether the browser used HTTPS. Otherwise the
// request counts as HTTPS if its connection has TLS.
func (m *Manager) Site(r *http.Request) Site {
	https := r.TLS != nil
	forwarded := r.Header["X-Forwarded-Proto"]
	valid := len(forwarded) == 1 && (forwarded[0] == "http" || forwarded[0] == "https")
	if valid && serve.Proxied(r) {
		https = forwarded[0] == "https"
	}
	return m.SiteAt(m.Host(r), https)
}

// SiteAt returns the site of a request to host. This is the only place that decides whether cookies
// are Secure. They are Secure if the argument https is true. Regardless of that argument, they are
// also Secure if all of these conditions hold:
//
//   - The issuer is an https URL.
//   - The host has the same port as the issuer.
//   - The host receives the same cookies as the issuer (see sameCookieHost).
func (m *Manager) SiteAt(host string, https bool) Site {
	issuer := m.installation().site
	sharesIssuerHTTPS := issuer.Secure && m.sameCookieHost(host, issuer.Host) &&
		httpsPort(host) == httpsPort(issuer.Host)
	return Site{Host: host, Secure: https || sharesIssuerHTTPS}
}

// CookiesAt returns the session cookies of a site, or nil if the issuer is not known.
func (m *Manager) CookiesAt(site Site) *Cookies {
	inst := m.installation()
	switch {
	case inst.issuer == "":
		return nil
	case m.inDomain(site.Host):
		return &Cookies{suffix: inst.domainSuffix, domain: m.Domain, secure: site.Secure}
	}
	return &Cookies{suffix: inst.hostSuffix, secure: site.Secure}
}

// LoginURL returns the URL of the login page on the issuer's host. If auth is behind a gateway, the
// issuer ends in /auth, and LoginURL returns the gateway's login page. Unlike auth's own page, the
// gateway's page still loads while a kill switch has disabled the route to auth.
func (m *Manager) LoginURL() string {
	issuer := m.Issuer()
	if gateway, found := strings.CutSuffix(issuer, "/auth"); found {
		return gateway + "/gateway/login"
	}
	return issuer + "/login"
}

// UsesLoginURL reports whether the users of a site should log in at LoginURL instead of on the site
// itself. They should if the site is not on the issuer's host but shares the issuer's session
// cookies. Users then never enter passwords on that site's pages.
//
// UsesLoginURL returns false if auth is not behind a gateway, because auth might then use a
// different cookie domain.
func (m *Manager) UsesLoginURL(site Site) bool {
	inst := m.installation()
	otherHost := Hostname(site.Host) != Hostname(inst.site.Host)
	return otherHost && strings.HasSuffix(inst.issuer, "/auth") && m.sharesSession(site, inst.site)
}

// CheckLoginURL returns a serve.Problem if the given site would not receive the cookies of a login
// at LoginURL. A browser would then be redirected between the site and the login page forever.
// CheckLoginURL also logs the problem as a warning.
func (m *Manager) CheckLoginURL(ctx context.Context, site Site) error {
	issuer := m.installation().site
	if m.sharesSession(site, issuer) {
		return nil
	}
	fix := "set ISSUER to auth's public URL, and COOKIE_DOMAIN to a domain that contains both hosts"
	if m.sameCookieHost(site.Host, issuer.Host) {
		fix = "ISSUER and the app must both use https, or both use http"
	}
	detail := fmt.Sprintf("a login at %s is not valid at %s; %s", issuer.Origin(), site.Origin(), fix)
	m.warn(ctx, "users cannot log in to an app behind a proxy", "error", detail)
	return serve.Problem(http.StatusForbidden, "login-misconfigured", "%s", detail)
}

// WarnIfUntrusted logs a warning if a request has come through a proxy that is not trusted.
func (m *Manager) WarnIfUntrusted(r *http.Request) {
	if len(r.Header["X-Forwarded-Proto"]) > 0 && !serve.Proxied(r) {
		m.warn(r.Context(),
			"ignoring X-Forwarded-Proto; if the peer is your proxy, add it to TRUSTED_PROXIES",
			"peer", Hostname(r.RemoteAddr))
	}
}

// warn logs a warning, unless it has logged one in the last warningInterval.
func (m *Manager) warn(ctx context.Context, message string, attributes ...any) {
	now := m.Now()
	due := m.nextWarning.Load()
	if now.Unix() < due {
		return
	}
	wonRace := m.nextWarning.CompareAndSwap(due, now.Add(warningInterval).Unix())
	if wonRace {
		serve.Logger(ctx).Warn(message, attributes...)
	}
}

// Next returns the query parameter "next", which is the URL to open after a login. It returns "" if
// the parameter is missing or CheckNext rejects it.
func (m *Manager) Next(r *http.Request) string { return m.CheckNext(r, r.URL.Query().Get("next")) }

// plainHost matches a host that has no special characters. A browser and url.Parse could disagree
// about the meaning of any other host.
var plainHost = regexp.MustCompile(`^[A-Za-z0-9._:\[\]-]+$`)

// CheckNext returns the given URL if a login on the request's site is allowed to redirect to it,
// and otherwise "". The URL must be a local path, or have a host that receives the session's
// cookies.
func (m *Manager) CheckNext(r *http.Request, next string) string {
	// Browsers treat a backslash as a slash, and ignore CR, LF and tabs (URL Standard, section
	// 4.4).
	if strings.ContainsAny(next, "\\\r\n\t") {
		return ""
	}
	if strings.HasPrefix(next, "/") && !strings.HasPrefix(next, "//") {
		return next
	}
	u, err := url.Parse(next)
	if err != nil || !plainHost.MatchString(u.Host) || u.User != nil {
		return ""
	}
	site := m.Site(r)
	schemeAllowed := u.Scheme == "https" || u.Scheme == "http" && !site.Secure
	hostAllowed := m.sameCookieHost(u.Host, site.Host) || Hostname(u.Host) == Hostname(r.Host)
	if !schemeAllowed || !hostAllowed {
		return ""
	}
	return u.String()
}

// sharesSession reports whether two sites use the same cookies.
func (m *Manager) sharesSession(a, b Site) bool {
	return a.Secure == b.Secure && m.sameCookieHost(a.Host, b.Host)
}

// sameCookieHost reports whether two hosts have the same name, or are both in the cookie domain.
func (m *Manager) sameCookieHost(a, b string) bool {
	return Hostname(a) == Hostname(b) || m.inDomain(a) && m.inDomain(b)
}

func (m *Manager) inDomain(host string) bool {
	return m.Domain != "" && strings.HasSuffix("."+Hostname(host), "."+m.Domain)
}

// Hostname returns a host in lowercase, without its port.
func Hostname(host string) string {
	u := url.URL{Host: host}
	return strings.ToLower(u.Hostname())
}

// httpsPort returns the port of a host in an https URL.
func httpsPort(host string) string {
	u := url.URL{Host: host}
	if u.Port() == "" {
		return "443"
	}
	return u.Port()
}

// domainName matches a name with at least two labels.
var domainName = regexp.MustCompile(
	`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)

// ReadDomain returns the setting COOKIE_DOMAIN. If the value is invalid, it records an error in
// env.
func ReadDomain(env *serve.Settings) string {
	domain := env.String("COOKIE_DOMAIN")
	if domain != "" && (!domainName.MatchString(domain) || net.ParseIP(domain) != nil) {
		env.Reject("COOKIE_DOMAIN", "want a lowercase domain name, such as example.com")
	}
	return domain
}
