package node

import (
	"context"
	"strings"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// APIKey describes a requested API key, which has some of the user's permissions for a limited
// time.
type APIKey struct {
	Name     string
	Scope    []string
	Lifetime time.Duration

	Limited bool // the key has only the rights of its scope, and never acts as the user
}

// AddAPIKey creates an API key for a user. The key cannot be retrieved again, because only its hash
// is stored. It fails with ErrScope, a *RejectedError or a storage error.
func (n *Node) AddAPIKey(
	ctx context.Context, user string, req APIKey, from Requester,
) (key string, session realm.Session, err error) {
	if err := checkScope(req.Scope, n.User(user).Groups); err != nil {
		return "", session, err
	}
	params, firstToken := n.newSessionParams(realm.APIKeyClient, req.Scope, from)
	params.Agent = req.Name // a key is stored as a session, with its name as the user agent
	add := realm.AddAPIKey{
		User:          user,
		Expires:       n.config.Now().Add(req.Lifetime).UnixMilli(),
		By:            user,
		SessionParams: params,
	}
	if req.Limited {
		add.Client = realm.LimitedKeyClient
		_, err = n.Do(ctx, &realm.AddLimitedKey{AddAPIKey: add})
	} else {
		_, err = n.Do(ctx, &add)
	}
	if err != nil {
		return "", session, err
	}
	session, _ = n.Session(params.Session)
	return firstToken.APIKey(), session, nil
}

// tokenForAPIKey returns an access token for an API key. The key is not rotated, so the response
// has the same key as its refresh token.
func (n *Node) tokenForAPIKey(ctx context.Context, key realm.Token, scope []string) (Pair, error) {
	sess, known, err := n.sessionOfToken(ctx, key)
	if err != nil {
		return Pair{}, err
	}
	now := n.config.Now().UnixMilli()
	if !known || !sess.APIKey() || sess.Current != key.Hash() || !sess.Alive(now) {
		return Pair{}, ErrGrant
	}
	if err := n.checkRefreshScope(&sess, scope); err != nil {
		return Pair{}, err
	}
	rights := intersect(strings.Fields(sess.Scope), n.User(sess.User).Groups)
	claims := token.Claims{
		Subject: sess.User,
		Session: sess.ID.String(),
		Client:  ownClient,
		Scope:   rights,
		Groups:  rights,
	}
	if sess.LimitedKey() {
		claims.Audience = []string{token.LimitedAudience}
	}
	p, err := n.issueAccessToken(narrow(claims, scope), now)
	p.Refresh, p.Session, p.User = key.APIKey(), sess.ID.String(), sess.User
	return p, err
}
