package realm

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Limits of invitations.
const (
	MaxInvitations    = 10_000
	MaxInvitationLife = 90 * 24 * time.Hour
)

// An Invitation lets one person sign up before Expires.
type Invitation struct {
	Code    Hash
	Groups  []string // the groups of the new user
	By      string
	Expires int64 // Unix milliseconds
}

// Invite stores an invitation. A retry gets Same. Errors: Full, Invalid.
type Invite struct {
	Invitation
	Address string
}

// Uninvite revokes an invitation. Errors: InviteUnknown.
type Uninvite struct {
	Code    Hash
	By      string
	Address string
}

// AcceptInvite is like SignUp, but requires an invitation code. The code is used up if a user is
// created. In addition to the errors of SignUp, the request can fail with InviteUnknown.
type AcceptInvite struct {
	Code Hash
	SignUp
}

func (i *Invitation) fields(c *coder) {
	c.fixed(i.Code[:])
	c.groups(&i.Groups)
	c.by(&i.By)
	codeNumber(c, &i.Expires)
}

func (req *Invite) fields(c *coder) {
	req.Invitation.fields(c)
	c.address(&req.Address)
}

func (req *Uninvite) fields(c *coder) {
	c.fixed(req.Code[:])
	c.byAndAddress(&req.By, &req.Address)
}

func (req *AcceptInvite) fields(c *coder) {
	c.fixed(req.Code[:])
	req.SignUp.fields(c)
}

func (req *Invite) apply(s *State) Result {
	maps.DeleteFunc(s.invitations, func(_ Hash, i *Invitation) bool { return i.Expires <= s.now })
	switch {
	case req.Code == Hash{} || req.Expires <= s.now || req.Expires > s.now+MaxInvitationLife.Milliseconds():
		return resultOf(Invalid)
	case s.invitations[req.Code] != nil:
		return resultOf(Same)
	case len(s.invitations) >= MaxInvitations:
		return resultOf(Full)
	}
	s.invitations[req.Code] = &req.Invitation
	s.addEvent(Event{Kind: EventInvited, By: req.By, Address: req.Address})
	return Result{}
}

func (req *Uninvite) apply(s *State) Result {
	if s.invitations[req.Code] == nil {
		return resultOf(InviteUnknown)
	}
	delete(s.invitations, req.Code)
	s.addEvent(Event{Kind: EventUninvited, By: req.By, Address: req.Address})
	return Result{}
}

func (req *AcceptInvite) apply(s *State) Result {
	if s.users[req.User] != nil {
		return req.SignUp.apply(s) // a retry, or the ID is taken
	}
	if !s.Invited(req.Code) {
		return resultOf(InviteUnknown)
	}
	result := req.SignUp.apply(s)
	if result.Code == Done {
		s.users[req.User].Groups = s.useInvitation(req.Code)
	}
	return result
}

// useInvitation deletes an invitation and returns its groups, or nil if it does not exist.
func (s *State) useInvitation(code Hash) []string {
	i := s.invitations[code]
	if i == nil {
		return nil
	}
	delete(s.invitations, code)
	return i.Groups
}

// Invited reports whether an invitation exists and has not expired.
func (s *State) Invited(code Hash) bool {
	i := s.invitations[code]
	return i != nil && s.now < i.Expires
}

// Inviter returns the creator of an invitation, or "" if it does not exist or has expired.
func (s *State) Inviter(code Hash) string {
	if !s.Invited(code) {
		return ""
	}
	return s.invitations[code].By
}

// Invitations returns the unexpired invitations, sorted by expiry. Do not modify their Groups.
func (s *State) Invitations() []Invitation {
	var all []Invitation
	for _, i := range sortedValues(s.invitations, compareInvitations) {
		if s.now < i.Expires {
			all = append(all, *i)
		}
	}
	return all
}

func compareInvitations(a, b *Invitation) int {
	return cmp.Or(cmp.Compare(a.Expires, b.Expires), slices.Compare(a.Code[:], b.Code[:]))
}

func (s *State) invitationRows(c *coder) {
	var rows []Invitation
	for _, i := range sortedValues(s.invitations, compareInvitations) {
		rows = append(rows, *i)
	}
	codeList(c, &rows, "invitations", MaxInvitations, len(Hash{})+3, func(c *coder, i *Invitation) {
		i.fields(c)
		if c.decoded() {
			s.invitations[i.Code] = i
		}
	})
	if len(s.invitations) != len(rows) {
		c.Failf("duplicate invitation")
	}
}
