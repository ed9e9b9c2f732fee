package gateway

import (
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/edge"
	"dongne/full/internal/serve"
)

// ownPrefix is the prefix of the gateway's own endpoints on every host. They stay reachable under
// this prefix even if an app has the path "/".
const ownPrefix = "/gateway"

// appHostPaths lists the gateway's endpoints that exist on an app's host, besides loginAPIPrefix.
// All other endpoints are left out, so that the app's pages cannot use an operator's session to
// call the admin API.
var appHostPaths = []string{"/" + loginPageName, "/logout", "/whoami"}

// loginMethodsPath is the path of auth's public list of login methods. The gateway also serves this
// path on an app's host, so that the app's pages can offer the methods. On such a host, it is the
// only path outside ownPrefix that is not forwarded to the app.
const loginMethodsPath = "/auth/login/ways"

// appHostHomePattern is the pattern of /gateway/ on an app's host, which redirects to the login.
const appHostHomePattern = ownPrefix + "/"

var errNoPath = serve.Problem(http.StatusNotFound, "not-found", "no route matches this path")

// A virtualHost holds the routes of one host name.
type virtualHost struct {
	byName   map[string]*Proxy // a route's name is the first segment of its paths
	catchAll *Proxy            // the route with the path "/", or nil
}

// newVirtualHosts groups proxies by host name. The key "" is the default host, which always exists.
func newVirtualHosts(proxies []*Proxy) map[string]*virtualHost {
	hosts := map[string]*virtualHost{"": {byName: map[string]*Proxy{}}}
	for _, p := range proxies {
		if hosts[p.Host] == nil {
			hosts[p.Host] = &virtualHost{byName: map[string]*Proxy{}}
		}
		if p.Path == "/" {
			hosts[p.Host].catchAll = p
		} else {
			hosts[p.Host].byName[p.Name] = p
		}
	}
	return hosts
}

// hostFor returns the virtual host for the value of a Host header. If no route has that host name,
// it returns the default host.
func (rt *Router) hostFor(header string) (host *virtualHost, isDefault bool) {
	if len(rt.hosts) > 1 {
		name, _, err := net.SplitHostPort(header)
		if err != nil {
			name = header // it has no port
		}
		host := rt.hosts[strings.TrimSuffix(strings.ToLower(name), ".")]
		if host != nil && name != "" {
			return host, false
		}
	}
	return rt.hosts[""], true
}

// match returns the proxy for a request, or nil if the gateway handles the request itself. It
// adjusts r.URL for whichever handler gets the request, for example by removing ownPrefix. It
// returns an *edge.RequestError or a 400 problem for an ambiguous path, and errNoPath if nothing
// matches.
func (rt *Router) match(r *http.Request) (*Proxy, error) {
	host, isDefault := rt.hostFor(r.Host)
	path, err := edge.Path(r.Method, r.RequestURI)
	if err != nil {
		return host.matchRaw(r, err)
	}
	if rest, ok := strings.CutPrefix(path, ownPrefix+"/"); ok {
		switch {
		case strings.HasPrefix(path, loginAPIPrefix):
			return nil, nil
		case !isDefault && rest == "":
			r.Pattern = appHostHomePattern
		case !isDefault && !slices.Contains(appHostPaths, "/"+rest):
			return nil, errNoPath
		}
		r.URL.Path = "/" + rest
		r.URL.RawPath = ""
		return nil, nil
	}
	proxy, exact := host.find(path)
	switch {
	case !isDefault && path == loginMethodsPath:
		r.URL.Path = ownPrefix + path
		r.URL.RawPath = ""
		return nil, nil
	case path == ownPrefix:
		r.Pattern = ownPrefix
		return nil, nil
	case path == "*", // OPTIONS *
		isDefault && proxy == nil,
		isDefault && proxy == host.catchAll && rt.isOwnPath(path):
		return nil, nil
	case proxy == nil || !exact:
		return nil, errNoPath
	case proxy.RawPaths:
		r.URL.RawPath = edge.Quote(r.URL.RawPath)
	}
	return proxy, nil
}

// matchRaw matches a path that edge.Path has rejected with pathErr. Only a route with RawPaths
// accepts such a path. If the path belongs to an app without that option, the error message
// suggests setting it.
func (h *virtualHost) matchRaw(r *http.Request, pathErr error) (*Proxy, error) {
	path, err := edge.RawPath(r.RequestURI)
	if err != nil {
		return nil, pathErr
	}
	r.URL.RawPath = edge.Quote(r.URL.RawPath)
	proxy, exact := h.find(path)
	isApp := proxy != nil && exact && proxy.Upstream != nil
	if !isApp || !strings.HasPrefix(r.URL.EscapedPath(), proxy.Path) {
		return nil, pathErr
	}
	if !proxy.RawPaths {
		rejection, _ := errors.AsType[*edge.RequestError](pathErr)
		return nil, serve.Problem(http.StatusBadRequest, rejection.Code,
			`%v; to forward such paths, set "raw_paths": true on the route`, pathErr)
	}
	return proxy, nil
}

// find returns the proxy for a path, or nil. If the first segment only resembles a route's name,
// exact is false and the request must be rejected. Many servers treat "/Shop", "/shop;a=b" and
// "/shop." as "/shop", so sending these to the catch-all route could bypass the rules of /shop.
func (h *virtualHost) find(path string) (proxy *Proxy, exact bool) {
	first, _, _ := strings.Cut(path[1:], "/")
	if p := h.byName[first]; p != nil {
		return p, true
	}
	name, _, _ := strings.Cut(first, ";")
	if p := h.byName[strings.ToLower(strings.TrimRight(name, ". "))]; p != nil {
		return p, false
	}
	return h.catchAll, true
}

// isOwnPath reports whether a path is one of the gateway's own endpoints. On the default host,
// these have priority over a catch-all route.
func (rt *Router) isOwnPath(path string) bool {
	for _, pattern := range rt.ownPatterns {
		_, ownPath, _ := strings.Cut(pattern, " ")
		prefix, _, hasWildcard := strings.Cut(ownPath, "{")
		underWildcard := hasWildcard && prefix != "/" && strings.HasPrefix(path, prefix)
		if path == ownPath || underWildcard {
			return true
		}
	}
	return false
}

// processPath returns the path at which a proxy's service describes its process. For a nil proxy,
// it returns the gateway's own path. It returns "" for an app, which has no such endpoint.
func processPath(p *Proxy) string {
	switch {
	case p == nil:
		return serve.ProcessPath
	case p.Backend != nil:
		return "/" + p.Name + serve.ProcessPath
	}
	return ""
}

// homePath returns the path of the start page. That is /gateway/ if the request used ownPrefix, and
// otherwise /.
func homePath(r *http.Request) string {
	if strings.HasPrefix(r.RequestURI, ownPrefix+"/") {
		return ownPrefix + "/"
	}
	return "/"
}

// redirectToHome redirects /gateway to /gateway/.
func redirectToHome(w http.ResponseWriter, r *http.Request) error {
	http.Redirect(w, r, ownPrefix+"/", http.StatusTemporaryRedirect)
	return nil
}

// redirectHomeToLogin redirects /gateway/ on an app's host to the login page.
func redirectHomeToLogin(w http.ResponseWriter, r *http.Request) error {
	http.Redirect(w, r, ownPrefix+"/"+loginPageName, http.StatusSeeOther)
	return nil
}
