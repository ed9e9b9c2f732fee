package realm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"dongne/full/internal/wire"
)

// A snapshot starts with snapshotMagic. The following fields are encoded as in a command:
//
//   - the slot, its time in nanoseconds, the state's time in milliseconds, and the request count
//   - users, sessions, keys, revocations, legacy tokens, stages and events
//   - the valid reset codes (omitted if there are none and no section follows)
//   - the optional sections that have rows, each preceded by its number
//   - the CRC-32C of all preceding bytes, in little-endian order
//
// Each list starts with its length, and is sorted by ID or sequence number. Keys are in the order
// in which they sign. Equal states have equal snapshots, so a snapshot's SHA-256 identifies the
// state.
const snapshotMagic = "dRM1"

// The minimum and typical sizes of rows in a snapshot.
const (
	minUserBytes        = 19
	minSessionBytes     = 128
	minKeyBytes         = 7
	revocationBytes     = 19
	minLegacyBytes      = 53
	minStageBytes       = 2
	minEventBytes       = 23
	minResetBytes       = 35
	userBytesTypical    = 256
	sessionBytesTypical = 320
)

// Snapshot returns the encoded state.
func (s *State) Snapshot() []byte {
	estimate := 1024 + len(s.users)*userBytesTypical + len(s.sessions)*sessionBytesTypical +
		len(s.events)*96 + len(s.legacy)*96 + len(s.revocations)*32
	c := &coder{out: make([]byte, 0, estimate)}
	c.out = append(c.out, snapshotMagic...)
	s.codeState(c)
	if c.Err() != nil {
		panic("realm: cannot encode the state: " + c.Err().Error())
	}
	return wire.AppendChecksum(c.out, 0)
}

// Restore replaces the state with a snapshot. If the snapshot is invalid, it returns an error and
// leaves the state unchanged.
func (s *State) Restore(snapshot []byte) error {
	if !bytes.HasPrefix(snapshot, []byte(snapshotMagic)) {
		return errors.New("realm: the data is not an auth snapshot")
	}
	body, ok := wire.CutChecksum(snapshot)
	if !ok {
		return fmt.Errorf("realm: the snapshot of %d bytes has a wrong checksum", len(snapshot))
	}
	fresh := New()
	fresh.limits = s.limits
	c := newDecoder(body)
	c.Next(len(snapshotMagic))
	fresh.codeState(c)
	if err := c.finish(); err != nil {
		return err
	}
	// If no address is marked, the snapshot might be from a version that did not store the marks.
	if len(fresh.usersWithOperatorEmail()) == 0 {
		fresh.recoverOperatorEmails()
	}
	if err := fresh.Check(); err != nil {
		return err
	}
	*s = *fresh
	return nil
}

// codeState encodes or decodes the entire state.
func (s *State) codeState(c *coder) {
	sections := s.sections()
	codeNumber(c, &s.position.Slot)
	codeNumber(c, &s.position.Time)
	codeNumber(c, &s.now)
	codeNumber(c, &s.requestCount)
	users := sortedValues(s.users, func(a, b *user) int { return cmp.Compare(a.ID, b.ID) })
	codePointerList(c, &users, "users", minUserBytes, userRow)
	sessions := sortedValues(s.sessions, func(a, b *session) int { return slices.Compare(a.ID[:], b.ID[:]) })
	codePointerList(c, &sessions, "sessions", minSessionBytes, sessionRow)
	codeList(c, &s.keys, "keys", math.MaxInt32, minKeyBytes, keyRow)
	codeNumber(c, &s.revocationSeq)
	codeList(c, &s.revocations, "revocations", math.MaxInt32, revocationBytes, revocationRow)
	legacies := sortedValues(s.legacy, func(a, b *legacy) int { return slices.Compare(a.hash[:], b.hash[:]) })
	codePointerList(c, &legacies, "tokens", minLegacyBytes, legacyRow)
	routes := s.Stages()
	codeList(c, &routes, "stages", math.MaxInt32, minStageBytes, stageRow)
	codeNumber(c, &s.eventSeq)
	codeList(c, &s.events, "events", math.MaxInt32, minEventBytes, eventRow)
	s.resetRows(c, users, slices.ContainsFunc(sections, section.hasRows))
	if c.decoded() {
		s.buildIndexes(c, users, sessions, legacies, routes)
	}
	codeSections(c, sections)
}

// A section is a part of a snapshot that is omitted if it has no rows. Snapshots from before a
// section was introduced are therefore still valid.
type section struct {
	rowCount int
	codeRows func(c *coder)
}

func (sec section) hasRows() bool { return sec.rowCount > 0 }

// sections returns the optional sections of a snapshot. A section's number is its position in this
// list, starting at 1, so sections must never be removed or reordered. Add the data of a new
// section to Copy.Capture too.
func (s *State) sections() []section {
	return []section{
		{len(s.clients), s.clientRows},
		{len(s.consents), s.consentRows},
		{len(s.grants), s.grantRows},
		{len(s.idKeys), s.idKeyRows},
		{len(s.byIdentity), s.identityRows},
		{len(s.codes), s.codeRows},
		{len(s.names.reserved) + int(s.names.deletionSeq), s.nameRows},
		{len(s.invitations), s.invitationRows},
		{len(s.usersWithOperatorEmail()), s.operatorEmailRows},
		{len(s.boundTo), s.boundRows},
		{len(s.logoutEndpoints), s.logoutEndpointRows},
		{len(s.logoutQueues), s.logoutQueueRows},
		{len(s.recoveringUsers()), s.recoveryRows},
	}
}

func (s *State) idKeyRows(c *coder) {
	codeList(c, &s.idKeys, "keys", math.MaxInt32, minKeyBytes, keyRow)
}

// codeSections encodes or decodes the sections that have rows. Each is preceded by its number.
func codeSections(c *coder, sections []section) {
	for i, section := range sections {
		n := uint8(i + 1)
		present := section.hasRows()
		if c.reading {
			ahead := c.Reader // a copy, so that the number is not consumed
			present = ahead.Len() > 0 && ahead.Byte() == n
		}
		if present {
			codeNumber(c, &n)
			section.codeRows(c)
		}
	}
}

// resetRow is a user's reset code in a snapshot.
type resetRow struct {
	user uint32 // the index in the sorted list of users
	reset
}

// resetRows encodes or decodes the valid reset codes. The list is omitted if it is empty and no
// section follows it.
func (s *State) resetRows(c *coder, users []*user, sectionFollows bool) {
	var rows []resetRow
	for i, u := range users {
		if !c.reading && u.reset.isValid(s.now) {
			rows = append(rows, resetRow{uint32(i), *u.reset})
		}
	}
	if len(rows) == 0 && c.Len() == 0 && !sectionFollows {
		return // snapshots from before reset codes existed also end here
	}
	codeList(c, &rows, "reset codes", len(users), minResetBytes, func(c *coder, r *resetRow) {
		codeNumber(c, &r.user)
		c.fixed(r.code[:])
		codeNumber(c, &r.expires)
		c.flag(&r.removeTOTP)
	})
	if !c.reading {
		return
	}
	for _, r := range rows {
		if int(r.user) >= len(users) || users[r.user].reset != nil {
			c.Failf("invalid or duplicate user index %d in a reset code (there are %d users)",
				r.user, len(users))
			return
		}
		users[r.user].reset = &r.reset
	}
}

func sortedValues[K comparable, V any](m map[K]V, compare func(a, b V) int) []V {
	all := make([]V, 0, len(m))
	all = slices.AppendSeq(all, maps.Values(m))
	slices.SortFunc(all, compare)
	return all
}

// buildIndexes builds the state's maps and deadlines from decoded rows.
func (s *State) buildIndexes(c *coder, users []*user, sessions []*session, legacies []*legacy,
	routes []RouteStage) {
	for _, u := range users {
		s.users[u.ID], s.byLogin[u.Login] = u, u
		s.indexMethods(u)
	}
	s.usersByCreation = slices.SortedFunc(slices.Values(users), compareUsers)
	for _, sess := range sessions {
		u := s.users[sess.User]
		if u == nil && sess.Ended == 0 {
			c.Failf("session %v belongs to the unknown user %q", sess.ID, sess.User)
			return
		}
		if u != nil {
			sess.User = u.ID // share the string to save memory
		}
		sess.index = -1
		s.sessions[sess.ID] = sess
		if sess.Ended == 0 {
			u.alive = append(u.alive, sess)
			s.sessionsDue.add(sess)
		}
		if sess.Sealed != nil {
			s.grace = append(s.grace, graceEntry{sess, sess.Rotated})
		}
	}
	slices.SortStableFunc(s.grace, func(a, b graceEntry) int { return cmp.Compare(a.rotated, b.rotated) })
	for _, r := range s.revocations {
		if r.Kind == RevokedToken {
			s.revokedTokens[r.ID] = true
		}
	}
	for _, l := range legacies {
		if u := s.users[l.User]; u != nil {
			l.User = u.ID
		}
		s.legacy[l.hash] = l
		s.legacyDue.add(l)
	}
	for _, r := range routes {
		s.stages[r.Route] = r.Stage
	}
	if len(s.users) != len(users) || len(s.sessions) != len(sessions) ||
		len(s.legacy) != len(legacies) || len(s.stages) != len(routes) {
		c.Failf("duplicate row")
	}
}

func userRow(c *coder, u *user) {
	c.user(&u.ID)
	c.text(&u.Login, "login", MaxLoginBytes)
	c.text(&u.Name, "name", MaxNameBytes)
	email := u.Methods.EnteredEmail()
	c.text(&email, "email", MaxEmailBytes)
	if c.reading {
		u.Methods = newMethods(nil, Method{typed: email})
	}
	c.text(&u.Password, "password", MaxPasswordBytes)
	c.flag(&u.Short)
	c.groups(&u.Groups)
	c.bytes(&u.TOTP.Secret, "secret", MaxSecretBytes)
	c.bytes(&u.TOTP.Pending, "secret", MaxSecretBytes)
	codeNumber(c, &u.TOTP.Step)
	c.recovery(&u.Recovery)
	codeNumber(c, &u.Version)
	c.flag(&u.Disabled)
	codeNumber(c, &u.Created)
	codeNumber(c, &u.Changed)
	codeNumber(c, &u.LoggedIn)
	codeNumber(c, &u.legacyCutoff)
}

func sessionRow(c *coder, sess *session) {
	c.fixed(sess.ID[:])
	c.user(&sess.User)
	c.text(&sess.Client, "client", MaxClientBytes)
	c.text(&sess.Scope, "scope", MaxScopeBytes)
	c.text(&sess.Agent, "agent", MaxAgentBytes)
	c.address(&sess.Address)
	for _, time := range []*int64{
		&sess.Created, &sess.Used, &sess.Rotated, &sess.Expires, &sess.MaxExpires, &sess.Ended,
	} {
		codeNumber(c, time)
	}
	codeNumber(c, &sess.Generation)
	c.fixed(sess.Key[:])
	c.fixed(sess.Current[:])
	c.fixed(sess.Previous[:])
	c.bytes(&sess.Sealed, "sealed successor", MaxSecretBytes)
}

func keyRow(c *coder, k *Key) {
	c.text(&k.ID, "key id", MaxKeyIDBytes)
	c.text(&k.Alg, "alg", MaxAlgBytes)
	c.bytes(&k.Public, "public key", MaxKeyBytes)
	c.bytes(&k.Sealed, "sealed key", MaxKeyBytes)
	codeNumber(c, &k.Published)
	codeNumber(c, &k.Signs)
	codeNumber(c, &k.Retires)
}

func revocationRow(c *coder, r *Revocation) {
	codeNumber(c, &r.Seq)
	codeNumber(c, &r.Kind)
	c.fixed(r.ID[:])
	codeNumber(c, &r.Expires)
}

func legacyRow(c *coder, l *legacy) {
	c.fixed(l.hash[:])
	c.user(&l.User)
	codeNumber(c, &l.Expires)
	c.flag(&l.Revoked)
	codeNumber(c, &l.Exchanged)
	c.fixed(l.Session[:])
	codeNumber(c, &l.importRequest)
}

func stageRow(c *coder, r *RouteStage) {
	c.text(&r.Route, "route", MaxRouteBytes)
	codeNumber(c, &r.Stage)
}

func eventRow(c *coder, e *Event) {
	codeNumber(c, &e.Seq)
	codeNumber(c, &e.At)
	c.text(&e.Kind, "kind", MaxEventKindBytes)
	c.user(&e.User)
	c.by(&e.By)
	c.fixed(e.Session[:])
	c.address(&e.Address)
	c.text(&e.Detail, "detail", MaxDetailBytes)
}
