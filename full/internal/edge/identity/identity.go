// Package identity decides who sent a request to an app, whether the caller is admitted, and which
// headers the app receives. The gateway and auth's endpoints for nginx, Caddy, Traefik and Envoy
// all follow these steps, and differ only in how they verify a token:
//
//  1. [Credential] looks for a dongne token or API key in the Authorization header. If there is
//     one, it identifies the caller, and the app receives an upstream token instead, which is a
//     token that auth issues for that app. Otherwise the session cookies identify the caller, and
//     the app receives the Authorization header unchanged. [IsForOtherApp] keeps one app from
//     sending its upstream token to another app.
//  2. An unauthenticated request gets the login page if [NeedsLogin] is true, and otherwise
//     the 401 error from [Unauthenticated].
//  3. Cookies and Basic credentials are ignored if [IsCrossOriginWrite] is true.
//  4. [Caller.Admit] checks the required groups, and the scopes of a limited API key.
//  5. [Caller.Value] returns the values of the identity headers.
package identity

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// refreshTokenPattern matches auth's refresh tokens. They are not valid in the Authorization
// header, but Credential must still recognize them so that they are not forwarded. An app that
// received a refresh token could take over the session.
var refreshTokenPattern = regexp.MustCompile(`^dr_[\w-]{70}$`)

// Credential returns the dongne token or API key in the Authorization header, regardless of the
// header's scheme. It returns "" if the header is missing or holds some other credential, which is
// assumed to be meant for the app. Credential does not verify its result, which might be invalid.
func Credential(h http.Header) string {
	authorization := h.Get("Authorization")
	credential := authorization[strings.LastIndexAny(authorization, " \t")+1:]
	request := http.Request{Header: h}
	if _, password, ok := request.BasicAuth(); ok {
		credential = password
	}
	if verify.IsAPIKey(credential) || refreshTokenPattern.MatchString(credential) {
		return credential
	}
	claims := token.Unverified(credential)
	if claims.Limited() || slices.Contains(claims.Audience, serve.Audience) {
		return credential
	}
	return ""
}

// AppAudience is the prefix of the audience that binds an upstream token to one app. An upstream
// token is issued in exchange for the caller's token, and it also inherits the audience of the
// caller's token. dongne's services therefore accept an upstream token too.
const AppAudience = "dongne:app:"

// ErrOtherApp is the error response to a request for which IsForOtherApp is true.
var ErrOtherApp = serve.Problem(http.StatusForbidden, "scope-missing",
	"this token was issued for another app; use a login session, an API key or a service token")

// IsForOtherApp reports whether the Authorization header has an upstream token that is bound to an
// app other than the one with the given audience. It does not verify the token, because a forged
// audience can only cause a rejection.
func IsForOtherApp(h http.Header, audience string) bool {
	return slices.ContainsFunc(token.Unverified(Credential(h)).Audience, func(other string) bool {
		return strings.HasPrefix(other, AppAudience) && other != audience
	})
}

// Bearer returns the bearer token in the Authorization header, or "" if there is none. The token
// can be from any issuer.
func Bearer(h http.Header) string {
	scheme, text, _ := strings.Cut(h.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimLeft(text, " ")
}

// hasToken reports whether an API client has tried to authenticate. Basic credentials count only if
// they contain a dongne token or API key. Other Basic credentials might be from a browser, which
// adds the password that it has saved for an app to every request.
func hasToken(h http.Header) bool { return Bearer(h) != "" || Credential(h) != "" }

// NeedsLogin reports whether an unauthenticated request is from a person who opens a page,
// and should be redirected to the login page.
func NeedsLogin(h http.Header) bool { return serve.Navigates(h) && !hasToken(h) }

// Unauthenticated returns the serve.Problem with status 401 for a request without a valid
// credential. It also sets the response's WWW-Authenticate header (RFC 6750, section 3).
func Unauthenticated(w http.ResponseWriter, h http.Header) error {
	if hasToken(h) {
		w.Header().Set("WWW-Authenticate", `Bearer realm="dongne", error="invalid_token"`)
		return serve.Problem(http.StatusUnauthorized, "token-invalid",
			"the token is invalid, has expired or was revoked")
	}
	w.Header().Set("WWW-Authenticate", serve.OfferBasic(h, `Bearer realm="dongne"`))
	return serve.Problem(http.StatusUnauthorized, "unauthenticated",
		"authentication is required; log in, or send an access token or an API key")
}

// IsCrossOriginWrite reports whether a page on another origin has sent a request that can modify
// data. A WebSocket handshake counts as such a request, although its method is GET.
func IsCrossOriginWrite(method, host string, h http.Header) bool {
	// Check a WebSocket handshake as if it were a POST. When a proxy asks auth about a request, it
	// omits Upgrade, which is a hop-by-hop header. The handshake can then still be recognized by
	// its Sec-WebSocket-Key header. Over HTTP/2, it has only Sec-WebSocket-Version (RFC 8441,
	// section 5).
	hasSocketHeader := len(h["Sec-Websocket-Key"]) > 0 || len(h["Sec-Websocket-Version"]) > 0
	if len(h["Upgrade"]) > 0 || hasSocketHeader {
		method = http.MethodPost
	}
	return serve.CrossOrigin(&http.Request{Method: method, Host: host, Header: h}) != nil
}

// A Caller is an authenticated user or service.
type Caller struct {
	User   string // the user's ID, or the client's ID for a service
	Groups []string
	// Login and TrustedEmail are empty for a service and for a limited API key.
	Login, TrustedEmail string
	// LimitedKey has the claims of a limited API key, and is nil for any other credential.
	LimitedKey *token.Claims
}

// FromClaims returns the Caller that the claims of a verified token identify. It leaves Login and
// TrustedEmail empty.
func FromClaims(claims *token.Claims) Caller {
	caller := Caller{User: claims.Subject, Groups: claims.Groups}
	if claims.Limited() {
		caller.LimitedKey = claims
	}
	return caller
}

// Admit returns nil if the caller is in at least one of the groups, or if the list is empty. A
// limited API key must also have one of the groups as a scope, so an empty list rejects such a key.
// The error is a serve.Problem with status 403.
//
// If the user is in none of the groups, a browser shows an error page with a logout button that
// posts to logoutURL. An empty logoutURL omits the button.
func (c Caller) Admit(groups []string, logoutURL string) error {
	if c.LimitedKey != nil && !slices.ContainsFunc(groups, c.LimitedKey.Has) {
		return serve.KeyLimited(serve.Identity{User: c.User, Claims: c.LimitedKey})
	}
	isMember := func(group string) bool { return slices.Contains(c.Groups, group) }
	if len(groups) > 0 && !slices.ContainsFunc(groups, isMember) {
		return serve.Problem(http.StatusForbidden, "group-missing",
			"access requires membership in the group %s", strings.Join(groups, " or ")).WithLogout(logoutURL)
	}
	return nil
}
