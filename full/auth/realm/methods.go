package realm

// This file defines the list of a user's addresses and linked accounts. The list is the source for
// profiles, ID tokens, password resets, notices and the user search.

import (
	"slices"
	"strings"
)

// A Method is a login method: an e-mail address, a phone number or a linked account. It can be used
// to log in only after it is verified.
type Method struct {
	Identity
	At       int64 // when it was verified, in Unix milliseconds
	Verified bool

	// These fields are set only for the e-mail address that was entered last.
	byOperator bool   // an operator entered it
	typed      string // its original spelling
}

// Methods lists a user's login methods. The first address of each kind is the primary one. At most
// one entry is unverified: the e-mail address that was entered most recently. An unverified entry
// is always at the end of the list. A list is never modified, so readers can retain it.
type Methods []Method

// newMethods builds a list from the verified methods and the e-mail address that was entered last.
// Pass the zero Method if the user has entered no address. If the entered address is among the
// verified methods, it becomes the primary one.
func newMethods(verified Methods, entered Method) Methods {
	var list Methods
	for _, m := range verified {
		list = append(list, Method{Identity: m.Identity, At: m.At, Verified: true})
	}
	if entered.typed == "" {
		return list
	}
	address := Identity(Mail + ":" + strings.ToLower(entered.typed))
	i := list.index(address)
	if i < 0 {
		return append(list, Method{Identity: address, typed: entered.typed, byOperator: entered.byOperator})
	}
	list[i].typed, list[i].byOperator = entered.typed, entered.byOperator
	return list.withFirst(i)
}

// Has reports whether an identity is in the list, verified or not.
func (list Methods) Has(identity Identity) bool { return list.index(identity) >= 0 }

func (list Methods) index(identity Identity) int {
	return slices.IndexFunc(list, func(m Method) bool { return m.Identity == identity })
}

// withFirst returns a copy of the list in which entry i has moved to the front.
func (list Methods) withFirst(i int) Methods {
	return slices.Concat(list[i:i+1], list[:i], list[i+1:])
}

// first returns the first entry that matches, or the zero Method.
func (list Methods) first(match func(Method) bool) Method {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return Method{}
}

// entered returns the entry for the e-mail address that was entered last, or the zero Method.
func (list Methods) entered() Method {
	return list.first(func(m Method) bool { return m.typed != "" })
}

// EnteredEmail returns the e-mail address that was entered last, as it was typed, or "".
func (list Methods) EnteredEmail() string { return list.entered().typed }

// Verified returns the list without its unverified entry.
func (list Methods) Verified() Methods {
	if n := len(list); n > 0 && !list[n-1].Verified {
		list = list[:n-1]
	}
	return slices.Clip(list)
}

// Primary returns the primary address of a kind, or the zero Method.
func (list Methods) Primary(kind string) Method {
	return list.first(func(m Method) bool { return m.Kind() == kind })
}

// Trusted reports whether an entry is known to be the user's: they have verified it, or an operator
// entered it.
func (m Method) Trusted() bool { return m.Verified || m.byOperator }

// A Contact has a user's primary addresses, for the claims of OpenID Connect Core, section 5.1.
type Contact struct {
	Email         string
	EmailVerified bool
	TrustedEmail  string // equals Email if that is trusted (see Method.Trusted); otherwise ""
	PendingEmail  string // an unverified address that will replace the verified Email
	Phone         string // always verified
}

// Contact returns the user's primary addresses.
func (list Methods) Contact() Contact {
	email := list.Primary(Mail)
	c := Contact{Email: email.typed, Phone: list.Primary(Phone).Value()}
	if email.Verified {
		c.Email, c.EmailVerified = email.Value(), true
	}
	if email.Trusted() {
		c.TrustedEmail = c.Email
	}
	if entered := list.entered(); email.Verified && !entered.Verified {
		c.PendingEmail = entered.typed
	}
	return c
}

// setMethods replaces a user's list with the result of newMethods, and updates the indexes.
func (s *State) setMethods(u *user, verified Methods, entered Method) {
	for _, m := range u.Methods {
		switch {
		case m.Verified:
			delete(s.byIdentity, m.Identity)
		case s.unverified[m.Identity] == 1:
			delete(s.unverified, m.Identity)
		default:
			s.unverified[m.Identity]--
		}
	}
	u.Methods = newMethods(verified, entered)
	s.indexMethods(u)
}

func (s *State) indexMethods(u *user) {
	for _, m := range u.Methods {
		if m.Verified {
			s.byIdentity[m.Identity] = u
		} else {
			s.unverified[m.Identity]++
		}
	}
}

// enterEmail records an e-mail address as the one that the user entered last, and replaces the
// previous such address. If text is empty, the user has no entered address afterwards.
func (s *State) enterEmail(u *user, text string, byOperator bool) {
	if text != u.Methods.EnteredEmail() {
		u.reset = nil // the reset code may have been sent to the old address
	}
	s.setMethods(u, u.Methods.Verified(), Method{typed: text, byOperator: byOperator})
}

// UserByIdentity returns the user who has verified an identity, or false if there is none.
func (s *State) UserByIdentity(i Identity) (User, bool) { return s.byIdentity[i].view() }

// HasUnverified reports whether any user has entered an address and has not verified it.
func (s *State) HasUnverified(address Identity) bool { return s.unverified[address] > 0 }
