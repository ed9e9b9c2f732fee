package realm

import (
	"fmt"
	"slices"
	"strconv"
)

// A model is a naive implementation of the behavior that the package documentation describes. It
// searches lists instead of indexing them. Most expired items stay in its lists, and are filtered
// out by time when they are read.
type model struct {
	now      int64
	requests int
	users    []*modelUser
	sessions []*modelSession // in the order in which they were opened
	keys     []Key
	revoked  []Revocation // never deleted
	legacy   []*modelLegacy
	stages   map[string]Stage
	events   []Event // never deleted
	clients  []string
	grants   []AddGrant // only those that are neither used nor revoked
}

type modelUser struct {
	User
	usedRecoveryCodes []Hash
	legacyCutoffs     []int    // numbers of the requests that revoked all legacy tokens
	usedSteps         []uint64 // TOTP steps used with the current secret

	resets       []modelReset // never deleted
	trustedEmail string
}

type modelSession struct {
	Session                  // the view method fills in the fields that depend on the tokens
	tokens     []modelToken  // by generation
	rotated    []int64       // when each token became current
	revocation *Revocation   // nil unless the session was revoked
	reason     string        // the reason for the revocation
	login      *modelSession // the login session to which it is bound, or nil
}

type modelToken struct {
	hash   Hash
	sealed []byte
}

type modelLegacy struct {
	LegacyToken
	importRequest int
	session       *modelSession
	exchangedAt   int64
}

const (
	second = int64(1000)
	minute = 60 * second
	day    = 24 * 60 * minute
)

func newModel() *model { return &model{stages: map[string]Stage{}} }

func (m *model) user(id string) *modelUser {
	for _, u := range m.users {
		if u.ID == id {
			return u
		}
	}
	return nil
}

func (m *model) byLogin(login string) *modelUser {
	for _, u := range m.users {
		if u.Login == login {
			return u
		}
	}
	return nil
}

// isRetained reports whether the state should still have the session.
func (m *model) isRetained(sess *modelSession) bool {
	if sess.revocation != nil {
		return m.now <= sess.revocation.Expires
	}
	return m.now < sess.Expires+day
}

func (m *model) session(id SessionID) *modelSession {
	for _, sess := range m.sessions {
		if sess.ID == id && m.isRetained(sess) {
			return sess
		}
	}
	return nil
}

// sessionsOf returns a user's sessions that are not revoked, oldest first.
func (m *model) sessionsOf(user string) (all []*modelSession) {
	for _, sess := range m.sessions {
		if sess.User == user && sess.revocation == nil && m.isRetained(sess) {
			all = append(all, sess)
		}
	}
	slices.SortStableFunc(all, func(a, b *modelSession) int {
		if a.Created != b.Created {
			return int(a.Created - b.Created)
		}
		return slices.Compare(a.ID[:], b.ID[:])
	})
	return all
}

func (sess *modelSession) inGrace(now int64) bool {
	last := len(sess.tokens) - 1
	return sess.revocation == nil && len(sess.tokens[last].sealed) > 0 && now < sess.rotated[last]+10*second
}

// view returns the Session that the state should return at the given time.
func (sess *modelSession) view(now int64) Session {
	view, last := sess.Session, len(sess.tokens)-1
	view.Generation = uint32(len(sess.tokens))
	view.Current = sess.tokens[last].hash
	view.Rotated = sess.rotated[last]
	if last > 0 {
		view.Previous = sess.tokens[last-1].hash
	}
	if sess.inGrace(now) {
		view.Sealed = sess.tokens[last].sealed
	}
	return view
}

// legacyDeadline returns the time at which a legacy token is deleted.
func (m *model) legacyDeadline(l *modelLegacy) int64 {
	if m.legacyRevoked(l) || l.session != nil {
		return l.Expires + 180*day
	}
	return l.Expires + day
}

func (m *model) legacyRevoked(l *modelLegacy) bool {
	u := m.user(l.User)
	return l.Revoked || u == nil || slices.ContainsFunc(u.legacyCutoffs, func(cut int) bool {
		return cut > l.importRequest
	})
}

func (m *model) findLegacy(hash Hash) *modelLegacy {
	for _, l := range m.legacy {
		if l.Hash == hash {
			return l
		}
	}
	return nil
}

func (m *model) addEvent(kind, user, by string, session SessionID, address, detail string) {
	m.events = append(m.events, Event{
		Seq: uint64(len(m.events) + 1), At: m.now, Kind: kind, User: user, By: by,
		Session: session, Address: address, Detail: detail,
	})
}

// apply applies a request, and returns the expected result.
func (m *model) apply(now int64, req Request) Result {
	m.now = now
	m.requests++
	m.legacy = slices.DeleteFunc(m.legacy, func(l *modelLegacy) bool { return m.legacyDeadline(l) <= now })
	result := m.dispatch(req)
	result.At, result.Seq = now, uint64(len(m.revoked))
	return result
}

func (m *model) dispatch(req Request) Result {
	switch req := req.(type) {
	case *SignUp:
		return m.signUp(req)
	case *LogIn:
		return m.logIn(req)
	case *Refresh:
		return m.refresh(req)
	case *EndSession:
		return m.endSession(req)
	case *RevokeToken:
		return m.revokeToken(req)
	case *AddKey:
		return m.addKey(req)
	case *ImportLegacy:
		return m.importLegacy(req)
	case *RevokeLegacy:
		return m.revokeLegacy(req)
	case *ExchangeLegacy:
		return m.exchangeLegacy(req)
	case *SetStage:
		before := m.stages[req.Route]
		if before == req.Stage {
			return Result{Code: Same}
		}
		m.stages[req.Route] = req.Stage
		m.addEvent("stage-set", "", req.By, SessionID{}, "",
			req.Route+": "+before.String()+" → "+req.Stage.String())
		return Result{}
	case *Seed:
		return m.seed(req)
	case *AddReset:
		return m.addReset(req)
	case *ResetPassword:
		return m.resetPassword(req)
	case *SetEmail:
		return m.setEmail(req)
	case *AddLimitedKey:
		return m.addLimitedKey(req)
	case *PutClient:
		return m.putClient(req)
	case *RevokeClient:
		return m.revokeClient(req)
	case *AddGrant:
		return m.addGrant(req)
	case *UseBoundGrant:
		return m.useBoundGrant(req)
	case *Note:
		m.addEvent(req.Kind, req.User, req.By, req.Session, req.Address, req.Detail)
		return Result{}
	}
	return m.changeUser(req)
}

func (m *model) addUser(u User) {
	u.Version, u.Created, u.Changed = 1, m.now, m.now
	m.users = append(m.users, &modelUser{User: u})
}

func (m *model) signUp(req *SignUp) Result {
	if u := m.user(req.User); u != nil {
		if u.Login == req.Login && u.Password == req.Password && u.Version == 1 {
			return Result{Code: Same, User: req.User}
		}
		return Result{Code: UserExists}
	}
	if m.byLogin(req.Login) != nil {
		return Result{Code: LoginTaken}
	}
	if req.Short {
		return Result{Code: PasswordShort}
	}
	m.addUser(User{
		ID: req.User, Login: req.Login, Name: req.Name, Methods: unverifiedList(req.Email, false),
		Password: req.Password,
	})
	m.addEvent("sign-up", req.User, req.By, SessionID{}, req.Address, "")
	return Result{User: req.User}
}

func (m *model) seed(req *Seed) (result Result) {
	for _, row := range req.Users {
		if m.user(row.User) != nil || m.byLogin(row.Login) != nil {
			result.Kept++
			continue
		}
		m.addUser(User{ID: row.User, Login: row.Login, Password: row.Password, Groups: row.Groups})
		result.Added++
	}
	if result.Added > 0 {
		m.addEvent("users-seeded", "", req.By, SessionID{}, "", fmt.Sprintf("%d users", result.Added))
	}
	return result
}

// sessionResult returns a result with the details of a session.
func (m *model) sessionResult(c Code, sess *modelSession) Result {
	return Result{
		Code:       c,
		User:       sess.User,
		Session:    sess.ID,
		Generation: uint32(len(sess.tokens)),
		Scope:      sess.Scope,
		Groups:     m.user(sess.User).Groups,
	}
}

func (m *model) logIn(req *LogIn) Result {
	u := m.user(req.User)
	if u == nil {
		return Result{Code: UserUnknown}
	}
	if sess := m.session(req.Session); sess != nil {
		if sess.User != u.ID || sess.revocation != nil || len(sess.tokens) > 1 || sess.tokens[0].hash != req.Token {
			return Result{Code: Invalid}
		}
		result := m.sessionResult(Same, sess)
		result.Sealed = sess.view(m.now).Sealed
		return result
	}
	if code := u.checkLogin(req.Checked, req.Step, req.Recovery); code != Done {
		m.addEvent("log-in-refused", u.ID, "", SessionID{}, req.Address, code.String())
		return Result{Code: code, User: u.ID}
	}
	if req.Rehash != "" {
		u.Password = req.Rehash
	}
	u.LoggedIn = m.now
	sess, ended := m.openSession(u, &req.SessionParams, nil)
	m.addEvent("log-in", u.ID, "", req.Session, req.Address, req.Client)
	result := m.sessionResult(Done, sess)
	result.Ended = ended
	return result
}

// checkLogin checks the user's status, version and second factor. On success, it uses up the second
// factor.
func (u *modelUser) checkLogin(checked uint32, step uint64, recovery Hash) Code {
	switch {
	case u.Disabled:
		return UserDisabled
	case u.Version != checked:
		return Stale
	case u.TOTP.Secret == nil:
	case recovery != Hash{}:
		if !slices.Contains(u.Recovery, recovery) || slices.Contains(u.usedRecoveryCodes, recovery) {
			return RecoveryUnknown
		}
		u.usedRecoveryCodes = append(u.usedRecoveryCodes, recovery)
	case step == 0:
		return FactorNeeded
	case slices.ContainsFunc(u.usedSteps, func(used uint64) bool { return used >= step }):
		return StepUsed
	default:
		u.usedSteps = append(u.usedSteps, step)
	}
	return Done
}

func (m *model) openSession(u *modelUser, params *SessionParams, sealed []byte) (sess *modelSession, ended int) {
	if sessions := m.sessionsOf(u.ID); len(sessions) >= testPerUser {
		sessions = slices.DeleteFunc(sessions, (*modelSession).LimitedKey)
		oldest := sessions[0]
		for _, other := range sessions {
			if other.Used < oldest.Used {
				oldest = other
			}
		}
		m.revokeSession(oldest, "limit", u.ID, params.Address)
		ended = 1
	}
	sess = &modelSession{
		Session: Session{
			ID:         params.Session,
			User:       u.ID,
			Client:     params.Client,
			Scope:      params.Scope,
			Agent:      params.Agent,
			Address:    params.Address,
			Key:        params.Key,
			Created:    m.now,
			Used:       m.now,
			Expires:    m.now + 30*day,
			MaxExpires: m.now + 180*day,
		},
		tokens:  []modelToken{{params.Token, sealed}},
		rotated: []int64{m.now},
	}
	m.sessions = append(m.sessions, sess)
	return sess, ended
}

func (m *model) revokeSession(sess *modelSession, reason, by, address string) {
	r := m.addRevocation(RevokedSession, sess.ID, 0)
	sess.Ended, sess.revocation, sess.reason = m.now, &r, reason
	m.addEvent("session-ended", sess.User, by, sess.ID, address, reason)
	for _, app := range m.sessionsOf(sess.User) {
		if app.login == sess && app.revocation == nil {
			m.revokeSession(app, "log-in-ended", by, address)
		}
	}
}

// addRevocation retains a revocation for at least 6 minutes (AccessLife + Skew), and until one
// minute (Skew) after the token expires.
func (m *model) addRevocation(kind RevocationKind, id [16]byte, expires int64) Revocation {
	until := max(m.now+6*minute, expires+minute)
	for _, r := range m.revoked {
		until = max(until, r.Expires)
	}
	r := Revocation{Seq: uint64(len(m.revoked) + 1), Kind: kind, ID: id, Expires: until}
	m.revoked = append(m.revoked, r)
	return r
}

func (m *model) refresh(req *Refresh) Result {
	sess := m.session(req.Session)
	if sess == nil {
		return Result{Code: Unknown}
	}
	reject := func(c Code) Result { return Result{Code: c, User: sess.User, Session: sess.ID} }
	switch {
	case m.user(sess.User).Disabled:
		return reject(UserDisabled)
	case sess.revocation != nil:
		return reject(SessionEnded)
	case sess.LimitedKey():
		return Result{Code: Invalid}
	case m.now >= sess.Expires:
		return reject(SessionExpired)
	}
	last := len(sess.tokens) - 1
	tokenIndex := slices.IndexFunc(sess.tokens, func(token modelToken) bool { return token.hash == req.Token })
	// The current token rotates, and the previous one might be a retry. If the switch does not
	// return, the request reuses an old token.
	switch {
	case tokenIndex == last && req.Generation == uint32(last+1):
		sess.tokens = append(sess.tokens, modelToken{req.Next, req.Sealed})
		sess.rotated = append(sess.rotated, m.now)
		sess.Used, sess.Expires = m.now, min(m.now+30*day, sess.MaxExpires)
		if req.Agent != "" {
			sess.Agent = req.Agent
		}
		if req.Address != "" {
			sess.Address = req.Address
		}
		return m.sessionResult(Done, sess)
	case tokenIndex == last-1 && last > 0 && req.Generation == uint32(last):
		if req.Next == sess.tokens[last].hash {
			result := m.sessionResult(Done, sess)
			result.Sealed = sess.view(m.now).Sealed
			return result
		}
		if sess.inGrace(m.now) {
			sess.Used = m.now
			result := m.sessionResult(Same, sess)
			result.Sealed = sess.tokens[last].sealed
			return result
		}
	case req.Generation >= uint32(last):
		return reject(Unknown)
	}
	m.addEvent("refresh-reuse", sess.User, "", sess.ID, req.Address,
		"generation "+strconv.Itoa(int(req.Generation)))
	m.revokeSession(sess, "reuse", "", req.Address)
	result := reject(Reuse)
	result.Ended = 1
	return result
}

func (m *model) endSession(req *EndSession) Result {
	sess := m.session(req.Session)
	if sess == nil || sess.User != req.By && !req.Any {
		return Result{Code: Unknown}
	}
	if sess.revocation != nil {
		return Result{Code: SessionEnded, User: sess.User, Session: sess.ID}
	}
	reason := "log-out"
	if sess.User != req.By {
		reason = "other"
	}
	m.revokeSession(sess, reason, req.By, req.Address)
	return Result{User: sess.User, Session: sess.ID, Ended: 1}
}

func (m *model) revokeToken(req *RevokeToken) Result {
	if req.Expires > m.now+60*minute {
		return Result{Code: Invalid}
	}
	if m.tokenRevoked(req.ID) {
		return Result{Code: Same}
	}
	m.addRevocation(RevokedToken, req.ID, req.Expires)
	m.addEvent("token-revoked", req.User, req.By, SessionID{}, req.Address, req.ID.String())
	return Result{User: req.User}
}

func (m *model) tokenRevoked(id TokenID) bool {
	return slices.ContainsFunc(m.revoked, func(r Revocation) bool {
		return r.Kind == RevokedToken && r.ID == id && m.now <= r.Expires
	})
}

// changeUser applies the requests that change one existing user.
func (m *model) changeUser(req Request) Result {
	u := m.user(userOf(req))
	if u == nil {
		return Result{Code: UserUnknown}
	}
	reject := func(c Code) Result { return Result{Code: c, User: u.ID} }
	stale := func(checked uint32) bool { return checked != 0 && checked != u.Version }
	result := Result{User: u.ID}
	switch req := req.(type) {
	case *EndSessions:
		result.Ended = m.revokeAllSessions(u, req.Keep, "everywhere", req.By, req.Address)
	case *SetPassword:
		if stale(req.Checked) {
			return reject(Stale)
		}
		if req.Short && u.TOTP.Secret == nil {
			return reject(PasswordShort)
		}
		u.Password, u.Short, u.Changed, u.Version = req.Password, req.Short, m.now, u.Version+1
		m.addEvent("password-changed", u.ID, req.By, req.Keep, req.Address, "")
		result.Ended = m.revokeAllSessions(u, req.Keep, "password", req.By, req.Address)
	case *Rehash:
		if req.Checked == 0 || stale(req.Checked) {
			return reject(Stale)
		}
		u.Password = req.Password
	case *SetDisabled:
		if u.Disabled == req.Disabled {
			return reject(Same)
		}
		u.Disabled = req.Disabled
		kind := map[bool]string{true: "user-disabled", false: "user-enabled"}[req.Disabled]
		m.addEvent(kind, u.ID, req.By, SessionID{}, req.Address, "")
		if req.Disabled {
			u.voidResets()
			result.Ended = m.revokeAllSessions(u, SessionID{}, "disabled", req.By, req.Address)
		}
	case *SetGroups:
		u.Groups, result.Groups = req.Groups, req.Groups
		u.voidResets()
		m.addEvent("groups-changed", u.ID, req.By, SessionID{}, req.Address, joinGroups(req.Groups))
	case *AddTOTP, *ConfirmTOTP, *RemoveTOTP:
		return m.changeTOTP(u, req)
	}
	return result
}

func joinGroups(groups []string) (text string) {
	for i, g := range groups {
		if i > 0 {
			text += " "
		}
		text += g
	}
	return text
}

func (m *model) changeTOTP(u *modelUser, req Request) Result {
	reject := func(c Code) Result { return Result{Code: c, User: u.ID} }
	switch req := req.(type) {
	case *AddTOTP:
		if req.Checked != 0 && req.Checked != u.Version {
			return reject(Stale)
		}
		u.TOTP.Pending = req.Secret
		m.addEvent("totp-added", u.ID, req.By, SessionID{}, req.Address, "")
	case *ConfirmTOTP:
		if u.TOTP.Pending == nil || string(u.TOTP.Pending) != string(req.Secret) {
			return reject(NotPending)
		}
		u.TOTP, u.Recovery = TOTP{Secret: u.TOTP.Pending}, req.Recovery
		u.Version, u.usedRecoveryCodes, u.usedSteps = u.Version+1, nil, []uint64{req.Step}
		m.addEvent("totp-confirmed", u.ID, req.By, SessionID{}, req.Address, "")
	case *RemoveTOTP:
		switch {
		case req.Checked != 0 && req.Checked != u.Version:
			return reject(Stale)
		case u.TOTP.Secret == nil && u.TOTP.Pending == nil:
			return reject(NotPending)
		case u.Short:
			return reject(PasswordShort)
		}
		u.TOTP, u.Recovery, u.usedRecoveryCodes, u.usedSteps = TOTP{}, nil, nil, nil
		u.Version++
		m.addEvent("totp-removed", u.ID, req.By, SessionID{}, req.Address, "")
	}
	return Result{User: u.ID}
}

// view returns the User that the state should return.
func (u *modelUser) view() User {
	view := u.User
	view.Recovery = nil
	for _, code := range u.Recovery {
		if !slices.Contains(u.usedRecoveryCodes, code) {
			view.Recovery = append(view.Recovery, code)
		}
	}
	if len(u.usedSteps) > 0 {
		view.TOTP.Step = slices.Max(u.usedSteps)
	}
	return view
}

func (m *model) revokeAllSessions(u *modelUser, keep SessionID, reason, by, address string) (ended int) {
	u.legacyCutoffs = append(u.legacyCutoffs, m.requests)
	for _, sess := range m.sessionsOf(u.ID) {
		if sess.ID == keep {
			continue
		}
		if sess.revocation == nil {
			m.revokeSession(sess, reason, by, address)
		}
		ended++
	}
	return ended
}

// publishedKeys returns the keys that are published at the given time. A key retires 6 minutes
// after its successor starts to sign.
func (m *model) publishedKeys(now int64) (all []Key) {
	for i, k := range m.keys {
		if i+1 < len(m.keys) {
			k.Retires = m.keys[i+1].Signs + 6*minute
		}
		if k.Retires == 0 || now < k.Retires {
			all = append(all, k)
		}
	}
	return all
}

func (m *model) addKey(req *AddKey) Result {
	all := m.publishedKeys(m.now)
	if slices.ContainsFunc(all, func(k Key) bool { return k.ID == req.ID }) {
		return Result{Code: Same}
	}
	if len(all) >= testKeys {
		return Result{Code: Full}
	}
	k := Key{ID: req.ID, Alg: req.Alg, Public: req.Public, Sealed: req.Sealed, Published: m.now, Signs: m.now}
	if len(all) > 0 {
		k.Signs = max(m.now+req.Cache, all[len(all)-1].Signs)
	}
	m.keys = append(m.keys, k)
	m.addEvent("key-added", "", req.By, SessionID{}, "", req.ID)
	return Result{}
}

func (m *model) importLegacy(req *ImportLegacy) (result Result) {
	for _, row := range req.Tokens {
		l := m.findLegacy(row.Hash)
		if l != nil {
			l.Revoked = l.Revoked || row.Revoked
			if m.legacyRevoked(l) || l.User == row.User {
				l.Expires = max(l.Expires, min(row.Expires, m.now+180*day))
			}
			result.Kept++
			continue
		}
		if row.Expires <= m.now {
			result.Kept++
			continue
		}
		if m.user(row.User) == nil && !row.Revoked {
			result.Refused++
			continue
		}
		row.Expires = min(row.Expires, m.now+180*day)
		m.legacy = append(m.legacy, &modelLegacy{LegacyToken: row, importRequest: m.requests})
		result.Added++
	}
	m.addEvent("legacy-imported", "", req.By, SessionID{}, "",
		fmt.Sprintf("%d added, %d kept, %d refused", result.Added, result.Kept, result.Refused))
	return result
}

func (m *model) revokeLegacy(req *RevokeLegacy) Result {
	l := m.findLegacy(req.Hash)
	if l == nil && req.Expires <= m.now {
		return Result{Code: LegacyUnknown}
	}
	if l == nil {
		l = &modelLegacy{LegacyToken: LegacyToken{Hash: req.Hash}, importRequest: m.requests}
		m.legacy = append(m.legacy, l)
		l.Revoked = false
	}
	wasRevoked := l.User != "" && m.legacyRevoked(l) || l.Revoked
	l.Revoked, l.Expires = true, max(l.Expires, min(req.Expires, m.now+180*day))
	if wasRevoked {
		return Result{Code: Same, User: l.User}
	}
	m.addEvent("legacy-revoked", l.User, req.By, SessionID{}, req.Address, "")
	return Result{User: l.User}
}

func (m *model) exchangeLegacy(req *ExchangeLegacy) Result {
	l := m.findLegacy(req.Hash)
	if l == nil {
		return Result{Code: LegacyUnknown}
	}
	u := m.user(l.User)
	reject := func(c Code) Result {
		session := SessionID{}
		if l.session != nil {
			session = l.session.ID
		}
		m.addEvent("legacy-refused", l.User, "", session, req.Address, c.String())
		return Result{Code: c, User: l.User}
	}
	switch {
	case m.legacyRevoked(l):
		return reject(LegacyRevoked)
	case u.Disabled:
		return reject(UserDisabled)
	case l.session != nil:
		sess := l.session
		if sess.revocation == nil && len(sess.tokens) == 1 && m.isRetained(sess) &&
			sess.tokens[0].hash == req.Token {
			result := m.sessionResult(Done, sess)
			result.Sealed = sess.view(m.now).Sealed
			return result
		}
		if len(sess.tokens) == 1 && sess.inGrace(m.now) {
			sess.Used = m.now
			result := m.sessionResult(Same, sess)
			result.Sealed = sess.tokens[0].sealed
			return result
		}
		return reject(LegacyExchanged)
	case m.now >= l.Expires:
		return reject(LegacyExpired)
	case m.session(req.Session) != nil:
		return reject(Invalid)
	}
	sess, ended := m.openSession(u, &req.SessionParams, req.Sealed)
	l.session, l.exchangedAt = sess, m.now
	m.addEvent("legacy-exchanged", u.ID, "", req.Session, req.Address, req.Client)
	result := m.sessionResult(Done, sess)
	result.Ended = ended
	return result
}
