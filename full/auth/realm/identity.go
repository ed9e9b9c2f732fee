package realm

import (
	"crypto/sha256"
	"encoding/base64"
	"math"
	"slices"
	"strings"
)

// An Identity is an address or an account at a provider, in its normalized form. Examples are
// "mailto:minji@example.com", "tel:+821012345678" and "google:110169484474386276334".
type Identity string

// The kinds of address. See RFC 6068 and RFC 3966.
const (
	Mail  = "mailto"
	Phone = "tel"
)

// Limits of identities.
const (
	MaxIdentityBytes = 320 // a provider's ID, and a subject of 255 bytes (OpenID Connect Core, section 2)
	MaxIdentities    = 16  // verified identities per user
)

// Kind returns Mail, Phone, or the ID of a provider.
func (i Identity) Kind() string {
	kind, _, _ := strings.Cut(string(i), ":")
	return kind
}

// Value returns the address, or the user's ID at the provider.
func (i Identity) Value() string {
	_, value, _ := strings.Cut(string(i), ":")
	return value
}

// IsAddress reports whether the identity is an e-mail address or a phone number, and so can receive
// messages.
func (i Identity) IsAddress() bool { return i.Kind() == Mail || i.Kind() == Phone }

// Key returns an ID that does not reveal the identity, for use in URLs.
func (i Identity) Key() string {
	sum := sha256.Sum256([]byte(i))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

func (i Identity) valid() bool { return validWord(i.Kind(), MaxClientBytes) && i.Value() != "" }

// AddIdentity gives a user the identity that a login code verifies. It succeeds with Same if the
// user already has that identity.
//
// Errors: UserUnknown, CodeUnknown, CodeWrong, UserDisabled, IdentityTaken, Full. Result: User.
type AddIdentity struct {
	User string
	Proof
	By      string
	Address string
}

// RemoveIdentity removes a verified identity from a user. If the identity is the e-mail address
// that the user entered last, it stays in the user's Methods as unverified.
//
// Errors: UserUnknown, Unknown, IdentityLast. Result: User.
type RemoveIdentity struct {
	User     string
	Identity Identity
	By       string
	Address  string
}

// SetPrimary makes a verified address the primary one of its kind. It succeeds with Same if the
// address is already primary. Errors: UserUnknown, Unknown. Result: User.
type SetPrimary RemoveIdentity

// SetEmail sets a user's e-mail address on behalf of an operator. The address counts as trusted
// (see [Method.Trusted]) until the user changes it. If Email is empty, the address that was entered
// last is removed, unless it is verified.
//
// Errors: UserUnknown. Result: User.
type SetEmail struct {
	User    string
	Email   string
	By      string
	Address string
}

func (req *AddIdentity) fields(c *coder) {
	c.user(&req.User)
	req.Proof.fields(c)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *RemoveIdentity) fields(c *coder) {
	c.user(&req.User)
	c.identity(&req.Identity)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *SetPrimary) fields(c *coder) { (*RemoveIdentity)(req).fields(c) }

func (req *SetEmail) fields(c *coder) {
	c.user(&req.User)
	c.text(&req.Email, "email", MaxEmailBytes)
	c.byAndAddress(&req.By, &req.Address)
}

func (c *coder) identity(i *Identity) { c.text((*string)(i), "identity", MaxIdentityBytes) }

func (req *AddIdentity) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	provenCode, code := s.checkProof(req.Proof)
	if code == Done {
		code = s.checkNewIdentity(u, provenCode.identity)
	}
	if !code.OK() {
		return u.result(code)
	}
	s.deleteCode(provenCode)
	if code == Done {
		s.addIdentity(u, provenCode.identity)
		s.addEvent(Event{Kind: EventIdentityAdded, User: u.ID, By: req.By, Address: req.Address,
			Detail: provenCode.identity.Kind()})
	}
	return u.result(code)
}

func (s *State) checkNewIdentity(u *user, i Identity) Code {
	switch owner := s.byIdentity[i]; {
	case u.Disabled:
		return UserDisabled
	case owner == u:
		return Same
	case owner != nil:
		return IdentityTaken
	case len(u.Methods.Verified()) >= MaxIdentities:
		return Full
	}
	return Done
}

func (s *State) addIdentity(u *user, i Identity) {
	s.unreserveLogin(string(i))
	s.setMethods(u, append(u.Methods.Verified(), Method{Identity: i, At: s.now}), u.Methods.entered())
}

func (req *RemoveIdentity) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case s.byIdentity[req.Identity] != u:
		return u.result(Unknown)
	case u.Password == "" && len(u.Methods.Verified()) == 1:
		return u.result(IdentityLast)
	}
	s.removeIdentity(u, req.Identity, req.By, req.Address)
	u.reset = nil // the reset code may have been sent to the removed address
	return u.result(Done)
}

func (s *State) removeIdentity(u *user, identity Identity, by, address string) {
	verified := u.Methods.Verified()
	i := verified.index(identity)
	s.setMethods(u, slices.Concat(verified[:i], verified[i+1:]), u.Methods.entered())
	// No login has a colon, so this reservation blocks nothing, and only WasRemoved reads it. A
	// replay of an old log therefore still makes the same decisions.
	s.reserveLogin(string(identity), u.ID, math.MaxInt64)
	s.addEvent(Event{Kind: EventIdentityRemoved, User: u.ID, By: by, Address: address,
		Detail: identity.Kind()})
}

// WasRemoved reports whether an identity was removed from an account that still exists.
func (s *State) WasRemoved(i Identity) bool {
	r := s.names.reserved[HashOf(string(i))]
	return r != nil && s.users[r.user] != nil
}

// HasIdentityOfKind reports whether any user has verified an identity of the given kind.
func (s *State) HasIdentityOfKind(kind string) bool {
	for i := range s.byIdentity {
		if i.Kind() == kind {
			return true
		}
	}
	return false
}

func (req *SetPrimary) apply(s *State) Result {
	u := s.users[req.User]
	kind := req.Identity.Kind()
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case s.byIdentity[req.Identity] != u || !req.Identity.IsAddress():
		return u.result(Unknown)
	case u.Methods.Primary(kind).Identity == req.Identity:
		return u.result(Same)
	}
	verified, entered := u.Methods.Verified(), u.Methods.entered()
	if kind == Mail && entered.Verified {
		entered = Method{} // otherwise newMethods would make the entered address primary again
	}
	s.setMethods(u, verified.withFirst(verified.index(req.Identity)), entered)
	s.addEvent(Event{Kind: EventPrimarySet, User: u.ID, By: req.By, Address: req.Address, Detail: kind})
	return u.result(Done)
}

func (req *SetEmail) apply(s *State) Result {
	u := s.users[req.User]
	if u == nil {
		return resultOf(UserUnknown)
	}
	s.enterEmail(u, req.Email, true)
	s.addEvent(Event{Kind: EventEmailSet, User: u.ID, By: req.By, Address: req.Address})
	return u.result(Done)
}
