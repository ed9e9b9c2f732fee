package realm

import (
	"cmp"
	"slices"
	"time"
)

// GrantLife is how long an authorization code is valid. RFC 6749, section 4.1.2, recommends at most
// ten minutes.
const GrantLife = time.Minute

// Limits of authorization codes.
const (
	MaxGrants     = 100_000
	MaxNonceBytes = 512
	minGrantBytes = 16 + 16 + 32 + 6 // the smallest snapshot row: 2 IDs, a hash and 6 one-byte fields
)

// A Grant holds the details of an unused authorization code (RFC 6749, sections 1.3.1 and 4.1.2).
// The grant is stored under the ID of the session that it will open. That ID is derived from the
// code, so if the code is reused, auth can always find the session that the first use opened.
type Grant struct {
	User      string
	LogIn     SessionID // the login session in which the user authorized the client
	Client    string
	Redirect  string // the redirect URI, as the client sent it
	Scope     string
	Nonce     string
	Challenge Hash // the S256 PKCE challenge (RFC 7636), or zero
	Expires   int64
}

// GrantSession derives the session ID from an authorization code.
func GrantSession(code string) SessionID {
	hash := HashOf("session of " + code)
	return SessionID(hash[:len(SessionID{})])
}

// AddGrant stores an authorization code. If Consented is set, it also records the user's consent to
// the scope. A retry gets Same. Errors: Full, Invalid, or Unknown if the login session has ended.
// Result: User.
type AddGrant struct {
	Session   SessionID // see GrantSession
	Grant               // Expires is ignored
	Consented bool
	Address   string
}

// UseGrant redeems an authorization code and opens its session. The caller must have checked the
// redirect URI and the PKCE verifier. Using a code again revokes its session and fails with Reuse
// (RFC 6749, section 4.1.2). Other errors: Unknown, Full. Result: the same as for LogIn.
type UseGrant struct {
	SessionParams // Scope is ignored in favor of the grant's scope
}

func (g *Grant) fields(c *coder) {
	c.user(&g.User)
	c.fixed(g.LogIn[:])
	c.text(&g.Client, "client", MaxClientBytes)
	c.text(&g.Redirect, "address", MaxURLBytes)
	c.text(&g.Scope, "scope", MaxScopeBytes)
	c.text(&g.Nonce, "nonce", MaxNonceBytes)
	c.fixed(g.Challenge[:])
	codeNumber(c, &g.Expires)
}

func (req *AddGrant) fields(c *coder) {
	c.fixed(req.Session[:])
	req.Grant.fields(c)
	c.flag(&req.Consented)
	c.address(&req.Address)
}

func (req *UseGrant) fields(c *coder) { req.SessionParams.fields(c) }

func (req *AddGrant) apply(s *State) Result {
	login := s.sessions[req.LogIn]
	switch {
	case login == nil || login.User != req.User || !login.Alive(s.now):
		return resultOf(Unknown)
	case req.Session == SessionID{} || s.sessions[req.Session] != nil || ValidClient(req.Client) != nil:
		return resultOf(Invalid)
	case s.grants[req.Session] != nil:
		return Result{Code: Same, User: login.User}
	case len(s.grants) >= MaxGrants:
		return resultOf(Full)
	}
	grant := req.Grant
	grant.User, grant.Expires = login.User, s.now+GrantLife.Milliseconds()
	s.grants[req.Session] = &grant
	s.grantsDue = append(s.grantsDue, req.Session)
	if req.Consented {
		s.addConsent(login.User, req.Client, req.Scope)
		s.addEvent(Event{
			Kind:    EventConsent,
			User:    login.User,
			Session: login.ID,
			Address: req.Address,
			Detail:  req.Client,
		})
	}
	return Result{User: login.User}
}

func (req *UseGrant) apply(s *State) Result {
	if sess := s.sessions[req.Session]; sess != nil {
		return s.reuseGrant(sess, req)
	}
	grant := s.grants[req.Session]
	if grant == nil || grant.Client != req.Client {
		return resultOf(Unknown)
	}
	login := s.sessions[grant.LogIn]
	if login == nil || login.User != grant.User || !login.Alive(s.now) {
		return resultOf(Unknown)
	}
	if code := s.checkNewSession(&req.SessionParams); code != Done {
		return Result{Code: code, User: login.User}
	}
	delete(s.grants, req.Session)
	params := req.SessionParams
	params.Scope = grant.Scope
	result := s.openSession(s.users[login.User], &params, nil)
	s.addEvent(Event{
		Kind:    EventLogIn,
		User:    login.User,
		Session: req.Session,
		Address: req.Address,
		Detail:  req.Client,
	})
	return result
}

// reuseGrant handles UseGrant for a code that has already opened the session sess.
func (s *State) reuseGrant(sess *session, req *UseGrant) Result {
	if sess.Client != req.Client || !sess.IsApp() {
		return resultOf(Unknown)
	}
	if sess.Ended == 0 && sess.Generation == 1 && sess.Current == req.Token {
		return s.sessionResult(Same, sess) // a retry
	}
	result := sess.result(Reuse)
	if sess.Ended == 0 {
		s.revokeSession(sess, endedByReuse, "", req.Address)
		result.Ended = 1
	}
	return result
}

// expireGrants deletes the expired grants. They all have the same lifetime, so they expire in the
// order of their creation.
func (s *State) expireGrants() {
	for len(s.grantsDue) > 0 {
		if grant := s.grants[s.grantsDue[0]]; grant != nil && s.now < grant.Expires {
			return
		}
		delete(s.grants, s.grantsDue[0])
		s.grantsDue = s.grantsDue[1:]
	}
}

// Grant returns the grant for a session ID, or false if it does not exist or was used.
func (s *State) Grant(session SessionID) (Grant, bool) {
	if grant := s.grants[session]; grant != nil {
		return *grant, true
	}
	return Grant{}, false
}

func (s *State) grantRows(c *coder) {
	type row struct {
		session SessionID
		grant   *Grant
	}
	var rows []row
	for id, grant := range s.grants {
		rows = append(rows, row{id, grant})
	}
	slices.SortFunc(rows, func(a, b row) int {
		return cmp.Or(cmp.Compare(a.grant.Expires, b.grant.Expires),
			slices.Compare(a.session[:], b.session[:]))
	})
	codeList(c, &rows, "codes", MaxGrants, minGrantBytes, func(c *coder, r *row) {
		if c.reading {
			r.grant = new(Grant)
		}
		c.fixed(r.session[:])
		r.grant.fields(c)
		if c.decoded() {
			s.grants[r.session] = r.grant
			s.grantsDue = append(s.grantsDue, r.session)
		}
	})
	if len(s.grants) != len(rows) {
		c.Failf("duplicate authorization code")
	}
}
