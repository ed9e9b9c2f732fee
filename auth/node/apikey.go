package node

import (
	"context"
	"strings"
	"time"

	"dongne/auth/realm"
	"dongne/internal/token"
)

// APIKey is what a user wants an API key to be: with some of his rights, for some time.
type APIKey struct {
	Name  string
	Scope []string
	Life  time.Duration

	Limited bool // the key has only the rights of its scope, and never acts as the user
}

// AddAPIKey gives a user a key by which programs speak for him. It is told this once. The error is ErrScope, a *Refused, or that of the log.
func (n *Node) AddAPIKey(ctx context.Context, user string, req APIKey, from Requester) (key string, session realm.Session, err error) {
	if err := checkScope(req.Scope, n.User(user).Groups); err != nil {
		return "", session, err
	}
	params, first := n.newSessionParams(realm.APIKeyClient, req.Scope, from)
	params.Agent = req.Name
	add := realm.AddAPIKey{User: user, Expires: n.config.Now().Add(req.Life).UnixMilli(), By: user, SessionParams: params}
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
	return first.APIKey(), session, nil
}

// tokenForAPIKey gives an access token for an API key; the key stays as it is.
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
	claims := token.Claims{Subject: sess.User, Session: sess.ID.String(), Client: ownClient, Scope: rights, Groups: rights}
	if sess.LimitedKey() {
		claims.Audience = []string{token.LimitedAudience}
	}
	p, err := n.issueAccessToken(narrow(claims, scope), now)
	p.Refresh, p.Session, p.User = key.APIKey(), sess.ID.String(), sess.User
	return p, err
}
