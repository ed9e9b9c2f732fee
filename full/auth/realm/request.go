package realm

import "reflect"

// A Request is a change to the state. It is a pointer to one of the types in requestTypes.
//
// Strings may be empty unless a comment says otherwise. Most requests have two fields for the audit
// log. By is the user who sent the request, or "" for auth itself. Address is the sender's IP
// address.
//
// In the comment on a request, "Errors" lists the codes with which the request can fail, and
// "Result" lists the fields of [Result] that it sets.
type Request interface {
	fields(c *coder)
	apply(s *State) Result
}

// SignUp creates a user. A retry gets Same, unless the user's login, password or second factor has
// changed since. Errors: UserExists, LoginTaken, PasswordShort, Full. Result: User.
type SignUp struct {
	User     string // the new user's ID; see ValidUser
	Login    string // see NormalizeLogin
	Name     string
	Email    string
	Password string // the hash, or "" for a user without a password
	Short    bool   // the password is too short without a second factor
	By       string
	Address  string
}

// SessionParams describes the session that a request opens.
type SessionParams struct {
	Session SessionID
	Key     FamilyKey
	Token   Hash // the hash of the first refresh token
	Client  string
	Scope   string // space-separated
	Agent   string // the user agent, by which users recognize their sessions
	Address string
}

// LogIn opens a session for a user whose password was checked. A retry gets Same until the session
// is refreshed.
//
// Errors: UserUnknown, UserDisabled, Stale, FactorNeeded, StepUsed, RecoveryUnknown, Full. All
// except the first add an audit event. Result: User, Session, Generation, Scope, Groups, and Ended
// if a session was evicted.
type LogIn struct {
	User     string
	Checked  uint32 // the user's Version when the password was checked
	Step     uint64 // the TOTP step of a valid code, or 0
	Recovery Hash   // the hash of a recovery code that replaces the TOTP code, or zero
	Rehash   string // a new hash of the password, or "" to leave it unchanged
	SessionParams
}

// Refresh replaces a refresh token with its successor. The caller must have verified the token's
// tag.
//
// The code is Done if the presented token is the current one. It is also Done for a retry, in which
// the presented token is the previous one and Next is the hash of the current one. The code is Same
// if the previous token arrives with a different Next within Grace. Result.Sealed then contains the
// successor from the first request.
//
// Errors: Unknown, UserDisabled, SessionEnded, SessionExpired, Reuse. Result: User, Session,
// Generation, Scope, Groups, and Ended if the code is Reuse.
type Refresh struct {
	Session    SessionID
	Generation uint32 // the generation of the presented token
	Token      Hash   // the hash of the presented token
	Next       Hash   // the hash of its successor
	Sealed     []byte // the successor, encrypted with the presented token
	Agent      string // unchanged if empty
	Address    string // unchanged if empty
}

// EndSession revokes a session. The session must belong to the user in the By field, unless the Any
// field is set. Errors: Unknown, SessionEnded. Result: User, Session, Ended.
type EndSession struct {
	Session SessionID
	Any     bool // the session may belong to any user
	By      string
	Address string
}

// EndSessions revokes a user's legacy tokens, and all their sessions except Keep. Errors:
// UserUnknown. Result: User, Ended.
type EndSessions struct {
	User    string
	Keep    SessionID // optional
	By      string
	Address string
}

// RevokeToken revokes one access token. It accepts an expired token, because the caller's clock
// might differ from the log's. A retry gets Same. Errors: Full, or Invalid if the token's remaining
// lifetime exceeds MaxRevokedTokenLife.
type RevokeToken struct {
	ID      TokenID
	Expires int64 // the token's exp claim, in Unix milliseconds
	User    string
	By      string
	Address string
}

// SetPassword changes a user's password. It revokes their legacy tokens, and all their sessions
// except Keep. Errors: UserUnknown, Stale, PasswordShort. Result: User, Ended.
type SetPassword struct {
	User     string
	Checked  uint32 // the user's Version when the old password was checked, or 0 if it was not
	Password string // the hash of the new password
	Short    bool   // the password is too short without a second factor
	Keep     SessionID
	By       string
	Address  string
}

// Rehash replaces a password hash with a new hash of the same password. Errors: UserUnknown, Stale.
// Result: User.
type Rehash struct {
	User     string
	Checked  uint32 // the user's Version when the password was checked
	Password string
}

// SetDisabled disables or enables a user. Disabling revokes their sessions and legacy tokens. The
// code is Same if nothing changes. Errors: UserUnknown. Result: User, Ended.
type SetDisabled struct {
	User     string
	Disabled bool
	By       string
	Address  string
}

// SetGroups replaces a user's groups. Access tokens have the new groups after the next refresh. To
// remove a permission immediately, also revoke the user's sessions. Errors: UserUnknown. Result:
// User, Groups.
type SetGroups struct {
	User    string
	Groups  []string
	By      string
	Address string
}

// AddTOTP stores a pending TOTP secret, and replaces any earlier pending one. Errors: UserUnknown,
// Stale. Result: User.
type AddTOTP struct {
	User    string
	Checked uint32 // the user's Version when the password was checked, or 0 if it was not
	Secret  []byte // encrypted; must not be empty
	By      string
	Address string
}

// ConfirmTOTP makes the pending secret the user's second factor, and replaces their recovery codes.
// Errors: UserUnknown, NotPending. Result: User.
type ConfirmTOTP struct {
	User     string
	Secret   []byte // the secret that was checked, which must be the pending one
	Step     uint64 // the step of the valid code, which then counts as used
	Recovery []Hash // the hashes of the new recovery codes
	By       string
	Address  string
}

// RemoveTOTP removes the user's second factor and any pending secret. Errors: UserUnknown, Stale,
// NotPending if there is neither, and PasswordShort if the password requires a second factor.
// Result: User.
type RemoveTOTP struct {
	User    string
	Checked uint32 // the user's Version when the password was checked, or 0 if it was not
	By      string
	Address string
}

// AddKey publishes a signing key. An RS256 key signs ID tokens, and any other key signs access
// tokens. The first key starts to sign immediately. A later key starts once the Cache period has
// passed, so that all verifiers have fetched it. The previous key then stays published for another
// AccessLife + Skew. The code is Same if the key exists. Errors: Full.
// + Skew. The result is Same if the key exists. Errors: Full.
type AddKey struct {
	ID     string // kid
	Alg    string
	Public []byte // JWK
	Sealed []byte // the encrypted private key
	Cache  int64  // how long verifiers cache the key set, in milliseconds
	By     string
}

// LegacyToken is a row of ImportLegacy.
type LegacyToken struct {
	Hash    Hash
	User    string // need not exist if Revoked
	Expires int64  // Unix milliseconds
	Revoked bool
}

// ImportLegacy imports legacy tokens. Importing a token again can only revoke it, or extend its
// expiry up to MaxLegacyLife from now.
//
// Result: Added counts the new tokens. Kept counts the tokens that already exist or have expired.
// Refused counts the tokens that have an unknown user or exceed MaxLegacyTokens.
type ImportLegacy struct {
	Tokens []LegacyToken // at most MaxRows
	By     string
}

// RevokeLegacy revokes a legacy token. If the token was already exchanged for a session, that
// session stays active. An unknown token is stored as revoked until Expires, in case it is imported
// later. Expires must therefore not be earlier than the token's own expiry. The code is Same if the
// token is already revoked.
//
// Errors: Full, or LegacyUnknown if the token is unknown and Expires is 0 or in the past. Result:
// User.
type RevokeLegacy struct {
	Hash    Hash
	Expires int64 // Unix milliseconds; if 0, the token must exist
	By      string
	Address string
}

// ExchangeLegacy opens a session for a legacy token, once. A retry with the same refresh token gets
// Done. A retry with a different refresh token gets Same within Grace, and Result.Sealed then
// contains the refresh token from the first request.
//
// Errors: LegacyUnknown, LegacyRevoked, LegacyExchanged, LegacyExpired, UserDisabled, Full. Result:
// the same as for LogIn, and Sealed.
type ExchangeLegacy struct {
	Hash   Hash
	Sealed []byte // the session's first refresh token, encrypted with the legacy token
	SessionParams
}

// SetStage sets a route's migration stage. Errors: Full, Invalid.
type SetStage struct {
	Route string
	Stage Stage // StageUnset deletes the route
	By    string
}

// Seed creates users, and skips those whose ID or login already exists. Result: Added, Kept,
// Refused.
type Seed struct {
	Users []SeedUser // at most MaxRows
	By    string
}

// SeedUser is a row of Seed.
type SeedUser struct {
	User     string
	Login    string
	Name     string
	Email    string
	Password string // the hash, or "" for a user without a password
	Groups   []string
}

// Note adds an audit event and changes nothing else. An example is the event for a login with a
// wrong password.
type Note struct {
	Kind    string // 1 to MaxEventKindBytes characters from a-z, 0-9 and "-_./"
	User    string
	By      string
	Session SessionID
	Address string
	Detail  string
}

// kind is the second byte of a command.
type kind uint8

// requestTypes has a constructor for each kind. Logs contain these numbers, so they never change.
var requestTypes = [...]func() Request{
	1:  newRequest[SignUp],
	2:  newRequest[LogIn],
	3:  newRequest[Refresh],
	4:  newRequest[EndSession],
	5:  newRequest[EndSessions],
	6:  newRequest[RevokeToken],
	7:  newRequest[SetPassword],
	8:  newRequest[Rehash],
	9:  newRequest[SetDisabled],
	10: newRequest[SetGroups],
	11: newRequest[AddTOTP],
	12: newRequest[ConfirmTOTP],
	13: newRequest[RemoveTOTP],
	14: newRequest[AddKey],
	15: newRequest[ImportLegacy],
	16: newRequest[RevokeLegacy],
	17: newRequest[ExchangeLegacy],
	18: newRequest[SetStage],
	19: newRequest[Seed],
	20: newRequest[Note],
	21: newRequest[AddReset],
	22: newRequest[ResetPassword],
	23: newRequest[AddAPIKey],
	24: newRequest[PutClient],
	25: newRequest[RemoveClient],
	26: newRequest[LeaveClient],
	27: newRequest[AddGrant],
	28: newRequest[UseGrant],
	29: newRequest[AddCode],
	30: newRequest[LogInByCode],
	31: newRequest[AddIdentity],
	32: newRequest[RemoveIdentity],
	33: newRequest[RemoveUser],
	34: newRequest[ChangeUser],
	35: newRequest[Invite],
	36: newRequest[Uninvite],
	37: newRequest[AcceptInvite],
	38: newRequest[SetEmail],
	39: newRequest[AddLimitedKey],
	40: newRequest[UseBoundGrant],
	41: newRequest[RevokeClient],
	42: newRequest[SetLogoutEndpoint],
	43: newRequest[FinishLogouts],
	44: newRequest[AddRecovery],
	45: newRequest[SetPrimary],
}

func newRequest[T any]() Request { return any(new(T)).(Request) }

// kindOf is the inverse of requestTypes.
var kindOf = func() map[reflect.Type]kind {
	kinds := map[reflect.Type]kind{}
	for k := kind(1); emptyRequest(k) != nil; k++ {
		kinds[reflect.TypeOf(emptyRequest(k))] = k
	}
	return kinds
}()

// emptyRequest returns an empty request of a kind, or nil if the kind is unknown.
func emptyRequest(k kind) Request {
	if k == 0 || int(k) >= len(requestTypes) {
		return nil
	}
	return requestTypes[k]()
}
