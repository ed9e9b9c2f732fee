package gateway

import (
	"net/http"
	"strings"

	"dongne/full/internal/edge/session"
)

// rewriteCookies adds the route's prefix to the paths of the cookies that an upstream sets. It
// drops cookies that would overwrite the gateway's session cookies, unless the upstream is auth.
func (p *Proxy) rewriteCookies(h http.Header) {
	cookies := h["Set-Cookie"]
	if len(cookies) == 0 {
		return
	}
	isAuth := p.Backend != nil && p.Name == authName
	forwarded := make([]string, 0, len(cookies))
	for _, cookie := range cookies {
		parts := strings.Split(cookie, ";")
		name, _, _ := strings.Cut(parts[0], "=")
		if session.Owns(strings.Trim(name, " \t")) {
			if isAuth {
				forwarded = append(forwarded, cookie)
			}
			continue
		}
		// Browsers accept a __Host- cookie only with the path "/".
		if !p.KeepPrefix && !strings.HasPrefix(name, "__Host-") {
			p.prefixCookiePath(parts[1:])
		}
		forwarded = append(forwarded, strings.Join(parts, ";"))
	}
	h["Set-Cookie"] = forwarded
	if len(forwarded) == 0 {
		delete(h, "Set-Cookie")
	}
}

// prefixCookiePath changes the cookie attribute Path=/x to Path=/<route>/x in place, unless the app
// has already added that prefix.
func (p *Proxy) prefixCookiePath(attributes []string) {
	for i, attribute := range attributes {
		key, path, _ := strings.Cut(strings.Trim(attribute, " \t"), "=")
		isPath := strings.EqualFold(strings.Trim(key, " \t"), "path") && strings.HasPrefix(path, "/")
		if isPath && !p.hasPrefixFromApp(path) {
			attributes[i] = " " + key + "=/" + p.Name + path
		}
	}
}
