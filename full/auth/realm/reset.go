package realm

import (
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// ResetLife is how long a reset code is valid.
	ResetLife = time.Hour
	// RecentMethodAge is how long a login method counts as recent. A password reset with a code
	// from AddRecovery removes the user's recent login methods.
	RecentMethodAge = 30 * 24 * time.Hour
)

// AddReset stores the hash of a code with which a user can set a new password, once, within
// ResetLife. The code replaces the user's earlier one. It becomes invalid if the user's password,
// second factor or groups change, or if the user is disabled. A user who is already disabled can
// get a code, so that an administrator can lock out an intruder until the password has been reset.
//
// If the By field is a user's ID, that user is the code's creator and must authenticate again. The
// fields Checked, Step and Recovery then hold the creator's credentials, as in LogIn.
//
// Errors: UserUnknown, or Invalid if Code is zero. Checking the creator's credentials can fail with
// UserDisabled, Stale, FactorNeeded, StepUsed or RecoveryUnknown. Result: User.
type AddReset struct {
	User       string
	Code       Hash
	RemoveTOTP bool // the reset also removes the second factor
	Checked    uint32
	Step       uint64
	Recovery   Hash
	By         string
	Address    string
}

// AddRecovery is like AddReset, but the code also locks out an intruder. Using the code removes
// every login method that was added within RecentMethodAge. The exceptions are the address that
// received the code, and the methods with which the account was created.
type AddRecovery struct {
	AddReset
	To Identity // the address that receives the code, or ""
}

// ResetPassword sets the password of a user who has a reset code. The password must be long enough
// to be allowed without a second factor. The request also revokes the user's sessions and legacy
// tokens, and deletes a pending TOTP secret.
//
// Errors, each with an audit event: UserUnknown, ResetUnknown. Result: User, Ended.
type ResetPassword struct {
	User     string
	Code     Hash
	Password string // the hash of the new password
	Address  string
}

// reset is a user's reset code.
type reset struct {
	code       Hash
	expires    int64 // Unix milliseconds
	removeTOTP bool
	recovery   *Recovery // nil unless the code is from AddRecovery
}

// A Recovery has the details of a code from AddRecovery.
type Recovery struct {
	By      string // the creator, or "" if the user requested the code
	Checked uint32 // the creator's Version, if the creator is a user
	To      Identity
}

func (req *AddReset) fields(c *coder) {
	c.user(&req.User)
	c.fixed(req.Code[:])
	c.flag(&req.RemoveTOTP)
	codeNumber(c, &req.Checked)
	codeNumber(c, &req.Step)
	c.fixed(req.Recovery[:])
	c.byAndAddress(&req.By, &req.Address)
}

func (req *AddRecovery) fields(c *coder) {
	req.AddReset.fields(c)
	c.identity(&req.To)
}

func (req *ResetPassword) fields(c *coder) {
	c.user(&req.User)
	c.fixed(req.Code[:])
	c.text(&req.Password, "password", MaxPasswordBytes)
	c.address(&req.Address)
}

func (req *AddReset) apply(s *State) Result {
	u, creator := s.users[req.User], s.users[req.By]
	code := Done
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case req.Code == Hash{}:
		return resultOf(Invalid)
	case creator != nil:
		code = creator.checkLogin(req.Checked, req.Step, req.Recovery)
	}
	if code != Done {
		return u.result(code)
	}
	if creator != nil && creator.TOTP.Secret != nil {
		creator.useSecondFactor(req.Step, req.Recovery)
	}
	u.reset = &reset{code: req.Code, expires: s.now + ResetLife.Milliseconds(), removeTOTP: req.RemoveTOTP}
	detail := ""
	if req.RemoveTOTP {
		detail = "removes the second factor"
	}
	s.addEvent(Event{Kind: EventResetAdded, User: u.ID, By: req.By, Address: req.Address, Detail: detail})
	return u.result(Done)
}

func (req *AddRecovery) apply(s *State) Result {
	result := req.AddReset.apply(s)
	if result.Code == Done {
		s.users[req.User].reset.recovery = &Recovery{By: req.By, Checked: req.Checked, To: req.To}
	}
	return result
}

func (req *ResetPassword) apply(s *State) Result {
	u := s.users[req.User]
	code := Done
	switch {
	case u == nil:
		code = UserUnknown
	case !s.IsValidReset(req.User, req.Code):
		code = ResetUnknown
	}
	if code != Done {
		s.addEvent(Event{
			Kind:    EventResetRefused,
			User:    req.User,
			Address: req.Address,
			Detail:  code.String(),
		})
		return Result{Code: code, User: req.User}
	}
	if u.reset.removeTOTP && u.TOTP.Secret != nil {
		s.addEvent(Event{Kind: EventTOTPRemoved, User: u.ID, Address: req.Address})
	}
	if u.reset.removeTOTP {
		u.TOTP, u.Recovery = TOTP{}, nil
	}
	if recovery := u.reset.recovery; recovery != nil {
		s.removeRecentMethods(u, recovery.To, req.Address)
	}
	u.TOTP.Pending = nil // an intruder might have started to set up a second factor
	u.Password, u.Short, u.Changed = req.Password, false, s.now
	u.bumpVersion()
	s.addEvent(Event{Kind: EventReset, User: u.ID, Address: req.Address})
	return Result{User: u.ID, Ended: s.revokeAllSessions(u, SessionID{}, endedByPassword, "", req.Address)}
}

// removeRecentMethods removes the addresses and linked accounts that an intruder might have added.
// It never removes the given identity. It also keeps the e-mail address from the sign-up, even if
// that address was verified later.
func (s *State) removeRecentMethods(u *user, keep Identity, address string) {
	since := max(u.Created, s.now-RecentMethodAge.Milliseconds())
	for _, m := range u.Methods {
		isOld := m.Verified && m.At <= since
		isEntered := m.typed != ""
		isOwnersEmail := isEntered && (m.byOperator || !s.mayHaveChangedEmail(u, since))
		if isOld || isOwnersEmail || m.Identity == keep {
			continue
		}
		if isEntered {
			s.enterEmail(u, "", false) // otherwise it would stay in the list as unverified
		}
		if m.Verified {
			s.removeIdentity(u, m.Identity, "", address)
		}
	}
}

// mayHaveChangedEmail reports whether a user has changed their e-mail address since the given time.
// It also returns true if the audit trail does not reach back that far.
func (s *State) mayHaveChangedEmail(u *user, since int64) bool {
	for _, e := range slices.Backward(s.events) {
		if e.At < since {
			return false
		}
		if e.User == u.ID && e.Kind == EventUserChanged && strings.HasSuffix(e.Detail, "email") {
			return true
		}
	}
	return s.eventSeq > uint64(len(s.events)) // true if older events have been dropped
}

// revokeRecoveries deletes the reset codes that a user has created. It is called when that user
// loses a group or is disabled. Otherwise, the codes would work again once the user's rights are
// restored.
func (s *State) revokeRecoveries(creator *user) {
	if len(creator.Groups) == 0 {
		return // creating codes for other users requires a group
	}
	for _, u := range s.usersByCreation {
		if u.reset != nil && u.reset.recovery != nil && u.reset.recovery.By == creator.ID {
			u.reset = nil
		}
	}
}

// IsValidReset reports whether a code is a user's valid reset code.
func (s *State) IsValidReset(id string, code Hash) bool {
	u := s.users[id]
	return u != nil && u.reset.isValid(s.now) && u.reset.code == code
}

// Recovery returns the details of a user's reset code, and whether it removes the second factor. The
// details are zero unless the code is from AddRecovery.
func (s *State) Recovery(id string) (details Recovery, removesTOTP bool) {
	u := s.users[id]
	if u == nil || u.reset == nil || u.reset.recovery == nil {
		return Recovery{}, false
	}
	return *u.reset.recovery, u.reset.removeTOTP
}

// isValid reports whether r exists and has not expired.
func (r *reset) isValid(now int64) bool { return r != nil && now < r.expires }

// recoveringUsers returns the IDs of the users who have a valid code from AddRecovery.
func (s *State) recoveringUsers() []string {
	var users []string
	for _, u := range s.usersByCreation {
		if u.reset.isValid(s.now) && u.reset.recovery != nil {
			users = append(users, u.ID)
		}
	}
	return users
}

func (s *State) recoveryRows(c *coder) {
	users := s.recoveringUsers()
	codeList(c, &users, "recoveries", math.MaxInt32, 5, func(c *coder, id *string) {
		c.user(id)
		u := s.users[*id]
		if u == nil || u.reset == nil {
			c.Failf("user %q has a recovery, but no reset code", *id)
			return
		}
		if c.reading {
			u.reset.recovery = &Recovery{}
		}
		c.by(&u.reset.recovery.By)
		codeNumber(c, &u.reset.recovery.Checked)
		c.identity(&u.reset.recovery.To)
	})
}
