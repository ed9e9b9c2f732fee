package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// These scopes give a client information about the user (OpenID Connect Core, section 5.4). The
// "groups" scope is not in the standard, but many providers support it.
const (
	ScopeOpenID  = "openid"
	ScopeProfile = "profile"
	ScopeEmail   = "email"
	ScopePhone   = "phone"
	ScopeGroups  = "groups"
	ScopeOffline = "offline_access" // the app's session outlives the user's logout
)

// IdentityScopes lists the scopes that any app is allowed to request.
var IdentityScopes = []string{ScopeOpenID, ScopeProfile, ScopeEmail, ScopePhone, ScopeGroups, ScopeOffline}

// UserInfoPath is the path of the userinfo endpoint. Its URL is also the audience of tokens that
// are valid only there.
const UserInfoPath = "/userinfo"

// GrantableScope returns the requested scopes that an app can get. Those are the identity scopes
// and, for a first-party app, the user's groups.
func GrantableScope(app *realm.Client, u *realm.User, requested []string) []string {
	var granted []string
	for _, s := range requested {
		allowed := slices.Contains(IdentityScopes, s) || app.FirstParty && slices.Contains(u.Groups, s)
		if allowed && !slices.Contains(granted, s) {
			granted = append(granted, s)
		}
	}
	return granted
}

// Grant issues an authorization code for a user who is logged in. If consented is true, it also
// stores the user's consent to the app. It fails with a *RejectedError or a storage error.
func (n *Node) Grant(
	ctx context.Context, g realm.Grant, consented bool, from Requester,
) (code string, err error) {
	code = n.newSecret()
	_, err = n.Do(ctx, &realm.AddGrant{
		Session:   realm.GrantSession(code),
		Grant:     g,
		Consented: consented,
		Address:   from.IP(),
	})
	return code, err
}

// A Redemption holds the parameters with which a client redeems an authorization code.
type Redemption struct{ Code, Redirect, Verifier string }

// Redeem exchanges an authorization code for tokens. Each code works only once. Redeem fails with
// ErrGrant or a storage error.
func (n *Node) Redeem(ctx context.Context, app realm.Client, req Redemption, from Requester) (Pair, error) {
	id := realm.GrantSession(req.Code)
	var g realm.Grant
	var login realm.Session
	var hasGrant, hasSession bool
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		g, hasGrant = s.Grant(id)
		login, _ = s.Session(g.LogIn)
		_, hasSession = s.Session(id)
		return hasGrant
	})
	if err != nil {
		return Pair{}, err
	}
	matches := g.Client == app.ID && g.Redirect == req.Redirect && verifyPKCE(req.Verifier, g.Challenge)
	// A code that was already redeemed has a session but no grant. Do not reject it here, because
	// the realm must see the reuse and revoke that session.
	unknown := !hasGrant && !hasSession
	if unknown || hasGrant && !matches {
		return Pair{}, ErrGrant // a guessed code must not cause a log entry
	}
	if hasGrant && !app.FirstParty && n.consentWithdrawn(&g) {
		return Pair{}, ErrGrant
	}
	params, _ := n.newSessionParams(app.ID, nil, from)
	params.Session, params.Agent = id, appAgent(&app, &login)
	// Derive the session's first refresh token (generation 1) from the code.
	refresh := realm.Successor(params.Key, id, 1, req.Code)
	params.Token = refresh.Hash()
	var use realm.Request = &realm.UseGrant{SessionParams: params}
	// Without offline access, the app's session ends when the user's login session ends (OpenID
	// Connect Core, section 11).
	if !slices.Contains(strings.Fields(g.Scope), ScopeOffline) {
		use = &realm.UseBoundGrant{UseGrant: realm.UseGrant{SessionParams: params}}
	}
	result, err := n.proposeGrant(ctx, use)
	if err != nil {
		return Pair{}, err
	}
	return n.appTokens(result, refresh, &g, nil)
}

// consentWithdrawn reports whether the user has withdrawn their consent since a code was issued.
func (n *Node) consentWithdrawn(g *realm.Grant) (withdrawn bool) {
	n.Read(func(s *realm.State) {
		// The realm stores at most MaxConsents consents per user. If the user has that many, a
		// missing consent does not prove a withdrawal, because it may never have been stored.
		belowLimit := len(s.Consents(g.User)) < realm.MaxConsents
		withdrawn = belowLimit && !s.HasConsent(g.User, g.Client, g.Scope)
	})
	return withdrawn
}

// verifyPKCE reports whether verifier matches challenge (RFC 7636, section 4.6). It rejects a
// verifier without a challenge, because that indicates a downgrade attack (RFC 9700, section
// 2.1.1).
func verifyPKCE(verifier string, challenge realm.Hash) bool {
	const minBytes, maxBytes = 43, 128 // RFC 7636, section 4.1
	if challenge == (realm.Hash{}) {
		return verifier == ""
	}
	return minBytes <= len(verifier) && len(verifier) <= maxBytes && realm.HashOf(verifier) == challenge
}

// A RefreshRequest is the request of RFC 6749, section 6.
type RefreshRequest struct {
	Token          string
	Client, Secret string   // needed only for an app's session
	Scope          []string // if empty, the session's full scope
}

// RefreshForClient exchanges a refresh token or API key for new tokens. If the token belongs to an
// app's session, it first authenticates the app. Only the app that opened a session can refresh it,
// and only while that app is registered. RefreshForClient fails with ErrGrant, ErrClient, ErrScope
// or a storage error.
func (n *Node) RefreshForClient(ctx context.Context, req RefreshRequest, from Requester) (Pair, error) {
	old, ok := realm.ParseToken(req.Token)
	if !ok {
		return n.refresh(ctx, req.Token, req.Scope, from)
	}
	sess, known, err := n.sessionOfToken(ctx, old)
	if err != nil {
		return Pair{}, err
	}
	if known && sess.IsApp() {
		app, err := n.AuthenticateApp(ctx, req.Client, req.Secret, from)
		if err != nil {
			return Pair{}, err
		}
		// A session that is older than the app belongs to an earlier app with the same ID.
		if app.ID != sess.Client || sess.Created < app.Created {
			return Pair{}, ErrGrant
		}
	}
	return n.refresh(ctx, req.Token, req.Scope, from)
}

// RefreshLogin exchanges a login session's refresh token for new tokens. It returns ErrGrant for an
// API key or an app's refresh token, because a browser's cookies must not hold those.
func (n *Node) RefreshLogin(ctx context.Context, text string, from Requester) (Pair, error) {
	old, ok := realm.ParseToken(text)
	if !ok {
		return Pair{}, ErrGrant
	}
	sess, _, err := n.sessionOfToken(ctx, old)
	if err != nil {
		return Pair{}, err
	}
	if sess.Client != "" {
		return Pair{}, ErrGrant
	}
	return n.refresh(ctx, text, nil, from)
}

// appTokens returns the tokens of an app's session. The grant describes the authorization code that
// was just redeemed, and is nil for a refresh. If the client has requested a scope, the tokens are
// narrowed to that scope.
func (n *Node) appTokens(
	result realm.Result, refresh realm.Token, grant *realm.Grant, requested []string,
) (Pair, error) {
	var sess realm.Session
	var u realm.User
	var c Client
	n.Read(func(s *realm.State) {
		sess, _ = s.Session(result.Session)
		u, _ = s.User(result.User)
		c = n.findClient(s, sess.Client)
	})
	scope := GrantableScope(&c.App, &u, strings.Fields(sess.Scope))
	claims := token.Claims{
		Subject:  u.ID,
		Session:  sess.ID.String(),
		Client:   sess.Client,
		Scope:    scope,
		Audience: []string{n.config.Issuer + UserInfoPath},
	}
	if c.App.FirstParty {
		claims.Audience = nil // issueAccessToken then uses the audience that all services accept
		claims.Groups = intersect(scope, u.Groups)
	}
	claims = narrow(claims, requested)
	p, err := n.issueAccessToken(claims, result.At)
	p.Refresh = refresh.String()
	if err == nil && claims.Has(ScopeOpenID) {
		p.ID, err = n.idToken(&c.App, &u, claims.Scope, result, grant, sess.Agent)
	}
	return p, err
}

// UserClaims returns the claims about a user that the given scope allows an app to see (OpenID
// Connect Core, section 5.1).
func (n *Node) UserClaims(u *realm.User, scope []string) map[string]any {
	c := u.Methods.Contact()
	claims := map[string]any{"sub": u.ID}
	if slices.Contains(scope, ScopeProfile) {
		// Anyone can choose a login that is someone else's e-mail address.
		if !strings.Contains(u.Login, "@") || strings.EqualFold(u.Login, c.TrustedEmail) {
			claims["preferred_username"] = u.Login
		}
		if u.Name != "" {
			claims["name"] = u.Name
		}
	}
	if slices.Contains(scope, ScopeEmail) && c.Email != "" {
		// Send email_verified even if it is false, because some clients treat a missing claim as
		// true.
		claims["email"], claims["email_verified"] = c.Email, c.EmailVerified
	}
	if slices.Contains(scope, ScopePhone) && c.Phone != "" {
		claims["phone_number"], claims["phone_number_verified"] = c.Phone, true
	}
	if slices.Contains(scope, ScopeGroups) {
		claims["groups"] = append([]string{}, u.Groups...)
	}
	return claims
}

// Issuer returns the public URL of auth.
func (n *Node) Issuer() string { return n.config.Issuer }

// Now returns the time on this node's clock.
func (n *Node) Now() time.Time { return n.config.Now() }

// VerifyUserInfoToken returns the claims of a valid access token whose audience is the userinfo
// endpoint. It fails with an error from package token, verify.ErrRevoked or a storage error.
func (n *Node) VerifyUserInfoToken(ctx context.Context, text string) (*token.Claims, error) {
	keys, err := n.Keys()
	if err != nil {
		return nil, err
	}
	expect := token.Expect{
		Issuer:   n.config.Issuer,
		Audience: n.config.Issuer + UserInfoPath,
		Skew:     realm.Skew,
	}
	claims, err := token.Verify(text, keys.Find, expect, n.config.Now())
	if err == nil {
		err = n.CheckRevocation(ctx, claims)
	}
	return claims, err
}
