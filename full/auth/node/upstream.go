package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dongne/full/auth/realm"
)

// upstreamActor is the value of the "act" (actor) claim in an upstream token. No user or client can
// have this ID.
const upstreamActor = "dongne/upstream"

// UpstreamToken exchanges an access token or an API key, called the subject token, for a token that
// is safe to pass to a third-party service behind a proxy (RFC 8693). The new token identifies the
// same user, but auth accepts it only at /userinfo and /people. It has the subject token's session
// ID, token ID and expiry, so it expires and is revoked together with the subject token. If the
// given scope is empty, the new token has the subject token's scope. The given audience, which the
// caller must have validated, is added to the subject token's audience. Nothing is written to the
// log.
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
	// If the subject token is an API key, Verify has exchanged it for an access token, which can
	// expire later than the key. Make sure that the upstream token expires no later than the key.
	if hasSession && session.Expires < claims.Expires.UnixMilli() {
		claims.Expires = time.UnixMilli(session.Expires).Truncate(time.Second)
	}
	now := n.config.Now()
	if !now.Before(claims.Expires) {
		return Pair{}, ErrGrant
	}
	return n.sign(claims, now.UnixMilli(), claims.Expires.Sub(now))
}
