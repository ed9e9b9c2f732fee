package gateway

// This file applies the rules of package identity to the requests of a route.

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// appAuthorizationHeader temporarily holds an app's own Authorization header while the session's
// token is in Authorization. It never leaves the gateway, and edge.Strip removes it from a client's
// request.
const appAuthorizationHeader = "X-Forwarded-Authorization"

// validateIdentity returns an error if the route's "groups" or "identity" field is invalid.
func (r *Route) validateIdentity() error {
	if r.Auth == AuthNone && len(r.Groups) > 0 {
		return errors.New(`groups: want [], because "auth": "none" does not identify callers`)
	}
	for i, attribute := range r.Identity {
		if attribute.Header() == "" {
			return fmt.Errorf("identity[%d]: %q, want %s, %s, %s or %s", i, attribute,
				identity.User, identity.Name, identity.Email, identity.Groups)
		}
	}
	return nil
}

// isThirdParty reports whether the route leads to an app and the gateway runs with auth.
func (p *Proxy) isThirdParty() bool {
	return p.Upstream != nil && p.Name != authName && p.router.Sessions.Transport != nil
}

// hasCredential reports whether the Authorization header has a token or a key that the services
// might accept. Any other value is meant for the app.
func (rt *Router) hasCredential(h http.Header) bool {
	if identity.Credential(h) != "" {
		return true
	}
	claims := token.Unverified(identity.Bearer(h))
	return rt.Audience != "" && slices.Contains(claims.Audience, rt.Audience)
}

// audience returns the audience of the upstream tokens for the route's app.
func (p *Proxy) audience() string { return identity.AppAudience + p.Name }

// applySession replaces a request's session cookies with a bearer token, and reports whether it
// added a token. If Authorization already holds an app's own credentials, applySession still adds
// the token, and moves those credentials to appAuthorizationHeader.
func (p *Proxy) applySession(w http.ResponseWriter, r *http.Request) (byCookie bool, err error) {
	appCredentials := r.Header["Authorization"]
	hasBoth := len(appCredentials) > 0 && len(r.Header["Cookie"]) > 0
	if !hasBoth || !p.isThirdParty() || identity.Credential(r.Header) != "" {
		return p.router.applySession(w, r)
	}
	r.Header.Del("Authorization")
	byCookie, err = p.router.applySession(w, r)
	if byCookie {
		r.Header[appAuthorizationHeader] = appCredentials
	} else {
		r.Header["Authorization"] = appCredentials
	}
	return byCookie, err
}

// identify returns the caller, or the zero Identity for an anonymous request, and sets the identity
// headers for the upstream. It returns a problem if the caller may not use the route.
//
// A request with an invalid token is let through as anonymous in only two cases. The first is that
// the gateway does not verify tokens for the route. The second is that the route leads to auth, to
// which OAuth clients and legacy systems send other kinds of credentials.
func (p *Proxy) identify(w http.ResponseWriter, r *http.Request) (serve.Identity, error) {
	// Reject a token that was issued for another app even with AuthNone, because the app might
	// verify tokens itself without checking their audience.
	if p.isThirdParty() && identity.IsForOtherApp(r.Header, p.audience()) {
		return serve.Identity{}, identity.ErrOtherApp
	}
	anonymous := len(r.Header["Authorization"]) == 0 && p.Auth != AuthRequired
	if p.Auth == AuthNone || anonymous || p.hasStreamTicket(r) {
		return serve.Identity{}, nil
	}
	verified, err := serve.Authenticate(r)
	if err == nil {
		err = p.admit(r, verified)
	}
	upstreamDecides := p.Name == authName || p.router.Sessions.Verify == nil
	switch {
	case verified.User != "":
		return verified, err
	case p.Auth == AuthOptional && upstreamDecides:
		return verified, nil
	case p.Auth == AuthRequired && p.isThirdParty() && identity.Credential(r.Header) == "":
		return verified, identity.Unauthenticated(w, r.Header)
	}
	return verified, err
}

// hasStreamTicket reports whether a request opens chat's stream with a ticket instead of a token.
// Only chat can verify the ticket. The caller was authorized when they obtained it.
func (p *Proxy) hasStreamTicket(r *http.Request) bool {
	if p.Backend == nil || p.Name != "chat" || len(r.Header["Authorization"]) > 0 {
		return false
	}
	return r.Method == http.MethodGet && stripPrefix(r.URL.Path) == "/stream" &&
		r.URL.Query().Has("ticket")
}

// admit returns an error if a verified caller may not use the route, for example because they are
// in none of its groups. Otherwise it adds the route's identity headers to the request, and omits
// headers whose value is empty. In open mode, callers have no claims, and all of them are admitted.
func (p *Proxy) admit(r *http.Request, verified serve.Identity) error {
	caller := identity.Caller{User: verified.User}
	if verified.Claims != nil {
		caller = identity.FromClaims(verified.Claims)
		if verified.Limited() && p.serviceAcceptsKey(verified.Claims.Scope) {
			caller.LimitedKey = nil // so that Admit does not reject the key
		}
		logoutURL := ownPrefix + "/logout"
		if p.router.Sessions.Transport == nil { // another identity provider has logged the user in
			logoutURL = ""
		}
		if err := caller.Admit(p.Groups, logoutURL); err != nil {
			return err
		}
	}
	hasProfile := verified.Claims != nil && verified.Claims.Session != "" && !verified.Limited()
	needsProfile := slices.Contains(p.Identity, identity.Name) ||
		slices.Contains(p.Identity, identity.Email)
	if hasProfile && needsProfile {
		user, err := p.router.Sessions.profile(r.Context(), r.Header.Get("Authorization"))
		if err != nil {
			return err
		}
		caller.Login = user.Login
		caller.TrustedEmail = user.TrustedEmail
	}
	for _, attribute := range p.Identity {
		if value := caller.Value(attribute); value != "" {
			r.Header[attribute.Header()] = []string{value}
		}
	}
	return nil
}

// serviceAcceptsKey reports whether the gateway forwards an API key that is limited to the given
// scopes. It forwards such a key only to dongne's services, which check the scopes themselves. If
// the route requires a login, one of the scopes must also be meant for that service.
func (p *Proxy) serviceAcceptsKey(scopes []string) bool {
	forService := func(scope string) bool {
		return scope == AdminScope || strings.HasPrefix(scope, p.Name+":")
	}
	checksScopes := p.Backend != nil || p.Name == authName
	return checksScopes && (p.Auth == AuthOptional || slices.ContainsFunc(scopes, forService))
}
