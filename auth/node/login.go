package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dongne/auth/password"
	"dongne/auth/realm"
	"dongne/auth/throttle"
)

// Errors of log-ins. What they say is all that a client learns.
var (
	// ErrCredentials: the login or the password is wrong, or the user is disabled.
	ErrCredentials = errors.New("the login or the password is wrong")
	// ErrFactorNeeded: the password is right, and the user has a second factor.
	ErrFactorNeeded = errors.New(
		"this account has two-factor authentication; also send a code from the authenticator app")
	// ErrFactor: the code is wrong, or was used before.
	ErrFactor = errors.New("the two-factor code is wrong or was already used")
)

// Throttled says that there were too many wrong passwords of late.
type Throttled struct{ Wait time.Duration }

// Error says for how long.
func (t *Throttled) Error() string {
	return fmt.Sprintf("too many attempts; try again in %v", (t.Wait + time.Second - 1).Truncate(time.Second))
}

// normalLogin is realm.NormalLogin of what was typed: phones put a space after a completed word.
// The error is a *password.Weak.
func normalLogin(typed string) (string, error) {
	login, err := realm.NormalLogin(strings.TrimSpace(typed))
	if err != nil {
		return "", &password.Weak{Field: "login", Code: "login-invalid", Detail: err.Error()}
	}
	return login, nil
}

// anyLogin is normalLogin, or of what cannot be a login nobody's, which is found out as slowly as with any other.
func anyLogin(typed string) string {
	login, err := normalLogin(typed)
	if err != nil {
		return "?" + trim(typed, realm.LoginBytesMax)
	}
	return login
}

// SignUp is what a new user says.
type SignUp struct {
	Login    string `json:"login"`
	Password string `json:"password"`
	Name     string `json:"name"`
	Email    string `json:"email"`
}

// SignUp makes a user, unless the login is taken, which it does not tell: a sign-up of either kind takes the same time and
// gets the same answer. The error is that of a login or a password that cannot be, a *Throttled, or that of the log.
func (n *Node) SignUp(ctx context.Context, q SignUp, from From) error {
	if err := n.maySignUp(""); err != nil {
		return err
	}
	login, err := n.checkSignUp(q)
	if err != nil {
		return err
	}
	// Whoever signs up often, maybe to find out who is here, is slowed like one who guesses passwords.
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
	taken := false
	n.Read(func(s *realm.State) { taken = !s.Free(login) })
	refused := &realm.Note{Kind: "sign-up-refused", Address: from.IP(),
		Detail: login + ": " + realm.LoginTaken.String()}
	if taken { // one entry of the log, as for a login that is free: so both take the same time
		_, err = n.propose(ctx, refused)
		return err
	}
	result, err := n.propose(ctx, &realm.SignUp{User: n.userID(login), Login: login, Name: q.Name, Email: q.Email,
		Password: hash, Address: from.IP()})
	switch {
	case err == nil && result.Code == realm.Full:
		return &Refused{result.Code}
	case err == nil && !result.Code.OK(): // taken a moment ago
		_, err = n.propose(ctx, refused)
	}
	return err
}

// checkSignUp returns the login, or says what is wrong with what a new user says.
func (n *Node) checkSignUp(q SignUp) (login string, err error) {
	if login, err = normalLogin(q.Login); err != nil {
		return "", err
	}
	return login, cmp.Or(n.config.Policy.Check("password", login, q.Password, false), checkName(q.Name), checkEmail(q.Email))
}

// LogIn is what a user says to come in.
type LogIn struct {
	Login    string `json:"login"`
	Password string `json:"password"`
	Code     string `json:"code"`
}

// logIn is LogIn for the first of those that come together. open is what let him in.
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
		if open.Rehash, err = n.workers.Hash(ctx, q.Password); err != nil {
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

// enter opens a session for who was let in.
func (n *Node) enter(ctx context.Context, open realm.LogIn, from From) (Pair, error) {
	var refresh realm.Token
	open.Opening, refresh = n.opening("", n.User(open.User).Groups, from)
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

// refuseLogIn counts a failure and notes it. What was sent as the login of nobody is not noted: people mistype, and there
// passwords come too.
func (n *Node) refuseLogIn(ctx context.Context, try *attempt, user, what string, err error) error {
	try.failed()
	if user == "" {
		what = "unknown login"
	}
	_, failed := n.propose(ctx, &realm.Note{Kind: "log-in-refused", User: user, Address: try.from.IP(), Detail: what})
	return errors.Join(err, failed)
}

// printable is a client's id as the audit trail may have it.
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
	if len(text) > password.BytesMax {
		text = "" // hashed all the same, for the time it takes
	}
	if u.Password == "" || text == "" {
		return u, false, n.workers.VerifyUnknown(ctx, text)
	}
	right, err = n.workers.Verify(ctx, u.Password, text)
	return u, right, err
}

// second checks the second factor of a user who has one, and returns the step or the recovery code that proved it.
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

// unspaced is a code without the space that authenticators show in its middle.
func unspaced(code string) string { return strings.ReplaceAll(code, " ", "") }

// opening makes what a new session needs.
func (n *Node) opening(client string, scope []string, from From) (realm.Opening, realm.Token) {
	o := realm.Opening{Client: client, Scope: strings.Join(scope, " "), Agent: from.agent(), Address: from.IP()}
	var luck [16]byte
	n.random(o.Session[:])
	n.random(o.Key[:])
	n.random(luck[:])
	refresh := realm.MakeToken(o.Key, o.Session, 1, luck)
	o.Token = refresh.Hash()
	return o, refresh
}

// SetPassword changes the password of a user who knows the one before, and ends his other sessions.
func (n *Node) SetPassword(ctx context.Context, user, before, after string, keep realm.SessionID, from From) error {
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
	_, err = n.Do(ctx, &realm.SetPassword{User: user, Checked: u.Version, Password: hash,
		Short: n.config.Policy.Check("", u.Login, after, false) != nil,
		Keep:  keep, By: user, Address: from.IP()})
	return err
}

// confirm has a user who is logged in say his password again. One who has none must have logged in a moment ago.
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

// An Enrolment is a second factor that waits to be confirmed.
type Enrolment struct {
	Secret string `json:"secret"` // base32, for an authenticator
	URI    string `json:"uri"`    // the same as otpauth://
}

// Enrol gives a user a secret, which becomes his second factor when Confirm proves that he has it.
func (n *Node) Enrol(ctx context.Context, user, text string, from From) (Enrolment, error) {
	u, err := n.confirm(ctx, user, text, from)
	if err != nil {
		return Enrolment{}, err
	}
	secret := make([]byte, password.TOTPSecretBytes)
	n.random(secret)
	_, err = n.Do(ctx, &realm.AddTOTP{User: user, Checked: u.Version,
		Secret: n.sealer.seal("totp "+user, secret), By: user, Address: from.IP()})
	return Enrolment{password.TOTPSecretText(secret), password.TOTPURI("dongne", u.Login, secret)}, err
}

// Confirm makes the secret that waits the second factor, and returns its recovery codes, which nobody can tell later.
func (n *Node) Confirm(ctx context.Context, user, code string, from From) (codes []string, err error) {
	try, err := n.admit("second factor of "+user, from)
	if err != nil {
		return nil, err
	}
	defer try.end()
	if err := n.Fresh(ctx); err != nil {
		return nil, err
	}
	u := n.User(user)
	if u.TOTP.Pending == nil {
		return nil, &Refused{realm.NotPending}
	}
	secret, err := n.sealer.open("totp "+user, u.TOTP.Pending)
	if err != nil {
		return nil, err
	}
	step, right := password.VerifyTOTP(secret, unspaced(code), n.config.Now())
	if !right {
		try.failed()
		return nil, ErrFactor
	}

	q := &realm.ConfirmTOTP{User: user, Secret: u.TOTP.Pending, Step: uint64(step), By: user, Address: from.IP()}
	for range password.RecoveryCodes {
		code, hash := n.newOneTimeCode()
		codes = append(codes, code)
		q.Recovery = append(q.Recovery, hash)
	}
	_, err = n.Do(ctx, q)
	return codes, err
}

// Unenrol takes the second factor away.
func (n *Node) Unenrol(ctx context.Context, user, text string, from From) error {
	u, err := n.confirm(ctx, user, text, from)
	if err == nil {
		_, err = n.Do(ctx, &realm.RemoveTOTP{User: user, Checked: u.Version, By: user, Address: from.IP()})
	}
	return err
}

// An attempt is one that was admitted. It ends once.
type attempt struct {
	node  *Node
	login string
	from  From
	over  bool
}

// admit refuses who must wait after wrong passwords. The attempt must end.
func (n *Node) admit(login string, from From) (*attempt, error) {
	now := n.config.Now()
	here := false // has he been here before, in the life of another process maybe?
	n.Read(func(s *realm.State) {
		u, _ := s.UserByLogin(login)
		here = slices.ContainsFunc(s.Sessions(u.ID, now.UnixMilli()),
			func(x realm.Session) bool { return x.Address == from.IP() })
	})
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	if here {
		n.throttle.Remember(login, from.Address, now)
	}
	if wait := n.throttle.Check(login, from.Address, now); wait > 0 {
		return nil, &Throttled{wait}
	}
	return &attempt{node: n, login: login, from: from}, nil
}

func (a *attempt) close(how func(t *throttle.Throttle, login string, address netip.Addr, now time.Time)) {
	a.node.throttleMu.Lock()
	defer a.node.throttleMu.Unlock()
	if !a.over {
		a.over = true
		how(a.node.throttle, a.login, a.from.Address, a.node.config.Now())
	}
}

// failed: what was said was wrong.
func (a *attempt) failed() {
	a.close(func(t *throttle.Throttle, login string, address netip.Addr, now time.Time) {
		t.Failed(login, address, now)
	})
}

// succeeded: he is who he says.
func (a *attempt) succeeded() { a.close((*throttle.Throttle).Succeeded) }

// left counts an attempt whose password was being looked at, and whose client did not wait for the verdict, as one that
// failed: otherwise whoever hangs up in time could try as often as he likes.
func (a *attempt) left(ctx context.Context) {
	if ctx.Err() != nil {
		a.failed()
	}
}

// end is for what was neither.
func (a *attempt) end() { a.close((*throttle.Throttle).Dropped) }
