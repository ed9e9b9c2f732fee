package realm

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// These are the reasons for revoking a session. They appear as the detail of its audit event.
const (
	endedByLogOut   = "log-out"
	endedByOther    = "other"      // another user revoked it
	endedByAll      = "everywhere" // EndSessions
	endedByPassword = "password"
	endedByDisabled = "disabled"
	endedByReuse    = "reuse"
	endedByLimit    = "limit"
	endedByRemoval  = "removed"

	endedByClientRemoval = "client-removed"
	endedWithLogIn       = "log-in-ended" // the session was bound to a login session that ended
)

func (req *LogIn) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	if sess := s.sessions[req.Session]; sess != nil {
		return s.duplicateSessionResult(u, sess, &req.SessionParams)
	}
	code := u.checkLogin(req.Checked, req.Step, req.Recovery)
	if code == Done {
		code = s.checkNewSession(&req.SessionParams)
	}
	if code != Done {
		s.addEvent(Event{Kind: EventLogInRefused, User: u.ID, Address: req.Address, Detail: code.String()})
		return u.result(code)
	}
	if u.TOTP.Secret != nil {
		u.useSecondFactor(req.Step, req.Recovery)
	}
	if req.Rehash != "" {
		u.Password = req.Rehash
	}
	u.LoggedIn = s.now
	result := s.openSession(u, &req.SessionParams, nil)
	s.addEvent(Event{Kind: EventLogIn, User: u.ID, Session: req.Session,
		Address: req.Address, Detail: req.Client})
	return result
}

// checkLogin returns Done if the user is allowed to log in, and otherwise the error code.
// checkedVersion is the user's Version at the time of the password check. The second factor is
// either a TOTP step or the hash of a recovery code.
func (u *user) checkLogin(checkedVersion uint32, step uint64, recovery Hash) Code {
	switch {
	case u.Disabled:
		return UserDisabled
	case u.Version != checkedVersion:
		return Stale
	case u.TOTP.Secret == nil:
		return Done
	case recovery != Hash{} && !slices.Contains(u.Recovery, recovery):
		return RecoveryUnknown
	case recovery != Hash{}:
		return Done
	case step == 0:
		return FactorNeeded
	case step <= u.TOTP.Step:
		return StepUsed
	}
	return Done
}

// useSecondFactor marks a TOTP step or a recovery code as used.
func (u *user) useSecondFactor(step uint64, recovery Hash) {
	if recovery == (Hash{}) {
		u.TOTP.Step = step
		return
	}
	var remaining []Hash // a new slice, because readers may still hold the old one
	for _, h := range u.Recovery {
		if h != recovery {
			remaining = append(remaining, h)
		}
	}
	u.Recovery = remaining
}

// checkNewSession returns Done if the session is valid and the state has space for it.
func (s *State) checkNewSession(params *SessionParams) Code {
	switch {
	case params.Session == SessionID{} || params.Token == Hash{}:
		return Invalid
	case len(s.sessions) >= s.limits.sessions:
		return Full
	}
	return Done
}

// duplicateSessionResult returns the result of opening a session that already exists. That is Same
// for a retry, and otherwise Invalid.
func (s *State) duplicateSessionResult(u *user, sess *session, params *SessionParams) Result {
	// Check Ended first, because u is nil if the user of a revoked session was deleted.
	if sess.Ended != 0 || sess.User != u.ID || sess.Generation != 1 || sess.Current != params.Token {
		return resultOf(Invalid)
	}
	return s.sessionResult(Same, sess)
}

// result returns a Result with the given code, the session's ID and its user's ID.
func (sess *session) result(c Code) Result { return Result{Code: c, User: sess.User, Session: sess.ID} }

// sessionResult returns a result with the details of an active session.
func (s *State) sessionResult(c Code, sess *session) Result {
	return Result{Code: c, User: sess.User, Session: sess.ID, Generation: sess.Generation, Scope: sess.Scope,
		Groups: s.users[sess.User].Groups, Sealed: sess.Sealed}
}

// openSession opens a session that checkNewSession has accepted. If the user is at the limit, it
// first revokes their least recently used session. sealed is the encrypted first refresh token, or
// nil.
func (s *State) openSession(u *user, params *SessionParams, sealed []byte) Result {
	ended := 0
	if len(u.alive) >= s.limits.perUser {
		oldest := slices.MinFunc(u.alive, func(a, b *session) int {
			return cmp.Or(cmp.Compare(a.lastUse(), b.lastUse()), compareSessions(a, b))
		})
		s.revokeSession(oldest, endedByLimit, u.ID, params.Address)
		ended = 1
	}
	expires, maxExpires := s.now+IdleLife.Milliseconds(), s.now+SessionLife.Milliseconds()
	result := s.addSession(u, params, sealed, expires, maxExpires)
	result.Ended = ended
	return result
}

// addSession adds a session with the given expiry. Refreshes can postpone the expiry up to
// maxExpires.
func (s *State) addSession(u *user, params *SessionParams, sealed []byte, expires, maxExpires int64) Result {
	sess := &session{Session: Session{
		ID:         params.Session,
		User:       u.ID,
		Client:     params.Client,
		Scope:      params.Scope,
		Agent:      params.Agent,
		Address:    params.Address,
		Created:    s.now,
		Used:       s.now,
		Rotated:    s.now,
		Expires:    expires,
		MaxExpires: maxExpires,
		Generation: 1,
		Key:        params.Key,
		Current:    params.Token,
	}}
	s.sessions[sess.ID] = sess
	u.alive = append(u.alive, sess)
	s.sessionsDue.add(sess)
	s.storeSuccessor(sess, sealed)
	result := s.sessionResult(Done, sess)
	result.Sealed = nil
	return result
}

// lastUse returns the time of the session's last use, which decides the order of eviction. The uses
// of an API key are not recorded, so lastUse returns math.MaxInt64 for API keys, and they are
// evicted last.
func (sess *session) lastUse() int64 {
	if sess.APIKey() {
		return math.MaxInt64
	}
	return sess.Used
}

// sessions returns a copy of the user's sessions that are not revoked, oldest first.
func (u *user) sessions() []*session {
	return slices.SortedFunc(slices.Values(u.alive), compareSessions)
}

func (u *user) removeSession(sess *session) {
	u.alive = slices.DeleteFunc(u.alive, func(other *session) bool { return other == sess })
}

// compareSessions orders sessions by when they were opened.
func compareSessions(a, b *session) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), slices.Compare(a.ID[:], b.ID[:]))
}

// storeSuccessor stores the encrypted successor of a session that has just been rotated.
func (s *State) storeSuccessor(sess *session, sealed []byte) {
	sess.Sealed = nil
	if len(sealed) > 0 {
		sess.Sealed = sealed
		s.grace = append(s.grace, graceEntry{sess, s.now})
	}
}

// inGrace reports whether a retry can still get the session's encrypted successor.
func (s *State) inGrace(sess *session) bool {
	return sess.Sealed != nil && s.now < sess.Rotated+Grace.Milliseconds()
}

// dropSealedTokens deletes the encrypted successors that are older than Grace.
func (s *State) dropSealedTokens() {
	for len(s.grace) > 0 && s.grace[0].rotated+Grace.Milliseconds() <= s.now {
		if g := s.grace[0]; g.session.Rotated == g.rotated {
			g.session.Sealed = nil
		}
		s.grace[0] = graceEntry{}
		s.grace = s.grace[1:]
	}
}

func (req *Refresh) apply(s *State) Result {
	sess := s.sessions[req.Session]
	switch {
	case req.Generation == 0 || req.Token == Hash{} || req.Next == Hash{}:
		return resultOf(Invalid)
	case sess == nil:
		return resultOf(Unknown)
	case s.users[sess.User] != nil && s.users[sess.User].Disabled:
		return sess.result(UserDisabled)
	case sess.Ended != 0:
		return sess.result(SessionEnded)
	case sess.APIKey():
		return resultOf(Invalid)
	case s.now >= sess.Expires || sess.Generation == math.MaxUint32:
		return sess.result(SessionExpired)
	}
	// The package documentation explains these cases.
	isPrevious := req.Generation == sess.Generation-1 && req.Token == sess.Previous
	switch {
	case req.Generation == sess.Generation && req.Token == sess.Current:
		return s.rotate(sess, req)
	case isPrevious && req.Next == sess.Current:
		return s.sessionResult(Done, sess) // a retry
	case isPrevious && s.inGrace(sess):
		sess.Used = s.now
		return s.sessionResult(Same, sess) // a retry with another successor gets the stored one
	case isPrevious || req.Generation < sess.Generation-1:
		// An old token was reused, so it may have been stolen.
		s.addEvent(Event{Kind: EventReuse, User: sess.User, Session: sess.ID, Address: req.Address,
			Detail: "generation " + strconv.FormatUint(uint64(req.Generation), 10)})
		s.revokeSession(sess, endedByReuse, "", req.Address)
		return Result{Code: Reuse, User: sess.User, Session: sess.ID, Ended: 1}
	}
	return sess.result(Unknown)
}

// rotate makes the successor the current token.
func (s *State) rotate(sess *session, req *Refresh) Result {
	sess.Previous, sess.Current = sess.Current, req.Next
	sess.Generation++
	sess.Used, sess.Rotated = s.now, s.now
	sess.Expires = min(s.now+IdleLife.Milliseconds(), sess.MaxExpires)
	if req.Agent != "" {
		sess.Agent = req.Agent
	}
	if req.Address != "" {
		sess.Address = req.Address
	}
	s.storeSuccessor(sess, req.Sealed)
	result := s.sessionResult(Done, sess)
	result.Sealed = nil
	return result
}

// revokeSession revokes a session and the app sessions that are bound to it. The session must not
// be revoked yet. All code that revokes a session calls this function.
func (s *State) revokeSession(sess *session, reason, by, address string) {
	s.users[sess.User].removeSession(sess)
	s.sessionsDue.remove(sess)
	sess.Ended = max(1, s.now) // 0 would mean that the session is not revoked
	sess.Sealed = nil
	s.addRevocation(RevokedSession, sess.ID, 0)
	s.addEvent(Event{Kind: EventSessionEnded, User: sess.User, By: by, Session: sess.ID,
		Address: address, Detail: reason})
	s.queueLogout(sess)
	delete(s.boundTo, sess.ID)
	s.revokeBoundSessions(sess, by, address)
}

// revokeAllSessions revokes the user's legacy tokens and sessions, oldest session first. It skips
// the session with the given ID, which can be zero. It returns the number of revoked sessions.
func (s *State) revokeAllSessions(u *user, keep SessionID, reason, by, address string) int {
	u.legacyCutoff = s.requestCount
	ended := 0
	for _, sess := range u.sessions() {
		if sess.ID == keep {
			continue
		}
		if sess.Ended == 0 { // it may have ended with its login session
			s.revokeSession(sess, reason, by, address)
		}
		ended++
	}
	return ended
}

// dropExpired deletes an expired session that has been removed from sessionsDue. It also queues a
// logout for the session's app. Normally a revocation queues the logout, but a deleted session can
// no longer be revoked.
func (s *State) dropExpired(sess *session) {
	s.users[sess.User].removeSession(sess)
	delete(s.sessions, sess.ID)
	delete(s.boundTo, sess.ID)
	s.queueLogout(sess)
}

func (req *EndSession) apply(s *State) Result {
	sess := s.sessions[req.Session]
	if sess == nil || sess.User != req.By && !req.Any {
		return resultOf(Unknown)
	}
	result := sess.result(SessionEnded)
	if sess.Ended == 0 {
		reason := endedByLogOut
		if sess.User != req.By {
			reason = endedByOther
		}
		s.revokeSession(sess, reason, req.By, req.Address)
		result.Code, result.Ended = Done, 1
	}
	return result
}

func (req *EndSessions) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	return Result{User: u.ID, Ended: s.revokeAllSessions(u, req.Keep, endedByAll, req.By, req.Address)}
}

func (req *RevokeToken) apply(s *State) Result {
	switch {
	case req.Expires > s.now+MaxRevokedTokenLife.Milliseconds():
		return resultOf(Invalid)
	case s.revokedTokens[req.ID]:
		return resultOf(Same)
	case len(s.revocations) >= s.limits.revocations:
		return resultOf(Full)
	}
	s.revokedTokens[req.ID] = true
	s.addRevocation(RevokedToken, req.ID, req.Expires)
	s.addEvent(Event{Kind: EventTokenRevoked, User: req.User, By: req.By,
		Address: req.Address, Detail: req.ID.String()})
	return Result{User: req.User}
}

// addRevocation appends a revocation, which is retained until every affected token has expired.
// tokenExpires is the latest expiry of such a token, or 0 if it is unknown. Revocations are deleted
// in order, so each is retained at least as long as the previous one.
func (s *State) addRevocation(kind RevocationKind, id [16]byte, tokenExpires int64) {
	expires := max(s.now+AccessLife.Milliseconds(), tokenExpires) + Skew.Milliseconds()
	if n := len(s.revocations); n > 0 {
		expires = max(expires, s.revocations[n-1].Expires)
	}
	s.revocationSeq++
	revocation := Revocation{Seq: s.revocationSeq, Kind: kind, ID: id, Expires: expires}
	s.revocations = append(s.revocations, revocation)
}

// expireRevocations deletes the expired revocations, and the revoked sessions to which they refer.
func (s *State) expireRevocations() {
	for len(s.revocations) > 0 && s.revocations[0].Expires < s.now {
		if r := s.revocations[0]; r.Kind == RevokedSession {
			delete(s.sessions, r.ID)
		} else {
			delete(s.revokedTokens, r.ID)
		}
		s.revocations = s.revocations[1:]
	}
}
