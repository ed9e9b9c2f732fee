package gateway

import (
	"cmp"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
)

// playMoneyHeader makes pay turn play money off for one request, if its value is "off". It cannot
// turn play money on, so a client gains nothing by sending it.
const playMoneyHeader = "X-Play-Money"

// forwardingHeaders are the request headers that reveal a proxy.
var forwardingHeaders = []string{
	"X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via",
}

// watchExposure logs one warning with the development defaults that are still on, as soon as a
// setting or a request shows that other machines can reach the gateway. It also restricts automatic
// play money to local requests. Call it before g serves requests.
func (d *Development) watchExposure(g *Gateway) {
	defaults := d.activeDefaults()
	if g.verifier == nil {
		defaults = append(defaults, "AUTH_URL: every caller can act as any user or as an operator")
	}
	warn := func(evidence string) {
		d.env.Logger(g.out).Warn("other machines may reach the gateway, "+
			"but development defaults are still on; see SECURITY.md",
			"evidence", evidence, "defaults", strings.Join(defaults, "; "))
	}
	// Only a proxy can bring remote clients to a loopback address.
	if g.config.loopback && d.env.String("TRUSTED_PROXIES") == "" {
		defaults = append(defaults, "TRUSTED_PROXIES: all clients of a proxy share one rate limit")
	}
	if evidence := publicSetting(g.config); evidence != "" {
		if len(defaults) > 0 {
			warn(evidence)
		}
		return
	}

	automaticPlayMoney := findBackend(d.Supervised, "pay") != nil && d.allowsPlayMoney() &&
		lookupEnv(d.Environ, "PLAY_MONEY") == ""
	if automaticPlayMoney {
		defaults = append(defaults, "PLAY_MONEY: requests that look local can create money")
	}
	var once sync.Once
	g.Service.Guard = func(w http.ResponseWriter, r *http.Request) error {
		// This must precede the router's guard, which replaces the forwarding headers.
		if evidence := proxyEvidence(r); evidence != "" {
			once.Do(func() { warn(evidence) })
			if automaticPlayMoney {
				r.Header.Set(playMoneyHeader, "off")
			}
		}
		return g.router.Guard(w, r)
	}
}

// activeDefaults describes the development defaults that the supervised services run with. Each
// item starts with the variable to set.
func (d *Development) activeDefaults() []string {
	var defaults []string
	isUnset := func(name string) bool { return lookupEnv(d.Environ, name) == "" }
	if len(d.logins) > 0 {
		defaults = append(defaults, "SEED: the sample users exist, including admin")
	} else if logins := filepath.Join(d.Dir, loginsFile); exists(logins) {
		defaults = append(defaults, "DATA_DIR: the sample users of an earlier start may still "+
			"exist, including admin, so delete them or change their passwords, and then delete "+logins)
	}
	if slices.Contains(d.Supervised, d.Auth) {
		issuer := cmp.Or(lookupEnv(d.Environ, "ISSUER"), d.Issuer)
		isLoopback := serve.IsLoopback(urlHostname(issuer))
		if isUnset("ISSUER") || isLoopback {
			defaults = append(defaults, "ISSUER: links and OAuth clients use "+issuer+
				", and session cookies may lack Secure")
		}
		if isLoopback && isUnset("MAIL") && isUnset("MESSAGES_URL") {
			defaults = append(defaults, "MAIL: login codes and reset links go to the log")
		}
		if isUnset("AUTH_KEY") {
			defaults = append(defaults, "AUTH_KEY: signing keys are stored unencrypted")
		}
		if isUnset("USER_IDS") {
			defaults = append(defaults, "USER_IDS: new users choose their own IDs")
		}
	}
	if slices.Contains(d.Supervised, d.Geo) && isUnset("DEMO") {
		defaults = append(defaults, "DEMO: geo generates sample neighborhoods if it has no data")
	}
	return defaults
}

// publicSetting describes a setting that is meant for clients on other machines, or returns "" if
// there is none. Each of these settings also makes allowsPlayMoney false.
func publicSetting(c *Config) string {
	issuer := c.env.String("ISSUER")
	switch {
	case !c.loopback:
		return "HOST is not a loopback address"
	case c.env.String("TRUSTED_PROXIES") != "":
		return "TRUSTED_PROXIES is set"
	case issuer != "" && !isLocalName(urlHostname(issuer)):
		return "ISSUER is not a local URL"
	}
	return ""
}

// proxyEvidence describes why a request to a loopback address seems to have passed a proxy. It
// returns "" if the request looks local, which a request through a TCP tunnel can do too.
func proxyEvidence(r *http.Request) string {
	for _, name := range forwardingHeaders {
		if r.Header[name] != nil {
			return "a request has the header " + name
		}
	}
	if !isLocalName(session.Hostname(r.Host)) {
		return "a request's Host is not local"
	}
	// By default, nginx sends the upstream's address as Host and adds no forwarding header. Before
	// version 1.29.7, its default protocol reveals it:
	// https://nginx.org/en/docs/http/ngx_http_proxy_module.html#proxy_http_version
	if !r.ProtoAtLeast(1, 1) {
		return "a request uses HTTP/1.0, as nginx does"
	}
	// In a same-origin request, these headers have the host under which the browser sees the
	// gateway. In any other request, they may name a site that only links to the gateway.
	if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
		host := urlHostname(cmp.Or(r.Header.Get("Origin"), r.Referer()))
		if host != "" && !isLocalName(host) {
			return "a browser opened the gateway at a URL that is not local"
		}
	}
	return ""
}

// isLocalName reports whether a host name always means this machine (RFC 6761, section 6.3).
func isLocalName(name string) bool {
	return serve.IsLoopback(name) || strings.HasSuffix(name, ".localhost")
}

// urlHostname returns the host of a URL without its port, or "" if the URL is invalid.
func urlHostname(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
