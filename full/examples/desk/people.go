package main

import (
	"encoding/json"
	"net/http"
	"slices"

	"dongne/full/internal/people/naming"
	"dongne/full/internal/serve"
)

// resolveLogins replaces each @login in the form's fields of the type person with the user's ID.
func (d *desk) resolveLogins(r *http.Request, k kind, values map[string]string) error {
	for _, f := range k.Fields {
		if f.Type != "person" || !naming.IsLogin(values[f.Name]) {
			continue
		}
		id, err := d.names.ID(r, values[f.Name])
		if err != nil {
			return err
		}
		values[f.Name] = id
	}
	return nil
}

// checkPerson rejects a reported ID that is only a login. It might come from a link to a user whom
// auth has lost, so resolving it could accuse a namesake. The profile is the copy for that ID, if any.
func (d *desk) checkPerson(r *http.Request, id string, profile json.RawMessage) error {
	if ownerOf(profile) == id {
		return nil
	}
	_, err := d.names.StrictID(r, id)
	return err
}

// userAbout returns the ID of the user that a search for cases names. If the text names no user, such
// as a listing's ID, userAbout returns it unchanged. It returns the text with an error too.
func (d *desk) userAbout(r *http.Request, cases []*Case, text string) (string, error) {
	id, err := d.names.ID(r, text)
	if id == text || naming.IsLogin(text) {
		return id, err
	}
	hasActed := slices.ContainsFunc(cases, func(c *Case) bool {
		return c.By == text || slices.Contains(c.owners(), text)
	})
	if hasActed {
		return text, nil
	}
	return id, nil
}

// checkUserID fails if auth is unavailable, or would treat an ID as a login. That happens when auth
// has lost the user, and another user has since chosen the name.
func (d *desk) checkUserID(r *http.Request, id string) error {
	user, err := d.callService(r, http.MethodGet, "/auth/users/"+escapeURL(id), "", "")
	if problemStatus(err) == http.StatusServiceUnavailable {
		return err
	}
	if err == nil && lookupJSON(user, "sub") != id {
		return serve.Problem(http.StatusNotFound, "user-unknown",
			"no user has the ID %q, and the user with that username might be another person", id)
	}
	return nil // auth decides about the action itself
}
