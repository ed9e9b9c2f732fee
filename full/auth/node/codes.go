package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/provider"
	"dongne/full/auth/realm"
	"dongne/full/auth/throttle"
)

// Errors of logins by code.
var (
	// ErrCode means that a code is not valid. Clients are not told why.
	ErrCode = errors.New(
		"the code is wrong, was already used or has expired; after five wrong attempts, request a new code")
	// ErrAddressInUse means that a person without an account has verified an address that an
	// existing account already uses. In that account, the address can be the login, another login
	// method or an unverified address. It can also be a login method that was removed.
	ErrAddressInUse = errors.New(
		"another account uses or used this login method; " +
			"log in to that account and add the method there, or create a new account")
)

// codeLimits throttle requests for codes, because messages cost money and can annoy their
// recipient. A successful login resets the count.
//
// Address is the limit per IP address. It is high, because many users may share one IP address.
// User is the limit per recipient. Known replaces User for an IP address from which the recipient
// has logged in before.
var codeLimits = throttle.Config{
	Address: throttle.Limit{Free: 100, Base: time.Second, Cap: 15 * time.Minute},
	User:    throttle.Limit{Free: 5, Base: 30 * time.Second, Cap: 15 * time.Minute},
	Known:   throttle.Limit{Free: 5, Base: 30 * time.Second, Cap: 15 * time.Minute},
	MaxKeys: throttle.DefaultMaxKeys,
}

const (
	codeDigits        = 6
	maxTypedCodeBytes = 2 * codeDigits // users may add spaces or hyphens
)

// A Challenge is a secret that is returned to the client that requests a code. The code is valid
// only together with its challenge.
type Challenge struct {
	Secret  string `json:"challenge"`
	Expires int    `json:"expires_in"` // seconds
}

// SendCode sends a code to an e-mail address or a phone number. userID is the user who wants to add
// the address to their account, or "" if the code is for a login. No login code is sent if the
// address belongs to no user and the caller is not allowed to sign up. The result and its timing do
// not reveal that.
//
// SendCode fails with a *password.FieldError for an invalid address, a *ThrottledError or a storage
// error.
func (n *Node) SendCode(
	ctx context.Context, address, userID, invitation string, from Requester,
) (Challenge, error) {
	var to realm.Identity
	var err error
	n.Read(func(s *realm.State) { to, err = s.ResolveAddress(address, n.config.Country) })
	if err == nil && !n.canSendTo(to) {
		err = errors.New("this server is not configured to send codes to this kind of address")
	}
	if err != nil {
		return Challenge{}, &password.FieldError{Field: "to", Code: "address-invalid", Detail: err.Error()}
	}
	secret := n.newSecret()
	code, expires, err := n.addCode(ctx, to, secret, from)
	if err != nil {
		return Challenge{}, err
	}
	known := false
	n.Read(func(s *realm.State) { _, known = s.UserByIdentity(to) })
	if userID != "" {
		n.send(verifyMessage, to, code, "", expires)
	} else if known || n.maySignUp(invitation) == nil {
		n.send(logInMessage, to, code, "", expires)
	}
	return Challenge{Secret: secret, Expires: int(realm.CodeLife / time.Second)}, nil
}

// addCode stores a new code for an address and a challenge, and returns the code and its expiry.
// The write also brings the state up to date, so the caller need not call CatchUp.
func (n *Node) addCode(
	ctx context.Context, to realm.Identity, challenge string, from Requester,
) (code string, expires time.Time, err error) {
	if err := n.admitCode(codeThrottleKey(to, realm.Hash{}), from); err != nil {
		return "", expires, err
	}
	code = n.newCode()
	add := &realm.AddCode{ID: realm.HashOf(challenge), Identity: to, Code: realm.CodeHash(challenge, code)}
	result, err := n.Do(ctx, add)
	return code, time.UnixMilli(result.At).Add(realm.CodeLife), err
}

// newCode returns six uniformly random digits.
func (n *Node) newCode() string {
	return fmt.Sprintf("%0*d", codeDigits, must(rand.Int(n.config.Rand, big.NewInt(1_000_000))))
}

// admitCode counts a request for a code. It returns a *ThrottledError if there were too many.
func (n *Node) admitCode(key string, from Requester) error {
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	now := n.config.Now()
	if retryAfter := n.codeThrottle.Check(key, from.Address, now); retryAfter > 0 {
		return &ThrottledError{retryAfter}
	}
	n.codeThrottle.Failed(key, from.Address, now) // a request counts as a failure until it leads to a login
	return nil
}

// resetCodeThrottle resets the count of requests for codes, after one of those codes has led to a
// successful login.
func (n *Node) resetCodeThrottle(key string, from Requester) {
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	n.codeThrottle.Succeeded(key, from.Address, n.config.Now())
}

// codeThrottleKey returns the key under which the throttle counts requests for a code. That is the
// address to which the code is sent or, for a social login, the code's ID.
func codeThrottleKey(identity realm.Identity, codeID realm.Hash) string {
	if identity.IsAddress() {
		return string(identity)
	}
	return string(codeID[:])
}

// A CodeLogin is a request to log in with a code.
type CodeLogin struct {
	Challenge  string `json:"challenge"`
	Code       string `json:"code"`
	Factor     string `json:"second_factor"`
	New        bool   `json:"new"` // create a new account even if another account uses the address
	Invitation string `json:"invitation"`
}

func (req *CodeLogin) proof() realm.Proof {
	// A code that is too long to have been typed comes from a social login's callback.
	if len(req.Code) > maxTypedCodeBytes {
		return providerProof(realm.HashOf(req.Challenge), req.Code)
	}
	code := strings.ReplaceAll(removeSpaces(req.Code), "-", "")
	return realm.Proof{ID: realm.HashOf(req.Challenge), Code: realm.CodeHash(req.Challenge, code)}
}

// LogInByCode opens a session for the user whose identity the code verifies, and creates the user
// if they are new. It fails with ErrCode, ErrAddressInUse, ErrFactorNeeded, ErrFactorWrong,
// ErrSignUp, a *RejectedError, a *ThrottledError or a storage error.
func (n *Node) LogInByCode(ctx context.Context, req CodeLogin, from Requester) (Pair, error) {
	attempt, err := n.startAttempt("code "+from.IP(), from)
	if err != nil {
		return Pair{}, err
	}
	defer attempt.release()
	if err := n.CatchUp(ctx); err != nil {
		return Pair{}, err
	}
	login := &realm.LogInByCode{Proof: req.proof()}
	owner := n.findCodeOwner(login.Proof)
	switch {
	case !owner.verified:
		// The code is wrong. Propose the login anyway, so that the realm counts the wrong guess.
	case owner.exists:
		login.Checked = owner.user.Version
		login.Step, login.Recovery, err = n.confirmFactor(ctx, &owner.user, req.Factor, from)
	case owner.addressTaken && !req.New:
		err = ErrAddressInUse
	default:
		err = n.prepareSignUp(login, owner.profile, req.Invitation)
	}
	if err != nil {
		return Pair{}, err
	}

	var refresh realm.Token
	login.SessionParams, refresh = n.newSessionParams("", owner.user.Groups, from)
	result, err := n.propose(ctx, login)
	if err == nil && result.Code == realm.LoginTaken {
		// The username from the provider is taken or reserved, so retry with a generated ID. The
		// failed request has not used up the code.
		login.User = n.newUserID()
		result, err = n.propose(ctx, login)
	}
	switch {
	case err != nil:
		return Pair{}, err
	case isWrongFactor(result.Code):
		return Pair{}, ErrFactorWrong
	case result.Code == realm.Full, result.Code == realm.InviteUnknown:
		return Pair{}, &RejectedError{result.Code}
	case result.Code == realm.UserDisabled && owner.verified: // only the account's owner sees this
		return Pair{}, &RejectedError{result.Code}
	case !result.Code.OK():
		attempt.failed()
		return Pair{}, ErrCode
	}
	attempt.succeeded()
	n.resetCodeThrottle(codeThrottleKey(owner.identity, login.ID), from)
	if result.User == login.User {
		n.adoptUsername(ctx, result.User, owner.profile.Username)
	}
	if owner.identity.Kind() == realm.Phone && owner.user.TOTP.Secret == nil {
		// The number may have been reassigned, so tell the account's other addresses.
		for _, m := range owner.user.Methods {
			if m.Identity != owner.identity {
				n.sendNotice(m, phoneLoginNotice.template(nil))
			}
		}
	}
	return n.sessionTokens(result, refresh, nil)
}

// adoptUsername gives a new user with a generated ID the username from their provider, if it is
// free. A failure is only logged, because the user can also choose a username later.
func (n *Node) adoptUsername(ctx context.Context, id, username string) {
	if !n.canBeID(username) || isReservedID(username) || n.UserID(username) != "" {
		return
	}
	u := n.User(id)
	change := &realm.ChangeUser{User: id, Login: username, Name: u.Name, Email: u.Methods.EnteredEmail()}
	if _, err := n.propose(ctx, change); err != nil {
		n.config.Logger.Warn("the provider's username was not saved", "user", id, "error", err.Error())
	}
}

// A codeOwner is the person whose identity a code verifies.
type codeOwner struct {
	verified     bool // false if the code is wrong; the other fields are then empty
	identity     realm.Identity
	profile      provider.Profile // from a social login
	exists       bool             // an account has the identity, and user is that account
	user         realm.User
	addressTaken bool // the person is new, but an account uses or used their identity or address
}

// findCodeOwner returns the owner of a code. It does all lookups in one Read call, because a
// concurrent login with the same code could create the account between two calls. The new account
// would then seem to belong to another user.
func (n *Node) findCodeOwner(proof realm.Proof) codeOwner {
	var owner codeOwner
	n.Read(func(s *realm.State) {
		var sealed []byte
		owner.identity, sealed, owner.verified = s.IdentityForProof(proof)
		owner.user, owner.exists = s.UserByIdentity(owner.identity)
		owner.profile = openSealed[provider.Profile](n, profileLabel, sealed)
		address := owner.identity
		if !address.IsAddress() {
			address = verifiedEmail(owner.profile)
		}
		if owner.profile.EmailStale { // it gives no access, but suggests that the person has an account
			address, _ = realm.ParseAddress(owner.profile.Email, "")
		}
		_, isLogin := s.UserByLogin(address.Value())
		_, isIdentity := s.UserByIdentity(address)
		wasRemoved := s.WasRemoved(owner.identity) || s.WasRemoved(address)
		owner.addressTaken = !owner.exists && (isLogin || isIdentity || wasRemoved || s.HasUnverified(address))
	})
	return owner
}

// prepareSignUp fills in the fields of the login request that describe the new account. It fails if
// sign-up is closed or the invitation is not valid.
func (n *Node) prepareSignUp(login *realm.LogInByCode, profile provider.Profile, invitation string) error {
	if err := n.maySignUp(invitation); err != nil {
		return err
	}
	id := n.userID(profile.Username)
	if n.User(id).ID != "" {
		id = n.newUserID() // the realm checks only that no user has the ID as their login
	}
	login.User = id
	login.Name = profile.Name
	login.Email = profile.Email
	login.ExtraIdentity = verifiedEmail(profile)
	if invitation != "" {
		login.Invite = password.HashCode(invitation)
		if !n.isInvited(invitation) {
			return &RejectedError{realm.InviteUnknown}
		}
	}
	return nil
}
