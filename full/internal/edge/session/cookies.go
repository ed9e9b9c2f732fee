package session

import (
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	accessName   = "dongne_access"
	refreshName  = "dongne_refresh"
	hostPrefix   = "__Host-"
	securePrefix = "__Secure-"

	cookieLifetime = 30 * 24 * time.Hour // as long as a refresh token is valid
)

// Tokens are the tokens of a login session.
type Tokens struct{ Access, Refresh string }

// Cookies reads and writes the session cookies of one site.
//
// Cookies are not isolated by port (RFC 6265, section 8.5), so two installations on one host would
// overwrite each other's cookies. The cookie names therefore end in a hash of the auth service's
// issuer URL and the cookie domain, if there is one. All gateways and the auth service know these
// two values, and a restart does not change them, so they all compute the same names. For example:
//
//	http                          dongne_access_6f8e52a5           dongne_refresh_6f8e52a5
//	https                         __Host-dongne_access_6f8e52a5    …
//	https, with a cookie domain   __Secure-dongne_access_6f8e52a5  …
//
// A browser accepts a __Secure- cookie only over HTTPS, and also binds a __Host- cookie to the host
// that set it (RFC 6265bis, section 4.1.3).
type Cookies struct {
	suffix string
	domain string // empty if only the host that sets the cookies receives them
	secure bool
}

func (c *Cookies) name(base string) string {
	switch {
	case !c.secure:
		return base + c.suffix
	case c.domain != "":
		return securePrefix + base + c.suffix
	}
	return hostPrefix + base + c.suffix
}

// Take removes the session cookies of all installations from a request's header, and returns the
// tokens in this site's cookies.
func (c *Cookies) Take(h http.Header) Tokens {
	return c.selectTokens(removeSessionCookies(h))
}

// selectTokens returns this site's tokens from the cookies that removeSessionCookies has found.
func (c *Cookies) selectTokens(found map[string]string) Tokens {
	return Tokens{Access: found[c.name(accessName)], Refresh: found[c.name(refreshName)]}
}

// Strip removes the session cookies of all installations from a request's header.
func Strip(h http.Header) { removeSessionCookies(h) }

// removeSessionCookies removes the session cookies of all installations from a request's header. It
// returns their values by name, or nil if there were none. If two cookies have the same name, it
// returns the first value. Other cookies stay in the header, with their text unchanged.
func removeSessionCookies(h http.Header) map[string]string {
	var remainingLines []string
	var found map[string]string
	for _, line := range h["Cookie"] {
		if !strings.Contains(line, "dongne_") {
			remainingLines = append(remainingLines, line)
			continue
		}
		var keptPairs []string
		for pair := range strings.SplitSeq(line, ";") {
			pair = strings.Trim(pair, " \t")
			name, value, _ := strings.Cut(pair, "=")
			name = strings.Trim(name, " \t")
			if !Owns(name) {
				keptPairs = append(keptPairs, pair)
				continue
			}
			if found == nil {
				found = map[string]string{}
			}
			if found[name] == "" {
				found[name] = value
			}
		}
		if len(keptPairs) > 0 {
			remainingLines = append(remainingLines, strings.Join(keptPairs, "; "))
		}
	}
	switch {
	case found == nil: // leave the header unchanged
	case len(remainingLines) == 0:
		h.Del("Cookie")
	default:
		h["Cookie"] = remainingLines
	}
	return found
}

// Owns reports whether a cookie with this name is a session cookie of any installation.
func Owns(name string) bool {
	name = strings.TrimPrefix(strings.TrimPrefix(name, hostPrefix), securePrefix)
	for _, base := range []string{accessName, refreshName} {
		rest, found := strings.CutPrefix(name, base)
		if found && (rest == "" || rest[0] == '_') {
			return true
		}
	}
	return false
}

// Set stores tokens in the browser, and forbids caching of the response.
func (c *Cookies) Set(w http.ResponseWriter, t Tokens) { c.write(w, t, cookieLifetime) }

// Clear removes the cookies from the browser.
func (c *Cookies) Clear(w http.ResponseWriter) { c.write(w, Tokens{}, -time.Second) }

// write sets both cookies. If the response already has a Set-Cookie header for one of them, write
// replaces that header. A negative lifetime deletes the cookies.
func (c *Cookies) write(w http.ResponseWriter, t Tokens, lifetime time.Duration) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	set := func(name, value string) {
		h["Set-Cookie"] = slices.DeleteFunc(h["Set-Cookie"], func(line string) bool {
			return strings.HasPrefix(line, name+"=")
		})
		http.SetCookie(w, &http.Cookie{
			Name: name, Value: value, Path: "/", Domain: c.domain, MaxAge: int(lifetime.Seconds()),
			HttpOnly: true, Secure: c.secure, SameSite: http.SameSiteLaxMode,
		})
	}
	set(c.name(accessName), t.Access)
	set(c.name(refreshName), t.Refresh)
}
