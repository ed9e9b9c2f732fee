package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"dongne/auth/realm"
	"dongne/internal/session"
)

// A Verdict is who sends a request, as forward authentication tells it.
type Verdict struct {
	User    string
	Login   string
	Email   string // the trusted address, or ""
	Groups  []string
	Session string // "" of a client, and of the older system
	Legacy  bool   // the older system's token decided
	Actor   string // of an upstream token
}

// ErrNobody: the request has no token that counts.
var ErrNobody = errors.New("no token that counts here")

// Credentials are what a request brings.
type Credentials struct {
	Bearer string         // the token of its Authorization header, of either system
	Legacy string         // the older system's token, from its cookie
	Cookie session.Tokens // of a browser; it counts if there is no Bearer
}

// Judge says who sends a request to a route, by the route's stage of the migration: at legacy and shadow the older system's
// token decides, at dual either, and at new, or without a stage, only ours. At shadow both verdicts are compared and
// counted. The error is ErrNobody, or says that it cannot be known now: it is the log's, or wraps verify.ErrUnavailable.
func (n *Node) Judge(ctx context.Context, route string, c Credentials) (Verdict, error) {
	if c.Legacy == "" {
		c.Legacy = c.Bearer // which may be of either system; only who knows it can say
	}
	var stage realm.Stage
	n.read(func(s *realm.State) { stage = s.Stage(route) })
	switch stage {
	case realm.StageLegacy:
		return n.judgeLegacy(c.Legacy)
	case realm.StageShadow:
		old, oldErr := n.judgeLegacy(c.Legacy)
		if ours, oursErr := n.judgeOurs(ctx, c); oursErr == nil || errors.Is(oursErr, ErrNobody) {
			n.shadow.compare(old, oldErr, ours, oursErr)
		}
		return old, oldErr
	case realm.StageDual:
		v, err := n.judgeOurs(ctx, c)
		if err == nil {
			return v, nil
		}
		if old, oldErr := n.judgeLegacy(c.Legacy); oldErr == nil {
			return old, nil
		}
		return v, err
	}
	return n.judgeOurs(ctx, c)
}

func (n *Node) judgeOurs(ctx context.Context, c Credentials) (Verdict, error) {
	if c.Bearer != "" {
		return n.judgeToken(ctx, c.Bearer)
	}
	return n.judgeBrowser(ctx, c.Cookie)
}

func (n *Node) judgeToken(ctx context.Context, bearer string) (Verdict, error) {
	if bearer == "" {
		return Verdict{}, ErrNobody
	}
	claims, err := n.Verify(ctx, bearer)
	switch {
	case undecided(err):
		return Verdict{}, err
	case err != nil:
		return Verdict{}, fmt.Errorf("%w: %w", ErrNobody, err)
	}
	v := Verdict{User: claims.Subject, Groups: claims.Groups, Session: claims.Session, Actor: claims.Actor}
	n.read(func(s *realm.State) {
		u, _ := s.User(claims.Subject)
		v.Login, v.Email = u.Login, s.TrustedEmail(u.ID)
	})
	return v, nil
}

func (n *Node) judgeLegacy(text string) (v Verdict, err error) {
	if text == "" {
		return v, ErrNobody
	}
	now := n.config.Now().UnixMilli()
	n.read(func(s *realm.State) {
		l, known := s.Legacy(realm.HashOf(text))
		u, _ := s.User(l.User)
		if !known || l.Revoked || l.Expires <= now || u.ID == "" || u.Disabled {
			err = ErrNobody
			return
		}
		v = Verdict{User: u.ID, Login: u.Login, Email: s.TrustedEmail(u.ID), Groups: u.Groups, Legacy: true}
	})
	return v, err
}

// shadowCounts counts what came of the comparisons at stage shadow.
type shadowCounts struct{ Same, OnlyLegacy, OnlyNew, OtherUser atomic.Uint64 }

func (s *shadowCounts) compare(old Verdict, oldErr error, ours Verdict, oursErr error) {
	switch {
	case oldErr == nil && oursErr != nil:
		s.OnlyLegacy.Add(1)
	case oldErr != nil && oursErr == nil:
		s.OnlyNew.Add(1)
	case oldErr == nil && old.User != ours.User:
		s.OtherUser.Add(1)
	default:
		s.Same.Add(1)
	}
}

// ShadowCounts are the comparisons at stage shadow since the start.
type ShadowCounts struct {
	Same       uint64 `json:"same"`
	OnlyLegacy uint64 `json:"only_legacy"` // the older system's token would have let in alone
	OnlyNew    uint64 `json:"only_new"`
	OtherUser  uint64 `json:"other_user"` // both, as somebody else
}

// Shadow returns them.
func (n *Node) Shadow() ShadowCounts {
	return ShadowCounts{n.shadow.Same.Load(), n.shadow.OnlyLegacy.Load(), n.shadow.OnlyNew.Load(), n.shadow.OtherUser.Load()}
}

// RouteOf is the name under which a path's stage is set: its first segment in lower case, "root" for the path "/".
func RouteOf(path string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if first == "" {
		return "root"
	}
	return strings.ToLower(trim(first, realm.RouteBytesMax))
}

// Do does what an administrator, or a user with himself, asks of the realm.
func (n *Node) Do(ctx context.Context, q realm.Request) (realm.Result, error) { return n.do(ctx, q) }

// Read runs f while the realm stands still; f must be quick and keep nothing that it may not.
func (n *Node) Read(f func(s *realm.State)) { n.read(f) }

// UserID returns the id of the user who is meant by his id or, if it is nobody's, by his login; "": there is none.
func (n *Node) UserID(name string) (id string) {
	n.read(func(s *realm.State) {
		u, known := s.User(name)
		if login, err := normalLogin(name); !known && err == nil {
			u, _ = s.UserByLogin(login)
		}
		id = u.ID
	})
	return id
}

// Sessions returns a user's sessions that are alive, after all that was acknowledged anywhere before the call.
func (n *Node) Sessions(ctx context.Context, user string) (sessions []realm.Session, err error) {
	if err := n.fresh(ctx); err != nil {
		return nil, err
	}
	n.read(func(s *realm.State) { sessions = s.Sessions(user, n.config.Now().UnixMilli()) })
	return sessions, nil
}

// Fresh returns once memory holds all that was acknowledged anywhere before the call.
func (n *Node) Fresh(ctx context.Context) error { return n.fresh(ctx) }
