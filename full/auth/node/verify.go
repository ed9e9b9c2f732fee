package node

import (
	"context"
	"errors"
	"strings"

	"dongne/full/auth/realm"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"
)

// Verify returns the claims of a valid access token or API key. It also checks the state directly,
// so it rejects a revoked token even before the verifier has received the revocation.
func (n *Node) Verify(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.verifier.Verify(text)
	if err == nil {
		err = n.CheckRevocation(ctx, claims)
	}
	if err != nil {
		return nil, err
	}
	return claims, nil
}

// verifyAny calls Verify. It also accepts a third-party app's token, which Verify rejects because
// its audience is /userinfo.
func (n *Node) verifyAny(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.Verify(ctx, text)
	if errors.Is(err, token.ErrAudience) {
		return n.VerifyUserInfoToken(ctx, text)
	}
	return claims, err
}

// isUnavailable reports whether an error from Verify means that the token could not be checked.
func isUnavailable(err error) bool {
	var logErr *sharedlog.Error
	return errors.Is(err, verify.ErrUnavailable) || errors.As(err, &logErr)
}

// CheckRevocation returns verify.ErrRevoked if a verified token, its session or its app has been
// revoked or removed. Any other error is a storage error.
func (n *Node) CheckRevocation(ctx context.Context, claims *token.Claims) error {
	tokenID, hasID := realm.ParseTokenID(claims.ID)
	sessionID, wellFormed := realm.ParseSession(claims.Session)
	revoked := false
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		revoked = hasID && s.RevokedToken(tokenID)
		if claims.Session == "" {
			return true
		}
		sess, known := s.Session(sessionID)
		revoked = revoked || !wellFormed || !known || sess.Ended != 0 || n.appRemoved(s, &sess)
		return known
	})
	if err == nil && revoked {
		return verify.ErrRevoked
	}
	return err
}

// Verifier returns the verifier for the tokens of auth's own callers.
func (n *Node) Verifier() *verify.Verifier { return n.verifier }

// An Introspection describes a token (RFC 7662, section 2.2).
type Introspection struct {
	Active   bool     `json:"active"`
	Scope    string   `json:"scope,omitempty"`
	Client   string   `json:"client_id,omitempty"`
	Username string   `json:"username,omitempty"`
	Type     string   `json:"token_type,omitempty"`
	Expires  int64    `json:"exp,omitempty"`
	Issued   int64    `json:"iat,omitempty"`
	Subject  string   `json:"sub,omitempty"`
	Audience []string `json:"aud,omitempty"`
	Issuer   string   `json:"iss,omitempty"`
	ID       string   `json:"jti,omitempty"`
	Session  string   `json:"sid,omitempty"`
}

// Introspect describes an access token or a refresh token, and reports any other token as inactive.
// The result might not reflect what another process wrote in the last few hundredths of a second.
// An error means that the token could not be checked.
func (n *Node) Introspect(ctx context.Context, text string) (Introspection, error) {
	if refresh, ok := realm.ParseToken(text); ok {
		return n.introspectRefresh(ctx, refresh)
	}
	c, err := n.verifyAny(ctx, text)
	if isUnavailable(err) {
		return Introspection{}, err
	}
	if err != nil {
		return Introspection{}, nil
	}
	return Introspection{
		Active:   true,
		Type:     "Bearer",
		Subject:  c.Subject,
		Username: n.User(c.Subject).Login,
		Scope:    strings.Join(c.Scope, " "),
		Client:   c.Client,
		Expires:  c.Expires.Unix(),
		Issued:   c.Issued.Unix(),
		Issuer:   c.Issuer,
		Audience: c.Audience,
		ID:       c.ID,
		Session:  c.Session,
	}, nil
}

func (n *Node) introspectRefresh(ctx context.Context, t realm.Token) (Introspection, error) {
	var sess realm.Session
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		sess, _ = s.Session(t.Session())
		return sess.Current == t.Hash()
	})
	if err != nil || sess.Current != t.Hash() || !t.IsAuthentic(sess.Key) || !n.isActive(&sess) {
		return Introspection{}, err
	}
	return Introspection{
		Active:   true,
		Type:     "refresh_token",
		Subject:  sess.User,
		Username: n.User(sess.User).Login,
		Scope:    sess.Scope,
		Client:   sess.Client,
		Expires:  sess.Expires / 1000,
		Issued:   sess.Rotated / 1000,
		Issuer:   n.config.Issuer,
		Session:  sess.ID.String(),
	}, nil
}
