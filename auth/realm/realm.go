// Package realm is auth's deterministic state machine. Its [State] holds users and their second
// factors, sessions with rotating refresh tokens, signing keys, revocations, legacy tokens and the
// audit log. A [Request] changes the state and produces a [Result]. Start reading at request.go.
//
// The package is pure: it uses no clock, randomness, I/O or locks. Times come from the log. IDs,
// keys and hashes of secrets arrive in requests. One goroutine drives the state. The values that
// its read methods return are never modified, so other goroutines may retain and read them.
//
// # Time
//
// All times are in Unix milliseconds. Decisions use the time of the slot, Result.At, which never
// decreases. If a clock was briefly ahead, that time stands still until the clocks catch up.
//
// The iat claim of an access token must not be later than the Result.At of its request. This
// ensures that a revocation, which is retained for AccessLife + Skew, outlives every token that it
// affects. If a clock jumps ahead by more than that and is then corrected, the most recent
// revocations are dropped early. Verifiers that already received them retain them (see package
// verify), but verifiers that start later miss them.
//
// # Sessions
//
// A session is a family of refresh tokens, numbered from generation 1. The state stores the SHA-256
// of the current token and of the previous one. The result of [Refresh] depends on the token:
//
//   - The current token is rotated. The request contains the successor's hash, and the successor
//     encrypted with the current token.
//   - The previous token with the same successor is a retry by a client that lost the response, and
//     succeeds at any time. A caller that derives successors with [Successor] therefore returns the
//     same one until it is used.
//   - The previous token with a different successor gets the encrypted successor, but only within
//     Grace of the rotation. This supports processes of an older version, which chose successors at
//     random. The encrypted successor is dropped after Grace, or at the next rotation.
//   - The previous token with a different successor after Grace, or any older token, counts as
//     reuse and revokes the session.
//
// The caller must check that the token's tag was computed with the family's key (see [Token]),
// which proves that this realm created it. A token of the current or previous generation that was
// never current lost a race and was never sent to a client. It is rejected as unknown and revokes
// nothing.
//
// A session expires IdleLife after its last rotation, or SessionLife after it was created. It is
// revoked by EndSession, EndSessions, SetPassword, ResetPassword, SetDisabled, RemoveUser and token
// reuse. A login that exceeds SessionsPerUserMax revokes the least recently used session. An app's
// session is also revoked by LeaveClient and RevokeClient and, if UseBoundGrant created it,
// together with its login session. The state retains a revoked session as long as its revocation,
// and an expired session for ExpiredKept.
//
// # Logins
//
// The caller checks a password outside the state machine, against a copy of the [User], and passes
// that copy's Version in [LogIn]. Changing the password or the second factor changes the Version,
// so a concurrent login fails with Stale. Rehashing the same password does not change it. Each
// recovery code and each TOTP step is accepted once, and using a step invalidates all earlier
// steps. A short password is one that the policy allows only with a second factor. A user who has
// one cannot remove the second factor.
//
// A user who has forgotten their password gets a code ([AddReset]) and sets a new password with it
// ([ResetPassword]). The state stores the SHA-256 of each user's latest code.
//
// A user can also log in by verifying an [Identity]. For an e-mail address or a phone number, they
// enter a code that was sent there ([AddCode], [LogInByCode]). For an account at another provider,
// the callback produces such a code. An identity belongs to the first user who verifies it.
//
// # Legacy tokens
//
// [ImportLegacy] imports the SHA-256 hashes of another system's tokens. Each token can be exchanged
// for a session once. As with Refresh, a retry gets the same refresh token. A revoked token can
// never be exchanged, even if it is imported again. A password change, EndSessions and SetDisabled
// revoke all of the user's legacy tokens that have been imported so far.
//
// # Memory
//
// BenchmarkMemory measures 487 bytes per user, 482 per session, 215 per legacy token and 218 per
// event on amd64, with password hashes of 100 bytes, logins of 16 bytes and user agents of 90
// bytes. The state retains the latest EventsMax audit events.
package realm

import (
	"strconv"
	"time"

	"dongne/internal/sharedlog"
)

// Spans of time.
const (
	AccessLife  = 5 * time.Minute      // of an access token
	Skew        = time.Minute          // by which clocks of ours may differ
	Grace       = 10 * time.Second     // in which the token before the current one gets the sealed successor
	IdleLife    = 30 * 24 * time.Hour  // of a session without a rotation
	SessionLife = 180 * 24 * time.Hour // of a session, however often it is rotated
	ExpiredKept = 24 * time.Hour       // what has expired is known as such
	// UsedKept is how long after its expiry a token of the older system is known that was revoked or exchanged, in case it
	// is imported again with a later one.
	UsedKept = 180 * 24 * time.Hour
	// LegacyLifeMax is how far in the future such a token may expire; what is later is cut to this.
	LegacyLifeMax = 180 * 24 * time.Hour
	// TokenAheadMax is how far in the future a token may expire that RevokeToken is about.
	TokenAheadMax = time.Hour
)

// Limits of the state. A request beyond them gets Full.
const (
	UsersMax           = 5_000_000
	SessionsMax        = 20_000_000
	SessionsPerUserMax = 100 // the next one ends another
	KeysMax            = 16
	RevocationsMax     = 1_000_000 // for RevokeToken; a session's end is always revoked
	LegacyMax          = 5_000_000
	RoutesMax          = 256     // with a stage
	EventsMax          = 100_000 // in memory; older ones are dropped there
)

// Limits of requests, in bytes unless they say otherwise. Encode refuses what is beyond them.
const (
	UserBytesMax     = 64 // of a user's id
	LoginBytesMax    = 64
	NameBytesMax     = 128
	EmailBytesMax    = 254
	PasswordBytesMax = 256 // of a password's hash
	GroupBytesMax    = 64
	GroupsMax        = 32  // of a user
	SecretBytesMax   = 256 // of a sealed TOTP secret, or a sealed successor
	RecoveryMax      = 16  // codes of a user
	ClientBytesMax   = 64
	ScopeBytesMax    = 256
	AgentBytesMax    = 256
	AddressBytesMax  = 64
	KeyIDBytesMax    = 64
	AlgBytesMax      = 16
	KeyBytesMax      = 2048 // of a public key, or a sealed private one
	RouteBytesMax    = 64
	EventBytesMax    = 32  // of an event's kind
	DetailBytesMax   = 256 // of an event
	RowsMax          = 1000
)

// Code says what came of a request.
type Code uint8

// Codes. Done and Same are successes, all others refusals, which changed nothing but the audit trail; Reuse ended a
// session.
const (
	Done    Code = iota
	Same         // Refresh, ExchangeLegacy: it was done before; Result.Sealed is what came of it
	Reuse        // Refresh: an old token came back; the family has ended
	Unknown      // no such session or token, or not the caller's
	SessionExpired
	SessionEnded
	UserUnknown
	UserDisabled
	UserExists // the id is another's
	LoginTaken
	Stale           // the password or the second factor changed since they were checked
	FactorNeeded    // the user's, or one that a short password needs
	StepUsed        // this TOTP step, or a later one, was used before
	RecoveryUnknown // no such recovery code; it may have been used
	ResetUnknown    // no such code of AddReset: it was used or replaced, or is too old
	PasswordShort   // too short without a second factor
	NotPending      // no such second factor waits to be confirmed
	LegacyUnknown
	LegacyExpired
	LegacyRevoked
	LegacyExchanged
	Full          // a limit of the state is reached
	Invalid       // the request cannot be meant: a bug of whoever made it
	CodeUnknown   // no such code of AddCode: it was used or is too old, or there were too many wrong ones
	CodeWrong     // not the code that was sent
	IdentityTaken // it is another user's
	IdentityLast  // the user would have no way to log in
	InviteUnknown // no such code of an invitation: it was used, taken back, or is too old
	codes
)

var codeTexts = [codes]string{"done", "same", "refresh-reuse", "unknown", "session-expired", "session-ended",
	"user-unknown", "user-disabled", "user-exists", "login-taken", "stale", "second-factor-needed", "totp-step-used",
	"recovery-code-unknown", "reset-code-unknown", "password-short", "not-pending", "legacy-unknown", "legacy-expired",
	"legacy-revoked", "legacy-exchanged", "full", "invalid", "login-code-unknown",
	"login-code-wrong", "identity-taken", "identity-last", "invitation-unknown"}

// String returns the code as the API and the audit trail have it: "second-factor-needed".
func (c Code) String() string {
	if c < codes {
		return codeTexts[c]
	}
	return "code-" + strconv.Itoa(int(c))
}

// OK says whether the request was done, now or before.
func (c Code) OK() bool { return c == Done || c == Same }

// Result is what came of a request. Beside Code and At, it has what its request's documentation says.
type Result struct {
	Code       Code
	At         int64     // time of the slot, Unix milliseconds: the iat of tokens that are made for it
	User       string    // whom it was about
	Session    SessionID // that was opened, rotated or ended
	Generation uint32    // of the session's current refresh token
	Scope      string    // of the session
	Groups     []string  // of the user; not to be changed
	Sealed     []byte    // with Same: the successor, as sealed by whoever made it; not to be changed
	Ended      int       // sessions that ended by it
	Added      int       // rows of a batch that were new,
	Kept       int       // that were there,
	Refused    int       // and that could not be taken
	Seq        uint64    // of the newest revocation after it
}

// Stage says which tokens count on a route while it moves to this realm.
type Stage uint8

// Stages, in the order of a migration; any may follow any.
const (
	StageUnset  Stage = iota // never set
	StageLegacy              // the older system decides alone
	StageShadow              // it decides; this realm's verdict is compared
	StageDual                // tokens of both count
	StageNew                 // this realm decides alone
	stages
)

var stageTexts = [stages]string{"", "legacy", "shadow", "dual", "new"}

// String returns "legacy", "shadow", "dual" or "new"; "" of one that was never set.
func (g Stage) String() string {
	if g < stages {
		return stageTexts[g]
	}
	return "stage-" + strconv.Itoa(int(g))
}

// ParseStage reads what String wrote; false for anything else, and for "".
func ParseStage(text string) (Stage, bool) {
	for g := StageLegacy; g < stages; g++ {
		if stageTexts[g] == text {
			return g, true
		}
	}
	return StageUnset, false
}

// limits are those of the state, smaller in tests.
type limits struct{ users, sessions, perUser, keys, revocations, legacy, routes, events int }

// State is a realm after some slot.
type State struct {
	position    sharedlog.Position
	clock       sharedlog.Clock
	now         int64  // of position, in milliseconds
	requests    uint64 // applied: says what came first within a millisecond
	users       map[string]*user
	byLogin     map[string]*user
	sessions    map[SessionID]*session // also ended ones, as long as their revocations
	due         deadlines[*session]    // each session that has not ended
	grace       []graced               // in order of time: what is sealed
	keys        []Key                  // in the order in which they sign
	revocations []Revocation           // by Seq, without gaps; what was appended never changes
	revoked     map[TokenID]bool       // those of revocations that are about a token
	seq         uint64                 // of the newest revocation ever
	legacy      map[Hash]*legacy
	legacyDue   deadlines[*legacy]
	identities  map[string][]Proven // by the id of the user
	byIdentity  map[Identity]*user
	codes       map[Hash]*code
	codesDue    deadlines[*code]
	stages      map[string]Stage
	clients     map[string]Client
	consents    map[string]consents // by user; none is empty
	grants      map[SessionID]*Grant
	grantsDue   []SessionID // those and used ones, oldest first
	idKeys      []Key       // of ID tokens, as keys
	names       names
	invitations map[Hash]*Invitation // by their codes; also some that are over
	order       []*user              // as compareUsers has them
	events      []Event              // by Seq, without gaps; RemoveUser alone takes something out of them
	eventSeq    uint64
	limits      limits

	format int // the newest format that the state has data of, or 0; see SnapshotIn

	operatorEmails map[string]bool         // ids of the users whose Email an operator entered
	boundTo        map[SessionID]SessionID // the login session with which an app session ends

	logoutEndpoints map[string]LogoutEndpoint // by client ID
	logoutQueues    map[string]*logoutQueue   // by client ID
}

// user is a User with what is not shown: in all 256 bytes, for which the allocator has a size.
type user struct {
	User
	cut   uint64     // the older system's tokens that became known before this request are revoked
	reset *reset     // nil: none
	alive []*session // that have not ended; in no order that counts
}

// session is a Session with its place among the deadlines.
type session struct {
	Session
	place int
}

// legacy is a token of an older system.
type legacy struct {
	Legacy
	hash  Hash
	known uint64 // the request that made it known
	place int
}

// graced is a session with a sealed successor, and when it was rotated.
type graced struct {
	session *session
	rotated int64
}

// New returns the state before slot 1.
func New() *State {
	return &State{users: map[string]*user{}, byLogin: map[string]*user{}, sessions: map[SessionID]*session{},
		revoked: map[TokenID]bool{}, legacy: map[Hash]*legacy{}, stages: map[string]Stage{},
		clients: map[string]Client{}, consents: map[string]consents{}, grants: map[SessionID]*Grant{},
		identities: map[string][]Proven{}, byIdentity: map[Identity]*user{}, codes: map[Hash]*code{},
		names: names{reserved: map[Hash]*reservation{}, retired: map[Hash]bool{}}, invitations: map[Hash]*Invitation{},
		operatorEmails: map[string]bool{}, boundTo: map[SessionID]SessionID{},
		logoutEndpoints: map[string]LogoutEndpoint{}, logoutQueues: map[string]*logoutQueue{},
		limits: limits{UsersMax, SessionsMax, SessionsPerUserMax, KeysMax, RevocationsMax, LegacyMax, RoutesMax, EventsMax}}
}

// Apply does a request at a place in the log. Places never go back in time.
func (s *State) Apply(at sharedlog.Position, q Request) Result {
	s.advance(at)
	s.requests++
	s.format = max(s.format, FormatOf(q))
	result := q.apply(s)
	result.At, result.Seq = s.now, s.seq
	return result
}

// advance moves to a slot, and forgets what is over by its time.
func (s *State) advance(at sharedlog.Position) {
	s.position, s.now = at, max(s.now, at.Time/int64(time.Millisecond))
	s.unseal()
	s.forgetRevocations()
	for s.due.until(s.now) {
		s.drop(s.due.pop())
	}
	for s.legacyDue.until(s.now) {
		s.forgetLegacy(s.legacyDue.pop())
	}
	for s.codesDue.until(s.now) {
		delete(s.codes, s.codesDue.pop().id)
	}
	for _, keys := range []*[]Key{&s.keys, &s.idKeys} {
		for len(*keys) > 1 && (*keys)[0].Retires <= s.now {
			*keys = (*keys)[1:]
		}
	}
	s.forgetGrants()
	s.forgetNames()
}

// refuse is a refusal of what a user asked for.
func refuse(c Code) Result { return Result{Code: c} }
