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
	// DeletionRetention is how long a deleted user stays in the list of deletions.
	DeletionRetention = 30 * 24 * time.Hour
	// MaxReservation is the longest time for which a released login can be reserved.
	MaxReservation = 10 * 365 * 24 * time.Hour
)

// RemoveUser deletes a user and revokes their sessions. Only the ID remains, in the audit log and
// in [State.Deletions]. The ID is never reused, because other services identify users by it. No one
// can take the user's login until the period in the Reserved field has passed.
//
// Login codes for the user's addresses are left to expire, because a replay of an old log must still
// accept them. Even an idle log writes a slot after CodeLife; see live.FillerDelay.
//
// Errors: UserUnknown, Stale, Invalid. Result: User, Ended.
type RemoveUser struct {
	User     string
	Checked  uint32 // the user's Version when the password was checked, or 0 if it was not
	Reserved int64  // how long the login stays reserved, in milliseconds; at most MaxReservation
	By       string
	Address  string
}

// ChangeUser sets a user's login, name and e-mail address. No other user can take the old login
// until the period in the Reserved field has passed. If the old login equals the user's ID, it
// stays reserved until the user is deleted.
//
// Errors: UserUnknown, Stale, LoginTaken, Invalid. Result: User.
type ChangeUser struct {
	User     string
	Checked  uint32 // the user's Version when the password was checked, or 0 if it was not
	Login    string // see NormalizeLogin
	Name     string
	Email    string
	Reserved int64 // how long the old login stays reserved, in milliseconds
	By       string
	Address  string
}

// A Deletion records that a user was deleted.
type Deletion struct {
	Seq  uint64
	User string
	At   int64 // Unix milliseconds
}

// A nameRegistry holds the hashes of logins that are temporarily reserved and of IDs that are
// permanently retired. It also lists the recent deletions.
type nameRegistry struct {
	reserved    map[Hash]*reservation // by the hash of the login
	reservedDue deadlines[*reservation]
	retired     map[Hash]bool
	deletions   []Deletion // ordered by Seq, without gaps; entries never change
	deletionSeq uint64     // the sequence number of the newest deletion
}

// A reservation blocks a login for everyone except its previous owner.
type reservation struct {
	login Hash
	until int64
	user  string // the previous owner's ID, or "" if that user was deleted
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
	ended := s.revokeAllSessions(u, SessionID{}, endedByRemoval, req.By, "")
	// Revoked sessions stay in the state until their revocations expire, so erase their personal data.
	for _, r := range s.revocations {
		if sess := s.sessions[r.ID]; sess != nil && sess.User == u.ID {
			sess.Agent, sess.Address = "", ""
		}
	}
	s.redactEvents(u)
	s.addEvent(Event{Kind: EventUserRemoved, User: u.ID, By: req.By})
	s.deleteUser(u)
	s.names.retired[HashOf(u.ID)] = true
	s.reserveLogin(u.Login, "", s.now+req.Reserved)
	s.reserveLogin(u.ID, "", s.now+req.Reserved) // the ID may have been an earlier login
	s.names.deletionSeq++
	deletion := Deletion{Seq: s.names.deletionSeq, User: u.ID, At: s.now}
	s.names.deletions = append(s.names.deletions, deletion)
	return Result{User: u.ID, Ended: ended}
}

// deleteUser removes a user from all indexes. The user must have no active sessions.
func (s *State) deleteUser(u *user) {
	delete(s.users, u.ID)
	delete(s.byLogin, u.Login)
	delete(s.consents, u.ID)
	s.setMethods(u, nil, Method{})
	for _, r := range s.names.reserved {
		if r.user == u.ID && r.until == math.MaxInt64 {
			delete(s.names.reserved, r.login)
			s.names.reservedDue.remove(r)
		}
	}
	i, _ := slices.BinarySearchFunc(s.usersByCreation, u, compareUsers)
	s.usersByCreation = slices.Delete(s.usersByCreation, i, i+1)
}

// redactEvents removes a user's personal data, except the ID, from the audit log.
func (s *State) redactEvents(u *user) {
	for i := range s.events {
		e := &s.events[i]
		// The event of a rejected sign-up has no user ID, but its detail starts with the login.
		if e.User == u.ID || strings.HasPrefix(e.Detail, u.Login+": ") {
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
	}{
		{"login", u.Login, req.Login},
		{"name", u.Name, req.Name},
		{"email", email, req.Email},
	} {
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
		u.reset = nil // the old login may be the address that received the reset code
	}
	if req.Email != email {
		s.enterEmail(u, req.Email, false)
	}
	u.Login, u.Name = req.Login, req.Name
	s.addEvent(Event{
		Kind:    EventUserChanged,
		User:    u.ID,
		By:      req.By,
		Address: req.Address,
		Detail:  strings.Join(changed, " "),
	})
	return u.result(Done)
}

// isLoginAvailable reports whether a user is allowed to take a login. For a new user, userID is "".
func (s *State) isLoginAvailable(login, userID string) bool {
	for _, kind := range []Identity{Mail, Phone} {
		if owner := s.byIdentity[kind+":"+Identity(login)]; owner != nil && owner.ID != userID {
			return false // another user logs in with this address
		}
	}
	reserved := s.names.reserved[HashOf(login)]
	reservedForUser := reserved != nil && userID != "" && reserved.user == userID
	return s.byLogin[login] == nil && (reserved == nil || reservedForUser)
}

// reserveLogin reserves a login for a user until the given time. If userID is "", no one can take
// the login before then.
func (s *State) reserveLogin(login, userID string, until int64) {
	s.unreserveLogin(login)
	if until > s.now {
		r := &reservation{login: HashOf(login), until: until, user: userID}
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

// expireNames deletes expired reservations and old deletions.
func (s *State) expireNames() {
	n := &s.names
	for n.reservedDue.hasDue(s.now) {
		delete(n.reserved, n.reservedDue.pop().login)
	}
	for len(n.deletions) > 0 && n.deletions[0].At+DeletionRetention.Milliseconds() <= s.now {
		n.deletions = n.deletions[1:]
	}
}

// rewindNames is the part of rewindClock that corrects the times of reservations, deletions and
// invitations. It also sorts the users again, because their creation times might have changed.
func (s *State) rewindNames(clamp func(life time.Duration, times ...*int64)) {
	n := &s.names
	for _, r := range n.reserved {
		if r.until != math.MaxInt64 {
			clamp(MaxReservation, &r.until)
		}
	}
	n.deletions = slices.Clone(n.deletions) // readers may still hold the old slice
	for i := range n.deletions {
		clamp(0, &n.deletions[i].At)
	}
	for _, i := range s.invitations {
		clamp(MaxInvitationLife, &i.Expires)
	}
	n.reservedDue.rebuild()
	slices.SortFunc(s.usersByCreation, compareUsers)
}

// IsLoginAvailable reports whether a new user may take a login.
func (s *State) IsLoginAvailable(login string) bool { return s.isLoginAvailable(login, "") }

// Retired reports whether id belonged to a deleted user.
func (s *State) Retired(id string) bool { return s.names.retired[HashOf(id)] }

// Deletions returns the deletions after the given sequence number, and the newest sequence number.
// If the given number is too old or too new, reset is true and items is the complete list.
func (s *State) Deletions(after uint64) (items []Deletion, seq uint64, reset bool) {
	return itemsAfter(s.names.deletions, s.names.deletionSeq, after)
}

// nameRows encodes or decodes the reserved logins, the retired IDs and the deletions.
func (s *State) nameRows(c *coder) {
	n := &s.names
	reserved := sortedValues(n.reserved, func(a, b *reservation) int {
		return slices.Compare(a.login[:], b.login[:])
	})
	codePointerList(c, &reserved, "reserved logins", len(Hash{})+2, func(c *coder, r *reservation) {
		c.fixed(r.login[:])
		codeNumber(c, &r.until)
		c.user(&r.user)
	})
	retired := slices.SortedFunc(maps.Keys(n.retired), func(a, b Hash) int {
		return slices.Compare(a[:], b[:])
	})
	codeList(c, &retired, "retired ids", math.MaxInt32, len(Hash{}), func(c *coder, h *Hash) {
		c.fixed(h[:])
	})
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

// compareUsers orders users by creation time, and then by ID.
func compareUsers(a, b *user) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.ID, b.ID))
}
