package api

import (
	"net/http"
	"slices"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
	"dongne/internal/session"
)

// adminScope is what an administrator's token has.
const adminScope = "admin"

// Handlers are what people, and administrators, ask of a node.
type Handlers struct {
	Node    *node.Node
	Browser *session.Manager
}

// SignUp is POST /signup.
func (h Handlers) SignUp(w http.ResponseWriter, r *http.Request) error {
	var body node.SignUp
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.Node.SignUp(r.Context(), body, From(r)); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, map[string]string{"status": "accepted"})
}

// LogIn is POST /login.
func (h Handlers) LogIn(w http.ResponseWriter, r *http.Request) error {
	var body node.LogIn
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.LogIn(r.Context(), body, From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, pair)
}

// LogOut is POST /logout: of who calls, or as a form what Leave is.
func (h Handlers) LogOut(w http.ResponseWriter, r *http.Request) error {
	if isForm(r) {
		return h.logOutByForm(w, r)
	}
	c := callerOf(r)
	err := h.end(r, c.session, c.user)
	if err == nil {
		h.Browser.Clear(w, r)
	}
	return noContent(w, err)
}

// ChangePassword is POST /password.
func (h Handlers) ChangePassword(w http.ResponseWriter, r *http.Request) error {
	var body Password
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	c := callerOf(r)
	return noContent(w, h.Node.SetPassword(r.Context(), c.user, body.Password, body.NewPassword, c.session, From(r)))
}

// Sessions is GET /sessions.
func (h Handlers) Sessions(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	var items []Session
	err := h.Node.ReadFresh(r.Context(), func(s *realm.State) {
		for _, x := range s.Sessions(c.user, h.Node.Now().UnixMilli()) {
			items = append(items, sessionOf(x, c.session))
		}
	})
	if err != nil {
		return err
	}
	return serve.List(w, items, "")
}

// EndSession is DELETE /sessions/{session}.
func (h Handlers) EndSession(w http.ResponseWriter, r *http.Request) error {
	id, ok := realm.ParseSession(r.PathValue("session"))
	if !ok {
		return serve.Problem(http.StatusNotFound, "unknown", "the session does not exist")
	}
	return noContent(w, h.end(r, id, callerOf(r).user))
}

// end ends a session of a user's. That it has ended before is what he wanted.
func (h Handlers) end(r *http.Request, id realm.SessionID, user string) error {
	_, err := h.Node.Do(r.Context(), &realm.EndSession{Session: id, By: user, Address: From(r).IP()})
	return node.IgnoreRefusal(err, realm.SessionEnded)
}

// EndSessions is DELETE /sessions.
func (h Handlers) EndSessions(w http.ResponseWriter, r *http.Request) error {
	user := callerOf(r).user
	return h.submit(w, r, &realm.EndSessions{User: user, By: user, Address: From(r).IP()})
}

// UserInfo is GET and POST /userinfo: all of who calls, or for a client what its scope lets it know (OpenID Connect Core, section 5.3).
func (h Handlers) UserInfo(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	claims := c.claims
	if err := h.Node.Fresh(r.Context()); err != nil {
		return err
	}
	var u realm.User
	var x realm.Session
	var trustedEmail string
	h.Node.Read(func(s *realm.State) {
		u, _ = s.User(claims.Subject)
		x, _ = s.Session(c.session)
		trustedEmail = s.TrustedEmail(claims.Subject)
	})
	if !x.App() {
		return h.tell(w, u.ID)
	}
	info := h.Node.Known(&u, claims.Scope)
	// The gateway reads trusted_email, and only the tokens of first-party apps pass the gateway.
	if c.kind != thirdPartyToken && claims.Has(node.ScopeEmail) && trustedEmail != "" {
		info["trusted_email"] = trustedEmail
	}
	return serve.JSON(w, http.StatusOK, info)
}

func (h Handlers) tell(w http.ResponseWriter, user string) error {
	var person Person
	h.Node.Read(func(s *realm.State) {
		u, _ := s.User(user)
		person = personOf(u, s.Contact(user), s.TrustedEmail(user))
	})
	return serve.JSON(w, http.StatusOK, person)
}

// AddSecondFactor is POST /second-factor.
func (h Handlers) AddSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	enrolment, err := h.Node.Enrol(r.Context(), callerOf(r).user, body.Password, From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, enrolment)
}

// ConfirmSecondFactor is POST /second-factor/confirm.
func (h Handlers) ConfirmSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Code
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	codes, err := h.Node.Confirm(r.Context(), callerOf(r).user, body.Code, From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, map[string][]string{"recovery_codes": codes})
}

// RemoveSecondFactor is DELETE /second-factor.
func (h Handlers) RemoveSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.Unenrol(r.Context(), callerOf(r).user, body.Password, From(r)))
}

// whom returns the id of the user whom a path names by his id or login.
func (h Handlers) whom(r *http.Request) (id string, err error) {
	if err := h.Node.Fresh(r.Context()); err != nil {
		return "", err
	}
	id = h.Node.UserID(r.PathValue("user"))
	if id == "" {
		return "", &node.Refused{Code: realm.UserUnknown}
	}
	return id, nil
}

// User is GET /users/{user}.
func (h Handlers) User(w http.ResponseWriter, r *http.Request) error {
	id, err := h.whom(r)
	if err != nil {
		return err
	}
	return h.tell(w, id)
}

// Disable is PUT, or with false DELETE, /users/{user}/disabled.
func (h Handlers) Disable(disabled bool) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		id, err := h.whom(r)
		if err != nil {
			return err
		}
		return h.submit(w, r, &realm.SetDisabled{User: id, Disabled: disabled, By: callerOf(r).user,
			Address: From(r).IP()})
	}
}

// SetGroups is PUT /users/{user}/groups.
func (h Handlers) SetGroups(w http.ResponseWriter, r *http.Request) error {
	var body Groups
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Groups == nil { // which would take them all away
		return badRequest("groups-invalid", "groups is missing; send an array, or [] to remove all groups")
	}
	if err := node.CheckGroups(body.Groups); err != nil {
		return err
	}
	slices.Sort(body.Groups)
	id, err := h.whom(r)
	if err != nil {
		return err
	}
	groups := slices.Compact(body.Groups)
	return h.submit(w, r, &realm.SetGroups{User: id, Groups: groups, By: callerOf(r).user, Address: From(r).IP()})
}

// SetEmail is PUT /users/{user}/email.
func (h Handlers) SetEmail(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Email *string `json:"email"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Email == nil {
		return badRequest("email-invalid",
			`email is missing; send an address, or "" to remove it`)
	}
	id, err := h.whom(r)
	if err != nil {
		return err
	}
	return noContent(w, h.Node.SetEmail(r.Context(), id, *body.Email, callerOf(r).user, From(r)))
}

// RotateKey is POST /keys/rotate.
func (h Handlers) RotateKey(w http.ResponseWriter, r *http.Request) error {
	id, err := h.Node.RotateKey(r.Context(), callerOf(r).user)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{"kid": id})
}

func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
