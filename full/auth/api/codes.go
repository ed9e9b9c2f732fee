package api

import (
	"net/http"

	"dongne/full/auth/node"
	"dongne/full/internal/serve"
)

// LoginMethods handles GET /login/ways.
func (h Handlers) LoginMethods(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Cache-Control", "no-cache")
	return serve.JSON(w, http.StatusOK, h.Node.LoginMethods())
}

// SendLoginCode handles POST /login/code. It sends a code for logging in or, if the caller is logged in,
// for adding an address to their account.
func (h Handlers) SendLoginCode(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		To         string `json:"to"`
		Invitation string `json:"invitation"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	challenge, err := h.Node.SendCode(r.Context(), body.To, callerOf(r).user, body.Invitation, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, challenge)
}

// LogInByCode handles POST /login/by-code.
func (h Handlers) LogInByCode(w http.ResponseWriter, r *http.Request) error {
	var body node.CodeLogin
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.LogInByCode(r.Context(), body, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, pair)
}

// SendResetCode handles POST /password/forgotten.
func (h Handlers) SendResetCode(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Login string `json:"login"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.Node.SendResetCode(r.Context(), body.Login, requesterOf(r)); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, map[string]string{"status": "accepted"})
}
