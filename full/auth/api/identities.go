package api

import (
	"cmp"
	"net/http"
	"slices"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// Identity is a verified address or a linked provider account, in the response of GET /identities.
type Identity struct {
	ID    string `json:"id"`
	Kind  string `json:"kind"`
	Value string `json:"value"`
	Since string `json:"since"`
}

// accountOf returns the ID of the user in the request's path. If the path names no user, it returns
// the caller's ID.
func (h Handlers) accountOf(r *http.Request) (string, error) {
	if r.PathValue("user") != "" {
		return h.userInPath(r)
	}
	return callerOf(r).user, h.Node.CatchUp(r.Context())
}

// Identities handles GET /identities and GET /users/{user}/identities. It lists the oldest first.
func (h Handlers) Identities(w http.ResponseWriter, r *http.Request) error {
	user, err := h.accountOf(r)
	if err != nil {
		return err
	}
	items := viewsOf(h.Node.User(user).Methods.Verified(), func(m realm.Method) Identity {
		return Identity{ID: m.Key(), Kind: m.Kind(), Value: m.Value(), Since: formatTime(m.At)}
	})
	slices.SortStableFunc(items, func(a, b Identity) int { return cmp.Compare(a.Since, b.Since) })
	return serve.List(w, items, "")
}

// AddIdentity handles POST /identities.
func (h Handlers) AddIdentity(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Challenge string `json:"challenge"`
		Code      string `json:"code"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	proof := node.CodeLogin{Challenge: body.Challenge, Code: body.Code}
	return noContent(w, h.Node.AddIdentity(r.Context(), callerOf(r).user, proof, requesterOf(r)))
}

// RemoveIdentity handles DELETE /identities/{identity} and DELETE /users/{user}/identities/{identity}.
func (h Handlers) RemoveIdentity(w http.ResponseWriter, r *http.Request) error {
	user, err := h.accountOf(r)
	if err != nil {
		return err
	}
	err = h.Node.RemoveIdentity(r.Context(), user, r.PathValue("identity"), callerOf(r).user, requesterOf(r))
	return noContent(w, err)
}

// SetPrimary handles PUT /identities/{identity}/primary.
func (h Handlers) SetPrimary(w http.ResponseWriter, r *http.Request) error {
	err := h.Node.SetPrimary(r.Context(), callerOf(r).user, r.PathValue("identity"), requesterOf(r))
	return noContent(w, err)
}
