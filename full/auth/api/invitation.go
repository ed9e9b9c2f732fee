package api

import (
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/auth/node"
	"dongne/full/auth/realm"
	"dongne/full/internal/serve"
)

// The request and response bodies of the invitation routes.
type (
	// Invite is the body of POST /invitations.
	Invite struct {
		Groups []string `json:"groups"`
		Days   *int     `json:"days"`
	}
	// Accept is the body of POST /invitations/accept.
	Accept struct {
		Code string `json:"code"`
		node.SignUp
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
	defaultInvitationDays = 7
	maxInvitationDays     = int(realm.MaxInvitationLife / (24 * time.Hour))
)

// invitationID returns an ID for an invitation that does not reveal its code.
func invitationID(i realm.Invitation) string { return hex.EncodeToString(i.Code[:8]) }

// Invite handles POST /invitations.
func (h Handlers) Invite(w http.ResponseWriter, r *http.Request) error {
	body := Invite{}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	days := defaultInvitationDays
	if body.Days != nil {
		days = *body.Days
	}
	if days < 1 || days > maxInvitationDays {
		return badRequest("days-invalid", "days: %d is out of range; must be from 1 to %d",
			days, maxInvitationDays)
	}
	if err := node.CheckGroups(body.Groups); err != nil {
		return err
	}
	slices.Sort(body.Groups)
	life := time.Duration(days) * 24 * time.Hour
	code, until, err := h.Node.Invite(r.Context(), slices.Compact(body.Groups), life, callerOf(r).user,
		requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{
		"code":       code,
		"url":        h.Node.Issuer() + "/#" + url.Values{"invitation": {code}}.Encode(),
		"expires_at": formatTime(until.UnixMilli()),
	})
}

// Invitations handles GET /invitations.
func (h Handlers) Invitations(w http.ResponseWriter, _ *http.Request) error {
	items := viewsOf(h.Node.Invitations(), func(invitation realm.Invitation) Invitation {
		return Invitation{
			ID:      invitationID(invitation),
			Groups:  append([]string{}, invitation.Groups...), // [] instead of null in JSON
			By:      invitation.By,
			Expires: formatTime(invitation.Expires),
		}
	})
	return serve.List(w, items, "")
}

// RemoveInvitation handles DELETE /invitations/{invitation}.
func (h Handlers) RemoveInvitation(w http.ResponseWriter, r *http.Request) error {
	for _, invitation := range h.Node.Invitations() {
		if invitationID(invitation) == strings.ToLower(r.PathValue("invitation")) {
			return h.submit(w, r, &realm.Uninvite{
				Code:    invitation.Code,
				By:      callerOf(r).user,
				Address: requesterOf(r).IP(),
			})
		}
	}
	return &node.RejectedError{Code: realm.InviteUnknown}
}

// AcceptInvitation handles POST /invitations/accept.
func (h Handlers) AcceptInvitation(w http.ResponseWriter, r *http.Request) error {
	var body Accept
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	user, err := h.Node.AcceptInvitation(r.Context(), body.Code, body.SignUp, requesterOf(r))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]string{"user": user})
}
