package api

import (
	"net/http"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// Identity is a verified address or a linked provider account, in the response of GET /identities.
type Identity struct {
	ID    string `json:"id"`
	Kind  string `json:"kind"`
	Value string `json:"value"`
	Since string `json:"since"`
}

// Person is a User with their contact details, as in OpenID Connect Core, section 5.1.
type Person struct {
	User
	EmailVerified *bool  `json:"email_verified,omitempty"` // nil if there is no address
	TrustedEmail  string `json:"trusted_email,omitempty"`  // see realm.State.TrustedEmail
	Phone         string `json:"phone_number,omitempty"`
	PhoneVerified bool   `json:"phone_number_verified,omitempty"`
	NoPassword    bool   `json:"no_password,omitempty"`
}

func personOf(u realm.User, contact realm.Contact, trustedEmail string) Person {
	u.Email = contact.Email
	person := Person{
		User:          UserOf(u),
		TrustedEmail:  trustedEmail,
		Phone:         contact.Phone,
		PhoneVerified: contact.Phone != "",
		NoPassword:    u.Password == "",
	}
	if contact.Email != "" {
		person.EmailVerified = &contact.EmailProven
	}
	return person
}

// LoginMethods is GET /login/ways.
func (h Handlers) LoginMethods(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Cache-Control", "no-cache")
	return serve.JSON(w, http.StatusOK, h.Node.LoginMethods())
}

// SendLoginCode is POST /login/code. It sends a code for logging in or, if the caller is logged in,
// for adding an address to their account.
func (h Handlers) SendLoginCode(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		To         string `json:"to"`
		Invitation string `json:"invitation"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	challenge, err := h.Node.SendCode(r.Context(), body.To, callerOf(r).user, body.Invitation, From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, challenge)
}

// LogInByCode is POST /login/by-code.
func (h Handlers) LogInByCode(w http.ResponseWriter, r *http.Request) error {
	var body node.ByCode
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.LogInByCode(r.Context(), body, From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, pair)
}

// SendResetCode is POST /password/forgotten.
func (h Handlers) SendResetCode(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Login string `json:"login"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if err := h.Node.Forgotten(r.Context(), body.Login, From(r)); err != nil {
		return err
	}
	return serve.JSON(w, http.StatusAccepted, map[string]string{"status": "accepted"})
}

// Identities is GET /identities.
func (h Handlers) Identities(w http.ResponseWriter, r *http.Request) error {
	if err := h.Node.Fresh(r.Context()); err != nil {
		return err
	}
	var items []Identity
	h.Node.Read(func(s *realm.State) {
		for _, p := range s.Identities(callerOf(r).user) {
			items = append(items, Identity{p.Key(), p.Kind(), p.Value(), at(p.At)})
		}
	})
	return serve.List(w, items, "")
}

// AddIdentity is POST /identities.
func (h Handlers) AddIdentity(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Challenge string `json:"challenge"`
		Code      string `json:"code"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	proof := node.ByCode{Challenge: body.Challenge, Code: body.Code}
	return noContent(w, h.Node.AddIdentity(r.Context(), callerOf(r).user, proof, From(r)))
}

// RemoveIdentity is DELETE /identities/{identity}.
func (h Handlers) RemoveIdentity(w http.ResponseWriter, r *http.Request) error {
	err := h.Node.RemoveIdentity(r.Context(), callerOf(r).user, r.PathValue("identity"), From(r))
	return noContent(w, err)
}
