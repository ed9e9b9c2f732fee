package edge

import (
	"net/textproto"
	"strings"
)

// IsIdentityHeader reports whether an app could take a header for a proxy's statement of who the
// caller is. The name may be in any case. Punctuation counts as '-', because CGI and WSGI make the
// same variable of X_User and X-User, and lighttpd of X.User, too.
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
		return false // they describe the request, and load balancers add them
	}
	return inIdentityFamily(name)
}

func punctuationToDash(c rune) rune {
	if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' {
		return c
	}
	return '-'
}

// inIdentityFamily reports whether a canonical name is in one of the families of headers in which
// authenticating proxies name the caller.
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
