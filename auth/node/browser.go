package node

import (
	"context"
	"errors"

	"dongne/auth/realm"
	"dongne/internal/session"
)

// judgeBrowser says whose a browser's session is. Its access token has often ended, as whoever asks cannot give the browser a new one; so
// its refresh token is looked at, and stays as it is.
func (n *Node) judgeBrowser(ctx context.Context, held session.Tokens) (Verdict, error) {
	byAccess, err := n.judgeToken(ctx, held.Access)
	if err == nil && n.isLogin(byAccess) {
		return byAccess, nil
	}
	if err != nil && !errors.Is(err, ErrNobody) {
		return Verdict{}, err
	}
	t, ok := realm.ParseToken(held.Refresh)
	if !ok {
		return Verdict{}, ErrNobody
	}
	var x realm.Session
	holds := false
	err = n.find(ctx, func(s *realm.State) bool {
		x, _ = s.Session(t.Session())
		holds = n.browserHolds(&x, t)
		return holds
	})
	if err != nil {
		return Verdict{}, err
	}
	if !holds {
		return Verdict{}, ErrNobody
	}
	return n.judgeUser(x.User, Verdict{Session: x.ID.String()})
}

// isLogin reports whether a verdict is for a login session's token. A cookie may hold no other kind.
func (n *Node) isLogin(v Verdict) bool {
	id, _ := realm.ParseSession(v.Session)
	x, known := n.Session(id)
	return known && v.Actor == "" && !x.App() && !x.APIKey()
}

// browserHolds reports whether a browser may have t for a login session: the current refresh token,
// or the previous one, because responses with the new one can still be on their way.
func (n *Node) browserHolds(x *realm.Session, t realm.Token) bool {
	latest := t.Hash() == x.Current || t.Hash() == x.Previous
	return latest && t.Genuine(x.Key) && x.Alive(n.config.Now().UnixMilli()) && x.Client == ""
}
