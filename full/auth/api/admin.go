package api

import (
	"net/http"
	"slices"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// userInPath returns the ID of the user whose ID or login is in the request's path.
func (h Handlers) userInPath(r *http.Request) (string, error) {
	return h.userID(r.PathValue("user"))
}

// userID returns the ID of the user that a name means, and fails with 404 if there is none.
func (h Handlers) userID(name string) (string, error) {
	id := h.Node.UserID(name)
	if id == "" {
		return "", serve.Problem(http.StatusNotFound, realm.UserUnknown.String(),
			"the user does not exist; send a user ID, or @ followed by a login")
	}
	return id, h.checkUnambiguous(name)
}

// checkUnambiguous rejects a name such as "@bob" if both "bob" and "@bob" are logins. The second one
// is private, so check the caller's scope first.
func (h Handlers) checkUnambiguous(name string) error {
	if !strings.HasPrefix(name, "@") {
		return nil
	}
	id, other := h.Node.UserID(name), h.Node.UserID("@"+name)
	if id == "" || other == "" {
		return nil
	}
	return serve.Problem(http.StatusBadRequest, "request-invalid",
		"two users match; send the ID %q for the login %q, or %q for %q", id, name[1:], other, name)
}

// User handles GET /users/{user}.
func (h Handlers) User(w http.ResponseWriter, r *http.Request) error {
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	return h.writeUser(w, id)
}

// Disable returns the handler of PUT /users/{user}/disabled if disabled is true, and the handler of
// DELETE /users/{user}/disabled otherwise.
func (h Handlers) Disable(disabled bool) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		id, err := h.userInPath(r)
		if err != nil {
			return err
		}
		set := &realm.SetDisabled{
			User:     id,
			Disabled: disabled,
			By:       callerOf(r).user,
			Address:  requesterOf(r).IP(),
		}
		return noContent(w, h.Node.ChangeRights(r.Context(), id, set))
	}
}

// SetGroups handles PUT /users/{user}/groups.
func (h Handlers) SetGroups(w http.ResponseWriter, r *http.Request) error {
	var body Groups
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if body.Groups == nil { // a forgotten field must not remove all groups
		return badRequest("groups-invalid", "groups is missing; send an array, or [] to remove all groups")
	}
	if err := node.CheckGroups(body.Groups); err != nil {
		return err
	}
	slices.Sort(body.Groups)
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	set := &realm.SetGroups{
		User:    id,
		Groups:  slices.Compact(body.Groups),
		By:      callerOf(r).user,
		Address: requesterOf(r).IP(),
	}
	return noContent(w, h.Node.ChangeRights(r.Context(), id, set))
}

// SetEmail handles PUT /users/{user}/email.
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
	id, err := h.userInPath(r)
	if err != nil {
		return err
	}
	return noContent(w, h.Node.SetEmail(r.Context(), id, *body.Email, callerOf(r).user, requesterOf(r)))
}

// RotateKey handles POST /keys/rotate.
func (h Handlers) RotateKey(w http.ResponseWriter, r *http.Request) error {
	id, err := h.Node.RotateKey(r.Context(), callerOf(r).user)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{"kid": id})
}
