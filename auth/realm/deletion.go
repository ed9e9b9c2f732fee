package realm

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// DeletionRetention is how long it is told who has left.
	DeletionRetention = 30 * 24 * time.Hour
	// MaxReservation is the longest time for which a login that was given up is nobody's.
	MaxReservation = 10 * 365 * 24 * time.Hour
)

// RemoveUser forgets a user, and ends his sessions. What stays is his id: others are told it (Departures), and nobody gets it again, as
// services know people by it. His login is nobody's for a while. In the audit trail he is his id alone. Refused: UserUnknown, Stale,
// Invalid. Result: User, Ended.
type RemoveUser struct {
	User     string
	Checked  uint32 // as in AddTOTP
	Reserved int64  // milliseconds for which his login is nobody's; at most MaxReservation
	By       string
	Address  string
}

// ChangeUser changes what a user is called. A login that he gives up is nobody else's for a while, and as long as he is here if it is his
// id. Refused: UserUnknown, Stale, LoginTaken, Invalid. Result: User.
type ChangeUser struct {
	User     string
	Checked  uint32 // as in AddTOTP
	Login    string // see NormalizeLogin
	Name     string
	Email    string
	Reserved int64 // as in RemoveUser
	By       string
	Address  string
}

// Deletion is that a user has left.
type Deletion struct {
	Seq  uint64
	User string
	At   int64 // Unix milliseconds
}

// nameRegistry are those that nobody can take, as hashes: of logins for a while, of ids for ever; and who has left of late.
type nameRegistry struct {
	reserved    map[Hash]*reservation // by the login
	reservedDue deadlines[*reservation]
	retired     map[Hash]bool
	deletions   []Deletion // by Seq, without gaps; what was appended never changes
	deletionSeq uint64     // the newest Seq ever
}

// reservation is a login that is nobody's, or only somebody's who had it.
type reservation struct {
	login Hash
	until int64
	user  string // his id; "": he has left
	index int
}

func (r *reservation) deadline() int64 { return r.until }
func (r *reservation) heapIndex() *int { return &r.index }

func (req *RemoveUser) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	codeNumber(c, &req.Reserved)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *ChangeUser) fields(c *coder) {
	c.user(&req.User)
	codeNumber(c, &req.Checked)
	c.text(&req.Login, "login", MaxLoginBytes)
	c.text(&req.Name, "name", MaxNameBytes)
	c.text(&req.Email, "email", MaxEmailBytes)
	codeNumber(c, &req.Reserved)
	c.byAndAddress(&req.By, &req.Address)
}

func (req *RemoveUser) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case !u.matchesVersion(req.Checked):
		return u.result(Stale)
	case req.Reserved < 0 || req.Reserved > MaxReservation.Milliseconds():
		return resultOf(Invalid)
	}
	sessions := slices.Clone(u.alive)
	ended := s.revokeAllSessions(u, SessionID{}, endedByRemoval, req.By, "")
	for _, sess := range sessions { // which are known as long as their revocations
		sess.Agent, sess.Address = "", ""
	}
	s.redactEvents(u)
	s.addEvent(Event{Kind: EventUserRemoved, User: u.ID, By: req.By})
	s.deleteUser(u)
	s.names.retired[HashOf(u.ID)] = true
	s.reserveLogin(u.Login, "", s.now+req.Reserved)
	s.reserveLogin(u.ID, "", s.now+req.Reserved) // which may have been his login
	s.names.deletionSeq++
	s.names.deletions = append(s.names.deletions, Deletion{s.names.deletionSeq, u.ID, s.now})
	return Result{User: u.ID, Ended: ended}
}

// deleteUser takes a user without sessions out of all that knows him.
func (s *State) deleteUser(u *user) {
	delete(s.users, u.ID)
	delete(s.byLogin, u.Login)
	delete(s.consents, u.ID)
	s.setMethods(u, nil, Method{})
	i, _ := slices.BinarySearchFunc(s.order, u, compareUsers)
	s.order = slices.Delete(s.order, i, i+1)
}

// redactEvents takes out of the audit trail what it says of a user beside his id.
func (s *State) redactEvents(u *user) {
	for i := range s.events {
		e := &s.events[i]
		if e.User == u.ID || strings.HasPrefix(e.Detail, u.Login+": ") { // as that of a sign-up that was refused
			e.Detail = ""
		}
		if e.User == u.ID || e.By == u.ID {
			e.Address = ""
		}
	}
}

func (req *ChangeUser) apply(s *State) Result {
	u := s.users[req.User]
	switch {
	case u == nil:
		return resultOf(UserUnknown)
	case !u.matchesVersion(req.Checked):
		return u.result(Stale)
	case validLogin(req.Login) != nil || req.Reserved < 0 || req.Reserved > MaxReservation.Milliseconds():
		return resultOf(Invalid)
	case req.Login != u.Login && !s.isLoginAvailable(req.Login, u.ID):
		return u.result(LoginTaken)
	}
	email := u.Methods.EnteredEmail()
	var changed []string
	for _, change := range []struct {
		name     string
		from, to string
	}{{"login", u.Login, req.Login}, {"name", u.Name, req.Name}, {"email", email, req.Email}} {
		if change.from != change.to {
			changed = append(changed, change.name)
		}
	}
	if req.Login != u.Login {
		until := s.now + req.Reserved
		if u.Login == u.ID {
			until = math.MaxInt64
		}
		delete(s.byLogin, u.Login)
		s.reserveLogin(u.Login, u.ID, until)
		s.unreserveLogin(req.Login)
		s.byLogin[req.Login] = u
		u.reset = nil // the login may be an address, and the code may be in that mailbox
	}
	if req.Email != email {
		s.enterEmail(u, req.Email, false)
	}
	u.Login, u.Name = req.Login, req.Name
	s.addEvent(Event{Kind: EventUserChanged, User: u.ID, By: req.By, Address: req.Address, Detail: strings.Join(changed, " ")})
	return u.result(Done)
}

// isLoginAvailable says whether somebody may have a login; "" is a newcomer.
func (s *State) isLoginAvailable(login, user string) bool {
	for _, kind := range []Identity{Mail, Phone} {
		if owner := s.byIdentity[kind+":"+Identity(login)]; owner != nil && owner.ID != user {
			return false // he logs in by it
		}
	}
	r := s.names.reserved[HashOf(login)]
	return s.byLogin[login] == nil && (r == nil || user != "" && r.user == user)
}

// reserveLogin keeps a login for a user, or "" for nobody.
func (s *State) reserveLogin(login, user string, until int64) {
	s.unreserveLogin(login)
	if until > s.now {
		r := &reservation{login: HashOf(login), until: until, user: user}
		s.names.reserved[r.login] = r
		s.names.reservedDue.add(r)
	}
}

func (s *State) unreserveLogin(login string) {
	if r := s.names.reserved[HashOf(login)]; r != nil {
		delete(s.names.reserved, r.login)
		s.names.reservedDue.remove(r)
	}
}

// expireNames forgets what is over.
func (s *State) expireNames() {
	n := &s.names
	for n.reservedDue.hasDue(s.now) {
		delete(n.reserved, n.reservedDue.pop().login)
	}
	for len(n.deletions) > 0 && n.deletions[0].At+DeletionRetention.Milliseconds() <= s.now {
		n.deletions = n.deletions[1:]
	}
}

// rewindNames is correct for what is here.
func (s *State) rewindNames(clamp func(life time.Duration, times ...*int64)) {
	n := &s.names
	for _, r := range n.reserved {
		if r.until != math.MaxInt64 {
			clamp(MaxReservation, &r.until)
		}
	}
	n.deletions = slices.Clone(n.deletions) // readers may have the old ones
	for i := range n.deletions {
		clamp(0, &n.deletions[i].At)
	}
	for _, i := range s.invitations {
		clamp(MaxInvitationLife, &i.Expires)
	}
	n.reservedDue.rebuild()
	slices.SortFunc(s.order, compareUsers)
}

// IsLoginAvailable says whether a newcomer may have a login.
func (s *State) IsLoginAvailable(login string) bool { return s.isLoginAvailable(login, "") }

// Retired says whether an id was somebody's who has left.
func (s *State) Retired(id string) bool { return s.names.retired[HashOf(id)] }

// Deletions is like Revocations, of users who have left.
func (s *State) Deletions(after uint64) (items []Deletion, seq uint64, reset bool) {
	return itemsAfter(s.names.deletions, s.names.deletionSeq, after)
}

// nameRows codes the names, but for the departures, whose rows follow.
func (s *State) nameRows(c *coder) {
	n := &s.names
	reserved := sortedValues(n.reserved, func(a, b *reservation) int { return slices.Compare(a.login[:], b.login[:]) })
	codePointerList(c, &reserved, "reserved logins", len(Hash{})+2, func(c *coder, r *reservation) {
		c.fixed(r.login[:])
		codeNumber(c, &r.until)
		c.user(&r.user)
	})
	retired := slices.SortedFunc(maps.Keys(n.retired), func(a, b Hash) int { return slices.Compare(a[:], b[:]) })
	codeList(c, &retired, "retired ids", math.MaxInt32, len(Hash{}), func(c *coder, h *Hash) { c.fixed(h[:]) })
	codeNumber(c, &n.deletionSeq)
	codeList(c, &n.deletions, "departures", math.MaxInt32, 3, func(c *coder, d *Deletion) {
		codeNumber(c, &d.Seq)
		c.user(&d.User)
		codeNumber(c, &d.At)
	})
	if !c.decoded() {
		return
	}
	for _, r := range reserved {
		n.reserved[r.login] = r
		n.reservedDue.add(r)
	}
	for _, id := range retired {
		n.retired[id] = true
	}
	if len(n.reserved) != len(reserved) || uint64(len(n.deletions)) > n.deletionSeq {
		c.Failf("duplicate reserved login, or more deletions than the sequence number allows")
	}
}

// compareUsers orders users by when they came.
func compareUsers(a, b *user) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.ID, b.ID))
}
