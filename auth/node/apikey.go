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
func (n *Node) AddAPIKey(ctx context.Context, user string, q APIKey, from From) (key string, session realm.Session, err error) {
	if err := checkScope(q.Scope, n.User(user).Groups); err != nil {
		return "", session, err
	}
	open, first := n.opening(realm.APIKeyClient, q.Scope, from)
	open.Agent = q.Name
	add := realm.AddAPIKey{User: user, Expires: n.config.Now().Add(q.Life).UnixMilli(), By: user, SessionParams: open}
	if q.Limited {
		add.Client = realm.LimitedKeyClient
		_, err = n.Do(ctx, &realm.AddLimitedKey{AddAPIKey: add})
	} else {
		_, err = n.Do(ctx, &add)
	}
	if err != nil {
		return "", session, err
	}
	session, _ = n.Session(open.Session)
	return first.APIKey(), session, nil
}

// byAPIKey gives an access token for an API key; the key stays as it is.
func (n *Node) byAPIKey(ctx context.Context, key realm.Token, scope []string) (Pair, error) {
	x, known, err := n.genuine(ctx, key)
	if err != nil {
		return Pair{}, err
	}
	now := n.config.Now().UnixMilli()
	if !known || !x.APIKey() || x.Current != key.Hash() || !x.Alive(now) {
		return Pair{}, ErrGrant
	}
	if err := n.checkRefreshScope(&x, scope); err != nil {
		return Pair{}, err
	}
	rights := intersect(strings.Fields(x.Scope), n.User(x.User).Groups)
	claims := token.Claims{Subject: x.User, Session: x.ID.String(), Client: ownClient, Scope: rights, Groups: rights}
	if x.LimitedKey() {
		claims.Audience = []string{token.LimitedAudience}
	}
	p, err := n.access(narrow(claims, scope), now)
	p.Refresh, p.Session, p.User = key.APIKey(), x.ID.String(), x.User
	return p, err
}
