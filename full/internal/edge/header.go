package edge

import (
	"net/http"
	"strings"
)

// Strip removes the request headers that only the gateway and trusted proxies may set, and returns
// how many it removed. Call it after you have read X-Forwarded-For, and before you trust
// any header. It removes:
//
//   - headers that identify the caller, such as X-User, X-Auth-Request-* and Remote-User
//   - headers from which a service would take the client's address, the scheme or the path, such as
//     Forwarded, X-Forwarded-*, X-Real-Ip, Cf-Connecting-Ip and X-Original-*
//   - headers that change the request's meaning after the gateway has checked it, such as
//     X-Http-Method-Override, X-Rewrite-Url, X-Accel-* and X-Middleware-Subrequest
//   - Proxy, which CGI turns into the variable HTTP_PROXY
//   - names with characters other than letters, digits and hyphens, because CGI and WSGI map X_User
//     and X-User to the same variable, and lighttpd does the same with X.User
//   - an offer to upgrade to a protocol other than WebSocket, such as h2c
//
// The reverse proxy must remove Connection and the headers that it lists.
func Strip(h http.Header) int {
	n := 0
	for name, values := range h {
		if isProxyHeader(name) || isUnsupportedUpgrade(name, values) {
			delete(h, name)
			n++
		}
	}
	return n
}

func isUnsupportedUpgrade(name string, values []string) bool {
	switch name {
	case "Http2-Settings":
		return true
	case "Upgrade":
		return len(values) != 1 || !strings.EqualFold(values[0], "websocket")
	}
	return false
}

// isProxyHeader reports whether only a proxy is allowed to set the header with this canonical name.
// That includes any name with a character other than a letter, a digit or a hyphen, because some
// servers could confuse such a name with a proxy header (see Strip).
func isProxyHeader(name string) bool {
	for i := 0; i < len(name); i++ {
		lower := name[i] | 0x20
		isLetter := 'a' <= lower && lower <= 'z'
		if !isLetter && !isDigit(name[i]) && name[i] != '-' {
			return true
		}
	}
	switch name {
	case "Forwarded", "Proxy", "Client-Ip", "True-Client-Ip", "Fastly-Client-Ip",
		"Front-End-Https", refusedField:
		return true
	}
	if rest, ok := strings.CutPrefix(name, "X-"); ok && isProxyXHeader(rest) {
		return true
	}
	return inIdentityFamily(name) ||
		hasAnyPrefix(name, "Cf-Connecting-Ip", "Cf-Pseudo-Ipv4", "Cf-Visitor", "Cf-Ipcountry")
}

// isProxyXHeader reports whether only a proxy is allowed to set the header named "X-" + rest. It
// does not cover identity headers, which inIdentityFamily recognizes.
func isProxyXHeader(rest string) bool {
	switch rest {
	case "Client-Ip", "Real-Ip", "Cluster-Client-Ip", "Appengine-User-Ip",
		"Azure-Clientip", "Azure-Socketip", "Proxyuser-Ip", "Host", "Scheme", "Url-Scheme",
		"Arr-Ssl", "Forwarded", "Rewrite-Url", "Http-Method-Override", "Http-Method",
		"Method-Override", "Middleware-Subrequest", "Sendfile-Type", "Wap-Profile":
		return true
	}
	return hasAnyPrefix(rest, "Original-", "Envoy-", "Accel-")
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(s, prefix) {
			return true
		}
	}
	return false
}
