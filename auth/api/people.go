package api

import (
	"errors"
	"net/http"
	"slices"
	"strings"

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
	Cookies *session.Cookies // of browsers that reach it without a gateway
}

// SignUp is POST /signup.
func (h Handlers) SignUp(w http.ResponseWriter, r *http.Request) error {
	var body SignUp
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.Node.SignUp(r.Context(), node.SignUp(body), From(r)); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, map[string]string{"status": "accepted"})
}

// LogIn is POST /login.
func (h Handlers) LogIn(w http.ResponseWriter, r *http.Request) error {
	var body LogIn
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.LogIn(r.Context(), node.LogIn(body), From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, pair)
}

// LogOut is POST /logout: of who calls, or as a form what Leave is.
func (h Handlers) LogOut(w http.ResponseWriter, r *http.Request) error {
	if isForm(r) {
		return h.leaveForm(w, r)
	}
	c := callerOf(r)
	err := h.end(r, c.session, c.user)
	if err == nil {
		h.Cookies.Clear(w, h.secure(r))
	}
	return noContent(w, err)
}

func address(r *http.Request) string {
	if a := serve.Address(r); a.IsValid() {
		return a.String()
	}
	return ""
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
	sessions, err := h.Node.Sessions(r.Context(), c.user)
	if err != nil {
		return err
	}
	return serve.List(w, SessionsOf(sessions, c.session.String()), "")
}

// EndSession is DELETE /sessions/{session}.
func (h Handlers) EndSession(w http.ResponseWriter, r *http.Request) error {
	id, ok := realm.ParseSession(r.PathValue("session"))
	if !ok {
		return serve.Problem(http.StatusNotFound, "unknown", "there is no such session")
	}
	return noContent(w, h.end(r, id, callerOf(r).user))
}

// end ends a session of a user's. That it has ended before is what he wanted.
func (h Handlers) end(r *http.Request, id realm.SessionID, user string) error {
	_, err := h.Node.Do(r.Context(), &realm.EndSession{Session: id, By: user, Address: address(r)})
	var refused *node.Refused
	if errors.As(err, &refused) && refused.Code == realm.SessionEnded {
		return nil
	}
	return err
}

// EndSessions is DELETE /sessions.
func (h Handlers) EndSessions(w http.ResponseWriter, r *http.Request) error {
	user := callerOf(r).user
	_, err := h.Node.Do(r.Context(), &realm.EndSessions{User: user, By: user, Address: address(r)})
	return noContent(w, err)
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

// Enrol is POST /second-factor.
func (h Handlers) Enrol(w http.ResponseWriter, r *http.Request) error {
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

// Confirm is POST /second-factor/confirm.
func (h Handlers) Confirm(w http.ResponseWriter, r *http.Request) error {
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

// Unenrol is DELETE /second-factor.
func (h Handlers) Unenrol(w http.ResponseWriter, r *http.Request) error {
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
	if id = h.Node.UserID(r.PathValue("user")); id == "" {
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
		if err == nil {
			set := &realm.SetDisabled{User: id, Disabled: disabled, By: callerOf(r).user, Address: address(r)}
			_, err = h.Node.Do(r.Context(), set)
		}
		return noContent(w, err)
	}
}

// SetGroups is PUT /users/{user}/groups.
func (h Handlers) SetGroups(w http.ResponseWriter, r *http.Request) error {
	var body Groups
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Groups == nil { // which would take them all away
		return serve.Problem(http.StatusBadRequest, "groups-invalid", "groups: it is missing; want an array, [] for none")
	}
	if err := node.CheckGroups(body.Groups); err != nil {
		return err
	}
	slices.Sort(body.Groups)
	id, err := h.whom(r)
	if err == nil {
		set := &realm.SetGroups{User: id, Groups: slices.Compact(body.Groups), By: callerOf(r).user, Address: address(r)}
		_, err = h.Node.Do(r.Context(), set)
	}
	return noContent(w, err)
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
		return serve.Problem(http.StatusBadRequest, "email-invalid",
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

// Migration is GET /migrate.
func (h Handlers) Migration(w http.ResponseWriter, r *http.Request) error {
	if err := h.Node.Fresh(r.Context()); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, migrationOf(h.Node))
}

// SetStage is PUT /migrate/routes/{route}.
func (h Handlers) SetStage(w http.ResponseWriter, r *http.Request) error {
	var body Stage
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	stage, ok := realm.ParseStage(body.Stage)
	if !ok {
		return serve.Problem(http.StatusBadRequest, "stage-unknown", "stage: %q, want legacy, shadow, dual or new", body.Stage)
	}
	route := strings.ToLower(r.PathValue("route"))
	err := checkRoute(route)
	if err == nil {
		_, err = h.Node.Do(r.Context(), &realm.SetStage{Route: route, Stage: stage, By: callerOf(r).user})
	}
	return noContent(w, err)
}

// checkRoute refuses what node.RouteOf never returns: its stage would do nothing.
func checkRoute(route string) error {
	if len(route) > realm.RouteBytesMax || strings.Trim(route, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return serve.Problem(http.StatusBadRequest, "invalid", "route: %q, want the first segment of its paths, such as chat, or root", route)
	}
	return nil
}

func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// migrationOf tells of the move from the older system.
func migrationOf(n *node.Node) any {
	stages := map[string]string{}
	var legacy int
	n.Read(func(s *realm.State) {
		for _, x := range s.Stages() {
			stages[x.Route] = x.Stage.String()
		}
		legacy = s.Counts().Legacy
	})
	return struct {
		Stages map[string]string `json:"stages"`
		Tokens int               `json:"tokens"`
		Shadow node.ShadowCounts `json:"shadow"`
	}{stages, legacy, n.Shadow()}
}
