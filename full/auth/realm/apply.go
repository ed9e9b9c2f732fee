package realm

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"
)

func (req *SignUp) apply(s *State) Result {
	if u := s.users[req.User]; u != nil {
		// A request that matches the unchanged user is a retry.
		if u.Login == req.Login && u.Password == req.Password && u.Version == 1 {
			return u.result(Same)
		}
		return resultOf(UserExists)
	}
	code := s.checkNewUser(req.User, req.Login)
	if code == Done && req.Short {
		code = PasswordShort // a new user has no second factor
	}
	if code != Done {
		return resultOf(code)
	}
	u := s.addUser(User{ID: req.User, Login: req.Login, Name: req.Name, Password: req.Password})
	s.enterEmail(u, req.Email, false)
	s.addEvent(Event{Kind: EventSignUp, User: req.User, By: req.By, Address: req.Address})
	return Result{User: req.User}
}

// checkNewUser returns Done if a user with this ID and login can be added, and otherwise the error
// code.
func (s *State) checkNewUser(id, login string) Code {
	switch {
	case ValidUser(id) != nil || validLogin(login) != nil:
		return Invalid
	case !s.isLoginAvailable(login, "") || s.Retired(id):
		return LoginTaken
	case len(s.users) >= s.limits.users:
		return Full
	}
	return Done
}

func (s *State) addUser(u User) *user {
	u.Version, u.Created, u.Changed = 1, s.now, s.now
	added := &user{User: u}
	s.users[u.ID], s.byLogin[u.Login] = added, added
	i, _ := slices.BinarySearchFunc(s.usersByCreation, added, compareUsers)
	s.usersByCreation = slices.Insert(s.usersByCreation, i, added)
	return added
}

func (req *Seed) apply(s *State) Result {
	var result Result
	for _, row := range req.Users {
		switch {
		case s.users[row.User] != nil || s.byLogin[row.Login] != nil:
			result.Kept++
		case s.checkNewUser(row.User, row.Login) != Done:
			result.Refused++
		default:
			u := s.addUser(User{ID: row.User, Login: row.Login, Name: row.Name, Password: row.Password,
				Groups: row.Groups})
			s.enterEmail(u, row.Email, true)
			result.Added++
		}
	}
	if result.Added > 0 {
		s.addEvent(Event{Kind: EventSeeded, By: req.By, Detail: strconv.Itoa(result.Added) + " users"})
	}
	return result
}

// matchesVersion reports whether the user's credentials still have the given version. Version 0
// means that the request did not check the credentials, and always matches.
func (u *user) matchesVersion(version uint32) bool { return version == 0 || version == u.Version }

// result returns a Result with the given code and the user's ID.
func (u *user) result(c Code) Result { return Result{Code: c, User: u.ID} }

// bumpVersion invalidates the user's reset code, and all requests that were checked against the old
// password or second factor.
func (u *user) bumpVersion() {
	u.Version++
	u.reset = nil
}

func (req *SetPassword) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case !u.matchesVersion(req.Checked):
		return u.result(Stale)
	case req.Short && u.TOTP.Secret == nil:
		return u.result(PasswordShort)
	}
	u.Password, u.Short, u.Changed = req.Password, req.Short, s.now
	u.bumpVersion()
	s.addEvent(Event{
		Kind:    EventPassword,
		User:    u.ID,
		By:      req.By,
		Session: req.Keep,
		Address: req.Address,
	})
	ended := s.revokeAllSessions(u, req.Keep, endedByPassword, req.By, req.Address)
	return Result{User: u.ID, Ended: ended}
}

func (req *Rehash) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case u.Version != req.Checked:
		return u.result(Stale)
	}
	u.Password = req.Password
	return u.result(Done)
}

func (req *SetDisabled) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case u.Disabled == req.Disabled:
		return u.result(Same)
	}
	u.Disabled = req.Disabled
	kind := EventEnabled
	if req.Disabled {
		kind = EventDisabled
	}
	s.addEvent(Event{Kind: kind, User: u.ID, By: req.By, Address: req.Address})
	result := Result{User: u.ID}
	if req.Disabled {
		u.reset = nil
		s.revokeRecoveries(u)
		result.Ended = s.revokeAllSessions(u, SessionID{}, endedByDisabled, req.By, req.Address)
	}
	return result
}

func (req *SetGroups) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	isRemoved := func(group string) bool { return !slices.Contains(req.Groups, group) }
	if slices.ContainsFunc(u.Groups, isRemoved) {
		s.revokeRecoveries(u)
	}
	u.Groups = req.Groups
	u.reset = nil // the code's creator might lack the right to reset a user with these groups
	// List as many groups in the audit event as fit.
	detail := ""
	for _, g := range req.Groups {
		if len(detail)+1+len(g) > MaxDetailBytes {
			break
		}
		detail += " " + g
	}
	s.addEvent(Event{
		Kind:    EventGroups,
		User:    u.ID,
		By:      req.By,
		Address: req.Address,
		Detail:  strings.TrimPrefix(detail, " "),
	})
	return Result{User: u.ID, Groups: u.Groups}
}

func (req *AddTOTP) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case !u.matchesVersion(req.Checked):
		return u.result(Stale)
	case len(req.Secret) == 0:
		return resultOf(Invalid)
	}
	u.TOTP.Pending = req.Secret
	s.addEvent(Event{Kind: EventTOTPAdded, User: u.ID, By: req.By, Address: req.Address})
	return u.result(Done)
}

func (req *ConfirmTOTP) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case u.TOTP.Pending == nil || !bytes.Equal(u.TOTP.Pending, req.Secret):
		return u.result(NotPending)
	}
	u.TOTP = TOTP{Secret: u.TOTP.Pending, Step: req.Step}
	u.Recovery = req.Recovery
	u.bumpVersion()
	s.addEvent(Event{Kind: EventTOTPConfirmed, User: u.ID, By: req.By, Address: req.Address})
	return u.result(Done)
}

func (req *RemoveTOTP) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case !u.matchesVersion(req.Checked):
		return u.result(Stale)
	case u.TOTP.Secret == nil && u.TOTP.Pending == nil:
		return u.result(NotPending)
	case u.Short:
		return u.result(PasswordShort)
	}
	u.TOTP, u.Recovery = TOTP{}, nil
	u.bumpVersion()
	s.addEvent(Event{Kind: EventTOTPRemoved, User: u.ID, By: req.By, Address: req.Address})
	return u.result(Done)
}

// keysFor returns the list to which a key with algorithm alg belongs.
func (s *State) keysFor(alg string) *[]Key {
	if alg == IDAlg {
		return &s.idKeys
	}
	return &s.keys
}

func (req *AddKey) apply(s *State) Result {
	keys := s.keysFor(req.Alg)
	switch {
	case req.ID == "" || req.Cache < 0 || req.Cache > maxKeyCacheTime.Milliseconds():
		return resultOf(Invalid)
	case slices.ContainsFunc(*keys, func(k Key) bool { return k.ID == req.ID }):
		return resultOf(Same)
	case len(*keys) >= s.limits.keys:
		return resultOf(Full)
	}
	k := Key{ID: req.ID, Alg: req.Alg, Public: req.Public, Sealed: req.Sealed, Published: s.now, Signs: s.now}
	if n := len(*keys); n > 0 {
		// The new key starts to sign once the verifiers have fetched it, but not before the
		// previous key has started to sign.
		k.Signs = max(s.now+req.Cache, (*keys)[n-1].Signs)
		(*keys)[n-1].Retires = k.predecessorRetirement()
	}
	*keys = append(*keys, k)
	s.addEvent(Event{Kind: EventKeyAdded, By: req.By, Detail: req.ID})
	return Result{}
}

const maxKeyCacheTime = 24 * time.Hour // the longest time that verifiers may cache the key set

// predecessorRetirement returns the time at which the key before k is no longer needed, because all
// tokens that the older key signed have expired.
func (k *Key) predecessorRetirement() int64 { return k.Signs + (AccessLife + Skew).Milliseconds() }

func (req *ImportLegacy) apply(s *State) Result {
	var result Result
	for _, row := range req.Tokens {
		l := s.legacy[row.Hash]
		switch {
		case l != nil: // a repeated import can only revoke or extend the token
			l.Revoked = l.Revoked || row.Revoked
			if s.isLegacyRevoked(l) || l.User == row.User {
				s.extendLegacy(l, row.Expires)
			}
			result.Kept++
		case row.Expires <= s.now:
			result.Kept++
		case s.users[row.User] == nil && !row.Revoked, len(s.legacy) >= s.limits.legacy:
			result.Refused++
		default:
			s.addLegacy(Legacy{User: row.User, Revoked: row.Revoked}, row.Hash, row.Expires)
			result.Added++
		}
	}
	detail := strconv.Itoa(result.Added) + " added, " +
		strconv.Itoa(result.Kept) + " kept, " +
		strconv.Itoa(result.Refused) + " refused"
	s.addEvent(Event{Kind: EventLegacyImported, By: req.By, Detail: detail})
	return result
}

func (s *State) addLegacy(token Legacy, hash Hash, expires int64) *legacy {
	if u := s.users[token.User]; u != nil {
		token.User = u.ID // share the string to save memory
	}
	l := &legacy{Legacy: token, hash: hash, importRequest: s.requestCount}
	s.extendLegacy(l, expires)
	s.legacy[hash] = l
	s.legacyDue.add(l)
	return l
}

// extendLegacy postpones a token's expiry to the given time, but no further than MaxLegacyLife from
// now. It never shortens the token's lifetime.
func (s *State) extendLegacy(l *legacy, expires int64) {
	l.Expires = max(l.Expires, min(expires, s.now+MaxLegacyLife.Milliseconds()))
}

// expireLegacy deletes a token that has been popped from legacyDue, with one exception. A token
// that was revoked together with all of its user's tokens (see user.legacyCutoff) has no Revoked
// flag yet. Revoked tokens are retained longer than others, so such a token gets the flag and a new
// deadline instead of being deleted.
func (s *State) expireLegacy(l *legacy) {
	if !l.Revoked && s.isLegacyRevoked(l) {
		l.Revoked = true
		s.legacyDue.add(l)
		return
	}
	delete(s.legacy, l.hash)
}

// isLegacyRevoked reports whether a legacy token was revoked, individually or together with all of
// its user's tokens.
func (s *State) isLegacyRevoked(l *legacy) bool {
	u := s.users[l.User]
	return l.Revoked || u == nil || l.importRequest < u.legacyCutoff
}

func (req *RevokeLegacy) apply(s *State) Result {
	l := s.legacy[req.Hash]
	wasRevoked := l != nil && s.isLegacyRevoked(l)
	switch {
	case l != nil:
		l.Revoked = true
		s.extendLegacy(l, req.Expires)
	case req.Expires <= s.now:
		return resultOf(LegacyUnknown)
	case len(s.legacy) >= s.limits.legacy:
		return resultOf(Full)
	default:
		l = s.addLegacy(Legacy{Revoked: true}, req.Hash, req.Expires)
	}
	if wasRevoked {
		return Result{Code: Same, User: l.User}
	}
	s.addEvent(Event{Kind: EventLegacyRevoked, User: l.User, By: req.By, Address: req.Address})
	return Result{User: l.User}
}

func (req *ExchangeLegacy) apply(s *State) Result {
	l := s.legacy[req.Hash]
	if l == nil {
		return resultOf(LegacyUnknown)
	}
	code := s.checkExchange(l)
	// A repeated exchange succeeds only as a retry, before the session has been refreshed.
	sess := s.sessions[l.Session]
	if code == LegacyExchanged && sess != nil && sess.Ended == 0 && sess.Generation == 1 {
		switch {
		case sess.Current == req.Token:
			return s.sessionResult(Done, sess) // a retry
		case s.inGrace(sess):
			sess.Used = s.now
			return s.sessionResult(Same, sess)
		}
	}
	if code == Done {
		code = s.checkNewSession(&req.SessionParams)
	}
	if code == Done && s.sessions[req.Session] != nil {
		code = Invalid
	}
	if code != Done {
		s.addEvent(Event{
			Kind:    EventLegacyRefused,
			User:    l.User,
			Session: l.Session,
			Address: req.Address,
			Detail:  code.String(),
		})
		return Result{Code: code, User: l.User}
	}
	l.Session = req.Session
	l.Exchanged = max(1, s.now) // 0 would mean that the token was not exchanged
	result := s.openSession(s.users[l.User], &req.SessionParams, req.Sealed)
	s.addEvent(Event{
		Kind:    EventLegacyExchanged,
		User:    l.User,
		Session: req.Session,
		Address: req.Address,
		Detail:  req.Client,
	})
	return result
}

// checkExchange returns Done if a legacy token can be exchanged, and otherwise the error code.
func (s *State) checkExchange(l *legacy) Code {
	switch {
	case s.isLegacyRevoked(l):
		return LegacyRevoked
	case s.users[l.User].Disabled:
		return UserDisabled
	case l.Exchanged != 0:
		return LegacyExchanged
	case s.now >= l.Expires:
		return LegacyExpired
	}
	return Done
}

func (req *SetStage) apply(s *State) Result {
	before, known := s.stages[req.Route]
	switch {
	case !validWord(req.Route, MaxRouteBytes) || req.Stage >= numStages:
		return resultOf(Invalid)
	case !known && len(s.stages) >= s.limits.routes:
		return resultOf(Full)
	case before == req.Stage:
		return resultOf(Same)
	}
	s.stages[req.Route] = req.Stage
	if req.Stage == StageUnset {
		delete(s.stages, req.Route)
	}
	s.addEvent(Event{
		Kind:   EventStage,
		By:     req.By,
		Detail: req.Route + ": " + before.String() + " → " + req.Stage.String(),
	})
	return Result{}
}

func (req *Note) apply(s *State) Result {
	if !validWord(req.Kind, MaxEventKindBytes) {
		return resultOf(Invalid)
	}
	s.addEvent(Event{
		Kind:    req.Kind,
		User:    req.User,
		By:      req.By,
		Session: req.Session,
		Address: req.Address,
		Detail:  req.Detail,
	})
	return Result{}
}

// addEvent appends an event to the audit log, and drops the oldest events beyond the limit.
func (s *State) addEvent(e Event) {
	s.eventSeq++
	e.Seq, e.At = s.eventSeq, s.now
	s.events = append(s.events, e)
	if n := len(s.events) - s.limits.events; n > 0 {
		s.events = s.events[n:]
	}
}
