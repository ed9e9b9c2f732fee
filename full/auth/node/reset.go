package node

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// ErrReset is the only error that a client gets for a reset code that is not valid.
var ErrReset = errors.New(
	"the login or the reset code is wrong, or the code was used, was replaced or has expired")

// SendResetCode sends a reset code. If the typed text is a verified address, the code goes to that
// address. If the text is a login, the code goes to that user's primary address. Neither the result
// nor the timing shows whether a code was sent. SendResetCode fails with a *ThrottledError or a
// storage error.
func (n *Node) SendResetCode(ctx context.Context, typed string, from Requester) error {
	if err := n.admitCode("forgotten "+n.loginOf(typed), from); err != nil {
		return err
	}
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	u, to := n.resetAddress(typed)
	code, hash := n.newOneTimeCode()
	if to == "" || u.Disabled {
		// No code is sent. Write a log entry anyway, so that this case takes as long as the other.
		_, err := n.propose(ctx, &realm.Note{Kind: "reset-code-refused", User: u.ID, Address: from.IP()})
		return err
	}
	add := realm.AddReset{User: u.ID, Code: hash, Address: from.IP()}
	result, err := n.propose(ctx, &realm.AddRecovery{AddReset: add, To: to})
	if err != nil || !result.Code.OK() {
		return err
	}
	link := n.config.Issuer + "/#" + url.Values{"login": {u.Login}, "reset": {code}}.Encode()
	n.send(resetMessage, to, code, link, time.UnixMilli(result.At).Add(realm.ResetLife))
	return nil
}

// resetAddress returns the user who has the typed address or login, and the verified address that
// receives their reset code. The address is "" if there is none. If the text is one user's verified
// address and another user's login, resetAddress returns the owner of the address.
func (n *Node) resetAddress(typed string) (realm.User, realm.Identity) {
	u, addressOwner, address := n.findUser(typed)
	if addressOwner.ID != "" && n.canSendTo(address) {
		return addressOwner, address
	}
	if u.ID == "" {
		u = addressOwner
	}
	for _, kind := range []string{realm.Mail, realm.Phone} {
		if m := u.Methods.Primary(kind); m.Verified && n.canSendTo(m.Identity) {
			return u, m.Identity
		}
	}
	return u, ""
}

// AddReset is a request to create a reset code for a user. It comes from an administrator or a
// service.
type AddReset struct {
	User         string
	RemoveFactor bool     // the reset also removes the user's second factor
	By           string   // the administrator or service
	Scope        []string // the scope of that administrator or service
	Code         string   // the administrator's own two-factor code, if they have a second factor
}

// AddReset returns a new reset code and its expiry. It fails with ErrFactorNeeded or ErrFactorWrong
// if the administrator's second factor is missing or wrong. It can also fail with a
// *ThrottledError, a *RejectedError or a storage error.
func (n *Node) AddReset(
	ctx context.Context, req AddReset, from Requester,
) (code string, until time.Time, err error) {
	if err := n.CatchUp(ctx); err != nil {
		return "", until, err
	}
	creator := n.User(req.By) // zero for a service
	add := realm.AddReset{
		User:       req.User,
		RemoveTOTP: req.RemoveFactor,
		Checked:    creator.Version,
		By:         req.By,
		Address:    from.IP(),
	}
	add.Step, add.Recovery, err = n.confirmFactor(ctx, &creator, req.Code, from)
	if err != nil {
		return "", until, err
	}
	var to realm.Identity
	// A reset removes recently added login methods, except for the address that received the code.
	// A service sends the code to the user's primary e-mail address, so record that address. An
	// administrator passes the code on in some other way, so there is no address to record.
	if !slices.Contains(req.Scope, AdminScope) {
		to = n.User(req.User).Methods.Primary(realm.Mail).Identity
	}
	code, add.Code = n.newOneTimeCode()
	result, err := n.propose(ctx, &realm.AddRecovery{AddReset: add, To: to})
	switch {
	case err != nil:
	case result.Code == realm.StepUsed, result.Code == realm.RecoveryUnknown:
		err = ErrFactorWrong
	case !result.Code.OK():
		err = &RejectedError{result.Code}
	}
	return code, time.UnixMilli(result.At).Add(realm.ResetLife), err
}

// confirmFactor checks the second factor of a user who is already logged in, if they have one.
func (n *Node) confirmFactor(
	ctx context.Context, u *realm.User, code string, from Requester,
) (step uint64, recovery realm.Hash, err error) {
	if u.TOTP.Secret == nil {
		return 0, recovery, nil
	}
	attempt, err := n.startAttempt(u.Login, from)
	if err != nil {
		return 0, recovery, err
	}
	defer attempt.release()
	step, recovery, err = n.verifySecondFactor(u, code)
	if errors.Is(err, ErrFactorWrong) {
		attempt.failed()
		_, noteErr := n.propose(ctx,
			&realm.Note{Kind: "second-factor-refused", User: u.ID, By: u.ID, Address: from.IP()})
		err = errors.Join(err, noteErr)
	}
	return step, recovery, err
}

// ResetPassword is a request to set a password with a reset code.
type ResetPassword struct {
	Login       string `json:"login"`
	Code        string `json:"code"`
	NewPassword string `json:"new_password"`
}

// ResetPassword sets a new password, revokes the user's sessions, and removes their recent login
// methods. It fails with a *password.FieldError, ErrReset, a *ThrottledError, password.ErrBusy or a
// storage error.
//
// To hide which users exist, it always computes one hash and writes one log entry. For the same
// reason, it requires a password that is long enough for a user without a second factor.
func (n *Node) ResetPassword(ctx context.Context, req ResetPassword, from Requester) error {
	if err := n.CatchUp(ctx); err != nil {
		return err
	}
	reset := &realm.ResetPassword{Code: password.HashCode(req.Code), Address: from.IP()}
	u, valid := n.findReset(req.Login, reset.Code)
	login := n.loginOf(req.Login)
	if valid {
		login = u.Login
	}
	if err := n.config.Policy.Check("new_password", login, req.NewPassword, false); err != nil {
		return err
	}
	if valid && u.TOTP.Secret == nil {
		// The code shows that the sender is the user. Trust their IP address, so that an attacker's
		// wrong guesses from other addresses cannot block the reset.
		n.trustAddress(login, from)
	}
	attempt, err := n.startAttempt(login, from)
	if err != nil {
		return err
	}
	defer attempt.release()
	reset.Password, err = n.hashWorkers.Hash(ctx, req.NewPassword)
	if err != nil {
		attempt.failIfCanceled(ctx)
		return err
	}
	reset.User = u.ID
	if !valid {
		reset.Code = realm.Hash{} // the realm rejects the zero code, and records the failure
	}
	result, err := n.propose(ctx, reset)
	if err != nil {
		attempt.failIfCanceled(ctx)
		return err
	}
	if !result.Code.OK() {
		attempt.failed()
		return ErrReset
	}
	n.notify(u, resetNotice)
	if n.User(u.ID).TOTP.Secret == nil { // a user with a second factor has not fully authenticated yet
		attempt.succeeded()
	}
	return nil
}

// findReset returns the user who has the typed login or address, and reports whether the code is
// that user's valid reset code. If the text is one user's login and another user's address,
// findReset prefers the user to whom the code belongs.
func (n *Node) findReset(typed string, code realm.Hash) (u realm.User, valid bool) {
	u, addressOwner, _ := n.findUser(typed)
	n.Read(func(s *realm.State) {
		if u.ID == "" || n.isValidReset(s, addressOwner, code) {
			u = addressOwner
		}
		valid = n.isValidReset(s, u, code)
	})
	return u, valid
}

// trustAddress makes the throttle treat the sender's IP address as one from which the user has
// logged in before.
func (n *Node) trustAddress(login string, from Requester) {
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	n.throttle.Remember(login, from.Address, n.config.Now())
}

// newOneTimeCode returns a reset, recovery or invitation code, and the hash to store.
func (n *Node) newOneTimeCode() (string, realm.Hash) {
	var random [password.CodeRunes]byte
	n.random(random[:])
	code := password.NewCode(random)
	return code, password.HashCode(code)
}
