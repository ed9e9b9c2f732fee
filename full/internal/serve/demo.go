package serve

// This file restricts demo mode to this machine. The variable DEMO, or the flag -demo, turns that
// mode on. Nothing else may enable a behavior that is unsafe in public.

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// Demo reports whether the program runs in demo mode.
func (s *Settings) Demo() bool { return s.Bool("DEMO") }

// IsDemo reports whether a server in demo mode has received the request.
func IsDemo(r *http.Request) bool {
	x := exchangeFrom(r.Context())
	return x != nil && x.server.config.demo
}

// DemoOnly returns a Handler that calls handle in demo mode, and otherwise responds with 403.
func DemoOnly(handle Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if !IsDemo(r) {
			return Problem(http.StatusForbidden, "demo-off",
				"sample data is available only if the service was started with -demo")
		}
		return handle(w, r)
	}
}

// checkLocal returns a problem if a request shows that it is not from this machine. It cannot
// recognize a TCP tunnel, or a proxy that uses HTTP/1.1 and adds no header.
func checkLocal(r *http.Request) error {
	// This check prevents DNS rebinding. A site that points its own DNS name at 127.0.0.1 gets the
	// same origin as this service, but its requests still carry the site's name in Host.
	if !IsLocalHost(r.Host) {
		return Problem(http.StatusMisdirectedRequest, "host-not-loopback",
			"Host %q is not allowed with -demo; use a loopback name such as localhost", r.Host)
	}
	if evidence := findProxyEvidence(r); evidence != "" {
		return Problem(http.StatusForbidden, "demo-proxied",
			"-demo does not work behind a proxy, and this request %s; connect directly", evidence)
	}
	return nil
}

// findProxyEvidence describes why a request seems to have passed a proxy, or returns "".
func findProxyEvidence(r *http.Request) string {
	headers := []string{"Forwarded", "Via", "X-Real-Ip"}
	if !isFromLocalGateway(r) {
		headers = append(headers, "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto")
	}
	for _, name := range headers {
		if r.Header[name] != nil {
			return "has the header " + name
		}
	}
	// By default, nginx sends the upstream's address as Host and adds no forwarding header. Before
	// version 1.29.7, its default protocol reveals it:
	// https://nginx.org/en/docs/http/ngx_http_proxy_module.html#proxy_http_version
	if !r.ProtoAtLeast(1, 1) {
		return "uses HTTP/1.0, as nginx does"
	}
	// In a same-origin request, these headers have the host under which the browser sees this
	// server. In any other request, they may name a site that only links to it.
	if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
		page, err := url.Parse(cmp.Or(r.Header.Get("Origin"), r.Referer()))
		if err == nil && page.Host != "" && !IsLocalHost(page.Host) {
			return "is from a page at " + page.Host
		}
	}
	return ""
}

// isFromLocalGateway reports whether one of TRUSTED_PROXIES has forwarded the request for a client
// on this machine, as the gateway does for its services.
func isFromLocalGateway(r *http.Request) bool {
	host := cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host)
	return Proxied(r) && Address(r).IsLoopback() && IsLocalHost(host)
}

// IsLocalHost reports whether a host, which may have a port, always means this machine. That
// includes the subdomains of localhost, which cannot be registered (RFC 6761, section 6.3).
func IsLocalHost(hostport string) bool {
	host, _, _ := strings.Cut(strings.ToLower(hostport), ":")
	return isLoopbackHost(hostport) || strings.HasSuffix(host, ".localhost")
}
