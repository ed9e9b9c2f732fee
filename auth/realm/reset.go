package realm

import "time"

// ResetLife is how long the code of AddReset is good.
const ResetLife = time.Hour

// AddReset keeps the hash of a code with which a user who cannot log in may set a new password, once, within ResetLife. It
// takes the place of one that he had, and is good for nothing once his password, second factor or groups have changed, or he
// was disabled; a disabled user can have one, so that who stole his password cannot change it first. If By is a user, Checked,
// Step and Recovery are his, as in LogIn. Refused: UserUnknown, Invalid without a code, and of By UserDisabled, Stale,
// FactorNeeded, StepUsed, RecoveryUnknown. Result: User.
type AddReset struct {
	User       string
	Code       Hash
	RemoveTOTP bool // the second factor goes with the old password
	Checked    uint32
	Step       uint64
	Recovery   Hash
	By         string
	Address    string
}

// ResetPassword sets the password of a user who has a code of AddReset, ends all his sessions, forgets a second factor that
// waits to be confirmed, and revokes his tokens of the older system. The password is one that needs no second factor. Refused,
// each with an event: UserUnknown, ResetUnknown. Result: User, Ended.
type ResetPassword struct {
	User     string
	Code     Hash
	Password string // the hash of the new one
	Address  string
}

// reset is what a user has of AddReset.
type reset struct {
	code       Hash
	expires    int64 // Unix milliseconds
	removeTOTP bool
}

func (q *AddReset) fields(c *coder) {
	c.user(&q.User)
	c.fixed(q.Code[:])
	c.flag(&q.RemoveTOTP)
	number(c, &q.Checked)
	number(c, &q.Step)
	c.fixed(q.Recovery[:])
	c.origin(&q.By, &q.Address)
}

func (q *ResetPassword) fields(c *coder) {
	c.user(&q.User)
	c.fixed(q.Code[:])
	c.text(&q.Password, "password", PasswordBytesMax)
	c.address(&q.Address)
}

func (q *AddReset) apply(s *State) Result {
	u, by := s.users[q.User], s.users[q.By]
	code := Done
	switch {
	case u == nil:
		return refuse(UserUnknown)
	case q.Code == Hash{}:
		return refuse(Invalid)
	case by != nil:
		code = by.admits(q.Checked, q.Step, q.Recovery)
	}
	if code != Done {
		return u.result(code)
	}
	if by != nil && by.TOTP.Secret != nil {
		by.spend(q.Step, q.Recovery)
	}
	u.reset = &reset{q.Code, s.now + ResetLife.Milliseconds(), q.RemoveTOTP}
	detail := ""
	if q.RemoveTOTP {
		detail = "removes the second factor"
	}
	s.event(Event{Kind: EventResetAdded, User: u.ID, By: q.By, Address: q.Address, Detail: detail})
	return u.result(Done)
}

func (q *ResetPassword) apply(s *State) Result {
	u := s.users[q.User]
	code := Done
	switch {
	case u == nil:
		code = UserUnknown
	case !s.GoodReset(q.User, q.Code):
		code = ResetUnknown
	}
	if code != Done {
		s.event(Event{Kind: EventResetRefused, User: q.User, Address: q.Address, Detail: code.String()})
		return Result{Code: code, User: q.User}
	}
	if u.reset.removeTOTP && u.TOTP.Secret != nil {
		s.event(Event{Kind: EventTOTPRemoved, User: u.ID, Address: q.Address})
	}
	if u.reset.removeTOTP {
		u.TOTP, u.Recovery = TOTP{}, nil
	}
	u.TOTP.Pending = nil // whoever knew the old password may have asked for it
	u.Password, u.Short, u.Changed = q.Password, false, s.now
	u.renew()
	s.event(Event{Kind: EventReset, User: u.ID, Address: q.Address})
	return Result{User: u.ID, Ended: s.endAll(u, SessionID{}, endedByPassword, "", q.Address)}
}

// GoodReset says whether a user has this code of AddReset.
func (s *State) GoodReset(id string, code Hash) bool {
	u := s.users[id]
	return u != nil && u.reset.good(s.now) && u.reset.code == code
}

// good says whether there is a code, and it is not too old.
func (r *reset) good(now int64) bool { return r != nil && now < r.expires }
