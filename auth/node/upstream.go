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

// UpstreamToken exchanges an access token or an API key for a token that may be passed to a
// third-party upstream (RFC 8693). The new token identifies the same user, but auth accepts it only
// at /userinfo and /people. It has the subject token's sid, jti and exp, so it expires and is revoked
// with it. An empty scope keeps the subject token's scope. The audience, which the caller must have
// validated, is added to the subject token's. Nothing is written to the log.
//
// The error wraps ErrGrant if the subject token is invalid or is itself an upstream token, and
// ErrScope if scope is wider than its scope. Any other error means that it could not be checked.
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
	// An API key can expire before the access token that stands for it.
	if hasSession && session.Expires < claims.Expires.UnixMilli() {
		claims.Expires = time.UnixMilli(session.Expires).Truncate(time.Second)
	}
	now := n.config.Now()
	if !now.Before(claims.Expires) {
		return Pair{}, ErrGrant
	}
	return n.sign(claims, now.UnixMilli(), claims.Expires.Sub(now))
}
