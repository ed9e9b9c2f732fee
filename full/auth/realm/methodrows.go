package realm

// For compatibility with older releases, a snapshot spreads a user's Methods over three places. The
// entered e-mail address is in the user's row, and the verified methods have their own section.
// Another section lists the users whose e-mail address an operator entered.

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// identityRow is a verified method in a snapshot. Rows are sorted by user, and each user's rows
// have the order of their Methods.
type identityRow struct {
	user string
	Method
}

func (s *State) identityRows(c *coder) {
	var rows []identityRow
	for _, u := range s.usersByCreation {
		for _, m := range u.Methods.Verified() {
			rows = append(rows, identityRow{u.ID, m})
		}
	}
	slices.SortStableFunc(rows, func(a, b identityRow) int { return cmp.Compare(a.user, b.user) })
	codeList(c, &rows, "identities", math.MaxInt32, 3, func(c *coder, r *identityRow) {
		c.user(&r.user)
		c.identity(&r.Identity)
		codeNumber(c, &r.At)
		if u := s.rowUser(c, r.user); u != nil {
			s.setMethods(u, append(u.Methods.Verified(), r.Method), u.Methods.entered())
		}
	})
}

// rowUser looks up the user ID of a decoded row. It returns nil if c is encoding or has failed. An
// unknown ID makes c fail.
func (s *State) rowUser(c *coder, id string) *user {
	if !c.decoded() {
		return nil
	}
	if s.users[id] == nil {
		c.Failf("a row belongs to the unknown user %q", id)
	}
	return s.users[id]
}

// usersWithOperatorEmail returns the sorted IDs of the users whose e-mail address was entered by an
// operator.
func (s *State) usersWithOperatorEmail() []string {
	var users []string
	for _, u := range s.usersByCreation {
		if u.Methods.entered().byOperator {
			users = append(users, u.ID)
		}
	}
	slices.Sort(users)
	return users
}

func (s *State) operatorEmailRows(c *coder) {
	users := s.usersWithOperatorEmail()
	codeList(c, &users, "operators' addresses", math.MaxInt32, 2, func(c *coder, id *string) {
		c.user(id)
		if u := s.rowUser(c, *id); u != nil {
			s.enterEmail(u, u.Methods.EnteredEmail(), true)
		}
	})
}

// recoverOperatorEmails marks the e-mail addresses of seeded users as entered by an operator. It is
// for old snapshots, which do not store that mark.
//
// Seed is the only command that creates a user without a sign-up event. A user who was created in
// the period that the audit trail covers, and who has no such event, was therefore seeded. The
// addresses of older users stay untrusted.
func (s *State) recoverOperatorEmails() {
	if len(s.events) == 0 {
		return
	}
	typedByUser := map[string]bool{}
	for _, e := range s.events {
		changed := e.Kind == EventUserChanged && strings.Contains(e.Detail, "email")
		if changed || e.Kind == EventSignUp {
			typedByUser[e.User] = true
		}
	}
	oldest := s.events[0]
	for _, u := range s.usersByCreation {
		coveredByTrail := oldest.Seq == 1 || u.Created > oldest.At
		if coveredByTrail && !typedByUser[u.ID] {
			s.enterEmail(u, u.Methods.EnteredEmail(), true)
		}
	}
}
