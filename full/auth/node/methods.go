package node

// This file changes the list of a user's addresses and linked accounts.

import (
	"context"
	"errors"

	"dongne/full/auth/realm"
)

// enteredChallenge returns the challenge for the verification code of an e-mail address that a user
// has entered. The challenge is deliberately not valid UTF-8, so no client can send it in JSON. The
// code therefore works only in AddIdentity, which recomputes the challenge for that user.
func enteredChallenge(user string, address realm.Identity) string {
	return "\xff" + user + " " + string(address)
}

// sendVerification sends a code to an e-mail address that a user has just entered. The address is
// already saved, and the user can request another code, so a failure is only logged.
func (n *Node) sendVerification(ctx context.Context, user, email string, from Requester) {
	to, err := realm.ParseAddress(email, "")
	if err != nil || !n.canSendTo(to) {
		return
	}
	code, expires, err := n.addCode(ctx, to, enteredChallenge(user, to), from)
	if err == nil {
		n.send(verifyMessage, to, code, "", expires)
	}
	// The realm reports CodeUnknown if it already has a code with this challenge. The user then
	// entered the same address a moment ago, and the earlier code is still valid.
	if err := IgnoreRejection(err, realm.CodeUnknown); err != nil {
		n.config.Logger.Warn("verification code not sent", "user", user, "error", err.Error())
	}
}

// AddIdentity adds an address or a provider's account to a user's login methods. The code in the
// request proves that the user controls it. The user must have logged in recently.
//
// If the request has no challenge, the code is for the e-mail address that the user entered last.
// The login then need not be recent, because entering that address already required the password or
// a recent login.
func (n *Node) AddIdentity(ctx context.Context, user string, req CodeLogin, from Requester) error {
	attempt, err := n.startAttempt("code "+from.IP(), from)
	if err != nil {
		return err
	}
	defer attempt.release()
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	if req.Challenge == "" {
		entered, _ := realm.ParseAddress(n.User(user).Methods.EnteredEmail(), "")
		req.Challenge = enteredChallenge(user, entered)
	} else if err := n.requireRecentLogin(from); err != nil {
		return err
	}
	add := &realm.AddIdentity{User: user, Proof: req.proof(), By: user, Address: from.IP()}
	err = n.doAndNotify(ctx, user, add, addedNotice)
	if rejected, ok := errors.AsType[*RejectedError](err); ok {
		if rejected.Code == realm.CodeUnknown || rejected.Code == realm.CodeWrong {
			attempt.failed()
			return ErrCode
		}
	}
	if err == nil {
		attempt.succeeded()
	}
	return err
}

// RemoveIdentity removes the user's verified identity that has the given key (see
// realm.Identity.Key). The actor is either that user, who must have logged in recently, or an
// administrator.
func (n *Node) RemoveIdentity(ctx context.Context, user, key, actor string, from Requester) error {
	identity, err := n.findIdentity(ctx, user, key, actor, from)
	if err != nil {
		return err
	}
	remove := &realm.RemoveIdentity{User: user, Identity: identity, By: actor, Address: from.IP()}
	if err := n.doAndNotify(ctx, user, remove, removedNotice); err != nil {
		return err
	}
	// If the identity is the e-mail address that was entered last, the realm keeps it as an
	// unverified address. Remove that too, by sending a ChangeUser request with an empty Email.
	if u := n.User(user); u.Methods.Has(identity) {
		_, err = n.Do(ctx, &realm.ChangeUser{
			User: user, Login: u.Login, Name: u.Name, By: actor, Address: from.IP(),
		})
	}
	return err
}

// SetPrimary makes the verified address that has the given key the user's primary e-mail address or
// primary phone number. The user must have logged in recently.
func (n *Node) SetPrimary(ctx context.Context, user, key string, from Requester) error {
	identity, err := n.findIdentity(ctx, user, key, user, from)
	if err != nil {
		return err
	}
	set := &realm.SetPrimary{User: user, Identity: identity, By: user, Address: from.IP()}
	return n.doAndNotify(ctx, user, set, primaryNotice)
}

// ErrNoIdentity means that a user has no login method with the given ID.
var ErrNoIdentity = errors.New("the login method does not exist")

// findIdentity returns the user's verified identity that has the given key, or ErrNoIdentity. If
// the actor is that user, it returns ErrLoginNotRecent unless they have logged in recently.
func (n *Node) findIdentity(
	ctx context.Context, user, key, actor string, from Requester,
) (realm.Identity, error) {
	if err := n.CatchUp(ctx); err != nil {
		return "", err
	}
	if err := n.requireRecentLogin(from); err != nil && actor == user {
		return "", err
	}
	for _, m := range n.User(user).Methods.Verified() {
		if m.Key() == key {
			return m.Identity, nil
		}
	}
	return "", ErrNoIdentity
}

// SetEmail sets a user's e-mail address on behalf of an administrator. Such an address counts as
// trusted without verification.
func (n *Node) SetEmail(ctx context.Context, user, email, admin string, from Requester) error {
	if err := checkEmail(email); err != nil {
		return err
	}
	_, err := n.Do(ctx, &realm.SetEmail{User: user, Email: email, By: admin, Address: from.IP()})
	return err
}

// Users returns a page of the users who match a query; see realm.State.Users. The query may be a phone
// number in any notation.
func (n *Node) Users(
	after realm.UserCursor, query string, limit int,
) (found []realm.User, next realm.UserCursor) {
	n.Read(func(s *realm.State) {
		address, _ := s.ResolveAddress(query, n.config.Country)
		found, next = s.Users(after, query, address, limit)
	})
	return found, next
}

// loginOf returns the login that a user means by the typed text. Normally, that is the normalized
// text itself. If the text is not a user's login, but is a user's verified address, loginOf returns
// that user's login.
func (n *Node) loginOf(typed string) string {
	byLogin, byAddress, _ := n.findUser(typed)
	if byLogin.ID == "" && byAddress.ID != "" {
		return byAddress.Login
	}
	return normalizeLoginOrPlaceholder(typed)
}

// findUser looks up the typed text both as a login and as a verified address. It returns the user
// that each lookup finds, or the zero User, and also the normalized address. The two users can
// differ, because a login can look like an address.
func (n *Node) findUser(typed string) (byLogin, byAddress realm.User, address realm.Identity) {
	n.Read(func(s *realm.State) {
		address, _ = s.ResolveAddress(typed, n.config.Country)
		byLogin, _ = s.UserByLogin(normalizeLoginOrPlaceholder(typed))
		byAddress, _ = s.UserByIdentity(address)
	})
	return byLogin, byAddress, address
}
