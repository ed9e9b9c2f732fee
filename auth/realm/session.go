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
	endedWithLogIn       = "log-in-ended" // the login session to which it was bound
)

func (q *LogIn) apply(s *State) Result {
	u := s.users[q.User]
	if u == nil {
		return refuse(UserUnknown)
	}
	if x := s.sessions[q.Session]; x != nil {
		return s.opened(u, x, &q.Opening)
	}
	code := u.admits(q.Checked, q.Step, q.Recovery)
	if code == Done {
		code = s.room(&q.Opening)
	}
	if code != Done {
		s.event(Event{Kind: EventLogInRefused, User: u.ID, Address: q.Address, Detail: code.String()})
		return u.result(code)
	}
	if u.TOTP.Secret != nil {
		u.spend(q.Step, q.Recovery)
	}
	if q.Rehash != "" {
		u.Password = q.Rehash
	}
	u.LoggedIn = s.now
	result := s.open(u, &q.Opening, nil)
	s.event(Event{Kind: EventLogIn, User: u.ID, Session: q.Session,
		Address: q.Address, Detail: q.Client})
	return result
}

// admits returns Done if the user may log in. checked is the Version against which the password was
// checked, and step or recovery is the second factor.
func (u *user) admits(checked uint32, step uint64, recovery Hash) Code {
	switch {
	case u.Disabled:
		return UserDisabled
	case u.Version != checked:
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

// spend marks a TOTP step or a recovery code as used.
func (u *user) spend(step uint64, recovery Hash) {
	if recovery == (Hash{}) {
		u.TOTP.Step = step
		return
	}
	var left []Hash // a new slice, because readers may still hold the old one
	for _, h := range u.Recovery {
		if h != recovery {
			left = append(left, h)
		}
	}
	u.Recovery = left
}

// room returns Done if the session is valid and the state has space for it.
func (s *State) room(o *Opening) Code {
	switch {
	case o.Session == SessionID{} || o.Token == Hash{}:
		return Invalid
	case len(s.sessions) >= s.limits.sessions:
		return Full
	}
	return Done
}

// opened returns the result of opening a session that already exists. That is Same for a retry, and
// otherwise Invalid.
func (s *State) opened(u *user, x *session, o *Opening) Result {
	if x.User != u.ID || x.Ended != 0 || x.Generation != 1 || x.Current != o.Token {
		return refuse(Invalid)
	}
	return s.about(Same, x)
}

// result returns a result that names the session and its user.
func (x *session) result(c Code) Result { return Result{Code: c, User: x.User, Session: x.ID} }

// about returns a result with the details of an active session.
func (s *State) about(c Code, x *session) Result {
	return Result{Code: c, User: x.User, Session: x.ID, Generation: x.Generation, Scope: x.Scope,
		Groups: s.users[x.User].Groups, Sealed: x.Sealed}
}

// open opens a session that room has accepted. If the user is at the limit, it first revokes their
// least recently used session. sealed is the encrypted first refresh token, or nil.
func (s *State) open(u *user, o *Opening, sealed []byte) Result {
	ended := 0
	if len(u.alive) >= s.limits.perUser {
		oldest := slices.MinFunc(u.alive, func(a, b *session) int {
			return cmp.Or(cmp.Compare(a.lastUse(), b.lastUse()), compareSessions(a, b))
		})
		s.end(oldest, endedByLimit, u.ID, o.Address)
		ended = 1
	}
	expires, end := s.now+IdleLife.Milliseconds(), s.now+SessionLife.Milliseconds()
	result := s.addSession(u, o, sealed, expires, end)
	result.Ended = ended
	return result
}

// addSession adds a session that is valid until expires. Refreshes can extend it up to end.
func (s *State) addSession(u *user, o *Opening, sealed []byte, expires, end int64) Result {
	x := &session{Session: Session{
		ID:         o.Session,
		User:       u.ID,
		Client:     o.Client,
		Scope:      o.Scope,
		Agent:      o.Agent,
		Address:    o.Address,
		Created:    s.now,
		Used:       s.now,
		Rotated:    s.now,
		Expires:    expires,
		End:        end,
		Generation: 1,
		Key:        o.Key,
		Current:    o.Token,
	}}
	s.sessions[x.ID] = x
	u.alive = append(u.alive, x)
	s.due.add(x)
	s.seal(x, sealed)
	result := s.about(Done, x)
	result.Sealed = nil
	return result
}

// lastUse returns the time by which sessions are evicted. The uses of an API key are not recorded,
// so it is evicted last.
func (x *session) lastUse() int64 {
	if x.APIKey() {
		return math.MaxInt64
	}
	return x.Used
}

// sessions returns a copy of the user's sessions that are not revoked, oldest first.
func (u *user) sessions() []*session {
	return slices.SortedFunc(slices.Values(u.alive), compareSessions)
}

func (u *user) removeSession(x *session) {
	u.alive = slices.DeleteFunc(u.alive, func(other *session) bool { return other == x })
}

// compareSessions orders sessions by when they were opened.
func compareSessions(a, b *session) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), slices.Compare(a.ID[:], b.ID[:]))
}

// seal stores the encrypted successor of a session that has just been rotated.
func (s *State) seal(x *session, sealed []byte) {
	x.Sealed = nil
	if len(sealed) > 0 {
		x.Sealed = sealed
		s.grace = append(s.grace, graced{x, s.now})
	}
}

// inGrace reports whether a retry can still get the session's encrypted successor.
func (s *State) inGrace(x *session) bool {
	return x.Sealed != nil && s.now < x.Rotated+Grace.Milliseconds()
}

// dropSealedTokens deletes the encrypted successors that are older than Grace.
func (s *State) dropSealedTokens() {
	for len(s.grace) > 0 && s.grace[0].rotated+Grace.Milliseconds() <= s.now {
		if g := s.grace[0]; g.session.Rotated == g.rotated {
			g.session.Sealed = nil
		}
		s.grace[0] = graced{}
		s.grace = s.grace[1:]
	}
}

func (q *Refresh) apply(s *State) Result {
	x := s.sessions[q.Session]
	switch {
	case q.Generation == 0 || q.Token == Hash{} || q.Next == Hash{}:
		return refuse(Invalid)
	case x == nil:
		return refuse(Unknown)
	case s.users[x.User] != nil && s.users[x.User].Disabled:
		return x.result(UserDisabled)
	case x.Ended != 0:
		return x.result(SessionEnded)
	case x.APIKey():
		return refuse(Invalid)
	case s.now >= x.Expires || x.Generation == math.MaxUint32:
		return x.result(SessionExpired)
	case q.Generation == x.Generation && q.Token == x.Current:
		return s.rotate(x, q)
	case q.Generation == x.Generation-1 && q.Token == x.Previous && q.Next == x.Current:
		return s.about(Done, x) // a retry
	case q.Generation == x.Generation-1 && q.Token == x.Previous && s.inGrace(x):
		x.Used = s.now
		return s.about(Same, x)
	case q.Generation == x.Generation-1 && q.Token == x.Previous, q.Generation < x.Generation-1:
		s.event(Event{Kind: EventReuse, User: x.User, Session: x.ID, Address: q.Address,
			Detail: "generation " + strconv.FormatUint(uint64(q.Generation), 10)})
		s.end(x, endedByReuse, "", q.Address)
		return Result{Code: Reuse, User: x.User, Session: x.ID, Ended: 1}
	}
	return x.result(Unknown)
}

// rotate makes the successor the current token.
func (s *State) rotate(x *session, q *Refresh) Result {
	x.Previous, x.Current = x.Current, q.Next
	x.Generation++
	x.Used, x.Rotated = s.now, s.now
	x.Expires = min(s.now+IdleLife.Milliseconds(), x.End)
	if q.Agent != "" {
		x.Agent = q.Agent
	}
	if q.Address != "" {
		x.Address = q.Address
	}
	s.seal(x, q.Sealed)
	result := s.about(Done, x)
	result.Sealed = nil
	return result
}

// end revokes a session that is not revoked yet, and the app sessions that are bound to it. Every
// revocation of a session goes through here.
func (s *State) end(x *session, why, by, address string) {
	s.users[x.User].removeSession(x)
	s.due.remove(x)
	x.Ended, x.Sealed = max(1, s.now), nil
	s.revoke(RevokedSession, x.ID, 0)
	s.event(Event{Kind: EventSessionEnded, User: x.User, By: by, Session: x.ID,
		Address: address, Detail: why})
	s.queueLogout(x)
	delete(s.boundTo, x.ID)
	s.endBound(x, by, address)
}

// endAll revokes the user's legacy tokens, and all their sessions except keep, oldest first. It
// returns the number of revoked sessions.
func (s *State) endAll(u *user, keep SessionID, why, by, address string) int {
	u.cut = s.requests
	ended := 0
	for _, x := range u.sessions() {
		if x.ID == keep {
			continue
		}
		if x.Ended == 0 { // it may have ended with its login session
			s.end(x, why, by, address)
		}
		ended++
	}
	return ended
}

// dropExpired deletes an expired session that has been removed from the deadlines. It logs the user
// out of the session's app, because that would be impossible later.
func (s *State) dropExpired(x *session) {
	s.users[x.User].removeSession(x)
	delete(s.sessions, x.ID)
	delete(s.boundTo, x.ID)
	s.queueLogout(x)
}

func (q *EndSession) apply(s *State) Result {
	x := s.sessions[q.Session]
	if x == nil || x.User != q.By && !q.Any {
		return refuse(Unknown)
	}
	result := x.result(SessionEnded)
	if x.Ended == 0 {
		why := endedByLogOut
		if x.User != q.By {
			why = endedByOther
		}
		s.end(x, why, q.By, q.Address)
		result.Code, result.Ended = Done, 1
	}
	return result
}

func (q *EndSessions) apply(s *State) Result {
	u := s.users[q.User]
	if u == nil {
		return refuse(UserUnknown)
	}
	return Result{User: u.ID, Ended: s.endAll(u, q.Keep, endedByAll, q.By, q.Address)}
}

func (q *RevokeToken) apply(s *State) Result {
	switch {
	case q.Expires > s.now+TokenAheadMax.Milliseconds():
		return refuse(Invalid)
	case s.revoked[q.ID]:
		return refuse(Same)
	case len(s.revocations) >= s.limits.revocations:
		return refuse(Full)
	}
	s.revoked[q.ID] = true
	s.revoke(RevokedToken, q.ID, q.Expires)
	s.event(Event{Kind: EventTokenRevoked, User: q.User, By: q.By,
		Address: q.Address, Detail: q.ID.String()})
	return Result{User: q.User}
}

// revoke appends a revocation, which is retained until every affected token has expired.
// tokenExpires is the latest expiry of such a token, or 0 if it is unknown. Revocations are deleted
// in order, so each is retained at least as long as the previous one.
func (s *State) revoke(kind RevocationKind, id [16]byte, tokenExpires int64) {
	expires := max(s.now+AccessLife.Milliseconds(), tokenExpires) + Skew.Milliseconds()
	if n := len(s.revocations); n > 0 {
		expires = max(expires, s.revocations[n-1].Expires)
	}
	s.seq++
	s.revocations = append(s.revocations, Revocation{s.seq, kind, id, expires})
}

// forgetRevocations deletes the expired revocations, and the sessions that they revoked.
func (s *State) forgetRevocations() {
	for len(s.revocations) > 0 && s.revocations[0].Expires < s.now {
		if r := s.revocations[0]; r.Kind == RevokedSession {
			delete(s.sessions, r.ID)
		} else {
			delete(s.revoked, r.ID)
		}
		s.revocations = s.revocations[1:]
	}
}
