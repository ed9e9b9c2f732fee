package api

import (
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/auth/node"
	"dongne/auth/realm"
	"dongne/internal/serve"
)

// The bodies of what is about invitations.
type (
	// Invite is the body of POST /invitations.
	Invite struct {
		Groups []string `json:"groups"`
		Days   *int     `json:"days"`
	}
	// Accept is the body of POST /invitations/accept.
	Accept struct {
		Code string `json:"code"`
		SignUp
	}
	// Invitation is an item of GET /invitations.
	Invitation struct {
		ID      string   `json:"id"`
		Groups  []string `json:"groups"`
		By      string   `json:"by"`
		Expires string   `json:"expires_at"`
	}
)

const (
	inviteDays    = 7
	inviteDaysMax = int(realm.InvitationLifeMax / (24 * time.Hour))
)

// invitationID names an invitation without its code.
func invitationID(i realm.Invitation) string { return hex.EncodeToString(i.Code[:8]) }

// Invite is POST /invitations. page is where auth's page is, for the link.
func (h Handlers) Invite(page string) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body := Invite{}
		if err := serve.Decode(r, &body); err != nil {
			return err
		}
		days := inviteDays
		if body.Days != nil {
			days = *body.Days
		}
		if days < 1 || days > inviteDaysMax {
			return serve.Problem(http.StatusBadRequest, "days-invalid", "days: %d, want 1 to %d", days, inviteDaysMax)
		}
		if err := node.CheckGroups(body.Groups); err != nil {
			return err
		}
		slices.Sort(body.Groups)
		life := time.Duration(days) * 24 * time.Hour
		code, until, err := h.Node.Invite(r.Context(), slices.Compact(body.Groups), life, callerOf(r).user, From(r))
		if err != nil {
			return err
		}
		return serve.JSON(w, http.StatusCreated, map[string]string{
			"code": code, "url": page + "/#" + url.Values{"invitation": {code}}.Encode(), "expires_at": at(until.UnixMilli())})
	}
}

// Invitations is GET /invitations.
func (h Handlers) Invitations(w http.ResponseWriter, r *http.Request) error {
	open, err := h.openInvitations(r)
	if err != nil {
		return err
	}
	items := make([]Invitation, len(open))
	for i, x := range open {
		items[i] = Invitation{invitationID(x), append([]string{}, x.Groups...), x.By, at(x.Expires)}
	}
	return serve.List(w, items, "")
}

func (h Handlers) openInvitations(r *http.Request) (open []realm.Invitation, err error) {
	if err := h.Node.Fresh(r.Context()); err != nil {
		return nil, err
	}
	h.Node.Read(func(s *realm.State) { open = s.Invitations() })
	return open, nil
}

// RemoveInvitation is DELETE /invitations/{invitation}.
func (h Handlers) RemoveInvitation(w http.ResponseWriter, r *http.Request) error {
	open, err := h.openInvitations(r)
	if err != nil {
		return err
	}
	for _, x := range open {
		if invitationID(x) == strings.ToLower(r.PathValue("invitation")) {
			_, err := h.Node.Do(r.Context(), &realm.Uninvite{Code: x.Code, By: callerOf(r).user, Address: address(r)})
			return noContent(w, err)
		}
	}
	return &node.Refused{Code: realm.InviteUnknown}
}

// Accept is POST /invitations/accept.
func (h Handlers) Accept(w http.ResponseWriter, r *http.Request) error {
	var body Accept
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	user, err := h.Node.Accept(r.Context(), body.Code, node.SignUp(body.SignUp), From(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{"user": user})
}
