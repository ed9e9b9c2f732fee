package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"dongne/auth/mail"
	"dongne/auth/password"
	"dongne/auth/realm"
	"dongne/auth/throttle"
)

// Errors of log-ins by code.
var (
	// ErrCode: all that a client learns of a code that is none.
	ErrCode = errors.New(
		"the code is wrong, was already used or has expired; after five wrong attempts, request a new code")
	// ErrElsewhere: the address is proven, and an account goes by it that has not proven it, or was proved otherwise.
	ErrElsewhere = errors.New(
		"another account uses this address; " +
			"log in to that account and add this login method there, or create a new account")
)

// codeLimits slow down who has codes sent: each of them costs, and annoys whoever did not ask. A log-in takes them back.
var codeLimits = throttle.Config{
	Address: throttle.Limit{Free: 100, Base: time.Second, Cap: 15 * time.Minute}, // many people may share an address
	User:    throttle.Limit{Free: 5, Base: 30 * time.Second, Cap: 15 * time.Minute},
	Known:   throttle.Limit{Free: 5, Base: 30 * time.Second, Cap: 15 * time.Minute},
	KeysMax: throttle.KeysMax,
}

const (
	codeDigits    = 6
	codeDigitsMax = 2 * codeDigits // as people copy it
)

// A Challenge is what whoever asked for a code says with it.
type Challenge struct {
	Secret  string `json:"challenge"`
	Expires int    `json:"expires_in"` // seconds
}

// AskCode sends a code to an address. The answer, and the time that it takes, is the same whoever's it is; where nobody may sign up,
// nothing is sent to a stranger. user is who wants to add the address to his, "" for a log-in. The error is that of a text that is no
// address, a *Throttled, or that of the log.
func (n *Node) AskCode(ctx context.Context, typed, user, invitation string, from From) (Challenge, error) {
	to, err := realm.ReadAddress(typed, n.config.Country)
	if err == nil && !n.config.Sender.Reaches(channelOf(to)) {
		err = errors.New("this server is not configured to send codes to this kind of address")
	}
	if err != nil {
		return Challenge{}, &password.Weak{Field: "to", Code: "address-invalid", Detail: err.Error()}
	}
	if err := n.admitCode(askedFor(to, realm.Hash{}), from); err != nil {
		return Challenge{}, err
	}
	if err := n.Fresh(ctx); err != nil {
		return Challenge{}, err
	}
	secret, code := n.newSecret(), n.newCode()
	result, err := n.Do(ctx, &realm.AddCode{ID: realm.HashOf(secret), Identity: to, Code: realm.CodeHash(secret, code)})
	if err != nil {
		return Challenge{}, err
	}
	known := false
	n.Read(func(s *realm.State) { _, known = s.UserByIdentity(to) })
	if known || user != "" || n.maySignUp(invitation) == nil {
		n.config.Sender.Send(n.logInMessage(to, code, time.UnixMilli(result.At).Add(realm.CodeLife)))
	}
	return Challenge{secret, int(realm.CodeLife / time.Second)}, nil
}

func channelOf(i realm.Identity) mail.Channel {
	if i.Kind() == realm.Phone {
		return mail.SMS
	}
	return mail.Email
}

// newCode draws six digits, each code as likely as any other.
func (n *Node) newCode() string {
	return fmt.Sprintf("%0*d", codeDigits, must(rand.Int(n.config.Rand, big.NewInt(1_000_000))))
}

// admitCode counts a code that is to be sent.
func (n *Node) admitCode(to string, from From) error {
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	now := n.config.Now()
	if wait := n.codes.Check(to, from.Address, now); wait > 0 {
		return &Throttled{wait}
	}
	n.codes.Failed(to, from.Address, now)
	return nil
}

// cameIn takes back the codes that a log-in needed.
func (n *Node) cameIn(by realm.Identity, id realm.Hash, from From) {
	n.throttleMu.Lock()
	defer n.throttleMu.Unlock()
	n.codes.Succeeded(askedFor(by, id), from.Address, n.config.Now())
}

// askedFor is what a code is counted for: its address or, where another provider brings it, itself.
func askedFor(i realm.Identity, id realm.Hash) string {
	if i.Address() {
		return string(i)
	}
	return string(id[:])
}

// ByCode is what a user says who got a code.
type ByCode struct {
	Challenge  string `json:"challenge"`
	Code       string `json:"code"`
	Factor     string `json:"second_factor"`
	New        bool   `json:"new"` // create an account, although another one uses the address
	Invitation string `json:"invitation"`
}

func (q *ByCode) proof() realm.Proof {
	if len(q.Code) > codeDigitsMax { // of another provider
		return providerProof(realm.HashOf(q.Challenge), q.Code)
	}
	code := strings.ReplaceAll(unspaced(q.Code), "-", "") // as people copy it
	return realm.Proof{ID: realm.HashOf(q.Challenge), Code: realm.CodeHash(q.Challenge, code)}
}

// LogInByCode opens a session for whose the address is that the code was sent to, and makes him if he is new. The error is ErrCode,
// ErrElsewhere, ErrFactorNeeded, ErrFactor, ErrSignUp, a *Throttled, or that of the log.
func (n *Node) LogInByCode(ctx context.Context, q ByCode, from From) (Pair, error) {
	try, err := n.admit("code "+from.IP(), from)
	if err != nil {
		return Pair{}, err
	}
	defer try.end()
	if err := n.Fresh(ctx); err != nil {
		return Pair{}, err
	}
	open := &realm.LogInByCode{Proof: q.proof()}
	x := n.claimed(open.Proof)
	if x.proves {
		if err := n.prepare(ctx, open, &x, q, from); err != nil {
			return Pair{}, err
		}
	}
	var refresh realm.Token
	open.Opening, refresh = n.opening("", x.user.Groups, from)
	result, err := n.propose(ctx, open)
	switch {
	case err != nil:
		return Pair{}, err
	case wrongFactor(result.Code):
		return Pair{}, ErrFactor
	case result.Code == realm.Full, result.Code == realm.InviteUnknown:
		return Pair{}, &Refused{result.Code}
	case !result.Code.OK():
		try.failed()
		return Pair{}, ErrCode
	}
	try.succeeded()
	n.cameIn(x.identity, open.ID, from)
	return n.pair(result, refresh, nil)
}

// claim is what a code proves.
type claim struct {
	proves   bool
	identity realm.Identity
	profile  profile
	known    bool
	user     realm.User // zero: he is new
	taken    bool       // an account goes by the address otherwise
}

// claimed reads all of a claim from one state. Otherwise a concurrent login with the same code could
// create the account in between, and it would look like another user's.
func (n *Node) claimed(p realm.Proof) (x claim) {
	n.Read(func(s *realm.State) {
		var sealed []byte
		x.identity, sealed, x.proves = s.Proves(p)
		x.user, x.known = s.UserByIdentity(x.identity)
		x.profile = openSealed[profile](n, profileLabel, sealed)
		address := x.identity
		if !address.Address() {
			address = x.profile.verifiedEmail()
		}
		_, login := s.UserByLogin(address.Value())
		_, proven := s.UserByIdentity(address)
		x.taken = !x.known && (login || proven)
	})
	return x
}

// prepare fills in who comes, or is to be made.
func (n *Node) prepare(ctx context.Context, open *realm.LogInByCode, x *claim, q ByCode, from From) (err error) {
	if x.known {
		open.Checked = x.user.Version
		open.Step, open.Recovery, err = n.secondAgain(ctx, &x.user, q.Factor, from)
		return err
	}
	if x.taken && !q.New {
		return ErrElsewhere
	}
	if err := n.maySignUp(q.Invitation); err != nil {
		return err
	}
	open.User, open.Name, open.Email, open.Also = n.userID("@"), x.profile.Name, x.profile.Email, x.profile.verifiedEmail()
	if q.Invitation != "" {
		open.Invite = password.HashCode(q.Invitation)
		if open.Invite == (realm.Hash{}) {
			return &Refused{realm.InviteUnknown}
		}
	}
	return nil
}

// AddIdentity gives a user who has logged in of late what a code proves.
func (n *Node) AddIdentity(ctx context.Context, user string, q ByCode, from From) error {
	try, err := n.admit("code "+from.IP(), from)
	if err != nil {
		return err
	}
	defer try.end()
	if err := n.recent(from); err != nil {
		return err
	}
	result, err := n.propose(ctx, &realm.AddIdentity{User: user, Proof: q.proof(), By: user, Address: from.IP()})
	switch {
	case err != nil:
		return err
	case result.Code == realm.CodeUnknown, result.Code == realm.CodeWrong:
		try.failed()
		return ErrCode
	case !result.Code.OK():
		return &Refused{result.Code}
	}
	try.succeeded()
	return nil
}

// RemoveIdentity takes an identity from a user who has logged in of late; key is its Key.
func (n *Node) RemoveIdentity(ctx context.Context, user, key string, from From) error {
	if err := n.recent(from); err != nil {
		return err
	}
	q := &realm.RemoveIdentity{User: user, By: user, Address: from.IP()}
	n.Read(func(s *realm.State) {
		for _, p := range s.Identities(user) {
			if p.Key() == key {
				q.Identity = p.Identity
			}
		}
	})
	_, err := n.Do(ctx, q)
	return err
}
