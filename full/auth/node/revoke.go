package node

import (
	"context"
	"errors"

	"dongne/full/auth/realm"
)

// ErrOtherClient means that a client tried to revoke another client's token.
var ErrOtherClient = errors.New("the token was issued to another client")

// maxTokenRevocations limits how many single access tokens can be revoked. While the state has this
// many revocations, Revoke rejects another access token with realm.Full. Without the limit, any
// user could fill the verifiers' lists, which hold only 262,144 revocations, by revoking thousands
// of tokens per second. The limit ensures that those lists always have space for revoked sessions.
const maxTokenRevocations = 1 << 16

// Revoke revokes an access token, or the session of a refresh token or API key. It does nothing for
// an unknown or invalid token (RFC 7009, section 2.2).
func (n *Node) Revoke(ctx context.Context, text string, from Requester) error {
	sessionToken, ok := realm.ParseToken(text)
	if !ok {
		sessionToken, ok = realm.ParseAPIKey(text)
	}
	if ok {
		session, known, err := n.sessionOfToken(ctx, sessionToken)
		if err != nil || !known || session.Ended != 0 {
			return err
		}
		_, err = n.Do(ctx, &realm.EndSession{Session: session.ID, By: session.User, Address: from.IP()})
		return IgnoreRejection(err, realm.SessionEnded, realm.Unknown)
	}
	claims, err := n.verifyAny(ctx, text)
	if isUnavailable(err) {
		return err
	}
	if err != nil {
		return nil
	}
	if claims.Actor != "" {
		return ErrUpstreamToken
	}
	id, ok := realm.ParseTokenID(claims.ID)
	if !ok {
		return nil
	}
	full := false
	n.Read(func(s *realm.State) {
		full = s.Counts().Revocations >= maxTokenRevocations && !s.RevokedToken(id)
	})
	if full {
		return &RejectedError{realm.Full}
	}
	_, err = n.Do(ctx, &realm.RevokeToken{
		ID:      id,
		Expires: claims.Expires.UnixMilli(),
		User:    claims.Subject,
		By:      claims.Subject,
		Address: from.IP(),
	})
	return err
}

// RevokeForClient revokes a token on behalf of a client. If the client sends a secret,
// RevokeForClient first authenticates the client (RFC 7009, section 2.1). It returns ErrClient if
// the secret is wrong, and ErrOtherClient if the token was issued to another client.
//
// A request without a secret is treated as anonymous, and its client ID is ignored. Anonymous
// requests are allowed because login sessions and API keys have no client, and because anyone who
// finds a leaked token must be able to revoke it.
func (n *Node) RevokeForClient(ctx context.Context, text, clientID, secret string, from Requester) error {
	if secret == "" {
		return n.Revoke(ctx, text, from)
	}
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	if _, err := n.AuthenticateClient(ctx, clientID, secret, from); err != nil {
		return err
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
		session, ok, err = n.sessionOfToken(ctx, refresh)
		if err != nil || !ok {
			return "", err
		}
	} else {
		claims, err := n.verifyAny(ctx, text)
		if isUnavailable(err) {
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
	if !session.IsApp() {
		return "", nil
	}
	return session.Client, nil
}
