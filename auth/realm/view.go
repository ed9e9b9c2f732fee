package realm

import (
	"maps"
	"slices"
	"sort"

	"dongne/internal/sharedlog"
)

// User is what is known of a user. Its slices are not to be changed.
type User struct {
	ID       string
	Login    string
	Name     string
	Methods  Methods // addresses and linked accounts
	Password string  // its hash; "": none
	Groups   []string
	TOTP     TOTP
	Recovery []Hash // of the recovery codes that were not used
	Version  uint32 // counts, from 1, what the password and the second factor have been
	Disabled bool
	Short    bool  // the password is too short without a second factor
	Created  int64 // Unix milliseconds, as all times
	Changed  int64 // the password
	LoggedIn int64 // last; 0: never
}

// TOTP is a user's second factor.
type TOTP struct {
	Secret  []byte // sealed; nil: he has none
	Pending []byte // sealed, waits to be confirmed; nil: none
	Step    uint64 // the last that was used
}

// Session is a family of refresh tokens.
type Session struct {
	ID         SessionID
	User       string
	Client     string
	Scope      string
	Agent      string
	Address    string
	Created    int64 // Unix milliseconds, as all times
	Used       int64 // the last log-in or refresh
	Rotated    int64 // since the current token is
	Expires    int64 // unless it is rotated
	End        int64 // whatever is done
	Ended      int64 // 0: it has not
	Generation uint32
	Key        FamilyKey
	Current    Hash
	Previous   Hash   // zero: none
	Sealed     []byte // the current token, sealed under the one before, within Grace
}

// Alive says whether the session counts at a time.
func (sess *Session) Alive(now int64) bool { return sess.Ended == 0 && now < sess.Expires }

// Key is a signing key.
type Key struct {
	ID        string // kid
	Alg       string
	Public    []byte // JWK
	Sealed    []byte // the private key
	Published int64  // Unix milliseconds, as all times
	Signs     int64  // from when it does
	Retires   int64  // from when it is not published; 0: it has no successor
}

// RevocationKind says what a revocation is about.
type RevocationKind uint8

// Kinds of revocations.
const (
	RevokedSession RevocationKind = 1 + iota // all tokens of a session
	RevokedToken
)

// String returns "session" or "token".
func (k RevocationKind) String() string {
	if k == RevokedToken {
		return "token"
	}
	return "session"
}

// Revocation is something that verifiers must not accept, as long as a token of it may live.
type Revocation struct {
	Seq     uint64
	Kind    RevocationKind
	ID      [16]byte
	Expires int64 // Unix milliseconds: after it, it is forgotten
}

// Text returns the sid or jti that the tokens carry.
func (r Revocation) Text() string {
	if r.Kind == RevokedToken {
		return TokenID(r.ID).String()
	}
	return SessionID(r.ID).String()
}

// Legacy is a token of the older system.
type Legacy struct {
	User      string
	Expires   int64     // Unix milliseconds, as all times
	Revoked   bool      // alone, or with all of its user's
	Exchanged int64     // 0: it was not
	Session   SessionID // that it was exchanged for
}

// Position returns the place of the last slot.
func (s *State) Position() sharedlog.Position { return s.position }

// Now returns its time in Unix milliseconds.
func (s *State) Now() int64 { return s.now }

// view returns a copy of the user, or false if u is nil.
func (u *user) view() (User, bool) {
	if u == nil {
		return User{}, false
	}
	return u.User, true
}

// User returns a user; false: there is none of this id.
func (s *State) User(id string) (User, bool) {
	return s.users[id].view()
}

// UserByLogin returns the user of a normal login; false: there is none.
func (s *State) UserByLogin(login string) (User, bool) {
	return s.byLogin[login].view()
}

// Session returns a session, alive or not; false: there is none, or it is long over.
func (s *State) Session(id SessionID) (Session, bool) {
	if sess := s.sessions[id]; sess != nil {
		return sess.Session, true
	}
	return Session{}, false
}

// Sessions returns the sessions of a user that are alive at a time, in the order in which they were opened.
func (s *State) Sessions(user string, now int64) []Session {
	u := s.users[user]
	if u == nil {
		return nil
	}
	var all []Session
	for _, sess := range u.sessions() {
		if sess.Alive(now) {
			all = append(all, sess.Session)
		}
	}
	return all
}

// IDAlg is the algorithm of ID tokens, unless a client asks for another.
const IDAlg = "RS256"

// Keys returns the keys for access tokens that are published at a time, in the order in which they sign.
func (s *State) Keys(now int64) []Key { return publishedKeys(s.keys, now) }

// IDKeys returns those for ID tokens alone.
func (s *State) IDKeys(now int64) []Key { return publishedKeys(s.idKeys, now) }

func publishedKeys(keys []Key, now int64) []Key {
	var all []Key
	for _, k := range keys {
		if k.Retires == 0 || now < k.Retires {
			all = append(all, k)
		}
	}
	return all
}

// SigningKey returns the key that signs access tokens at a time; false: there are no keys. By a clock behind the log's, it may be
// that none does yet: then it is the first.
func (s *State) SigningKey(now int64) (Key, bool) { return signingKey(s.keys, now) }

// SigningIDKey returns the key that signs ID tokens with IDAlg, in the same way.
func (s *State) SigningIDKey(now int64) (Key, bool) { return signingKey(s.idKeys, now) }

func signingKey(keys []Key, now int64) (Key, bool) {
	if len(keys) == 0 {
		return Key{}, false
	}
	current := keys[0]
	for _, k := range keys[1:] {
		if k.Signs <= now {
			current = k
		}
	}
	return current, true
}

// Revocations returns the revocations after a sequence number, and the number of the newest ever. reset: what was
// between is no longer known, or never was here: then items are all that there are, and whoever asks must forget the
// others.
func (s *State) Revocations(after uint64) (items []Revocation, seq uint64, reset bool) {
	return itemsAfter(s.revocations, s.seq, after)
}

// itemsAfter implements Revocations for any list that is numbered without gaps up to newest.
func itemsAfter[T any](all []T, newest, after uint64) (items []T, seq uint64, reset bool) {
	dropped := newest - uint64(len(all))
	if after < dropped || after > newest {
		return slices.Clip(all), newest, true
	}
	return slices.Clip(all[after-dropped:]), newest, false
}

// RevokedSession says whether a session is revoked, by what is known now.
func (s *State) RevokedSession(id SessionID) bool {
	sess := s.sessions[id]
	return sess != nil && sess.Ended != 0
}

// RevokedToken says whether a token is revoked by its own id.
func (s *State) RevokedToken(id TokenID) bool { return s.revoked[id] }

// Legacy returns a token of the older system by its hash; false: it is unknown.
func (s *State) Legacy(hash Hash) (Legacy, bool) {
	l := s.legacy[hash]
	if l == nil {
		return Legacy{}, false
	}
	token := l.Legacy
	token.Revoked = s.isLegacyRevoked(l)
	return token, true
}

// Stage returns the stage of a route; StageUnset: it was never set.
func (s *State) Stage(route string) Stage { return s.stages[route] }

// RouteStage is a route with its stage.
type RouteStage struct {
	Route string
	Stage Stage
}

// Stages returns the routes whose stage was set, in order.
func (s *State) Stages() []RouteStage {
	var all []RouteStage
	for _, route := range slices.Sorted(maps.Keys(s.stages)) {
		all = append(all, RouteStage{route, s.stages[route]})
	}
	return all
}

// Counts says how much there is.
type Counts struct {
	Users       int
	Sessions    int // that have not ended, though they may have expired
	Ended       int // that are still known
	Keys        int
	Revocations int
	Legacy      int
	Events      int // in memory
}

// Counts returns how much there is.
func (s *State) Counts() Counts {
	alive := len(s.due.heap)
	return Counts{len(s.users), alive, len(s.sessions) - alive, len(s.keys), len(s.revocations), len(s.legacy),
		len(s.events)}
}

// Kinds of events, beside those of Note.
const (
	EventSignUp          = "sign-up"
	EventLogIn           = "log-in"
	EventLogInRefused    = "log-in-refused" // Detail: the Code
	EventReuse           = "refresh-reuse"  // Detail: which generation
	EventSessionEnded    = "session-ended"  // Detail: why
	EventTokenRevoked    = "token-revoked"  // Detail: its jti
	EventPassword        = "password-changed"
	EventDisabled        = "user-disabled"
	EventEnabled         = "user-enabled"
	EventGroups          = "groups-changed" // Detail: the groups
	EventTOTPAdded       = "totp-added"
	EventTOTPConfirmed   = "totp-confirmed"
	EventTOTPRemoved     = "totp-removed"
	EventKeyAdded        = "key-added"       // Detail: its id
	EventLegacyImported  = "legacy-imported" // Detail: how many
	EventLegacyRevoked   = "legacy-revoked"
	EventLegacyExchanged = "legacy-exchanged" // Detail: the client
	EventLegacyRefused   = "legacy-refused"   // Detail: the Code
	EventStage           = "stage-set"        // Detail: the route, from what, to what
	EventSeeded          = "users-seeded"     // Detail: how many
	EventResetAdded      = "reset-code-made"  // Detail: whether it removes the second factor
	EventAPIKey          = "api-key-made"     // Detail: its name
	EventClient          = "client-set"       // Detail: its id
	EventClientRemoved   = "client-removed"   // Detail: its id
	EventConsent         = "client-allowed"   // Detail: the client
	EventConsentEnded    = "client-left"      // Detail: the client
	EventReset           = "password-reset"
	EventIdentityAdded   = "identity-added" // Detail: its kind
	EventIdentityRemoved = "identity-removed"
	EventPrimarySet      = "primary-address-set"    // Detail: its kind
	EventResetRefused    = "password-reset-refused" // Detail: the Code
	EventUserRemoved     = "user-removed"
	EventUserChanged     = "user-changed" // Detail: what of him
	EventEmailSet        = "email-set"
	EventInvited         = "invitation-made"
	EventUninvited       = "invitation-removed"
)

// Event is an entry of the audit trail.
type Event struct {
	Seq     uint64
	At      int64 // Unix milliseconds
	Kind    string
	User    string    // whom it is about
	By      string    // who did it; "": the user himself, or the service
	Session SessionID // zero: none
	Address string
	Detail  string
}

// Filter selects events. Its zero fields select all.
type Filter struct {
	Kind  string
	User  string // whom they are about, or who did it
	Since int64  // Unix milliseconds
	Until int64  // before this
}

func (f *Filter) matches(e *Event) bool {
	return (f.Kind == "" || f.Kind == e.Kind) && (f.User == "" || f.User == e.User || f.User == e.By) &&
		e.At >= f.Since && (f.Until == 0 || e.At < f.Until)
}

// EventsBefore returns up to limit events before a sequence number, newest first. With 0 it starts at
// the newest. Only the newest MaxEvents events are in memory.
func (s *State) EventsBefore(before uint64, f Filter, limit int) []Event {
	end := len(s.events)
	if before > 0 {
		end = sort.Search(end, func(i int) bool { return s.events[i].Seq >= before })
	}
	var found []Event
	for i := end - 1; i >= 0 && len(found) < limit; i-- {
		if f.matches(&s.events[i]) {
			found = append(found, s.events[i])
		}
	}
	return found
}
