package edge

import (
	"net/textproto"
	"strings"
)

// IsIdentityHeader reports whether an app might treat a header as a proxy's statement of who the
// caller is. The name is case-insensitive. Any punctuation in it counts as '-', because CGI and
// WSGI map X_User and X-User to the same variable, and lighttpd does the same with X.User.
func IsIdentityHeader(name string) bool {
	name = textproto.CanonicalMIMEHeaderKey(strings.Map(punctuationToDash, name))
	switch name {
	case "X-User-Agent": // gRPC-Web clients send it
		return false
	case "X-Auth-Token": // an app's own credential, which the app verifies
		return false
	case "X-Forwarded-For", "X-Forwarded-By", "X-Forwarded-Host", "X-Forwarded-Server", "X-Forwarded-Port",
		"X-Forwarded-Proto", "X-Forwarded-Protocol", "X-Forwarded-Scheme", "X-Forwarded-Ssl",
		"X-Forwarded-Method", "X-Forwarded-Uri", "X-Forwarded-Url", "X-Forwarded-Path", "X-Forwarded-Prefix":
		return false // these describe the request rather than the caller, and load balancers add them
	}
	return inIdentityFamily(name)
}

func punctuationToDash(c rune) rune {
	if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' {
		return c
	}
	return '-'
}

// inIdentityFamily reports whether a canonical name belongs to a family of headers that
// authenticating proxies use to identify the caller.
func inIdentityFamily(name string) bool {
	first, rest, found := strings.Cut(name, "-")
	switch first {
	case "X":
		return rest == "User" || rest == "Email" || rest == "Groups" || rest == "Roles" ||
			hasAnyPrefix(rest, "Forwarded-", "Auth-", "Authenticated-", "Authentik-", "User-", "Remote-",
				"Webauth-", "Pomerium-", "Goog-Authenticated-User-", "Goog-Iap-", "Amzn-Oidc-",
				"Ms-Client-Principal", "Client-Cert", "Ssl-")
	case "Remote": // Authelia, Caddy, Apache: Remote-User, -Groups, -Name, -Email
		return found
	case "Cf":
		return strings.HasPrefix(rest, "Access-")
	case "Tailscale":
		return hasAnyPrefix(rest, "User-", "App-")
	case "Ssl":
		return strings.HasPrefix(rest, "Client-")
	}
	return false
}
