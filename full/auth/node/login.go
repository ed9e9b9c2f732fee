package node

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// The errors of a login. A client learns nothing beyond their text.
var (
	// ErrCredentials means that the login or the password is wrong, or the user is disabled.
	ErrCredentials = errors.New("the login or the password is wrong")
	// ErrFactorNeeded means that the password is correct, but the second factor is missing.
	ErrFactorNeeded = errors.New(
		"this account has two-factor authentication; also send a code from the authenticator app")
	// ErrFactorWrong means that the second factor is wrong or was already used.
	ErrFactorWrong = errors.New("the two-factor code is wrong or was already used")
)

// normalizeLogin trims spaces from a typed login, because phone keyboards add a space after a word,
// and then calls realm.NormalizeLogin. The error is a *password.FieldError.
func normalizeLogin(typed string) (string, error) {
	login, err := realm.NormalizeLogin(strings.TrimSpace(typed))
	if err != nil {
		return "", &password.FieldError{Field: "login", Code: "login-invalid", Detail: err.Error()}
	}
	return login, nil
}

// normalizeLoginOrPlaceholder is like normalizeLogin, but maps an invalid login to a placeholder
// that no user can have. An invalid login is then rejected in the same way, and as slowly, as an
// unknown one.
func normalizeLoginOrPlaceholder(typed string) string {
	login, err := normalizeLogin(typed)
	if err != nil {
		return "?" + truncate(typed, realm.MaxLoginBytes)
	}
	return login
}

// SignUp is a request to create an account.
type SignUp struct {
	Login    string `json:"login"`
	Password string `json:"password"`
	Name     string `json:"name"`
	Email    string `json:"email"`
}

// SignUp creates a user and sends a verification code to their e-mail address. If the login is
// taken, it creates no user, but still returns nil. Some logins are private, such as e-mail
// addresses. For those, SignUp also takes the same time and sends the same message whether or not
// the login is taken, so the caller cannot find out who has an account.
//
// SignUp fails with a *password.FieldError for an invalid field, a *ThrottledError or a storage
// error.
func (n *Node) SignUp(ctx context.Context, req SignUp, from Requester) error {
	if err := n.maySignUp(""); err != nil {
		return err
	}
	login, err := n.checkSignUp(&req)
	if err != nil {
		return err
	}
	// Sign-ups are throttled like wrong passwords, because they could be used to probe for logins.
	attempt, err := n.startAttempt("sign-up "+from.IP(), from)
	if err != nil {
		return err
	}
	defer attempt.release()
	hash, err := n.hashWorkers.Hash(ctx, req.Password)
	if err == nil || ctx.Err() != nil {
		attempt.failed() // every sign-up counts, even if the client has disconnected
	}
	if err == nil {
		err = n.CatchUp(ctx)
	}
	if err != nil {
		return err
	}
	signUp := &realm.SignUp{
		User:     n.userID(login),
		Login:    login,
		Name:     req.Name,
		Email:    req.Email,
		Password: hash,
		Address:  from.IP(),
	}
	created, err := n.createUser(ctx, signUp)
	if err == nil && (created || !realm.IsPublicLogin(login)) {
		n.sendVerification(ctx, signUp.User, req.Email, from)
	}
	return err
}

// createUser creates a user, and reports whether it did. If the login is taken, it writes an audit
// event instead, which takes the same time.
func (n *Node) createUser(ctx context.Context, req *realm.SignUp) (bool, error) {
	free := false
	n.Read(func(s *realm.State) { free = s.IsLoginAvailable(req.Login) })
	if free && !n.isLoginConfusable(req.Login, "") {
		_, err := n.Do(ctx, req)
		if err == nil {
			return true, nil
		}
		// Another request may have taken the login since the check.
		if IgnoreRejection(err, realm.LoginTaken, realm.UserExists) != nil {
			return false, err
		}
	}
	_, err := n.propose(ctx, &realm.Note{
		Kind:    "sign-up-refused",
		Address: req.Address,
		Detail:  req.Login + ": " + realm.LoginTaken.String(),
	})
	return false, err
}

// isLoginConfusable reports whether a user other than self has the login with one more or one fewer
// leading "@". Such a login counts as taken, because the name "@hana" would match both users. The
// realm does not check this, so that stored pairs still replay.
func (n *Node) isLoginConfusable(login, self string) bool {
	isOther := func(id string) bool { return id != "" && id != self }
	// UserID removes one "@" from a name.
	return isOther(n.UserID("@@"+login)) || strings.HasPrefix(login, "@") && isOther(n.UserID(login))
}

// canReclaimLogin reports whether a change to a login skips isLoginConfusable. Otherwise, a sign-up
// as "@hana" would defeat the reservation of "hana". The realm gives an unavailable login only to
// the user for whom it is reserved, unless that very write expires the reservation. A return to
// "@hana" is still checked, because it would make the name of the user "hana" ambiguous.
func (n *Node) canReclaimLogin(login string) bool {
	available := false
	n.Read(func(s *realm.State) { available = s.IsLoginAvailable(login) })
	return !available && !strings.HasPrefix(login, "@")
}

// checkSignUp returns the normalized login, or the error for the first invalid field. If the login is
// an e-mail address and the request has no other, it sets req.Email, so that the user can verify it.
func (n *Node) checkSignUp(req *SignUp) (login string, err error) {
	login, err = normalizeLogin(req.Login)
	if err != nil {
		return "", err
	}
	address, _ := realm.ParseAddress(login, "")
	if req.Email == "" && address.Kind() == realm.Mail && checkEmail(login) == nil {
		req.Email = login
	}
	passwordErr := n.config.Policy.Check("password", login, req.Password, false)
	return login, cmp.Or(passwordErr, checkName(req.Name), checkEmail(req.Email))
}

// LogIn is a request to log in with a password.
type LogIn struct {
	Login    string `json:"login"`
	Password string `json:"password"`
	Code     string `json:"code"`
}

// checkAndLogIn checks a login's credentials and opens a session. It also returns the realm request
// that opened the session, so that identical concurrent logins (see loginGroup) can open their own
// sessions without another check.
func (n *Node) checkAndLogIn(
	ctx context.Context, req LogIn, from Requester,
) (Pair, realm.LogIn, error) {
	login := n.loginOf(req.Login)
	p, command, err := n.logInAs(ctx, login, req, from)
	_, throttled := errors.AsType[*ThrottledError](err)
	if !throttled && !errors.Is(err, ErrCredentials) {
		return p, command, err
	}
	// One user's login can be another user's verified address. The password then decides. The first
	// attempt still counts as a failure, or one of them could guess the other's password unthrottled.
	_, owner, _ := n.findUser(req.Login)
	if owner.ID == "" || owner.Login == login {
		return p, command, err
	}
	p, command, ownerErr := n.logInAs(ctx, owner.Login, req, from)
	if errors.Is(ownerErr, ErrCredentials) {
		return p, command, err
	}
	return p, command, ownerErr
}

// logInAs is checkAndLogIn for the user with the given login.
func (n *Node) logInAs(
	ctx context.Context, login string, req LogIn, from Requester,
) (p Pair, command realm.LogIn, err error) {
	attempt, err := n.startAttempt(login, from)
	if err != nil {
		return p, command, err
	}
	defer attempt.release()
	u, valid, err := n.verifyPassword(ctx, login, req.Password)
	if err != nil {
		attempt.failIfCanceled(ctx)
		return p, command, err
	}
	if !valid {
		return p, command, n.rejectLogIn(ctx, attempt, u.ID, "password", ErrCredentials)
	}
	command = realm.LogIn{User: u.ID, Checked: u.Version}
	command.Step, command.Recovery, err = n.verifySecondFactor(&u, req.Code)
	if errors.Is(err, ErrFactorWrong) {
		return p, command, n.rejectLogIn(ctx, attempt, u.ID, "second factor", err)
	}
	if err != nil {
		return p, command, err
	}
	if n.hashWorkers.NeedsRehash(u.Password) {
		command.Rehash, err = n.hashWorkers.Hash(ctx, req.Password)
		if err != nil {
			return p, command, err
		}
	}
	p, err = n.openSession(ctx, command, from)
	if errors.Is(err, ErrFactorWrong) || errors.Is(err, ErrCredentials) {
		attempt.failed()
	} else if err == nil {
		attempt.succeeded()
	}
	return p, command, err
}

// openSession opens a session for a user whose credentials have been checked.
func (n *Node) openSession(ctx context.Context, command realm.LogIn, from Requester) (Pair, error) {
	var refresh realm.Token
	command.SessionParams, refresh = n.newSessionParams("", n.User(command.User).Groups, from)
	result, err := n.propose(ctx, &command)
	switch {
	case err != nil:
		return Pair{}, err
	case isWrongFactor(result.Code):
		return Pair{}, ErrFactorWrong
	case result.Code == realm.UserDisabled, result.Code == realm.Stale, result.Code == realm.UserUnknown:
		return Pair{}, ErrCredentials
	case !result.Code.OK():
		return Pair{}, &RejectedError{result.Code}
	}
	return n.sessionTokens(result, refresh, nil)
}

// isWrongFactor reports whether the realm rejected a login because of its second factor.
func isWrongFactor(c realm.Code) bool {
	return c == realm.StepUsed || c == realm.RecoveryUnknown || c == realm.FactorNeeded
}

// rejectLogIn counts a failed attempt, records it in the audit trail, and returns the given reason.
// The user is "" if the login is unknown. The audit event never includes an unknown login, because
// users sometimes type their password into the login field.
func (n *Node) rejectLogIn(
	ctx context.Context, attempt *loginAttempt, user, detail string, reason error,
) error {
	attempt.failed()
	if user == "" {
		detail = "unknown login"
	}
	_, noteErr := n.propose(ctx, &realm.Note{
		Kind:    "log-in-refused",
		User:    user,
		Address: attempt.from.IP(),
		Detail:  detail,
	})
	return errors.Join(reason, noteErr)
}

// printable replaces each control character with "?", so that the text is safe for the audit trail.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, text)
}

// verifyPassword returns the user with the given login, and reports whether typedPassword is their
// password. If there is no such user, it returns the zero User.
func (n *Node) verifyPassword(
	ctx context.Context, login, typedPassword string,
) (u realm.User, valid bool, err error) {
	// The user may have just signed up or changed their password at another process.
	err = n.ReadFresh(ctx, func(s *realm.State) { u, _ = s.UserByLogin(login) })
	if err != nil {
		return u, false, err
	}
	if len(typedPassword) > password.MaxBytes {
		typedPassword = "" // an empty password is still hashed below, so the rejection takes the usual time
	}
	if u.Password == "" || typedPassword == "" {
		return u, false, n.hashWorkers.VerifyUnknown(ctx, typedPassword)
	}
	valid, err = n.hashWorkers.Verify(ctx, u.Password, typedPassword)
	return u, valid, err
}

// verifySecondFactor checks a user's second factor, if they have one. If the code is a valid TOTP
// code, it returns the number of that code's time step. If the code is a valid recovery code, it
// returns the code's hash. The realm uses these results to accept each code only once.
func (n *Node) verifySecondFactor(u *realm.User, code string) (step uint64, recovery realm.Hash, err error) {
	if u.TOTP.Secret == nil {
		return 0, recovery, nil
	}
	if code == "" {
		return 0, recovery, ErrFactorNeeded
	}
	secret, err := n.sealer.open("totp "+u.ID, u.TOTP.Secret)
	if err != nil {
		return 0, recovery, err
	}
	if step, valid := password.VerifyTOTP(secret, removeSpaces(code), n.config.Now()); valid {
		return uint64(step), recovery, nil
	}
	if password.VerifyRecovery(u.Recovery, code) {
		return 0, password.HashCode(code), nil
	}
	return 0, recovery, ErrFactorWrong
}

// removeSpaces removes the space that authenticator apps show in the middle of a code.
func removeSpaces(code string) string { return strings.ReplaceAll(code, " ", "") }

// newSessionParams generates the ID, the key and the first refresh token of a new session. The
// client is "" for a login session.
func (n *Node) newSessionParams(
	client string, scope []string, from Requester,
) (realm.SessionParams, realm.Token) {
	params := realm.SessionParams{
		Client:  client,
		Scope:   strings.Join(scope, " "),
		Agent:   from.agent(),
		Address: from.IP(),
	}
	var nonce [16]byte
	n.random(params.Session[:])
	n.random(params.Key[:])
	n.random(nonce[:])
	refresh := realm.MakeToken(params.Key, params.Session, 1, nonce)
	params.Token = refresh.Hash()
	return params, refresh
}

// SetPassword checks a user's old password and sets a new one. It revokes all their sessions except
// keepSession.
func (n *Node) SetPassword(
	ctx context.Context, user, oldPassword, newPassword string,
	keepSession realm.SessionID, from Requester,
) error {
	u, err := n.confirmPassword(ctx, user, oldPassword, from)
	if err != nil {
		return err
	}
	if err := n.config.Policy.Check("new_password", u.Login, newPassword, u.TOTP.Secret != nil); err != nil {
		return err
	}
	hash, err := n.hashWorkers.Hash(ctx, newPassword)
	if err != nil {
		return err
	}
	// A password is short if the policy would reject it for a user without a second factor.
	isShort := n.config.Policy.Check("", u.Login, newPassword, false) != nil
	set := &realm.SetPassword{
		User:     user,
		Checked:  u.Version,
		Password: hash,
		Short:    isShort,
		Keep:     keepSession,
		By:       user,
		Address:  from.IP(),
	}
	return n.doAndNotify(ctx, user, set, passwordNotice)
}

// confirmPassword checks the password of a user who is already logged in. A user without a password must have
// logged in recently.
func (n *Node) confirmPassword(
	ctx context.Context, user, typedPassword string, from Requester,
) (realm.User, error) {
	if err := n.CatchUp(ctx); err != nil {
		return realm.User{}, err
	}
	u := n.User(user)
	if u.Password == "" {
		return u, n.requireRecentLogin(from)
	}
	attempt, err := n.startAttempt(u.Login, from)
	if err != nil {
		return realm.User{}, err
	}
	defer attempt.release()
	u, valid, err := n.verifyPassword(ctx, u.Login, typedPassword)
	if err != nil {
		attempt.failIfCanceled(ctx)
		return u, err
	}
	if valid {
		attempt.succeeded()
	} else {
		attempt.failed()
		_, err = n.propose(ctx, &realm.Note{
			Kind:    "password-refused",
			User:    user,
			By:      user,
			Address: from.IP(),
		})
		err = errors.Join(ErrCredentials, err)
	}
	return u, err
}
