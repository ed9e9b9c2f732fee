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
// All times are in Unix milliseconds. Decisions use the time that the log records for the slot
// (Result.At), which never decreases. If a server's clock was briefly ahead, the log's time stands
// still until the real time has caught up with it.
//
// The iat claim of an access token must not be later than the Result.At of its request. This
// ensures that a revocation, which is retained for AccessLife + Skew, outlives every token that it
// affects. If a clock jumps ahead by more than that period and is then corrected, the most recent
// revocations are dropped early. Verifiers that have already received those revocations keep them
// (see package verify), but verifiers that start later miss them.
//
// # Sessions
//
// A session is a family of refresh tokens, numbered from generation 1. The state stores the SHA-256
// of the current token and of the previous one. The result of [Refresh] depends on the token:
//
//   - The current token is rotated, which means that its successor replaces it. The request
//     contains the successor's hash, and a copy of the successor that is encrypted with the current
//     token.
//   - The previous token succeeds at any time if the request has the same successor as the rotation
//     had. This is a retry by a client that lost the response. A caller that derives successors
//     with [Successor] therefore returns the same successor until the client has used it.
//   - If the previous token arrives with a different successor within Grace of the rotation, the
//     result contains the stored, encrypted successor. This supports processes of an older version,
//     which chose successors at random. The encrypted successor is dropped after Grace, or at the
//     next rotation.
//   - The previous token with a different successor after Grace, or any older token, counts as
//     reuse and revokes the session.
//
// The caller must check that the token's tag was computed with the family's key (see [Token]),
// which proves that this realm created the token. Two concurrent refreshes can each create a
// genuine token of the same generation, but only one of them is stored and sent to a client. If the
// discarded token is presented while its generation is the current or the previous one, it is
// rejected as unknown, and the session is not revoked.
//
// A session expires IdleLife after its last rotation, or SessionLife after it was created. It is
// revoked by EndSession, EndSessions, SetPassword, ResetPassword, SetDisabled, RemoveUser and token
// reuse. A login that exceeds MaxSessionsPerUser revokes the least recently used session. An app's
// session is also revoked by LeaveClient and RevokeClient. If UseBoundGrant created the app's
// session, it is also revoked when the login session that authorized the app is revoked.
//
// The state retains a revoked session until its [Revocation] expires. It retains an expired session
// for ExpiredRetention.
//
// When an app's session is revoked, or deleted after its expiry, the state queues a [Logout] if the
// app has a [LogoutEndpoint].
//
// # Logins
//
// The caller checks a password outside the state machine, against a copy of the [User], and passes
// that copy's Version in [LogIn]. Changing the password or the second factor changes the Version,
// so a concurrent login fails with Stale. Rehashing the same password does not change the Version.
// Each recovery code and each TOTP time step is accepted once, and using a step invalidates all
// earlier steps. A short password is one that the policy allows only with a second factor. A user
// who has a short password cannot remove the second factor.
//
// A user who has forgotten their password gets a code ([AddRecovery]) and sets a new password with it
// ([ResetPassword]). The state stores the SHA-256 of each user's latest code.
//
// A user can also log in by verifying an [Identity]. For an e-mail address or a phone number, they
// enter a code that was sent there ([AddCode], [LogInByCode]). For an account at another provider,
// auth creates such a code when the provider redirects the user back. An identity belongs to the
// first user who verifies it. [Methods] lists a user's identities.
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
// BenchmarkMemory measures 519 bytes per user, 482 per session, 215 per legacy token and 218 per
// event on amd64, with password hashes of 100 bytes, logins of 16 bytes and user agents of 90
// bytes. The state retains the latest MaxEvents audit events.
package realm

import (
	"strconv"
	"time"

	"dongne/full/internal/sharedlog"
)

// Lifetimes and retention periods.
const (
	AccessLife       = 5 * time.Minute      // lifetime of an access token
	Skew             = time.Minute          // maximum difference between the servers' clocks
	Grace            = 10 * time.Second     // how long an encrypted successor is retained
	IdleLife         = 30 * 24 * time.Hour  // lifetime of a session that is not refreshed
	SessionLife      = 180 * 24 * time.Hour // maximum lifetime of any session
	ExpiredRetention = 24 * time.Hour       // retention of expired sessions and legacy tokens
	// UsedRetention is how long a revoked or exchanged legacy token is retained after it expires, in case
	// it is imported again with a later expiry.
	UsedRetention = 180 * 24 * time.Hour
	// MaxLegacyLife is the longest remaining lifetime of a legacy token. ImportLegacy shortens a
	// longer lifetime to this limit.
	MaxLegacyLife = 180 * 24 * time.Hour
	// MaxRevokedTokenLife is the longest remaining lifetime of a token that RevokeToken accepts.
	MaxRevokedTokenLife = time.Hour
)

// Limits of the state. A request that would exceed one fails with Full.
const (
	MaxUsers           = 5_000_000
	MaxSessions        = 20_000_000
	MaxSessionsPerUser = 100 // a further login revokes the least recently used session
	MaxKeys            = 16
	MaxRevocations     = 1_000_000 // limits only RevokeToken; sessions can always be revoked
	MaxLegacyTokens    = 5_000_000
	MaxRoutes          = 256     // routes that have a migration Stage
	MaxEvents          = 100_000 // events in memory; older ones are dropped
)

// Limits of the fields of requests. Encode rejects a request that exceeds one.
const (
	MaxUserBytes      = 64 // a user ID
	MaxLoginBytes     = 64
	MaxNameBytes      = 128
	MaxEmailBytes     = 254
	MaxPasswordBytes  = 256 // a password hash
	MaxGroupBytes     = 64
	MaxGroups         = 32  // groups per user
	MaxSecretBytes    = 256 // an encrypted TOTP secret or successor
	MaxRecoveryCodes  = 16  // recovery codes per user
	MaxClientBytes    = 64
	MaxScopeBytes     = 256
	MaxAgentBytes     = 256
	MaxAddressBytes   = 64
	MaxKeyIDBytes     = 64
	MaxAlgBytes       = 16
	MaxKeyBytes       = 2048 // a public key, or an encrypted private key
	MaxRouteBytes     = 64
	MaxEventKindBytes = 32   // an event's kind
	MaxDetailBytes    = 256  // an event's detail
	MaxRows           = 1000 // the rows in one Seed, ImportLegacy or FinishLogouts request
)

// A Code is the outcome of a request.
type Code uint8

// Done and Same are successes. All other codes are errors, after which only the audit log has
// changed. The exception is Reuse, which revokes a session.
const (
	Done    Code = iota
	Same         // the request was already applied
	Reuse        // a refresh token or code was reused, so its session is revoked
	Unknown      // the session or token does not exist, or is not the caller's
	SessionExpired
	SessionEnded
	UserUnknown
	UserDisabled
	UserExists // another user has the ID
	LoginTaken
	Stale           // the password or the second factor changed since they were checked
	FactorNeeded    // the login lacks a second factor
	StepUsed        // this TOTP step, or a later one, was used before
	RecoveryUnknown // the recovery code is wrong or was used
	ResetUnknown    // the reset code is wrong, used, replaced or expired
	PasswordShort   // the password is too short without a second factor
	NotPending      // this second factor is not awaiting confirmation
	LegacyUnknown
	LegacyExpired
	LegacyRevoked
	LegacyExchanged
	Full          // a limit of the state is reached
	Invalid       // the request is malformed, which is a bug in the caller
	CodeUnknown   // the login code is used or expired, or had too many wrong attempts
	CodeWrong     // the login code differs from the code that was sent
	IdentityTaken // another user has verified the identity
	IdentityLast  // the user would have no way to log in
	InviteUnknown // the invitation is unknown, used, revoked or expired
	RightsLost    // the Guard of the Call rejected it
	numCodes
)

var codeTexts = [numCodes]string{
	Done:            "done",
	Same:            "same",
	Reuse:           "refresh-reuse",
	Unknown:         "unknown",
	SessionExpired:  "session-expired",
	SessionEnded:    "session-ended",
	UserUnknown:     "user-unknown",
	UserDisabled:    "user-disabled",
	UserExists:      "user-exists",
	LoginTaken:      "login-taken",
	Stale:           "stale",
	FactorNeeded:    "second-factor-needed",
	StepUsed:        "totp-step-used",
	RecoveryUnknown: "recovery-code-unknown",
	ResetUnknown:    "reset-code-unknown",
	PasswordShort:   "password-short",
	NotPending:      "not-pending",
	LegacyUnknown:   "legacy-unknown",
	LegacyExpired:   "legacy-expired",
	LegacyRevoked:   "legacy-revoked",
	LegacyExchanged: "legacy-exchanged",
	Full:            "full",
	Invalid:         "invalid",
	CodeUnknown:     "login-code-unknown",
	CodeWrong:       "login-code-wrong",
	IdentityTaken:   "identity-taken",
	IdentityLast:    "identity-last",
	InviteUnknown:   "invitation-unknown",
	RightsLost:      "rights-lost",
}

// String returns the code's name in the API and the audit log, such as "second-factor-needed".
func (c Code) String() string {
	if c < numCodes {
		return codeTexts[c]
	}
	return "code-" + strconv.Itoa(int(c))
}

// OK reports whether the request was applied, now or earlier.
func (c Code) OK() bool { return c == Done || c == Same }

// A Result describes the outcome of a request. Code, At and Seq are always set. The documentation
// of each request type lists the other fields that are set for it.
type Result struct {
	Code       Code
	At         int64     // the slot's time in Unix milliseconds, and the iat of new tokens
	User       string    // the affected user
	Session    SessionID // the session that was opened, refreshed or revoked
	Generation uint32    // the generation of the session's current refresh token
	Scope      string    // the session's scope
	Groups     []string  // the user's groups; do not modify
	Sealed     []byte    // the encrypted successor if Code is Same; do not modify
	Ended      int       // the number of revoked sessions
	Added      int       // the number of rows that were new
	Kept       int       // the number of rows that already existed
	Refused    int       // the number of rejected rows
	Seq        uint64    // the sequence number of the newest revocation
}

// A Stage determines which tokens are valid on a route during a migration from a legacy system.
type Stage uint8

// The stages are listed in the order of a migration, but any stage can follow any other.
const (
	StageUnset  Stage = iota // never set
	StageLegacy              // only the legacy system decides
	StageShadow              // the legacy system decides, and auth compares its own result
	StageDual                // tokens of both systems are valid
	StageNew                 // only auth decides
	numStages
)

var stageTexts = [numStages]string{"", "legacy", "shadow", "dual", "new"}

// String returns "legacy", "shadow", "dual" or "new", or "" for StageUnset.
func (g Stage) String() string {
	if g < numStages {
		return stageTexts[g]
	}
	return "stage-" + strconv.Itoa(int(g))
}

// ParseStage is the inverse of Stage.String. It returns false for "" and for unknown names.
func ParseStage(text string) (Stage, bool) {
	for g := StageLegacy; g < numStages; g++ {
		if stageTexts[g] == text {
			return g, true
		}
	}
	return StageUnset, false
}

// limits holds the limits of the state, so that tests can lower them.
type limits struct{ users, sessions, perUser, keys, revocations, legacy, routes, events int }

// A State is the data of the realm after the log has been applied up to some slot.
type State struct {
	position        sharedlog.Position
	clock           sharedlog.Clock
	now             int64  // the position's time in milliseconds
	requestCount    uint64 // counts applied requests, to order requests in the same millisecond
	users           map[string]*user
	byLogin         map[string]*user
	sessions        map[SessionID]*session // revoked ones are retained as long as their revocations
	sessionsDue     deadlines[*session]    // the deadlines of all sessions that are not revoked
	grace           []graceEntry           // sessions with an encrypted successor, oldest first
	keys            []Key                  // in the order in which they sign
	revocations     []Revocation           // ordered by Seq, without gaps; entries never change
	revokedTokens   map[TokenID]bool       // the tokens in revocations
	revocationSeq   uint64                 // the sequence number of the newest revocation
	legacy          map[Hash]*legacy
	legacyDue       deadlines[*legacy]
	byIdentity      map[Identity]*user // only verified identities
	unverified      map[Identity]int   // how many users have entered an address and not verified it
	codes           map[Hash]*loginCode
	codesDue        deadlines[*loginCode]
	stages          map[string]Stage
	clients         map[string]Client
	consents        map[string]consents // by user ID; no value is empty
	grants          map[SessionID]*Grant
	grantsDue       []SessionID // the IDs of grants, including used ones, oldest first
	idKeys          []Key       // like keys, but for ID tokens
	names           nameRegistry
	invitations     map[Hash]*Invitation // by code; may include expired ones
	usersByCreation []*user              // sorted by compareUsers
	events          []Event              // ordered by Seq, without gaps; only RemoveUser redacts them
	eventSeq        uint64
	limits          limits

	boundTo map[SessionID]SessionID // maps an app session to the login session with which it ends

	logoutEndpoints map[string]LogoutEndpoint // by client ID
	logoutQueues    map[string]*logoutQueue   // by client ID
}

// user adds private fields to User.
type user struct {
	User
	legacyCutoff uint64     // the requestCount at which all legacy tokens so far were revoked
	reset        *reset     // the latest reset code, or nil
	alive        []*session // the sessions that are not revoked, in any order
}

// session is a Session with its index in the heap of deadlines.
type session struct {
	Session
	index int
}

// legacy is a legacy token with its index in the heap of deadlines.
type legacy struct {
	Legacy
	hash          Hash
	importRequest uint64 // State.requestCount at the time of the import
	index         int
}

// graceEntry is a session with an encrypted successor, and the time of that rotation.
type graceEntry struct {
	session *session
	rotated int64
}

// New returns the state before slot 1.
func New() *State {
	return &State{
		users:           map[string]*user{},
		byLogin:         map[string]*user{},
		sessions:        map[SessionID]*session{},
		revokedTokens:   map[TokenID]bool{},
		legacy:          map[Hash]*legacy{},
		unverified:      map[Identity]int{},
		byIdentity:      map[Identity]*user{},
		codes:           map[Hash]*loginCode{},
		stages:          map[string]Stage{},
		clients:         map[string]Client{},
		consents:        map[string]consents{},
		grants:          map[SessionID]*Grant{},
		names:           nameRegistry{reserved: map[Hash]*reservation{}, retired: map[Hash]bool{}},
		invitations:     map[Hash]*Invitation{},
		boundTo:         map[SessionID]SessionID{},
		logoutEndpoints: map[string]LogoutEndpoint{},
		logoutQueues:    map[string]*logoutQueue{},
		limits: limits{
			users:       MaxUsers,
			sessions:    MaxSessions,
			perUser:     MaxSessionsPerUser,
			keys:        MaxKeys,
			revocations: MaxRevocations,
			legacy:      MaxLegacyTokens,
			routes:      MaxRoutes,
			events:      MaxEvents,
		},
	}
}

// Apply applies a request at a position in the log. The state's time never decreases.
func (s *State) Apply(at sharedlog.Position, req Request) Result {
	s.advance(at)
	s.requestCount++
	result := req.apply(s)
	result.At, result.Seq = s.now, s.revocationSeq
	return result
}

// advance moves the state to a slot, and deletes everything that has expired by the slot's time.
func (s *State) advance(at sharedlog.Position) {
	s.position, s.now = at, max(s.now, at.Time/int64(time.Millisecond))
	s.dropSealedTokens()
	s.expireRevocations()
	for s.sessionsDue.hasDue(s.now) {
		s.dropExpired(s.sessionsDue.pop())
	}
	for s.legacyDue.hasDue(s.now) {
		s.expireLegacy(s.legacyDue.pop())
	}
	for s.codesDue.hasDue(s.now) {
		delete(s.codes, s.codesDue.pop().id)
	}
	for _, keys := range []*[]Key{&s.keys, &s.idKeys} {
		for len(*keys) > 1 && (*keys)[0].Retires <= s.now {
			*keys = (*keys)[1:]
		}
	}
	s.expireGrants()
	s.expireNames()
}

// resultOf returns a result that has only a code.
func resultOf(c Code) Result { return Result{Code: c} }
