package api

import (
	"errors"
	"net/http"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// registration is the body of PUT /clients/{client}.
type registration struct {
	node.Registration
	NewSecret bool `json:"new_secret"`
}

// clientView returns an app's registration, without its secret.
func (h Handlers) clientView(c realm.Client) node.Registration {
	logout := h.Node.LogoutEndpoint(c.ID)
	r := node.Registration{
		ID:                  c.ID,
		Name:                c.Name,
		AuthMethod:          "client_secret_basic",
		Redirects:           c.Redirects,
		PostLogoutRedirects: c.PostLogoutRedirects,
		Alg:                 c.Alg,
		FirstParty:          c.FirstParty,
		LogoutURI:           logout.URI,
		LogoutNeedsSID:      logout.SessionRequired,
	}
	if c.Public() {
		r.AuthMethod = "none"
	}
	return r
}

// Clients handles GET /clients.
func (h Handlers) Clients(w http.ResponseWriter, r *http.Request) error {
	apps, err := h.Node.Apps(r.Context())
	if err != nil {
		return err
	}
	return serve.List(w, viewsOf(apps, h.clientView), "")
}

// SetClient handles PUT /clients/{client}.
func (h Handlers) SetClient(w http.ResponseWriter, r *http.Request) error {
	var body registration
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	body.ID = r.PathValue("client")
	admin := callerOf(r).user
	secret, err := h.Node.Register(r.Context(), body.Registration, body.NewSecret, admin, requesterOf(r))
	if invalid, ok := errors.AsType[node.RegistrationError](err); ok {
		return badRequest("client-invalid", "%v", invalid)
	}
	if err != nil {
		return err
	}
	app, _, err := h.Node.App(r.Context(), body.ID)
	if err != nil {
		return err
	}
	view := h.clientView(app)
	view.Secret = secret
	return serve.JSON(w, http.StatusOK, view)
}

// RemoveClient handles DELETE /clients/{client}.
func (h Handlers) RemoveClient(w http.ResponseWriter, r *http.Request) error {
	remove := realm.RemoveClient{
		ID:      r.PathValue("client"),
		By:      callerOf(r).user,
		Address: requesterOf(r).IP(),
	}
	err := h.Node.RemoveClient(r.Context(), remove)
	if rejection, ok := errors.AsType[*node.RejectedError](err); ok && rejection.Code == realm.Unknown {
		err = serve.Problem(http.StatusNotFound, "client-unknown", "the client is not registered")
	}
	return noContent(w, err)
}

// Consents handles GET /consents. It lists the apps to which the user has given consent.
func (h Handlers) Consents(w http.ResponseWriter, r *http.Request) error {
	var consents []realm.Consent
	err := h.Node.ReadFresh(r.Context(), func(s *realm.State) { consents = s.Consents(callerOf(r).user) })
	if err != nil {
		return err
	}
	type consent struct {
		Client string `json:"client_id"`
		Name   string `json:"client_name"`
		Scope  string `json:"scope"`
	}
	var all []consent
	for _, c := range consents {
		all = append(all, consent{Client: c.Client, Name: h.Node.AppName(c.Client), Scope: c.Scope})
	}
	return serve.List(w, all, "")
}

// RevokeConsent handles DELETE /consents/{client}. It deletes the user's consent and revokes their
// sessions in the app.
func (h Handlers) RevokeConsent(w http.ResponseWriter, r *http.Request) error {
	user := callerOf(r).user
	leave := &realm.LeaveClient{User: user, Client: r.PathValue("client"), Address: requesterOf(r).IP()}
	_, err := h.Node.Do(r.Context(), leave)
	return noContent(w, node.IgnoreRejection(err, realm.Unknown))
}
