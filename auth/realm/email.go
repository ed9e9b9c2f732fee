package realm

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// SetEmail sets the e-mail address of a user's profile on behalf of an operator, which makes it
// trusted until the user changes it. An empty Email removes the address. Refused: UserUnknown.
// Result: User.
type SetEmail struct {
	User    string
	Email   string
	By      string
	Address string
}

func (q *SetEmail) fields(c *coder) {
	c.user(&q.User)
	c.text(&q.Email, "email", EmailBytesMax)
	c.origin(&q.By, &q.Address)
}

func (q *SetEmail) apply(s *State) Result {
	u := s.users[q.User]
	if u == nil {
		return refuse(UserUnknown)
	}
	if q.Email != u.Email {
		u.reset = nil // its code may be in the old mailbox
	}
	u.Email = q.Email
	s.markOperatorEmail(u)
	s.event(Event{Kind: EventEmailSet, User: u.ID, By: q.By, Address: q.Address})
	return u.result(Done)
}

// markOperatorEmail records that an operator entered the user's current address.
func (s *State) markOperatorEmail(u *user) {
	if u.Email == "" {
		delete(s.operatorEmails, u.ID)
		return
	}
	s.operatorEmails[u.ID] = true
}

// TrustedEmail returns the address that may be passed on as a user's identity: one that the user
// verified, or one that an operator entered and the user has not changed since. It returns "" if
// there is neither.
func (s *State) TrustedEmail(user string) string {
	contact := s.Contact(user)
	if contact.EmailProven || s.operatorEmails[user] {
		return contact.Email
	}
	return ""
}

// recoverOperatorEmails finds the seeded addresses in a snapshot that does not list them. Seed is
// the only command that creates a user without a sign-up event, so the audit trail decides for
// every user who was created within its range. The addresses of older users stay untrusted.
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
	for _, u := range s.order {
		inRange := oldest.Seq == 1 || u.Created > oldest.At
		if inRange && !typedByUser[u.ID] {
			s.markOperatorEmail(u)
		}
	}
}

func (s *State) operatorEmailRows(c *coder) {
	users := slices.Sorted(maps.Keys(s.operatorEmails))
	list(c, &users, "operators' addresses", math.MaxInt32, 2, (*coder).user)
	if !c.reading {
		return
	}
	for _, id := range users {
		s.operatorEmails[id] = true
	}
}
