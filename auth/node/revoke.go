package node

import (
	"context"
	"errors"

	"dongne/auth/realm"
)

// ErrOtherClient means that a client tried to revoke another client's token.
var ErrOtherClient = errors.New("the token was issued to another client")

// RevokeFor is like Revoke, but first checks the client that the request names (RFC 7009, section
// 2.1). It returns ErrClient if the secret is wrong or missing, and ErrOtherClient if the token was
// issued to another client.
//
// A request does not have to name a client. Login sessions and API keys have none, and anyone who
// finds a leaked token must be able to revoke it.
func (n *Node) RevokeFor(ctx context.Context, text, clientID, secret string, from From) error {
	if clientID == "" && secret == "" {
		return n.Revoke(ctx, text, from)
	}
	if err := n.Fresh(ctx); err != nil {
		return err
	}
	var client Client
	n.Read(func(s *realm.State) { client = n.client(s, clientID) })
	if secret != "" || !client.App.Public() {
		if _, err := n.Client(ctx, clientID, secret, from); err != nil {
			return err
		}
	}
	owner, err := n.issuedTo(ctx, text)
	if err != nil {
		return err
	}
	if owner != "" && owner != clientID {
		return ErrOtherClient
	}
	return n.Revoke(ctx, text, from)
}

// issuedTo returns the app or service that a token was issued to. It returns "" for a login
// session's token, an API key or an invalid token.
func (n *Node) issuedTo(ctx context.Context, text string) (clientID string, err error) {
	var session realm.Session
	if refresh, ok := realm.ParseToken(text); ok {
		session, ok, err = n.genuine(ctx, refresh)
		if err != nil || !ok {
			return "", err
		}
	} else {
		claims, err := n.verifyAny(ctx, text)
		if undecided(err) {
			return "", err
		}
		if err != nil {
			return "", nil
		}
		if claims.Session == "" {
			return claims.Client, nil
		}
		id, _ := realm.ParseSession(claims.Session)
		session, _ = n.Session(id)
	}
	if !session.App() {
		return "", nil
	}
	return session.Client, nil
}
