package api

import (
	"cmp"
	"net/http"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// AddResetCode handles POST /users/{user}/reset-code.
func (h Handlers) AddResetCode(w http.ResponseWriter, r *http.Request) error {
	c := callerOf(r)
	var body AddReset
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	var u realm.User
	checkMayReset := func() error {
		u = h.Node.User(id)
		if !node.MayReset(c.scope, u, body.RemoveFactor) {
			return serve.Problem(http.StatusForbidden, "scope-missing",
				"the scope admin is required to remove a second factor, or to reset a user who "+
					"is disabled or has groups outside the token's scope")
		}
		return nil
	}
	if err := checkMayReset(); err != nil {
		return err
	}
	request := node.AddReset{User: id, RemoveFactor: body.RemoveFactor, By: c.user, Scope: c.scope,
		Code: body.Code}
	code, until, err := h.Node.AddReset(r.Context(), request, requesterOf(r))
	if err == nil {
		// Check again, because the user's groups may have changed since the first check. If they
		// change after this check, the code becomes invalid.
		err = checkMayReset()
	}
	if err != nil {
		return err
	}
	email := u.Methods.Contact().Email
	if strings.Contains(u.Login, "@") {
		email = cmp.Or(email, u.Login)
	}
	return serve.JSON(w, http.StatusCreated, struct {
		Code    string `json:"code"`
		Expires string `json:"expires_at"`
		Login   string `json:"preferred_username"`
		Email   string `json:"email,omitempty"`
	}{code, formatTime(until.UnixMilli()), u.Login, email})
}

// ResetPassword handles POST /password/reset.
func (h Handlers) ResetPassword(w http.ResponseWriter, r *http.Request) error {
	var body node.ResetPassword
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	return noContent(w, h.Node.ResetPassword(r.Context(), body, requesterOf(r)))
}
