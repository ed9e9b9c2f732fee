package realm

import (
	"maps"
	"slices"
	"sort"

	"dongne/full/internal/sharedlog"
)

// A User is a copy of a user's record. Do not modify its slices.
type User struct {
	ID       string
	Login    string
	Name     string
	Methods  Methods // addresses and linked accounts
	Password string  // the hash, or "" for a user without a password
	Groups   []string
	TOTP     TOTP
	Recovery []Hash // hashes of the unused recovery codes
	Version  uint32 // starts at 1, and increases when the password or the second factor changes
	Disabled bool
	Short    bool  // the password is too short without a second factor
	Created  int64 // Unix milliseconds, like all times
	Changed  int64 // when the password was last set
	LoggedIn int64 // time of the last login, or 0
}

// TOTP is a user's second factor.
type TOTP struct {
	Secret  []byte // encrypted; nil if the user has no second factor
	Pending []byte // an encrypted secret that awaits confirmation, or nil
	Step    uint64 // the last time step that was used
}

// Session is a family of refresh tokens.
type Session struct {
	ID         SessionID
	User       string
	Client     string
	Scope      string
	Agent      string
	Address    string
	Created    int64 // Unix milliseconds, like all times
	Used       int64 // time of the last login or refresh
	Rotated    int64 // when the current token was issued
	Expires    int64 // when the session expires unless it is refreshed
	MaxExpires int64 // the latest possible expiry
	Ended      int64 // when the session was revoked, or 0
	Generation uint32
	Key        FamilyKey
	Current    Hash
	Previous   Hash   // zero in generation 1
	Sealed     []byte // the current token, encrypted with the previous one; retained for Grace
}

// Alive reports whether the session is neither revoked nor expired at the given time.
func (sess *Session) Alive(now int64) bool { return sess.Ended == 0 && now < sess.Expires }

// Key is a signing key.
type Key struct {
	ID        string // kid
	Alg       string
	Public    []byte // JWK
	Sealed    []byte // the encrypted private key
	Published int64  // Unix milliseconds, like all times
	Signs     int64  // when the key starts to sign
	Retires   int64  // when the key stops being published; 0 while it has no successor
}

// A RevocationKind distinguishes revoked sessions from revoked tokens.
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

// A Revocation identifies a session or token that verifiers must reject. It is retained until all
// affected tokens have expired.
type Revocation struct {
	Seq     uint64
	Kind    RevocationKind
	ID      [16]byte
	Expires int64 // when the revocation is deleted, in Unix milliseconds
}

// Text returns the sid or jti that the tokens carry.
func (r Revocation) Text() string {
	if r.Kind == RevokedToken {
		return TokenID(r.ID).String()
	}
	return SessionID(r.ID).String()
}

// A Legacy describes a token that was imported from a legacy system.
type Legacy struct {
	User      string
	Expires   int64     // Unix milliseconds, like all times
	Revoked   bool      // revoked individually, or together with all of the user's tokens
	Exchanged int64     // time of the exchange, or 0
	Session   SessionID // the session that the exchange opened
}

// Position returns the log position of the last applied slot.
func (s *State) Position() sharedlog.Position { return s.position }

// Now returns the state's time in Unix milliseconds.
func (s *State) Now() int64 { return s.now }

// view returns a copy of the user, or false if u is nil.
func (u *user) view() (User, bool) {
	if u == nil {
		return User{}, false
	}
	return u.User, true
}

// User returns the user with an ID, or false if there is none.
func (s *State) User(id string) (User, bool) {
	return s.users[id].view()
}

// UserByLogin returns the user with a normalized login, or false if there is none.
func (s *State) UserByLogin(login string) (User, bool) {
	return s.byLogin[login].view()
}

// Session returns a session, even if it is revoked or expired. It returns false if the session
// never existed or has been deleted.
func (s *State) Session(id SessionID) (Session, bool) {
	if sess := s.sessions[id]; sess != nil {
		return sess.Session, true
	}
	return Session{}, false
}

// Sessions returns the user's sessions that are alive at the given time, oldest first.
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

// Keys returns the keys for access tokens that are published at the given time. They are ordered by
// when they start to sign.
func (s *State) Keys(now int64) []Key { return publishedKeys(s.keys, now) }

// IDKeys is like Keys, for the keys that sign only ID tokens.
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

// SigningKey returns the key that signs access tokens at the given time, or false if there are no
// keys. The caller's clock can lag behind the log's, so the time can be before any key starts to
// sign. SigningKey then returns the first key.
func (s *State) SigningKey(now int64) (Key, bool) { return signingKey(s.keys, now) }

// SigningIDKey is like SigningKey, for ID tokens that use IDAlg.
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

// Revocations returns the revocations after the given sequence number, and the newest sequence
// number. If the given number is too old or too new, reset is true and items is the complete list,
// which replaces the caller's list.
func (s *State) Revocations(after uint64) (items []Revocation, seq uint64, reset bool) {
	return itemsAfter(s.revocations, s.revocationSeq, after)
}

// itemsAfter implements Revocations for any list whose items are numbered without gaps. newest is
// the sequence number of the list's last item.
func itemsAfter[T any](all []T, newest, after uint64) (items []T, seq uint64, reset bool) {
	dropped := newest - uint64(len(all))
	if after < dropped || after > newest {
		return slices.Clip(all), newest, true
	}
	return slices.Clip(all[after-dropped:]), newest, false
}

// RevokedSession reports whether the state has a revocation for the session.
func (s *State) RevokedSession(id SessionID) bool {
	sess := s.sessions[id]
	return sess != nil && sess.Ended != 0
}

// RevokedToken reports whether an access token was revoked individually.
func (s *State) RevokedToken(id TokenID) bool { return s.revokedTokens[id] }

// Legacy returns the legacy token with a hash, or false if it is unknown.
func (s *State) Legacy(hash Hash) (Legacy, bool) {
	l := s.legacy[hash]
	if l == nil {
		return Legacy{}, false
	}
	token := l.Legacy
	token.Revoked = s.isLegacyRevoked(l)
	return token, true
}

// Stage returns the stage of a route, or StageUnset if it has none.
func (s *State) Stage(route string) Stage { return s.stages[route] }

// RouteStage is a route with its stage.
type RouteStage struct {
	Route string
	Stage Stage
}

// Stages returns the routes whose stage was set, sorted by route.
func (s *State) Stages() []RouteStage {
	var all []RouteStage
	for _, route := range slices.Sorted(maps.Keys(s.stages)) {
		all = append(all, RouteStage{route, s.stages[route]})
	}
	return all
}

// Counts holds the number of objects in the state.
type Counts struct {
	Users       int
	Sessions    int // not revoked, but possibly expired
	Ended       int // revoked sessions that are still retained
	Keys        int
	Revocations int
	Legacy      int
	Events      int // in memory
}

// Counts returns the number of objects of each kind.
func (s *State) Counts() Counts {
	alive := len(s.sessionsDue.heap)
	return Counts{
		Users:       len(s.users),
		Sessions:    alive,
		Ended:       len(s.sessions) - alive,
		Keys:        len(s.keys),
		Revocations: len(s.revocations),
		Legacy:      len(s.legacy),
		Events:      len(s.events),
	}
}

// These are the kinds of audit events. A [Note] can add other kinds.
const (
	EventSignUp          = "sign-up"
	EventLogIn           = "log-in"
	EventLogInRefused    = "log-in-refused" // Detail: the Code
	EventReuse           = "refresh-reuse"  // Detail: the generation
	EventSessionEnded    = "session-ended"  // Detail: the reason
	EventTokenRevoked    = "token-revoked"  // Detail: its jti
	EventPassword        = "password-changed"
	EventDisabled        = "user-disabled"
	EventEnabled         = "user-enabled"
	EventGroups          = "groups-changed" // Detail: the groups
	EventTOTPAdded       = "totp-added"
	EventTOTPConfirmed   = "totp-confirmed"
	EventTOTPRemoved     = "totp-removed"
	EventKeyAdded        = "key-added"       // Detail: its id
	EventLegacyImported  = "legacy-imported" // Detail: the counts
	EventLegacyRevoked   = "legacy-revoked"
	EventLegacyExchanged = "legacy-exchanged" // Detail: the client
	EventLegacyRefused   = "legacy-refused"   // Detail: the Code
	EventStage           = "stage-set"        // Detail: the route, its old stage and its new stage
	EventSeeded          = "users-seeded"     // Detail: the number of users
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
	EventUserChanged     = "user-changed" // Detail: the names of the changed fields
	EventEmailSet        = "email-set"
	EventInvited         = "invitation-made"
	EventUninvited       = "invitation-removed"
)

// Event is an entry of the audit trail.
type Event struct {
	Seq     uint64
	At      int64 // Unix milliseconds
	Kind    string
	User    string    // the affected user
	By      string    // the actor, or "" for the user or auth itself
	Session SessionID // optional
	Address string
	Detail  string
}

// A Filter selects events. A zero field matches every event.
type Filter struct {
	Kind  string
	User  string // matches the affected user or the actor
	Since int64  // Unix milliseconds
	Until int64  // exclusive
}

func (f *Filter) matches(e *Event) bool {
	matchesKind := f.Kind == "" || f.Kind == e.Kind
	matchesUser := f.User == "" || f.User == e.User || f.User == e.By
	matchesTime := e.At >= f.Since && (f.Until == 0 || e.At < f.Until)
	return matchesKind && matchesUser && matchesTime
}

// EventsBefore returns up to limit events before the given sequence number, newest first. If that
// number is 0, it starts at the newest event. Only the newest MaxEvents events are in memory.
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
