package realm

import (
	"slices"
	"time"
)

// Limits of codes.
const (
	CodeLife     = 5 * time.Minute
	ProviderLife = 15 * time.Minute // from when somebody is sent to another provider until he is back
	MaxCodeTries = 5                // wrong ones; then another one must be asked for
	MaxCodes     = 200_000          // at a time
)

// AddCode keeps a code that was sent to somebody. Who has it, and the secret that whoever asked for it was given, proves by both that
// the identity is his, once, within CodeLife. So a code is of no use to who did not ask for it, and who asked needs the code.
//
// What another provider will say is not known when somebody is sent there: then a first AddCode has neither Identity nor Code, and is
// kept for ProviderLife; the second one, with the same ID, has both. The same again: Same. Refused: CodeUnknown if it was completed
// otherwise, or used; Full, Invalid.
type AddCode struct {
	ID        Hash // of the secret
	Identity  Identity
	Code      Hash   // of secret and code: see CodeHash
	Sealed    []byte // what the service itself wants to know again
	MustExist bool   // the ID must be there
}

// CodeHash is what the state has of a code. Nobody finds the code by it who lacks the secret.
func CodeHash(secret, code string) Hash { return HashOf(secret + " " + code) }

// Proof is what whoever asked for a code says to prove that he got it.
type Proof struct {
	ID   Hash // of the secret
	Code Hash // CodeHash
}

// LogInByCode opens a session for the user whose identity a code proves. If it is nobody's and User is not empty, he is made.
// Refused: CodeUnknown, CodeWrong (with an event), UserUnknown, InviteUnknown, and as LogIn. The same again, while its session was not refreshed,
// is Same. What is refused for the second factor does not use up the code. Result: as LogIn.
type LogInByCode struct {
	Proof
	User          string // the id of who is made, which is his login, too
	Name          string // of him
	Email         string
	ExtraIdentity Identity // another one that is proven, for him alone who is made; "": none. It is not taken from anybody
	Invite        Hash     // the code of an invitation, which is spent if it makes a user; zero: none
	Checked       uint32   // as in LogIn, of who is there
	Step          uint64
	Recovery      Hash
	SessionParams
}

// loginCode is one of AddCode.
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
	isPlaceholder, life := req.Code == Hash{}, CodeLife
	if isPlaceholder {
		life = ProviderLife
	}
	existing := s.codes[req.ID]
	switch {
	case req.ID == Hash{} || req.Identity.valid() == isPlaceholder || isPlaceholder && req.MustExist:
		return resultOf(Invalid)
	case existing != nil && existing.hash == req.Code && existing.identity == req.Identity:
		return resultOf(Same)
	case existing != nil && existing.hash != Hash{}, existing == nil && req.MustExist:
		return resultOf(CodeUnknown)
	case existing != nil:
		s.deleteCode(existing)
	case len(s.codes) >= MaxCodes:
		return resultOf(Full)
	}
	s.storeCode(&loginCode{id: req.ID, identity: req.Identity, hash: req.Code, sealed: req.Sealed, expires: s.now + life.Milliseconds()})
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

// checkProof finds what a proof is about: a wrong code counts against it.
func (s *State) checkProof(p Proof) (*loginCode, Code) {
	lc := s.codes[p.ID]
	switch {
	case lc == nil || lc.hash == Hash{}:
		return nil, CodeUnknown
	case lc.hash == p.Code:
		return lc, Done
	}
	if lc.tries++; lc.tries >= MaxCodeTries {
		s.deleteCode(lc)
	}
	return nil, CodeWrong
}

func (req *LogInByCode) apply(s *State) Result {
	if sess := s.sessions[req.Session]; sess != nil {
		return s.reopenResult(s.users[sess.User], sess, &req.SessionParams)
	}
	verified, code := s.checkProof(req.Proof)
	if code != Done {
		s.addEvent(Event{Kind: EventLogInRefused, Address: req.Address, Detail: code.String()})
		return resultOf(code)
	}
	u := s.byIdentity[verified.identity]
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
	s.deleteCode(verified)
	if u == nil {
		u = s.addUser(User{ID: req.User, Login: req.User, Name: req.Name, Groups: s.useInvitation(req.Invite)})
		s.enterEmail(u, req.Email, false)
		s.addIdentity(u, verified.identity)
		if req.ExtraIdentity.valid() && s.byIdentity[req.ExtraIdentity] == nil {
			s.addIdentity(u, req.ExtraIdentity)
		}
		s.addEvent(Event{Kind: EventSignUp, User: u.ID, Address: req.Address, Detail: verified.identity.Kind()})
	} else if u.TOTP.Secret != nil {
		u.useSecondFactor(req.Step, req.Recovery)
	}
	u.LoggedIn = s.now
	result := s.openSession(u, &req.SessionParams, nil)
	s.addEvent(Event{Kind: EventLogIn, User: u.ID, Session: req.Session, Address: req.Address, Detail: verified.identity.Kind()})
	return result
}

// PendingCode returns what was sealed with an AddCode whose code is still to come; false: there is none.
func (s *State) PendingCode(id Hash) (sealed []byte, ok bool) {
	lc := s.codes[id]
	if lc == nil || lc.hash != (Hash{}) {
		return nil, false
	}
	return lc.sealed, true
}

// IdentityForProof returns the identity that a proof is about, and what was sealed with it; false: it proves nothing.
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
