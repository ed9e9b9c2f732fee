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
	x, counts, err := n.holds(ctx, t)
	if err == nil && !counts && n.store.Shared() { // rotated elsewhere just now, to this one
		if err = n.fresh(ctx); err == nil {
			x, counts, err = n.holds(ctx, t)
		}
	}
	if err != nil {
		return Verdict{}, err
	}
	var v Verdict
	n.read(func(s *realm.State) {
		if u, known := s.User(x.User); counts && known && !u.Disabled {
			v = Verdict{User: u.ID, Login: u.Login, Email: s.TrustedEmail(u.ID), Groups: u.Groups, Session: x.ID.String()}
		}
	})
	if v.User == "" {
		return v, ErrNobody
	}
	return v, nil
}

// isLogin reports whether a verdict is for a login session's token. A cookie may hold no other kind.
func (n *Node) isLogin(v Verdict) bool {
	id, _ := realm.ParseSession(v.Session)
	x, known := n.Session(id)
	return known && v.Actor == "" && !x.App() && !x.APIKey()
}

// holds says whether a refresh token is what the browser of a session may have: the current one, or the one before, as answers with a new
// one can be on their way. What a client or a program got for itself is no log-in.
func (n *Node) holds(ctx context.Context, t realm.Token) (x realm.Session, counts bool, err error) {
	x, known, err := n.genuine(ctx, t)
	counts = known && (t.Hash() == x.Current || t.Hash() == x.Previous) && x.Alive(n.config.Now().UnixMilli()) && !x.App() && !x.APIKey()
	return x, counts, err
}
