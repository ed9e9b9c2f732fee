// Package password hashes and verifies passwords ([Hasher]), rejects weak ones ([Policy]), and
// limits the CPU time that hashing uses ([Workers]). It also implements the second factors: TOTP
// and recovery codes.
//
// # Hashes
//
// A hash is stored as one line of text:
//
//	$dongne1$pbkdf2-sha256$i=600000$<salt>$<key>
//	$dongne1$pbkdf2-sha256$i=600000,p=<pepper id>$<salt>$<key>
//
// The key is 32 bytes of PBKDF2-HMAC-SHA256 (RFC 8018), computed from the password and a random
// salt of 16 bytes. The parameter i is the number of iterations, which the code calls rounds. The
// salt and the key are in unpadded base64url (RFC 4648, section 5). Each hash has exactly one valid
// encoding, and all other encodings are rejected. A hash from [FromMiniauth] has a longer salt.
//
// A pepper is a secret that is configured separately and is not stored with the hashes. With a
// pepper, the input of PBKDF2 is HMAC-SHA256(pepper, password). The hash records the pepper's ID,
// so peppers can be rotated. New hashes use the current pepper. A hash with an older pepper still
// verifies, and [Hasher.NeedsRehash] reports that it should be replaced.
//
// Keyboards can send characters such as 가 and é as one code point or as several, so passwords are
// normalized to NFC before they are hashed. Older versions of auth did not normalize, so
// verification also tries the password as it was typed if that differs from the normalized form.
// [Policy.Check] requires valid UTF-8.
//
// # Timing
//
// Every rejected login takes the same time. [Workers.VerifyUnknown] does the same work for an
// unknown user as [Hasher.Verify] does for an existing one. If the password is wrong and the stored
// hash has fewer iterations than the current setting, the missing iterations are run as well.
package password

import (
	"cmp"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"dongne/full/internal/nfc"
)

// Limits and sizes.
const (
	MaxRounds      = 10_000_000 // more rounds would let one hash occupy a worker for seconds
	MaxBytes       = 4 * MaxRunes
	MinPepperBytes = 16
	MaxPeppers     = 16

	saltBytes         = 16
	miniauthSaltBytes = 26
	keyBytes          = 32
	maxPepperIDBytes  = 32
	prefix            = "$dongne1$pbkdf2-sha256$"
)

var (
	// ErrTooLong means that the password has more than MaxBytes bytes. It was not hashed.
	ErrTooLong = fmt.Errorf("password: longer than %d bytes", MaxBytes)
	// ErrHash means that the stored hash is not in this package's format.
	ErrHash = errors.New("password: unrecognized hash format")
	// ErrPepper means that the stored hash needs a pepper that is not configured.
	ErrPepper = errors.New("password: the hash needs a pepper that is not configured")
)

// Config sets the parameters of new hashes. It also lists the peppers that stored hashes need.
type Config struct {
	Rounds  int               // PBKDF2 iterations; 0 selects DefaultRounds; use fewer only in tests
	Peppers map[string][]byte // all peppers by ID; an ID has 1 to 32 characters from a-z, 0-9, '-' and '_'
	Pepper  string            // ID of the pepper for new hashes, or "" for none
}

// A Hasher hashes and verifies passwords in the caller's goroutine. Use [Workers] to limit the CPU
// usage. A Hasher is safe for concurrent use.
type Hasher struct {
	rounds    int
	peppers   map[string][]byte
	pepperID  string
	dummyHash string // the hash that passwords of unknown users are verified against
	derive    func(password string, salt []byte, rounds int) []byte
}

// New returns a Hasher, or an error that names the invalid field of c.
func New(c Config) (*Hasher, error) {
	h := &Hasher{rounds: cmp.Or(c.Rounds, DefaultRounds), pepperID: c.Pepper, derive: derive,
		peppers: map[string][]byte{}}

	if h.rounds < 1 || h.rounds > MaxRounds {
		return nil, fmt.Errorf("password: Rounds: %d is out of range; must be from 1 to %d",
			h.rounds, MaxRounds)
	}
	if len(c.Peppers) > MaxPeppers {
		return nil, fmt.Errorf("password: Peppers: there are %d; the maximum is %d",
			len(c.Peppers), MaxPeppers)
	}
	for id, secret := range c.Peppers {
		if !validPepperID(id) || len(secret) < MinPepperBytes {
			return nil, fmt.Errorf(
				"password: Peppers: %q needs an ID of at most %d characters from a-z, 0-9, '-' and '_', "+
					"and a secret of at least %d bytes", id, maxPepperIDBytes, MinPepperBytes)
		}
		h.peppers[id] = append([]byte(nil), secret...)
	}
	if _, known := h.peppers[c.Pepper]; c.Pepper != "" && !known {
		return nil, fmt.Errorf("password: Pepper: %q is not in Peppers", c.Pepper)
	}
	dummy := hash{
		rounds:   h.rounds,
		pepperID: h.pepperID,
		salt:     make([]byte, saltBytes),
		key:      make([]byte, keyBytes),
	}
	rand.Read(dummy.salt)
	rand.Read(dummy.key) // a random key, which no password will match
	h.dummyHash = dummy.String()
	return h, nil
}

// Hash returns the encoded hash of a password, or ErrTooLong. It does not check the password's
// strength; see [Policy.Check].
func (h *Hasher) Hash(password string) (string, error) {
	if len(password) > MaxBytes {
		return "", ErrTooLong
	}
	hashed := hash{rounds: h.rounds, pepperID: h.pepperID, salt: make([]byte, saltBytes)}
	rand.Read(hashed.salt)
	hashed.key = h.derive(h.applyPepper(nfc.String(password), h.pepperID), hashed.salt, hashed.rounds)
	return hashed.String(), nil
}

// Verify reports whether the stored hash matches the password. It compares in constant time, and a
// wrong password costs at least as many rounds as a new hash. If it fails with ErrTooLong, ErrHash
// or ErrPepper, it has not hashed anything.
func (h *Hasher) Verify(stored, password string) (bool, error) {
	if len(password) > MaxBytes {
		return false, ErrTooLong
	}
	normalized := nfc.String(password)
	valid, err := h.verifyExact(stored, normalized)
	if valid || err != nil || normalized == password {
		return valid, err
	}
	return h.verifyExact(stored, password)
}

// verifyExact is like Verify, but does not normalize the password.
func (h *Hasher) verifyExact(stored, password string) (bool, error) {
	parsed, ok := parse(stored)
	if !ok {
		return false, ErrHash
	}
	if _, known := h.peppers[parsed.pepperID]; parsed.pepperID != "" && !known {
		return false, fmt.Errorf("%w: %q", ErrPepper, parsed.pepperID)
	}
	peppered := h.applyPepper(password, parsed.pepperID)
	if subtle.ConstantTimeCompare(h.derive(peppered, parsed.salt, parsed.rounds), parsed.key) == 1 {
		return true, nil
	}
	// Run the missing rounds. Otherwise, a login for a user with an old hash would be rejected
	// faster than a login for an unknown user.
	if missing := h.rounds - parsed.rounds; missing > 0 {
		h.derive(peppered, parsed.salt, missing)
	}
	return false, nil
}

// NeedsRehash reports whether the stored hash has fewer rounds than a new hash, a different pepper
// or miniauth's salt. If so, hash the password again after Verify has accepted it. NeedsRehash
// returns false if the stored hash is invalid. Verify returns an error for such a hash.
func (h *Hasher) NeedsRehash(stored string) bool {
	parsed, ok := parse(stored)
	isImported := len(parsed.salt) == miniauthSaltBytes
	return ok && (parsed.rounds < h.rounds || parsed.pepperID != h.pepperID || isImported)
}

// FromMiniauth encodes a hash that miniauth has computed, or fails with ErrHash.
func FromMiniauth(rounds int, salt string, key []byte) (string, error) {
	stored := hash{rounds: rounds, salt: []byte(salt), key: key}.String()
	if _, ok := parse(stored); !ok {
		return "", ErrHash
	}
	return stored, nil
}

// applyPepper returns the input for PBKDF2: the password's HMAC under the pepper with the given ID,
// or the password itself if the ID is empty.
func (h *Hasher) applyPepper(password, pepperID string) string {
	if pepperID == "" {
		return password
	}
	mac := hmac.New(sha256.New, h.peppers[pepperID])
	mac.Write([]byte(password))
	return string(mac.Sum(nil))
}

func derive(password string, salt []byte, rounds int) []byte {
	key, err := pbkdf2.Key(sha256.New, password, salt, rounds, keyBytes)
	if err != nil {
		panic("password: invalid PBKDF2 parameters: " + err.Error())
	}
	return key
}

// A hash is the parsed form of a stored hash.
type hash struct {
	rounds    int
	pepperID  string // the pepper's ID, or "" for none
	salt, key []byte
}

func (s hash) String() string {
	parameters := "i=" + strconv.Itoa(s.rounds)
	if s.pepperID != "" {
		parameters += ",p=" + s.pepperID
	}
	encoding := base64.RawURLEncoding
	return prefix + parameters + "$" + encoding.EncodeToString(s.salt) + "$" + encoding.EncodeToString(s.key)
}

// parse is the inverse of [hash.String]. It rejects every other encoding.
func parse(stored string) (parsed hash, ok bool) {
	rest, found := strings.CutPrefix(stored, prefix)
	parts := strings.Split(rest, "$")
	if !found || len(stored) > 256 || len(parts) != 3 {
		return hash{}, false
	}
	rounds, pepper, hasPepper := strings.Cut(parts[0], ",p=")
	rounds, found = strings.CutPrefix(rounds, "i=")
	if !found || hasPepper && !validPepperID(pepper) {
		return hash{}, false
	}
	// Decoding errors can be ignored. A part that fails to decode is encoded differently
	// afterwards, so the comparison with the stored text below rejects it.
	parsed.pepperID = pepper
	parsed.rounds, _ = strconv.Atoi(rounds)
	parsed.salt, _ = base64.RawURLEncoding.DecodeString(parts[1])
	parsed.key, _ = base64.RawURLEncoding.DecodeString(parts[2])
	inRange := 1 <= parsed.rounds && parsed.rounds <= MaxRounds && len(parsed.key) == keyBytes &&
		(len(parsed.salt) == saltBytes || len(parsed.salt) == miniauthSaltBytes)
	// Only the canonical form is valid: no sign, leading zero, line break or stray bits.
	return parsed, inRange && parsed.String() == stored
}

func validPepperID(id string) bool {
	const alphabet = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	return id != "" && len(id) <= maxPepperIDBytes && strings.Trim(id, alphabet) == ""
}

// ParsePeppers parses a comma-separated list of peppers, each in the form id:secret. New hashes use
// the first pepper. The errors do not contain secrets.
func ParsePeppers(text string) (Config, error) {
	c := Config{Peppers: map[string][]byte{}}
	if text == "" {
		return c, nil
	}
	for i, item := range strings.Split(text, ",") {
		id, secret, ok := strings.Cut(item, ":")
		if !ok {
			return c, fmt.Errorf("item %d must have the form id:secret", i+1)
		}
		if c.Peppers[id] != nil {
			return c, fmt.Errorf("item %d has a duplicate ID", i+1)
		}
		c.Peppers[id] = []byte(secret)
		c.Pepper = cmp.Or(c.Pepper, id)
	}
	_, err := New(c)
	return c, err
}
