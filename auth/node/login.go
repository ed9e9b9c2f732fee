package node

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"dongne/auth/password"
	"dongne/auth/realm"
)

// The errors of a login. A client learns nothing beyond their text.
var (
	// ErrCredentials means that the login or the password is wrong, or the user is disabled.
	ErrCredentials = errors.New("the login or the password is wrong")
	// ErrFactorNeeded means that the password is correct, but the second factor is missing.
	ErrFactorNeeded = errors.New(
		"this account has two-factor authentication; also send a code from the authenticator app")
	// ErrFactor means that the second factor is wrong or was already used.
	ErrFactor = errors.New("the two-factor code is wrong or was already used")
)

// normalLogin is like realm.NormalLogin, but first trims the space that phones add after a word. The
// error is a *password.Weak.
func normalLogin(typed string) (string, error) {
	login, err := realm.NormalizeLogin(strings.TrimSpace(typed))
	if err != nil {
		return "", &password.WeakError{Field: "login", Code: "login-invalid", Detail: err.Error()}
	}
	return login, nil
}

// anyLogin is like normalLogin, but maps an invalid login to one that no user can have. Rejecting it
// then takes as long as rejecting any other.
func anyLogin(typed string) string {
	login, err := normalLogin(typed)
	if err != nil {
		return "?" + trim(typed, realm.MaxLoginBytes)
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

// SignUp creates a user and sends a code to their e-mail address, unless the login is taken. Both
// cases return nil. If the login is private, they also take the same time and send the same message.
// It fails for an invalid field, with a *Throttled, or with an error of the log.
func (n *Node) SignUp(ctx context.Context, q SignUp, from From) error {
	if err := n.maySignUp(""); err != nil {
		return err
	}
	login, err := n.checkSignUp(q)
	if err != nil {
		return err
	}
	// Sign-ups are throttled like wrong passwords, because they could be used to probe for logins.
	try, err := n.admit("sign-up "+from.IP(), from)
	if err != nil {
		return err
	}
	defer try.end()
	hash, err := n.workers.Hash(ctx, q.Password)
	if err == nil || ctx.Err() != nil {
		try.failed()
	}
	if err == nil {
		err = n.Fresh(ctx)
	}
	if err != nil {
		return err
	}
	signUp := &realm.SignUp{User: n.userID(login), Login: login, Name: q.Name, Email: q.Email,
		Password: hash, Address: from.IP()}
	created, err := n.createUser(ctx, signUp)
	if err == nil && (created || !realm.IsPublicLogin(login)) {
		n.sendVerification(ctx, signUp.User, q.Email, from)
	}
	return err
}

// createUser reports whether it has created a user. If the login is taken, it writes an audit event
// instead, which takes the same time.
func (n *Node) createUser(ctx context.Context, q *realm.SignUp) (bool, error) {
	free := false
	n.Read(func(s *realm.State) { free = s.IsLoginAvailable(q.Login) })
	if free {
		_, err := n.Do(ctx, q)
		if err == nil || IgnoreRefusal(err, realm.LoginTaken, realm.UserExists) != nil {
			return err == nil, err
		}
	}
	_, err := n.propose(ctx, &realm.Note{Kind: "sign-up-refused", Address: q.Address,
		Detail: q.Login + ": " + realm.LoginTaken.String()})
	return false, err
}

// checkSignUp returns the normalized login, or the error for the first invalid field.
func (n *Node) checkSignUp(q SignUp) (login string, err error) {
	login, err = normalLogin(q.Login)
	if err != nil {
		return "", err
	}
	passwordErr := n.config.Policy.Check("password", login, q.Password, false)
	return login, cmp.Or(passwordErr, checkName(q.Name), checkEmail(q.Email))
}

// LogIn is a request to log in with a password.
type LogIn struct {
	Login    string `json:"login"`
	Password string `json:"password"`
	Code     string `json:"code"`
}

// logIn checks the credentials for the first of several identical concurrent logins. It also returns
// the request that opened the session, so that the others can open theirs without another check.
func (n *Node) logIn(ctx context.Context, q LogIn, from From) (p Pair, open realm.LogIn, err error) {
	login := n.loginOf(q.Login)
	try, err := n.admit(login, from)
	if err != nil {
		return p, open, err
	}
	defer try.end()
	u, right, err := n.verify(ctx, login, q.Password)
	if err != nil {
		try.left(ctx)
		return p, open, err
	}
	if !right {
		return p, open, n.refuseLogIn(ctx, try, u.ID, "password", ErrCredentials)
	}
	open = realm.LogIn{User: u.ID, Checked: u.Version}
	open.Step, open.Recovery, err = n.second(&u, q.Code)
	if errors.Is(err, ErrFactor) {
		return p, open, n.refuseLogIn(ctx, try, u.ID, "second factor", err)
	}
	if err != nil {
		return p, open, err
	}
	if n.workers.NeedsRehash(u.Password) {
		open.Rehash, err = n.workers.Hash(ctx, q.Password)
		if err != nil {
			return p, open, err
		}
	}
	p, err = n.enter(ctx, open, from)
	if errors.Is(err, ErrFactor) || errors.Is(err, ErrCredentials) {
		try.failed()
	} else if err == nil {
		try.succeeded()
	}
	return p, open, err
}

// enter opens a session for a user whose credentials have been checked.
func (n *Node) enter(ctx context.Context, open realm.LogIn, from From) (Pair, error) {
	var refresh realm.Token
	open.SessionParams, refresh = n.opening("", n.User(open.User).Groups, from)
	result, err := n.propose(ctx, &open)
	switch {
	case err != nil:
		return Pair{}, err
	case wrongFactor(result.Code):
		return Pair{}, ErrFactor
	case result.Code == realm.UserDisabled, result.Code == realm.Stale, result.Code == realm.UserUnknown:
		return Pair{}, ErrCredentials
	case !result.Code.OK():
		return Pair{}, &Refused{result.Code}
	}
	return n.pair(result, refresh, nil)
}

// wrongFactor reports whether the realm rejected a login because of its second factor.
func wrongFactor(c realm.Code) bool {
	return c == realm.StepUsed || c == realm.RecoveryUnknown || c == realm.FactorNeeded
}

// refuseLogIn counts a failure and records it in the audit trail. It omits an unknown login, because
// users sometimes type their password there.
func (n *Node) refuseLogIn(ctx context.Context, try *attempt, user, what string, err error) error {
	try.failed()
	if user == "" {
		what = "unknown login"
	}
	_, failed := n.propose(ctx, &realm.Note{Kind: "log-in-refused", User: user,
		Address: try.from.IP(), Detail: what})
	return errors.Join(err, failed)
}

// printable replaces the control characters in a text for the audit trail.
func printable(login string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, login)
}

// verify reports whether text is the password of a login. If there is no such user, u is zero.
func (n *Node) verify(ctx context.Context, login, text string) (u realm.User, right bool, err error) {
	// The user may have just signed up or changed their password at another process.
	err = n.ReadFresh(ctx, func(s *realm.State) { u, _ = s.UserByLogin(login) })
	if err != nil {
		return u, false, err
	}
	if len(text) > password.MaxBytes {
		text = "" // it is still hashed, so that the rejection takes the usual time
	}
	if u.Password == "" || text == "" {
		return u, false, n.workers.VerifyUnknown(ctx, text)
	}
	right, err = n.workers.Verify(ctx, u.Password, text)
	return u, right, err
}

// second checks a user's second factor, if they have one. It returns the TOTP step or the hash of the
// recovery code that matched.
func (n *Node) second(u *realm.User, code string) (step uint64, recovery realm.Hash, err error) {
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
	if step, right := password.VerifyTOTP(secret, unspaced(code), n.config.Now()); right {
		return uint64(step), recovery, nil
	}
	if password.VerifyRecovery(u.Recovery, code) {
		return 0, password.HashCode(code), nil
	}
	return 0, recovery, ErrFactor
}

// unspaced removes the space that authenticator apps show in the middle of a code.
func unspaced(code string) string { return strings.ReplaceAll(code, " ", "") }

// opening generates the ID, the key and the first refresh token of a new session.
func (n *Node) opening(client string, scope []string, from From) (realm.SessionParams, realm.Token) {
	o := realm.SessionParams{Client: client, Scope: strings.Join(scope, " "), Agent: from.agent(),
		Address: from.IP()}
	var nonce [16]byte
	n.random(o.Session[:])
	n.random(o.Key[:])
	n.random(nonce[:])
	refresh := realm.MakeToken(o.Key, o.Session, 1, nonce)
	o.Token = refresh.Hash()
	return o, refresh
}

// SetPassword changes a user's password from before to after, and revokes all their sessions except
// keep.
func (n *Node) SetPassword(ctx context.Context, user, before, after string, keep realm.SessionID,
	from From) error {
	u, err := n.confirm(ctx, user, before, from)
	if err != nil {
		return err
	}
	if err := n.config.Policy.Check("new_password", u.Login, after, u.TOTP.Secret != nil); err != nil {
		return err
	}
	hash, err := n.workers.Hash(ctx, after)
	if err != nil {
		return err
	}
	isShort := n.config.Policy.Check("", u.Login, after, false) != nil
	set := &realm.SetPassword{User: user, Checked: u.Version, Password: hash, Short: isShort,
		Keep: keep, By: user, Address: from.IP()}
	return n.doAndNotify(ctx, user, set, passwordNotice)
}

// confirm checks the password of a user who is already logged in. A user without a password must have
// logged in recently.
func (n *Node) confirm(ctx context.Context, user, text string, from From) (realm.User, error) {
	if err := n.Fresh(ctx); err != nil {
		return realm.User{}, err
	}
	u := n.User(user)
	if u.Password == "" {
		return u, n.recent(from)
	}
	try, err := n.admit(u.Login, from)
	if err != nil {
		return realm.User{}, err
	}
	defer try.end()
	u, right, err := n.verify(ctx, u.Login, text)
	if err != nil {
		try.left(ctx)
		return u, err
	}
	if right {
		try.succeeded()
	} else {
		try.failed()
		_, err = n.propose(ctx, &realm.Note{Kind: "password-refused", User: user, By: user, Address: from.IP()})
		err = errors.Join(ErrCredentials, err)
	}
	return u, err
}
