// Package ticket makes the one-time tickets by which a browser's EventSource opens a stream: it can send no token, and a token in a URL
// would get into logs.
//
// A ticket is, as unpadded base64url, a random nonce of 12 bytes and what is sealed under it with AES-256-GCM: JSON that says whose it is,
// until when it is good, and with which access token it was asked for. All nodes that share a secret have one key, and take each other's.
package api

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"dongne/internal/serve"
	"dongne/internal/token"
)

const (
	// Life is how long a ticket is good.
	Life = 30 * time.Second

	clockOffMax = 30 * time.Second   // of the node that made a ticket, ahead of this one
	rememberMin = Life + clockOffMax // used tickets, so that none is taken twice
	usedMax     = 100_000            // in rememberMin
	secretMin   = 16                 // bytes; a shorter one could be guessed with the help of a ticket
	keyFor      = "dongne-chat stream ticket 1"
)

// ErrTicket: it was used, it is too old, or none of these nodes made it.
var ErrTicket = errors.New("not a ticket, or no longer one")

// An Issuer gives tickets out and takes them back. It is safe for concurrent use.
type Issuer struct {
	sealer cipher.AEAD
	now    func() time.Time

	mu      sync.Mutex
	used    map[nonce]struct{} // guarded by mu; since began
	earlier map[nonce]struct{} // guarded by mu; those used before that, for at least rememberMin
	began   time.Time          // guarded by mu
}

type nonce [12]byte

// content is what a ticket says. All but the first two is of the access token, and empty in open development mode.
type content struct {
	User    string    `json:"sub"`
	Until   time.Time `json:"until"`
	ID      string    `json:"jti,omitempty"`
	Session string    `json:"sid,omitempty"`
	Expires time.Time `json:"exp,omitzero"`
}

// New returns an Issuer whose tickets all take that have the same secret. Without one of at least 16 bytes it is alone.
func New(secret []byte, now func() time.Time) *Issuer {
	if len(secret) < secretMin {
		secret = make([]byte, sha256.Size)
		rand.Read(secret)
	}
	key, err1 := hkdf.Key(sha256.New, secret, nil, keyFor, 32)
	block, err2 := aes.NewCipher(key)
	if err := errors.Join(err1, err2); err != nil {
		panic(fmt.Sprintf("ticket: a key of 32 bytes is none: %v", err))
	}
	sealer, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(fmt.Sprintf("ticket: AES has no GCM: %v", err))
	}
	return &Issuer{sealer: sealer, now: now, used: map[nonce]struct{}{}, began: now()}
}

// Issue returns a ticket for the caller, and until when it is good.
func (i *Issuer) Issue(caller serve.Identity) (text string, until time.Time) {
	c := content{User: caller.User, Until: i.now().Add(Life).UTC().Truncate(time.Millisecond)}
	if caller.Claims != nil {
		c.ID, c.Session, c.Expires = caller.Claims.ID, caller.Claims.Session, caller.Claims.Expires
	}
	plain, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("ticket: %v", err)) // a year of five digits
	}
	return base64.RawURLEncoding.EncodeToString(i.sealer.Seal(nil, nil, plain, nil)), c.Until
}

// Redeem takes a ticket, once, and returns whose it is. The claims are those that end a stream, and no more. The error is ErrTicket.
func (i *Issuer) Redeem(text string) (serve.Identity, error) {
	sealed, err1 := base64.RawURLEncoding.Strict().DecodeString(text)
	plain, err2 := i.sealer.Open(nil, nil, sealed, nil)
	var c content
	if err1 != nil || err2 != nil || json.Unmarshal(plain, &c) != nil || !i.use(nonce(sealed), c.Until) {
		return serve.Identity{}, ErrTicket
	}
	caller := serve.Identity{User: c.User}
	if !c.Expires.IsZero() {
		caller.Claims = &token.Claims{Subject: c.User, ID: c.ID, Session: c.Session, Expires: c.Expires}
	}
	return caller, nil
}

// use says whether a ticket is good, and remembers that it no longer is.
func (i *Issuer) use(n nonce, until time.Time) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.now()
	if now.Sub(i.began) >= rememberMin {
		i.earlier, i.used, i.began = i.used, map[nonce]struct{}{}, now
	}
	_, used := i.used[n]
	_, earlier := i.earlier[n]
	left := until.Sub(now)
	if used || earlier || left <= 0 || left > rememberMin || len(i.used) >= usedMax {
		return false
	}
	i.used[n] = struct{}{}
	return true
}
