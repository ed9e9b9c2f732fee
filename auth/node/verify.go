package node

import (
	"context"
	"errors"
	"strings"

	"dongne/auth/realm"
	"dongne/internal/sharedlog"
	"dongne/internal/token"
	"dongne/internal/verify"
)

// Verify returns the claims of a valid access token or API key. It also rejects one whose revocation
// has not reached the verifier yet.
func (n *Node) Verify(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.verifier.Verify(text)
	if err == nil {
		err = n.Good(ctx, claims)
	}
	if err != nil {
		return nil, err
	}
	return claims, nil
}

// verifyAny is Verify, but also accepts a token whose audience is /userinfo.
func (n *Node) verifyAny(ctx context.Context, text string) (*token.Claims, error) {
	claims, err := n.Verify(ctx, text)
	if errors.Is(err, token.ErrAudience) {
		return n.ForUserInfo(ctx, text)
	}
	return claims, err
}

// undecided reports whether an error from Verify means that the token could not be checked.
func undecided(err error) bool {
	var log *sharedlog.Error
	return errors.Is(err, verify.ErrUnavailable) || errors.As(err, &log)
}

// Good returns verify.ErrRevoked if a verified token, its session or its app has been revoked or
// removed. Any other error comes from the log.
func (n *Node) Good(ctx context.Context, claims *token.Claims) error {
	tokenID, hasID := realm.ParseTokenID(claims.ID)
	sessionID, wellFormed := realm.ParseSession(claims.Session)
	revoked := false
	err := n.find(ctx, func(s *realm.State) bool {
		revoked = hasID && s.RevokedToken(tokenID)
		if claims.Session == "" {
			return true
		}
		x, known := s.Session(sessionID)
		revoked = revoked || !wellFormed || !known || x.Ended != 0 || n.appRemoved(s, &x)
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
// It may miss what another process wrote in the last few hundredths of a second. An error means that
// the token could not be checked.
func (n *Node) Introspect(ctx context.Context, text string) (Introspection, error) {
	if old, ok := realm.ParseToken(text); ok {
		return n.introspectRefresh(ctx, old)
	}
	c, err := n.verifyAny(ctx, text)
	if undecided(err) {
		return Introspection{}, err
	}
	if err != nil {
		return Introspection{}, nil
	}
	return Introspection{Active: true, Type: "Bearer", Subject: c.Subject,
		Username: n.User(c.Subject).Login, Scope: strings.Join(c.Scope, " "), Client: c.Client,
		Expires: c.Expires.Unix(), Issued: c.Issued.Unix(), Issuer: c.Issuer, Audience: c.Audience,
		ID: c.ID, Session: c.Session}, nil
}

func (n *Node) introspectRefresh(ctx context.Context, t realm.Token) (Introspection, error) {
	var x realm.Session
	err := n.find(ctx, func(s *realm.State) bool {
		x, _ = s.Session(t.Session())
		return x.Current == t.Hash()
	})
	if err != nil || x.Current != t.Hash() || !t.Genuine(x.Key) || !n.active(&x) {
		return Introspection{}, err
	}
	return Introspection{Active: true, Type: "refresh_token", Subject: x.User,
		Username: n.User(x.User).Login, Scope: x.Scope, Client: x.Client,
		Expires: x.Expires / 1000, Issued: x.Rotated / 1000, Issuer: n.config.Issuer,
		Session: x.ID.String()}, nil
}
