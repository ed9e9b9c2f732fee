package api

// This file defines which kinds of credentials are allowed to call each route. Handlers do not
// check the kind of credential themselves. docs/auth-credentials.md shows the same rules as a
// table.

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// A credentialSet is a bit set of the kinds of credentials.
type credentialSet uint8

const (
	noCredential    credentialSet = 1 << iota
	loginSession                  // the user's own login, with all its scopes
	appToken                      // a first-party app's token, or a login's token with a narrowed scope
	thirdPartyToken               // any other app's token, whose audience is /userinfo
	apiKey                        // an API key that is not limited
	limitedKey                    // an API key that was created with "limited": true
	serviceToken                  // a token that a service obtained with its client secret
	// upstreamToken marks a token that a proxy obtained in exchange for the caller's credential, to
	// pass on to the service behind the proxy. This bit is always combined with the bit of the
	// original credential, and a rule must allow both.
	upstreamToken

	// adminCredentials are the kinds that can call a route that requires a scope.
	adminCredentials = loginSession | appToken | apiKey | limitedKey | serviceToken
)

// A rule specifies who may call a route. The zero rule rejects everyone.
type rule struct {
	public bool          // the Authorization header is ignored
	allow  credentialSet // the kinds of credentials that the route accepts
	scopes []string      // if set, the token needs one of these, and its owner must still have it

	// changesUser marks a route that changes the account named by {user} in its path. If that is
	// the caller's own account, the route needs a login session, regardless of the caller's scope.
	changesUser bool
	// isPage marks a route for browsers. Instead of rejecting an unsuitable credential, such a
	// route treats the caller as not logged in.
	isPage bool
	// isPageIfForm marks a route that is treated as a page if the request's body is a form. The
	// rule in the variable browser then replaces the route's own rule.
	isPageIfForm bool
	// oauth marks a route that also accepts a client secret, which the route's handler checks. If
	// the route rejects a token, it responds with the error invalid_client of RFC 6749.
	oauth bool
}

var (
	public         = rule{public: true}
	browser        = rule{allow: noCredential | loginSession, isPage: true}
	ownAccount     = rule{allow: loginSession}
	userInfo       = rule{allow: loginSession | appToken | thirdPartyToken | apiKey | upstreamToken}
	admin          = rule{allow: adminCredentials, scopes: []string{node.AdminScope}}
	adminOfUser    = rule{allow: adminCredentials, scopes: []string{node.AdminScope}, changesUser: true}
	resetUser      = rule{allow: adminCredentials, scopes: resetScopes, changesUser: true}
	watchDeletions = rule{allow: adminCredentials, scopes: deletionScopes}

	resetScopes    = []string{node.ResetScope, node.AdminScope}
	deletionScopes = []string{DeparturesScope, node.AdminScope}

	// lookupScopes let a caller act on other users in a service, which looks up their names with the
	// caller's token. They lift the rate limit of GET /people, and a limited key needs one to call it.
	lookupScopes = []string{DeparturesScope, node.AdminScope, "pay:read", "pay:write", "chat:system"}
)

// accessRules has a row for every route.
var accessRules = map[string]rule{
	"GET /{$}":                                              public,
	"GET /.well-known/jwks.json":                            public,
	"GET /.well-known/openid-configuration":                 public,
	"GET /.well-known/oauth-authorization-server":           public,
	"GET /.well-known/oauth-authorization-server/{path...}": public,
	"GET /revocations":                                      public,
	"GET /revocations/sessions/{session}":                   public,
	"GET /login":                                            public,
	"GET /login/ways":                                       public,

	// These routes check a password, code or token in the request itself.
	"POST /signup":                     public,
	"POST /invitations/accept":         public,
	"POST /login":                      public,
	"POST /login/by-code":              public,
	"POST /login/providers/{provider}": public,
	"GET /login/callback":              public,
	"POST /login/callback":             public,
	"POST /password/forgotten":         public,
	"POST /password/reset":             public,
	"POST /session":                    public,
	"POST /oauth2/token":               public,
	"POST /oauth2/revoke":              public,
	"/authz/ext-authz/{path...}":       public,
	"/authz/auth-request":              public,
	"/authz/traefik":                   public,
	"/authz/caddy":                     public,

	"/authz/groups/{groups}/{endpoint...}": public,
	"/authz/pass-token/{endpoint...}":      public,

	"GET /authorize":   browser,
	"POST /authorize":  browser,
	"POST /consent":    browser,
	"GET /logout":      browser,
	"POST /logout":     {allow: loginSession | appToken, isPageIfForm: true},
	"POST /login/code": {allow: noCredential | loginSession},
	"GET /userinfo":    userInfo,
	"POST /userinfo":   userInfo,

	"PATCH /account":                ownAccount,
	"DELETE /account":               ownAccount,
	"POST /password":                ownAccount,
	"POST /second-factor":           ownAccount,
	"POST /second-factor/confirm":   ownAccount,
	"DELETE /second-factor":         ownAccount,
	"GET /identities":               ownAccount,
	"POST /identities":              ownAccount,
	"DELETE /identities/{identity}": ownAccount,
	"GET /sessions":                 ownAccount,
	"DELETE /sessions":              ownAccount,
	"DELETE /sessions/{session}":    ownAccount,
	"POST /api-keys":                ownAccount,
	"GET /consents":                 ownAccount,
	"DELETE /consents/{client}":     ownAccount,

	"PUT /identities/{identity}/primary": ownAccount,

	"GET /users/{user}/identities":               admin,
	"DELETE /users/{user}/identities/{identity}": adminOfUser,

	"GET /users":                       admin,
	"GET /users/{user}":                admin,
	"GET /api-keys":                    admin,
	"DELETE /api-keys/{key}":           admin, // its handler applies mayChange to the key's owner
	"GET /invitations":                 admin,
	"POST /invitations":                admin,
	"DELETE /invitations/{invitation}": admin,
	"GET /clients":                     admin,
	"PUT /clients/{client}":            admin,
	"DELETE /clients/{client}":         admin,
	"POST /keys/rotate":                admin,
	"GET /events":                      admin,
	"GET /migrate":                     admin,
	"POST /migrate":                    admin, // its handler applies mayChange to each line
	"PUT /migrate/routes/{route}":      admin,
	"GET " + serve.ProcessPath:         admin, // package serve handles this route; Handlers.Guard checks it
	"DELETE /users/{user}":             adminOfUser,
	"PUT /users/{user}/disabled":       adminOfUser,
	"DELETE /users/{user}/disabled":    adminOfUser,
	"PUT /users/{user}/groups":         adminOfUser,
	"PUT /users/{user}/email":          adminOfUser,

	"POST /users/{user}/reset-code": resetUser,
	"GET /departures":               watchDeletions,
	"GET /people/events":            watchDeletions,
	"GET /people":                   {allow: adminCredentials | upstreamToken}, // see lookupScopes
	"POST /oauth2/introspect": {
		allow:  adminCredentials | noCredential,
		scopes: []string{IntrospectScope},
		oauth:  true,
	},
}

// A caller is the sender of a request that has passed its route's rule.
type caller struct {
	kind    credentialSet
	user    string          // a user's id, or a service's client id; "" without a credential
	session realm.SessionID // zero for a service
	claims  *token.Claims   // nil without a credential
	scope   []string        // the token's scopes that its user or service still has
}

// scopesIn returns the subset of the given scopes that the caller has.
func (c caller) scopesIn(scopes []string) []string {
	return slices.DeleteFunc(slices.Clone(scopes), func(s string) bool {
		return !slices.Contains(c.scope, s)
	})
}

// mayChange reports whether the caller's kind of credential is allowed to change the given user's
// account, or to create a credential for it. Changing one's own account requires a login session.
func (c caller) mayChange(user string) bool { return c.kind == loginSession || c.user != user }

type callerKey struct{}

// callerOf returns the caller that Protect stored in the request's context.
func callerOf(r *http.Request) caller {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c
}

var (
	errRevoked   = serve.Problem(http.StatusUnauthorized, "token-invalid", "%v", verify.ErrRevoked)
	errNoSession = serve.Problem(http.StatusForbidden, "not-a-session",
		"this route does not accept this kind of token or key; log in and send that access token")
	errOwnAccount = serve.Problem(http.StatusForbidden, "not-a-session",
		"a key or an app's token cannot change its owner's account; log in and send that access token")
	errUpstream = serve.Problem(http.StatusForbidden, "scope-missing",
		"a token that was passed to an upstream cannot administer auth; use an API key or a service token")
)

// Protect wraps a handler so that it gets only the requests that the route's entry in accessRules
// allows. A route without an entry rejects every request.
func (h Handlers) Protect(pattern string, handle serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		rule := accessRules[pattern]
		if rule.public {
			return handle(w, r)
		}
		if rule.isPageIfForm && isForm(r) {
			rule = browser
		}
		c, err := h.checkAccess(r, rule)
		problem, isProblem := errors.AsType[*serve.Error](err)
		rejected := isProblem && problem.Status() < http.StatusInternalServerError
		switch {
		case rejected && rule.isPage:
			c = caller{kind: noCredential}
		case rejected && rule.oauth:
			return writeOAuthError(w, &oauthError{http.StatusUnauthorized, "invalid_client",
				"the token is invalid or lacks the scope " + rule.scopes[0]})
		case errors.Is(err, errRevoked):
			w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`) // RFC 6750, section 3.1
			return err
		case err != nil:
			return err
		}
		ctx := context.WithValue(r.Context(), callerKey{}, c)
		if rule.allow == loginSession || len(rule.scopes) > 0 {
			// A client could delay its request body until after it has lost its session or scope.
			// With the context from Node.Guard, the node checks both again when the handler writes
			// to the log.
			ctx = h.Node.Guard(ctx, c.user, c.session, c.scopesIn(rule.scopes))
		}
		return handle(w, r.WithContext(ctx))
	}
}

// checkAccess returns the caller of a request, or the reason why the rule rejects it.
func (h Handlers) checkAccess(r *http.Request, rule rule) (caller, error) {
	// On an OAuth route, Authorization can hold a client secret instead of a token.
	mayHaveSecret := rule.oauth && identity.Bearer(r.Header) == ""
	anonymous := len(r.Header["Authorization"]) == 0 || mayHaveSecret
	if anonymous && rule.allow&noCredential != 0 {
		return caller{kind: noCredential}, nil
	}
	c, err := h.identify(r, rule)
	if err != nil {
		return caller{}, err
	}
	if forbiddenKinds := c.kind &^ rule.allow; forbiddenKinds != 0 {
		if len(rule.scopes) > 0 {
			return caller{}, errUpstream // a rule with scopes forbids no other kind that can get here
		}
		return caller{}, errNoSession
	}
	// Catch up with the log, because another process may have changed the caller's groups. The
	// handlers of routes with scopes also rely on this to read current data. Health checks
	// (serve.ProcessPath) and introspection (rule.oauth) do not catch up, because they must work
	// while the store is down.
	if len(rule.scopes) > 0 && !rule.oauth && r.URL.Path != serve.ProcessPath {
		if err := h.Node.CatchUp(r.Context()); err != nil {
			return caller{}, err
		}
	}
	c.scope = h.Node.CurrentScope(c.user, c.claims.Scope)
	if len(rule.scopes) > 0 && len(c.scopesIn(rule.scopes)) == 0 {
		return caller{}, serve.ScopeMissing(rule.scopes[0])
	}
	if rule.changesUser && !c.mayChange(h.Node.UserID(r.PathValue("user"))) {
		return caller{}, errOwnAccount
	}
	return c, nil
}

// identify verifies the credential of a request and finds its kind. It also rejects a token whose
// revocation has not reached the verifier yet.
func (h Handlers) identify(r *http.Request, rule rule) (caller, error) {
	authenticated, err := serve.Authenticate(r)
	claims := authenticated.Claims
	if err == nil {
		err = h.Node.CheckRevocation(r.Context(), claims)
	} else if rule.allow&thirdPartyToken != 0 {
		// The default verifier rejects a third-party app's token, because that token's audience is
		// /userinfo. Verify the token again with that audience.
		userInfoClaims, userInfoErr := h.Node.VerifyUserInfoToken(r.Context(), identity.Bearer(r.Header))
		if userInfoErr == nil || errors.Is(userInfoErr, verify.ErrRevoked) {
			claims, err = userInfoClaims, userInfoErr
		}
	}
	if errors.Is(err, verify.ErrRevoked) {
		err = errRevoked
	}
	if err != nil {
		return caller{}, err
	}
	id, _ := realm.ParseSession(claims.Session)
	session, known := h.Node.Session(id)
	c := caller{user: claims.Subject, session: id, claims: claims}
	switch {
	case claims.Session == "":
		c.kind = serviceToken
	case !known: // the session was deleted after CheckRevocation saw it
		return caller{}, errRevoked
	case session.LimitedKey():
		c.kind = limitedKey
	case session.APIKey():
		c.kind = apiKey
	case !slices.Contains(claims.Audience, serve.Audience):
		c.kind = thirdPartyToken
	case session.IsApp() || claims.Client == node.NarrowedClient:
		c.kind = appToken
	default:
		c.kind = loginSession
	}
	if claims.Actor != "" {
		c.kind |= upstreamToken
	}
	return c, nil
}
