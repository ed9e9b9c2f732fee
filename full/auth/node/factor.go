package node

import (
	"context"
	"strings"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// An Enrollment is a second factor that has not been confirmed yet.
type Enrollment struct {
	Secret string `json:"secret"` // in base32, for an authenticator app
	URI    string `json:"uri"`    // the secret as an otpauth:// URI
}

// EnrollTOTP generates a TOTP secret, which becomes the user's second factor after ConfirmTOTP.
func (n *Node) EnrollTOTP(
	ctx context.Context, user, typedPassword string, from Requester,
) (Enrollment, error) {
	u, err := n.confirmPassword(ctx, user, typedPassword, from)
	if err != nil {
		return Enrollment{}, err
	}
	secret := make([]byte, password.TOTPSecretBytes)
	n.random(secret)
	_, err = n.Do(ctx, &realm.AddTOTP{
		User:    user,
		Checked: u.Version,
		Secret:  n.sealer.seal("totp "+user, secret),
		By:      user,
		Address: from.IP(),
	})
	// Some apps replace an entry that has the same issuer and login, so each site needs its own
	// name. An issuer must not contain a colon, which an IPv6 address has; see "Label" in
	// https://github.com/google/google-authenticator/wiki/Key-Uri-Format.
	site := strings.ReplaceAll(n.issuerURL().Hostname(), ":", "-")
	return Enrollment{
		Secret: password.TOTPSecretText(secret),
		URI:    password.TOTPURI(site, u.Login, secret),
	}, err
}

// ConfirmTOTP activates the user's pending TOTP secret if the given code matches it. It ends the
// user's other sessions, and returns new recovery codes. Only their hashes are stored.
func (n *Node) ConfirmTOTP(
	ctx context.Context, user, code string, from Requester,
) (codes []string, err error) {
	attempt, err := n.startAttempt("second factor of "+user, from)
	if err != nil {
		return nil, err
	}
	defer attempt.release()
	if err := n.CatchUp(ctx); err != nil {
		return nil, err
	}
	u := n.User(user)
	if u.TOTP.Pending == nil {
		return nil, &RejectedError{realm.NotPending}
	}
	secret, err := n.sealer.open("totp "+user, u.TOTP.Pending)
	if err != nil {
		return nil, err
	}
	step, valid := password.VerifyTOTP(secret, removeSpaces(code), n.config.Now())
	if !valid {
		attempt.failed()
		return nil, ErrFactorWrong
	}

	req := &realm.ConfirmTOTP{
		User:    user,
		Secret:  u.TOTP.Pending,
		Step:    uint64(step),
		By:      user,
		Address: from.IP(),
	}
	for range password.RecoveryCodes {
		code, hash := n.newOneTimeCode()
		codes = append(codes, code)
		req.Recovery = append(req.Recovery, hash)
	}
	// End the sessions first, so that a failure cannot leave them active next to the new factor.
	if err := n.endOtherSessions(ctx, user, from); err != nil {
		return nil, err
	}
	if err := n.doAndNotify(ctx, user, req, factorNotice); err != nil {
		return nil, err
	}
	// Someone may have logged in meanwhile. The user needs the recovery codes even if this fails.
	if err := n.endOtherSessions(context.WithoutCancel(ctx), user, from); err != nil {
		n.config.Logger.Warn("a session from before the second factor may be active",
			"user", user, "error", err.Error())
	}
	return codes, nil
}

// endOtherSessions revokes a user's sessions, except the caller's own. API keys stay valid, because
// they cannot change the account.
func (n *Node) endOtherSessions(ctx context.Context, user string, from Requester) error {
	var sessions []realm.Session
	n.Read(func(s *realm.State) { sessions = s.Sessions(user, n.config.Now().UnixMilli()) })
	for _, sess := range sessions {
		if sess.ID == from.Session || sess.APIKey() {
			continue
		}
		end := &realm.EndSession{Session: sess.ID, By: user, Address: from.IP()}
		if _, err := n.propose(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

// RemoveTOTP removes a user's second factor.
func (n *Node) RemoveTOTP(ctx context.Context, user, typedPassword string, from Requester) error {
	u, err := n.confirmPassword(ctx, user, typedPassword, from)
	if err != nil {
		return err
	}
	remove := &realm.RemoveTOTP{User: user, Checked: u.Version, By: user, Address: from.IP()}
	return n.doAndNotify(ctx, user, remove, factorOffNotice)
}
