package node

import (
	"context"
	"errors"
	"time"

	"dongne/auth/password"
	"dongne/auth/realm"
)

// sure makes sure that it is the user himself who asks, and nobody who found his screen open: by his password, or a log-in of a moment ago.
func (n *Node) sure(ctx context.Context, user, text string, from From) (u realm.User, err error) {
	if text != "" {
		return n.confirm(ctx, user, text, from)
	}
	if err := n.Fresh(ctx); err != nil {
		return u, err
	}
	return n.User(user), n.recent(from)
}

// Leave removes a user who asks for it.
func (n *Node) Leave(ctx context.Context, user, text string, from From) error {
	u, err := n.sure(ctx, user, text, from)
	if err != nil {
		return err
	}
	return n.RemoveUser(ctx, &realm.RemoveUser{User: user, Checked: u.Version, By: user, Address: from.IP()})
}

// RemoveUser removes a user. His login is reserved as long as the configuration says.
func (n *Node) RemoveUser(ctx context.Context, q *realm.RemoveUser) error {
	q.Reserved = n.config.NameKept.Milliseconds()
	_, err := n.Do(ctx, q)
	return err
}

// Profile is how a user wants to be called; nil: as he is.
type Profile struct {
	Login *string `json:"login"`
	Name  *string `json:"name"`
	Email *string `json:"email"`
}

// ChangeProfile changes how a user is called. For another login or e-mail address he has to be sure; text is his password.
func (n *Node) ChangeProfile(ctx context.Context, user string, p Profile, text string, from From) error {
	if err := n.Fresh(ctx); err != nil {
		return err
	}
	u := n.User(user)
	q := &realm.ChangeUser{User: user, Login: u.Login, Name: u.Name, Email: u.Email,
		Reserved: n.config.NameKept.Milliseconds(), By: user, Address: from.IP()}
	if p.Login != nil {
		login, err := normalLogin(*p.Login)
		if err != nil {
			return err
		}
		q.Login = login
	}
	if p.Name != nil {
		q.Name = *p.Name
	}
	if p.Email != nil {
		q.Email = *p.Email
	}
	if err := errors.Join(checkName(q.Name), checkEmail(q.Email)); err != nil {
		return err
	}
	if q.Login != u.Login || q.Email != u.Email {
		sure, err := n.sure(ctx, user, text, from)
		if err != nil {
			return err
		}
		q.Checked = sure.Version
	}
	_, err := n.Do(ctx, q)
	return err
}

// SetEmail sets a user's address on behalf of the administrator by, which makes it trusted.
func (n *Node) SetEmail(ctx context.Context, user, email, by string, from From) error {
	if err := checkEmail(email); err != nil {
		return err
	}
	_, err := n.Do(ctx, &realm.SetEmail{User: user, Email: email, By: by, Address: from.IP()})
	return err
}

// Invite makes a code with which one person may sign up, who gets these groups, and says until when.
func (n *Node) Invite(ctx context.Context, groups []string, life time.Duration, by string, from From) (code string, until time.Time, err error) {
	code, hash := n.newOneTimeCode()
	until = n.config.Now().Add(life)
	_, err = n.Do(ctx, &realm.Invite{Address: from.IP(),
		Invitation: realm.Invitation{Code: hash, Groups: groups, By: by, Expires: until.UnixMilli()}})
	return code, until, err
}

// Accept makes a user who was invited, and returns his id. Unlike SignUp it tells whether the login is taken.
func (n *Node) Accept(ctx context.Context, code string, q SignUp, from From) (user string, err error) {
	if n.config.SignUps == SignUpsOff {
		return "", ErrSignUp
	}
	login, err := n.checkSignUp(q)
	if err != nil {
		return "", err
	}
	try, err := n.admit("invitation "+from.IP(), from)
	if err != nil {
		return "", err
	}
	defer try.end()
	invited := false
	err = n.ReadFresh(ctx, func(s *realm.State) { invited = s.Invited(password.HashCode(code)) })
	if err != nil {
		return "", err
	}
	if !invited { // before a password is hashed for who was not
		try.failed()
		return "", &Refused{realm.InviteUnknown}
	}
	accept := &realm.AcceptInvite{Code: password.HashCode(code), SignUp: realm.SignUp{User: n.userID(login),
		Login: login, Name: q.Name, Email: q.Email, Address: from.IP()}}
	if accept.Password, err = n.workers.Hash(ctx, q.Password); err != nil {
		return "", err
	}
	result, err := n.Do(ctx, accept)
	if result.Code == realm.UserExists { // whose id the login is
		err = &Refused{realm.LoginTaken}
	}
	return result.User, err
}
