package realm

import (
	"slices"
	"time"
)

// Limits of codes.
const (
	CodeLife     = 5 * time.Minute
	ProviderLife = 15 * time.Minute // time allowed for logging in at an external provider
	MaxCodeTries = 5                // wrong attempts after which a code is deleted
	MaxCodes     = 200_000          // outstanding codes
)

// AddCode stores a login code that was sent to an identity. The client that requested the code
// holds a secret. Presenting both the code and the secret verifies the identity. This works once,
// within CodeLife. Neither value is of any use alone.
//
// A social login needs two AddCode requests, because the identity is still unknown when the user is
// redirected to the provider. The first request has no Identity or Code, and stores a placeholder
// that expires after ProviderLife. The second request has the same ID, and fills in both fields.
//
// A retry gets Same. Errors: Full, Invalid, or CodeUnknown if the code was used or the placeholder
// was completed with other values.
type AddCode struct {
	ID        Hash // the hash of the secret
	Identity  Identity
	Code      Hash   // the result of CodeHash
	Sealed    []byte // encrypted data that the caller gets back with the code
	MustExist bool   // set in the second request of a social login
}

// CodeHash returns the hash that the state stores for a code. It includes the secret, so the short
// code cannot be brute-forced from the hash.
func CodeHash(secret, code string) Hash { return HashOf(secret + " " + code) }

// A Proof shows that a client has both the secret and the login code.
type Proof struct {
	ID   Hash // the hash of the secret
	Code Hash // the result of CodeHash
}

// LogInByCode opens a session for the user who has the identity that the code verifies. If no user
// has that identity and the User field is set, it creates the user. A retry gets Same until the
// session is refreshed. A missing or wrong second factor does not use up the code.
//
// Errors: CodeUnknown, CodeWrong, UserUnknown, InviteUnknown, and the errors of LogIn. The first
// two add an audit event. Result: the same as for LogIn.
type LogInByCode struct {
	Proof
	// These fields are used only if a user is created.
	User          string // the user's ID and login
	Name          string
	Email         string
	ExtraIdentity Identity // another verified identity; ignored if it is empty or taken
	Invite        Hash     // an optional invitation code, which is then used up

	// These fields are used only for an existing user, and mean the same as in LogIn.
	Checked  uint32
	Step     uint64
	Recovery Hash

	SessionParams
}

// A loginCode is a code that AddCode has stored. A placeholder has no identity or hash.
type loginCode struct {
	id       Hash
	identity Identity
	hash     Hash
	sealed   []byte
	expires  int64 // Unix milliseconds
	tries    uint32
	index    int
}

func (lc *loginCode) deadline() int64 { return lc.expires }
func (lc *loginCode) heapIndex() *int { return &lc.index }

func (req *AddCode) fields(c *coder) {
	c.fixed(req.ID[:])
	c.identity(&req.Identity)
	c.fixed(req.Code[:])
	c.bytes(&req.Sealed, "sealed", MaxKeyBytes)
	c.flag(&req.MustExist)
}

func (p *Proof) fields(c *coder) {
	c.fixed(p.ID[:])
	c.fixed(p.Code[:])
}

func (req *LogInByCode) fields(c *coder) {
	req.Proof.fields(c)
	c.user(&req.User)
	c.text(&req.Name, "name", MaxNameBytes)
	c.text(&req.Email, "email", MaxEmailBytes)
	c.identity(&req.ExtraIdentity)
	c.fixed(req.Invite[:])
	codeNumber(c, &req.Checked)
	codeNumber(c, &req.Step)
	c.fixed(req.Recovery[:])
	req.SessionParams.fields(c)
}

func (req *AddCode) apply(s *State) Result {
	isPlaceholder := req.Code == Hash{}
	life := CodeLife
	if isPlaceholder {
		life = ProviderLife
	}
	existing := s.codes[req.ID]
	switch {
	case req.ID == Hash{}, isPlaceholder && req.MustExist:
		return resultOf(Invalid)
	case req.Identity.valid() == isPlaceholder:
		// A placeholder must not have an identity, and a real code must have one.
		return resultOf(Invalid)
	case existing != nil && existing.hash == req.Code && existing.identity == req.Identity:
		return resultOf(Same)
	case existing != nil && existing.hash != Hash{}, existing == nil && req.MustExist:
		return resultOf(CodeUnknown) // already completed, or the placeholder is gone
	case existing != nil:
		s.deleteCode(existing) // replace the placeholder
	case len(s.codes) >= MaxCodes:
		return resultOf(Full)
	}
	s.storeCode(&loginCode{
		id:       req.ID,
		identity: req.Identity,
		hash:     req.Code,
		sealed:   req.Sealed,
		expires:  s.now + life.Milliseconds(),
	})
	return Result{}
}

func (s *State) storeCode(lc *loginCode) {
	s.codes[lc.id] = lc
	s.codesDue.add(lc)
}

func (s *State) deleteCode(lc *loginCode) {
	delete(s.codes, lc.id)
	s.codesDue.remove(lc)
}

// checkProof returns the login code that p matches. A wrong code counts as a failed attempt, and
// MaxCodeTries failures delete the login code.
func (s *State) checkProof(p Proof) (*loginCode, Code) {
	lc := s.codes[p.ID]
	switch {
	case lc == nil || lc.hash == Hash{}:
		return nil, CodeUnknown
	case lc.hash == p.Code:
		return lc, Done
	}
	lc.tries++
	if lc.tries >= MaxCodeTries {
		s.deleteCode(lc)
	}
	return nil, CodeWrong
}

func (req *LogInByCode) apply(s *State) Result {
	if sess := s.sessions[req.Session]; sess != nil {
		return s.duplicateSessionResult(s.users[sess.User], sess, &req.SessionParams)
	}
	provenCode, code := s.checkProof(req.Proof)
	if code != Done {
		s.addEvent(Event{Kind: EventLogInRefused, Address: req.Address, Detail: code.String()})
		return resultOf(code)
	}
	u := s.byIdentity[provenCode.identity]
	switch {
	case u != nil:
		code = u.checkLogin(req.Checked, req.Step, req.Recovery)
	case req.User == "":
		code = UserUnknown
	case req.Invite != Hash{} && !s.Invited(req.Invite):
		code = InviteUnknown
	default:
		code = s.checkNewUser(req.User, req.User)
	}
	if code == Done {
		code = s.checkNewSession(&req.SessionParams)
	}
	if code != Done {
		return resultOf(code)
	}
	s.deleteCode(provenCode)
	if u == nil {
		u = s.addUser(User{
			ID:     req.User,
			Login:  req.User,
			Name:   req.Name,
			Groups: s.useInvitation(req.Invite),
		})
		s.enterEmail(u, req.Email, false)
		s.addIdentity(u, provenCode.identity)
		if req.ExtraIdentity.valid() && s.byIdentity[req.ExtraIdentity] == nil {
			s.addIdentity(u, req.ExtraIdentity)
		}
		s.addEvent(Event{
			Kind:    EventSignUp,
			User:    u.ID,
			Address: req.Address,
			Detail:  provenCode.identity.Kind(),
		})
	} else if u.TOTP.Secret != nil {
		u.useSecondFactor(req.Step, req.Recovery)
	}
	u.LoggedIn = s.now
	result := s.openSession(u, &req.SessionParams, nil)
	s.addEvent(Event{
		Kind:    EventLogIn,
		User:    u.ID,
		Session: req.Session,
		Address: req.Address,
		Detail:  provenCode.identity.Kind(),
	})
	return result
}

// PendingCode returns the encrypted data of a social login's placeholder, or false if there is no
// placeholder with this ID.
func (s *State) PendingCode(id Hash) (sealed []byte, ok bool) {
	lc := s.codes[id]
	if lc == nil || lc.hash != (Hash{}) {
		return nil, false
	}
	return lc.sealed, true
}

// IdentityForProof returns the identity that p verifies and the code's encrypted data, or false if
// p is wrong. It does not count a failed attempt.
func (s *State) IdentityForProof(p Proof) (i Identity, sealed []byte, ok bool) {
	lc := s.codes[p.ID]
	if lc == nil || lc.hash == (Hash{}) || lc.hash != p.Code {
		return "", nil, false
	}
	return lc.identity, lc.sealed, true
}

func (s *State) codeRows(c *coder) {
	rows := sortedValues(s.codes, func(a, b *loginCode) int { return slices.Compare(a.id[:], b.id[:]) })
	codePointerList(c, &rows, "codes", 2*len(Hash{})+4, func(c *coder, lc *loginCode) {
		c.fixed(lc.id[:])
		c.identity(&lc.identity)
		c.fixed(lc.hash[:])
		c.bytes(&lc.sealed, "sealed", MaxKeyBytes)
		codeNumber(c, &lc.expires)
		codeNumber(c, &lc.tries)
	})
	if !c.decoded() {
		return
	}
	for _, lc := range rows {
		s.storeCode(lc)
	}
	if len(s.codes) != len(rows) || len(rows) > MaxCodes {
		c.Failf("duplicate login code, or too many codes")
	}
}
