package node

import (
	"context"
	"errors"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// reauthenticate checks that a request comes from the user, and not from someone who found an open
// session. It verifies the password that the user typed. If they typed none, it requires a recent
// login instead.
func (n *Node) reauthenticate(
	ctx context.Context, user, typedPassword string, from Requester,
) (realm.User, error) {
	if typedPassword != "" {
		return n.confirmPassword(ctx, user, typedPassword, from)
	}
	if err := n.CatchUp(ctx); err != nil {
		return realm.User{}, err
	}
	return n.User(user), n.requireRecentLogin(from)
}

// DeleteAccount deletes the caller's own account.
func (n *Node) DeleteAccount(ctx context.Context, user, typedPassword string, from Requester) error {
	u, err := n.reauthenticate(ctx, user, typedPassword, from)
	if err != nil {
		return err
	}
	return n.RemoveUser(ctx, &realm.RemoveUser{User: user, Checked: u.Version, By: user, Address: from.IP()})
}

// RemoveUser deletes a user. Their login stays reserved for the period in Config.LoginReservation.
func (n *Node) RemoveUser(ctx context.Context, req *realm.RemoveUser) error {
	req.Reserved = n.config.LoginReservation.Milliseconds()
	return n.doAndNotify(ctx, req.User, req, deletedNotice)
}

// A Profile has the changes to a user's profile. A nil field stays unchanged.
type Profile struct {
	Login *string `json:"login"`
	Name  *string `json:"name"`
	Email *string `json:"email"`
}

// ChangeProfile changes a user's profile. To change the login or the e-mail address, the user must
// send their password or have logged in recently. If the new address is not verified yet, a
// verification code is sent to it.
func (n *Node) ChangeProfile(
	ctx context.Context, user string, p Profile, typedPassword string, from Requester,
) error {
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	u := n.User(user)
	email := u.Methods.EnteredEmail()
	req := &realm.ChangeUser{
		User:     user,
		Login:    u.Login,
		Name:     u.Name,
		Email:    email,
		Reserved: n.config.LoginReservation.Milliseconds(),
		By:       user,
		Address:  from.IP(),
	}
	if p.Login != nil {
		login, err := normalizeLogin(*p.Login)
		if err != nil {
			return err
		}
		req.Login = login
	}
	if p.Name != nil {
		req.Name = *p.Name
	}
	if p.Email != nil {
		req.Email = *p.Email
	}
	if err := errors.Join(checkName(req.Name), checkEmail(req.Email)); err != nil {
		return err
	}
	if req.Login != u.Login || req.Email != email {
		checked, err := n.reauthenticate(ctx, user, typedPassword, from)
		if err != nil {
			return err
		}
		req.Checked = checked.Version
	}
	isNewLogin := req.Login != u.Login && !n.canReclaimLogin(req.Login)
	if isNewLogin && n.isLoginConfusable(req.Login, user) {
		return &RejectedError{realm.LoginTaken}
	}
	if _, err := n.Do(ctx, req); err != nil {
		return err
	}
	if req.Login != u.Login {
		n.notify(u, usernameNotice)
	}
	before, after := u.Methods.Contact(), n.User(user).Methods.Contact()
	if p.Email != nil && (after.TrustedEmail == "" || after.PendingEmail != "") {
		n.sendVerification(ctx, user, req.Email, from)
	} else if after.Email != before.Email {
		n.notify(u, primaryNotice)
	}
	return nil
}

// Invite creates an invitation with which one person can sign up and join the given groups. It
// returns the invitation's code and its expiry.
func (n *Node) Invite(
	ctx context.Context, groups []string, life time.Duration, by string, from Requester,
) (code string, until time.Time, err error) {
	code, hash := n.newOneTimeCode()
	until = n.config.Now().Add(life)
	invitation := realm.Invitation{Code: hash, Groups: groups, By: by, Expires: until.UnixMilli()}
	_, err = n.Do(ctx, &realm.Invite{Invitation: invitation, Address: from.IP()})
	return code, until, err
}

// AcceptInvitation creates an invited user, and returns their ID. It fails if the login is taken,
// whereas SignUp hides that fact from the caller.
func (n *Node) AcceptInvitation(
	ctx context.Context, code string, req SignUp, from Requester,
) (user string, err error) {
	if n.config.SignUps == SignUpsOff {
		return "", ErrSignUp
	}
	login, err := n.checkSignUp(&req)
	if err != nil {
		return "", err
	}
	attempt, err := n.startAttempt("invitation "+from.IP(), from)
	if err != nil {
		return "", err
	}
	defer attempt.release()
	if err := n.CatchUp(ctx); err != nil {
		return "", err
	}
	if !n.isInvited(code) {
		attempt.failed()
		return "", &RejectedError{realm.InviteUnknown}
	}
	accept := &realm.AcceptInvite{
		Code: password.HashCode(code),
		SignUp: realm.SignUp{
			User:    n.userID(login),
			Login:   login,
			Name:    req.Name,
			Email:   req.Email,
			Address: from.IP(),
		},
	}
	accept.Password, err = n.hashWorkers.Hash(ctx, req.Password)
	if err != nil {
		return "", err
	}
	if n.isLoginConfusable(login, "") {
		return "", &RejectedError{realm.LoginTaken}
	}
	result, err := n.Do(ctx, accept)
	if result.Code == realm.UserExists { // the login is another user's ID
		err = &RejectedError{realm.LoginTaken}
	}
	if err == nil {
		n.sendVerification(ctx, result.User, req.Email, from)
	}
	return result.User, err
}
