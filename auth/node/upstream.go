package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dongne/auth/realm"
)

// upstreamActor is the act claim of an upstream token. No user or client can have this id.
const upstreamActor = "dongne/upstream"

// UpstreamToken exchanges an access token or an API key for a token that is safe to pass to a
// third-party upstream (RFC 8693). The new token identifies the same user, but auth accepts it only
// at /userinfo and /people. It has the subject token's sid, jti and exp, so it expires and is
// revoked together with the subject token. An empty scope keeps the subject token's scope. The
// given audience, which the caller must have validated, is added to the subject token's audience.
// Nothing is written to the log.
//
// The error wraps ErrGrant if the subject token is invalid or is itself an upstream token. It wraps
// ErrScope if the requested scope is wider than the subject token's. Any other error means that the
// subject token could not be checked.
func (n *Node) UpstreamToken(ctx context.Context, subjectToken string,
	scope, audience []string) (Pair, error) {
	subject, err := n.Verify(ctx, subjectToken)
	if isUnavailable(err) {
		return Pair{}, err
	}
	if err != nil {
		return Pair{}, fmt.Errorf("%w: %w", ErrGrant, err)
	}
	if subject.Actor != "" {
		return Pair{}, fmt.Errorf("%w: an upstream token cannot be exchanged", ErrGrant)
	}
	if err := checkScope(scope, subject.Scope); err != nil {
		return Pair{}, err
	}
	claims := narrow(*subject, scope)
	claims.Actor = upstreamActor
	claims.Audience = slices.Concat(claims.Audience, audience)
	id, _ := realm.ParseSession(claims.Session)
	session, hasSession := n.Session(id)
	// Verify exchanges an API key for an access token, which can outlive the key. The upstream
	// token must not.
	if hasSession && session.Expires < claims.Expires.UnixMilli() {
		claims.Expires = time.UnixMilli(session.Expires).Truncate(time.Second)
	}
	now := n.config.Now()
	if !now.Before(claims.Expires) {
		return Pair{}, ErrGrant
	}
	return n.sign(claims, now.UnixMilli(), claims.Expires.Sub(now))
}
