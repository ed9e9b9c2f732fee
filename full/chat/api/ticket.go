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

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

const (
	// ticketLifetime is how long a ticket is valid.
	ticketLifetime = 30 * time.Second

	// maxClockSkew is how far the clock of the node that issued a ticket is allowed to be ahead of
	// this node's clock.
	maxClockSkew = 30 * time.Second

	// replayWindow is the minimum time for which a used ticket is remembered, to reject its reuse.
	replayWindow = ticketLifetime + maxClockSkew

	// maxUsedTickets is the most tickets that a node accepts in one replayWindow.
	maxUsedTickets = 100_000

	// minSecretBytes is the length of the shortest usable secret. Anyone who has a ticket could use
	// it to find a shorter secret by brute force.
	minSecretBytes = 16

	// keyInfo is the HKDF context that separates the ticket key from other uses of the secret.
	keyInfo = "dongne-chat stream ticket 1"
)

var errInvalidTicket = errors.New("the ticket is invalid, expired or already used")

// Tickets issues and redeems the one-time tickets that a browser uses to open a stream. An
// EventSource cannot send a token in a header, and a token in a URL would end up in logs.
//
// A ticket's plaintext is the ticket struct below, as JSON. It is encrypted with AES-256-GCM. The
// text of a ticket is the random 12-byte nonce followed by the ciphertext, in unpadded base64url.
// Nodes that share a secret accept each other's tickets. The methods are safe for concurrent use.
type Tickets struct {
	aead cipher.AEAD
	now  func() time.Time

	mu           sync.Mutex         // guards the fields below
	used         map[nonce]struct{} // the tickets used since windowStart
	previousUsed map[nonce]struct{} // the tickets used in the window before that
	windowStart  time.Time
}

type nonce [12]byte

// ticket is the plaintext of a ticket.
type ticket struct {
	User  string    `json:"sub"`
	Until time.Time `json:"until"` // when the ticket expires

	// These fields come from the access token. They are empty if callers are not authenticated.
	ID      string    `json:"jti,omitempty"`
	Session string    `json:"sid,omitempty"`
	Expires time.Time `json:"exp,omitzero"`
}

// NewTickets returns a Tickets whose key is derived from secret. If secret is shorter than 16
// bytes, the key is random, so only this process accepts the tickets.
func NewTickets(secret []byte, now func() time.Time) *Tickets {
	if len(secret) < minSecretBytes {
		secret = make([]byte, sha256.Size)
		rand.Read(secret)
	}
	key, keyErr := hkdf.Key(sha256.New, secret, nil, keyInfo, 32)
	block, cipherErr := aes.NewCipher(key)
	if err := errors.Join(keyErr, cipherErr); err != nil {
		panic(fmt.Sprintf("ticket: cannot create the AES key: %v", err))
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(fmt.Sprintf("ticket: cannot set up AES-GCM: %v", err))
	}
	return &Tickets{aead: aead, now: now, used: map[nonce]struct{}{}, windowStart: now()}
}

// issue returns a ticket for the caller and the time at which it expires.
func (t *Tickets) issue(caller serve.Identity) (text string, until time.Time) {
	until = t.now().Add(ticketLifetime).UTC().Truncate(time.Millisecond)
	content := ticket{User: caller.User, Until: until}
	if caller.Claims != nil {
		content.ID = caller.Claims.ID
		content.Session = caller.Claims.Session
		content.Expires = caller.Claims.Expires
	}
	plaintext, err := json.Marshal(content)
	if err != nil {
		panic(fmt.Sprintf("ticket: %v", err)) // only for a time after the year 9999
	}
	ciphertext := t.aead.Seal(nil, nil, plaintext, nil)
	return base64.RawURLEncoding.EncodeToString(ciphertext), until
}

// redeem accepts a ticket once and returns the identity of its owner. The identity has only the
// claims that are needed to close the stream when the owner's token expires or is revoked. redeem
// returns errInvalidTicket on any failure.
func (t *Tickets) redeem(text string) (serve.Identity, error) {
	ciphertext, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil {
		return serve.Identity{}, errInvalidTicket
	}
	plaintext, err := t.aead.Open(nil, nil, ciphertext, nil)
	if err != nil {
		return serve.Identity{}, errInvalidTicket
	}
	var content ticket
	if err := json.Unmarshal(plaintext, &content); err != nil {
		return serve.Identity{}, errInvalidTicket
	}
	// The conversion to nonce takes the first 12 bytes, which identify the ticket.
	if err := t.markUsed(nonce(ciphertext), content.Until); err != nil {
		return serve.Identity{}, err
	}
	caller := serve.Identity{User: content.User}
	if !content.Expires.IsZero() {
		caller.Claims = &token.Claims{
			Subject: content.User,
			ID:      content.ID,
			Session: content.Session,
			Expires: content.Expires,
		}
	}
	return caller, nil
}

// markUsed records the use of a ticket. It returns errInvalidTicket if the ticket was already used
// or has expired, or if maxUsedTickets tickets have been used in the current window. It also
// rejects a ticket that is valid for longer than replayWindow. The record of such a ticket would be
// dropped before the ticket expires, so it could be used twice.
func (t *Tickets) markUsed(n nonce, until time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	if now.Sub(t.windowStart) >= replayWindow {
		t.previousUsed = t.used
		t.used = map[nonce]struct{}{}
		t.windowStart = now
	}
	_, used := t.used[n]
	_, usedEarlier := t.previousUsed[n]
	remaining := until.Sub(now)
	if used || usedEarlier || remaining <= 0 || remaining > replayWindow {
		return errInvalidTicket
	}
	if len(t.used) >= maxUsedTickets {
		return errInvalidTicket
	}
	t.used[n] = struct{}{}
	return nil
}
