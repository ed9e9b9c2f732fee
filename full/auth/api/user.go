package api

import (
	"net/http"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// SignUp handles POST /signup.
func (h Handlers) SignUp(w http.ResponseWriter, r *http.Request) error {
	var body node.SignUp
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.Node.SignUp(r.Context(), body, requesterOf(r)); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, map[string]string{"status": "accepted"})
}

// LogIn handles POST /login.
func (h Handlers) LogIn(w http.ResponseWriter, r *http.Request) error {
	var body node.LogIn
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.LogIn(r.Context(), body, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, pair)
}

// LogOut handles POST /logout. It revokes the caller's session. If the body is a form, the request is
// part of an app's logout flow instead; see logOutByForm.
func (h Handlers) LogOut(w http.ResponseWriter, r *http.Request) error {
	if isForm(r) {
		return h.logOutByForm(w, r)
	}
	c := callerOf(r)
	err := h.revokeSession(r, c.session, c.user)
	if err == nil {
		h.Browser.Clear(w, r)
	}
	return noContent(w, err)
}

// ChangePassword handles POST /password.
func (h Handlers) ChangePassword(w http.ResponseWriter, r *http.Request) error {
	var body Password
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	c := callerOf(r)
	err := h.Node.SetPassword(r.Context(), c.user, body.Password, body.NewPassword, c.session, requesterOf(r))
	return noContent(w, err)
}

// Sessions handles GET /sessions.
func (h Handlers) Sessions(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	var items []Session
	err := h.Node.ReadFresh(r.Context(), func(s *realm.State) {
		for _, sess := range s.Sessions(c.user, h.Node.Now().UnixMilli()) {
			items = append(items, sessionOf(sess, c.session))
		}
	})
	if err != nil {
		return err
	}
	return serve.List(w, items, "")
}

// EndSession handles DELETE /sessions/{session}.
func (h Handlers) EndSession(w http.ResponseWriter, r *http.Request) error {
	id, ok := realm.ParseSession(r.PathValue("session"))
	if !ok {
		return serve.Problem(http.StatusNotFound, "unknown", "the session does not exist")
	}
	return noContent(w, h.revokeSession(r, id, callerOf(r).user))
}

// revokeSession revokes one of a user's sessions. It succeeds if the session is already revoked.
func (h Handlers) revokeSession(r *http.Request, id realm.SessionID, user string) error {
	_, err := h.Node.Do(r.Context(), &realm.EndSession{Session: id, By: user, Address: requesterOf(r).IP()})
	return node.IgnoreRejection(err, realm.SessionEnded)
}

// EndSessions handles DELETE /sessions.
func (h Handlers) EndSessions(w http.ResponseWriter, r *http.Request) error {
	user := callerOf(r).user
	return h.submit(w, r, &realm.EndSessions{User: user, By: user, Address: requesterOf(r).IP()})
}

// UserInfo handles GET and POST /userinfo. An app gets only the claims that its scope allows (OpenID
// Connect Core, section 5.3).
func (h Handlers) UserInfo(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	claims := c.claims
	if err := h.Node.CatchUp(r.Context()); err != nil {
		return err
	}
	if sess, _ := h.Node.Session(c.session); !sess.IsApp() {
		return h.writeUser(w, c.user)
	}
	u := h.Node.User(c.user)
	trustedEmail := u.Methods.Contact().TrustedEmail
	info := h.Node.UserClaims(&u, claims.Scope)
	// Only the gateway needs the trusted_email claim. It does not accept the tokens of third-party
	// apps, so those apps do not get the claim.
	if c.kind != thirdPartyToken && claims.Has(node.ScopeEmail) && trustedEmail != "" {
		info["trusted_email"] = trustedEmail
	}
	return serve.JSON(w, http.StatusOK, info)
}

// writeUser responds with everything that auth knows about a user.
func (h Handlers) writeUser(w http.ResponseWriter, user string) error {
	return serve.JSON(w, http.StatusOK, userOf(h.Node.User(user)))
}

// AddSecondFactor handles POST /second-factor.
func (h Handlers) AddSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	enrollment, err := h.Node.EnrollTOTP(r.Context(), callerOf(r).user, body.Password, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, enrollment)
}

// ConfirmSecondFactor handles POST /second-factor/confirm.
func (h Handlers) ConfirmSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Code
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	codes, err := h.Node.ConfirmTOTP(r.Context(), callerOf(r).user, body.Code, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, map[string][]string{"recovery_codes": codes})
}

// RemoveSecondFactor handles DELETE /second-factor.
func (h Handlers) RemoveSecondFactor(w http.ResponseWriter, r *http.Request) error {
	var body Confirmation
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.RemoveTOTP(r.Context(), callerOf(r).user, body.Password, requesterOf(r)))
}
