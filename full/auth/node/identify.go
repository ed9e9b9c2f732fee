package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"dongne/full/auth/realm"
	"dongne/full/internal/edge/identity"
	"dongne/full/internal/edge/session"
)

// Credentials are the credentials in a request that a proxy wants to have authorized.
type Credentials struct {
	Bearer string         // an access token or API key
	Cookie session.Tokens // used only if Bearer is empty
	Legacy string         // a token that may be the legacy system's
}

// A Caller is the result of Identify.
type Caller struct {
	identity.Caller
	Legacy   bool // the legacy system's token identified the caller
	Upstream bool // the credential is an upstream token

	session string // empty for a service and for the legacy system
}

// ErrUnidentified means that a request has no valid credential.
var ErrUnidentified = errors.New("the request has no valid token")

// Identify returns the caller of a request to a route. The route's migration stage determines which
// credential is accepted:
//
//   - "legacy": only the legacy system's token.
//   - "shadow": only the legacy system's token. Identify also checks auth's credential, and records
//     in [ShadowCounts] whether the two results agree.
//   - "dual": either credential.
//   - "new": only auth's credential.
//
// Any error other than ErrUnidentified means that the credentials cannot be checked at the moment.
func (n *Node) Identify(ctx context.Context, route string, c Credentials) (Caller, error) {
	var stage realm.Stage
	n.Read(func(s *realm.State) { stage = s.Stage(route) })
	if stage == realm.StageLegacy {
		return n.identifyLegacy(c.Legacy)
	}
	caller, err := n.identifyOwn(ctx, c)
	switch {
	case stage == realm.StageShadow:
		legacy, legacyErr := n.identifyLegacy(c.Legacy)
		if err == nil || errors.Is(err, ErrUnidentified) {
			n.shadow.compare(legacy.User, caller.User)
		}
		return legacy, legacyErr
	case stage == realm.StageDual && err != nil:
		if legacy, legacyErr := n.identifyLegacy(c.Legacy); legacyErr == nil {
			return legacy, nil
		}
	}
	return caller, err
}

// identifyOwn identifies a caller by the credentials that auth issued. A proxy cannot give a
// browser new tokens, so the access token in a cookie has often expired. In that case, identifyOwn
// checks the refresh token in the cookie, without rotating it.
func (n *Node) identifyOwn(ctx context.Context, c Credentials) (Caller, error) {
	if c.Bearer != "" {
		return n.identifyToken(ctx, c.Bearer)
	}
	caller, err := n.identifyToken(ctx, c.Cookie.Access)
	if err == nil && n.isLogin(caller) {
		return caller, nil
	}
	if err != nil && !errors.Is(err, ErrUnidentified) {
		return Caller{}, err
	}
	return n.identifyRefreshToken(ctx, c.Cookie.Refresh)
}

func (n *Node) identifyToken(ctx context.Context, credential string) (Caller, error) {
	claims, err := n.Verify(ctx, credential)
	if isUnavailable(err) {
		return Caller{}, err
	}
	if err != nil {
		return Caller{}, fmt.Errorf("%w: %w", ErrUnidentified, err)
	}
	caller := Caller{
		Caller:   identity.FromClaims(claims),
		Upstream: claims.Actor != "",
		session:  claims.Session,
	}
	if claims.Session != "" && !claims.Limited() {
		n.Read(func(s *realm.State) {
			user, _ := s.User(claims.Subject)
			caller.Login = user.Login
			caller.TrustedEmail = user.Methods.Contact().TrustedEmail
		})
	}
	return caller, nil
}

// isLogin reports whether a caller has a login session's token. No other kind of token is accepted
// from a cookie.
func (n *Node) isLogin(caller Caller) bool {
	id, _ := realm.ParseSession(caller.session)
	sess, known := n.Session(id)
	return known && !caller.Upstream && !sess.IsApp() && !sess.APIKey()
}

// identifyRefreshToken accepts the current refresh token of a login session. It also accepts the
// previous one, because the response with its successor may still be on its way to the browser.
func (n *Node) identifyRefreshToken(ctx context.Context, text string) (Caller, error) {
	t, ok := realm.ParseToken(text)
	if !ok {
		return Caller{}, ErrUnidentified
	}
	var sess realm.Session
	valid := false
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		sess, _ = s.Session(t.Session())
		recent := t.Hash() == sess.Current || t.Hash() == sess.Previous
		// Only a login session has no client.
		valid = recent && t.IsAuthentic(sess.Key) && sess.Alive(n.Now().UnixMilli()) && sess.Client == ""
		return valid
	})
	if err != nil {
		return Caller{}, err
	}
	if !valid {
		return Caller{}, ErrUnidentified
	}
	return n.identifyUser(sess.User)
}

func (n *Node) identifyLegacy(text string) (Caller, error) {
	var legacy realm.Legacy // for an unknown token, Expires stays 0, so it counts as expired
	n.Read(func(s *realm.State) { legacy, _ = s.Legacy(realm.HashOf(text)) })
	if text == "" || legacy.Revoked || legacy.Expires <= n.Now().UnixMilli() {
		return Caller{}, ErrUnidentified
	}
	caller, err := n.identifyUser(legacy.User)
	caller.Legacy = true
	return caller, err
}

// identifyUser returns a user's current identity, or ErrUnidentified if the user does not exist or
// is disabled.
func (n *Node) identifyUser(id string) (Caller, error) {
	user := n.User(id)
	if user.ID == "" || user.Disabled {
		return Caller{}, ErrUnidentified
	}
	caller := identity.Caller{User: id, Groups: user.Groups, Login: user.Login,
		TrustedEmail: user.Methods.Contact().TrustedEmail}
	return Caller{Caller: caller}, nil
}

// ShadowCounts counts the outcomes of the comparisons in the "shadow" stage since auth started.
type ShadowCounts struct {
	Same       uint64 `json:"same"`
	OnlyLegacy uint64 `json:"only_legacy"` // only the legacy system's token was valid
	OnlyNew    uint64 `json:"only_new"`
	OtherUser  uint64 `json:"other_user"` // both tokens were valid, but for different users
}

type shadowCounts struct{ same, onlyLegacy, onlyNew, otherUser atomic.Uint64 }

// compare counts one comparison of the users that the two systems identified. An argument is "" if
// that system's token was invalid.
func (s *shadowCounts) compare(legacyUser, newUser string) {
	switch {
	case legacyUser == newUser:
		s.same.Add(1)
	case newUser == "":
		s.onlyLegacy.Add(1)
	case legacyUser == "":
		s.onlyNew.Add(1)
	default:
		s.otherUser.Add(1)
	}
}

// Shadow returns the current counts.
func (n *Node) Shadow() ShadowCounts {
	s := &n.shadow
	return ShadowCounts{
		Same:       s.same.Load(),
		OnlyLegacy: s.onlyLegacy.Load(),
		OnlyNew:    s.onlyNew.Load(),
		OtherUser:  s.otherUser.Load(),
	}
}

// RouteOf returns the route name that selects the migration stage for a path. The name is the
// path's first segment in lowercase, or "root" for "/".
func RouteOf(path string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if first == "" {
		return "root"
	}
	return strings.ToLower(truncate(first, realm.MaxRouteBytes))
}

// UserID returns the ID of the user that a name means, or "" if there is none. As in package naming,
// "@olga" is a login, and "olga" is a login only if it is not a current or retired ID.
func (n *Node) UserID(name string) (id string) {
	login := normalizeLoginOrPlaceholder(strings.TrimPrefix(name, "@"))
	_, isClient := n.clients[name]
	n.Read(func(s *realm.State) {
		user, exists := s.User(name)
		if !exists && !isClient && !s.Retired(name) {
			user, _ = s.UserByLogin(login)
		}
		id = user.ID
	})
	return id
}
