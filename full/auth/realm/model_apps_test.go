package realm

import (
	"cmp"
	"slices"
	"testing"

	"dongne/full/internal/testsize"
)

// This file extends the model with three features: limited API keys, app sessions, and e-mail
// addresses that an operator entered.

// unverifiedList returns the Methods of a user who has only the given unverified e-mail address.
func unverifiedList(email string, byOperator bool) Methods {
	if email == "" {
		return nil
	}
	return Methods{{Identity: Identity("mailto:" + email), typed: email, byOperator: byOperator}}
}

func (m *model) setEmail(req *SetEmail) Result {
	u := m.user(req.User)
	if u == nil {
		return Result{Code: UserUnknown}
	}
	if req.Email != u.Methods.EnteredEmail() {
		u.voidResets()
	}
	u.Methods, u.trustedEmail = unverifiedList(req.Email, true), req.Email
	m.addEvent("email-set", u.ID, req.By, SessionID{}, req.Address, "")
	return Result{User: u.ID}
}

func (m *model) addLimitedKey(req *AddLimitedKey) Result {
	u := m.user(req.User)
	if u == nil {
		return Result{Code: UserUnknown}
	}
	reject := func(c Code) Result { return Result{Code: c, User: u.ID} }
	sess := m.session(req.Session)
	switch {
	case sess != nil && sess.revocation != nil:
		return Result{Code: Invalid}
	case sess != nil:
		return m.sessionResult(Same, sess)
	case u.Disabled:
		return reject(UserDisabled)
	case req.Expires <= m.now || req.Client != LimitedKeyClient:
		return reject(Invalid)
	case len(m.sessionsOf(u.ID)) >= testPerUser:
		return reject(Full)
	}
	sess, _ = m.openSession(u, &req.SessionParams, nil)
	sess.Expires, sess.MaxExpires = req.Expires, req.Expires
	m.addEvent("api-key-made", u.ID, req.By, req.Session, req.Address, req.Agent)
	return m.sessionResult(Done, sess)
}

func (m *model) putClient(req *PutClient) Result {
	m.clients = append(m.clients, req.ID)
	m.addEvent("client-set", "", req.By, SessionID{}, req.Address, req.ID)
	return Result{}
}

func (m *model) revokeClient(req *RevokeClient) (result Result) {
	if !slices.Contains(m.clients, req.ID) {
		return Result{Code: Unknown}
	}
	m.clients = slices.DeleteFunc(m.clients, func(id string) bool { return id == req.ID })
	m.grants = slices.DeleteFunc(m.grants, func(g AddGrant) bool { return g.Client == req.ID })
	m.addEvent("client-removed", "", req.By, SessionID{}, req.Address, req.ID)
	for _, sess := range slices.SortedFunc(slices.Values(m.sessions), compareModelSessions) {
		if sess.Client == req.ID && sess.revocation == nil && m.isRetained(sess) {
			m.revokeSession(sess, "client-removed", req.By, req.Address)
			result.Ended++
		}
	}
	return result
}

func compareModelSessions(a, b *modelSession) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), slices.Compare(a.ID[:], b.ID[:]))
}

// activeSession returns a session that has neither ended nor expired, or nil.
func (m *model) activeSession(id SessionID) *modelSession {
	sess := m.session(id)
	if sess == nil || sess.revocation != nil || m.now >= sess.Expires {
		return nil
	}
	return sess
}

func (m *model) addGrant(req *AddGrant) Result {
	if m.activeSession(req.LogIn) == nil {
		return Result{Code: Unknown}
	}
	if m.session(req.Session) != nil {
		return Result{Code: Invalid}
	}
	grant := *req
	grant.Expires = m.now + minute
	m.grants = append(m.grants, grant)
	return Result{User: req.User}
}

func (m *model) useBoundGrant(req *UseBoundGrant) Result {
	if sess := m.session(req.Session); sess != nil {
		return m.reuseGrant(sess, req)
	}
	i := slices.IndexFunc(m.grants, func(g AddGrant) bool {
		return g.Session == req.Session && g.Client == req.Client && m.now < g.Expires
	})
	if i < 0 || m.activeSession(m.grants[i].LogIn) == nil {
		return Result{Code: Unknown}
	}
	login, params := m.activeSession(m.grants[i].LogIn), req.SessionParams
	params.Scope = m.grants[i].Scope
	m.grants = slices.Delete(m.grants, i, i+1)
	sess, ended := m.openSession(m.user(login.User), &params, nil)
	sess.login = login
	m.addEvent("log-in", sess.User, "", sess.ID, req.Address, req.Client)
	result := m.sessionResult(Done, sess)
	result.Ended = ended
	return result
}

func (m *model) reuseGrant(sess *modelSession, req *UseBoundGrant) Result {
	if sess.Client != req.Client {
		return Result{Code: Unknown}
	}
	if sess.revocation == nil && len(sess.tokens) == 1 && sess.tokens[0].hash == req.Token {
		return m.sessionResult(Same, sess)
	}
	result := Result{Code: Reuse, User: sess.User, Session: sess.ID}
	if sess.revocation == nil {
		m.revokeSession(sess, "reuse", "", req.Address)
		result.Ended = 1
	}
	return result
}

// appRequest returns a random request of one of the kinds that this file models.
func (h *history) appRequest() Request {
	client, address := pick(h.choose, "client", "shop", "wiki"), h.randomAddress()
	params := SessionParams{
		Session: h.uniqueBytes(), Key: h.uniqueBytes(), Token: h.uniqueHash(), Client: client, Address: address,
	}
	switch h.choose("app request", 12) {
	case 0:
		return &SetEmail{
			User: h.randomUser(), Email: pick(h.choose, "email", "", "e@x", "f@x"), By: "admin", Address: address,
		}
	case 1:
		params.Client = pick(h.choose, "kind of key", LimitedKeyClient, LimitedKeyClient, APIKeyClient)
		expires := h.model.now + pick(h.choose, "expires", 0, minute, day, 400*day)
		return &AddLimitedKey{AddAPIKey{User: h.randomUser(), Expires: expires, SessionParams: params}}
	case 2:
		return &PutClient{Client: Client{ID: client}, By: "admin", Address: address}
	case 3:
		return &RevokeClient{RemoveClient{ID: client, By: "admin", Address: address}}
	case 4, 5, 6:
		if login := h.randomSession(); login.Client == "" && login.User != "" {
			grant := Grant{User: login.User, LogIn: login.ID, Client: client, Scope: "openid"}
			return &AddGrant{Session: params.Session, Grant: grant}
		}
	case 7, 8, 9:
		if n := len(h.model.grants); n > 0 {
			params.Session, params.Client = h.model.grants[n-1].Session, h.model.grants[n-1].Client
		}
		return &UseBoundGrant{UseGrant{params}}
	}
	login := h.randomLogIn()
	login.Client = ""
	return login
}

// runWithApps runs a history that includes the requests of this file.
func runWithApps(seed uint64, apply applier) error {
	h := newHistory(seededChooser(seed), apply)
	h.withApps = true
	return h.run(400)
}

func TestModelWithApps(t *testing.T) {
	for seed := range uint64(testsize.Fewer(30)) {
		if err := runWithApps(seed, applyCorrectly); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
