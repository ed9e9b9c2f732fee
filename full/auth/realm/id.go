package realm

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// Hash is the SHA-256 of a secret.
type Hash [sha256.Size]byte

// HashOf returns the SHA-256 of a secret.
func HashOf(secret string) Hash { return sha256.Sum256([]byte(secret)) }

// A SessionID is the random ID of a session.
type SessionID [16]byte

// A TokenID is the random jti claim of an access token.
type TokenID [16]byte

// A FamilyKey is the HMAC key that authenticates a session's refresh tokens.
type FamilyKey [16]byte

const (
	sessionPrefix = "s_"
	refreshPrefix = "dr_"
)

// String returns the ID as it appears in tokens and the API: "s_" and 22 characters of base64url.
func (id SessionID) String() string {
	return sessionPrefix + base64.RawURLEncoding.EncodeToString(id[:])
}

// String returns the jti: 22 characters of base64url.
func (id TokenID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ParseSession is the inverse of [SessionID.String]. It returns false for any other string.
func ParseSession(text string) (id SessionID, ok bool) {
	rest, ok := strings.CutPrefix(text, sessionPrefix)
	return id, ok && decodeExactly(id[:], rest)
}

// ParseTokenID is the inverse of [TokenID.String]. It returns false for any other string.
func ParseTokenID(text string) (id TokenID, ok bool) {
	ok = decodeExactly(id[:], text)
	return id, ok
}

// decodeExactly decodes text into b. It reports whether text is the canonical base64url encoding of
// exactly len(b) bytes.
func decodeExactly(b []byte, text string) bool {
	if len(text) != base64.RawURLEncoding.EncodedLen(len(b)) {
		return false
	}
	decoded, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil {
		return false
	}
	n := copy(b, decoded)
	return n == len(b) && base64.RawURLEncoding.EncodeToString(b) == text
}

// A Token is a refresh token. Its text is "dr_" followed by the base64url of these bytes:
//
//	offset  size  content
//	0       16    session ID
//	16      4     generation, big-endian
//	20      16    random
//	36      16    tag
//
// The tag is the first half of an HMAC-SHA256, which is computed with the session's FamilyKey over
// the string "refresh" and the token's first 36 bytes. Anyone can forge a token with a wrong tag,
// so such a token must not affect the session that it names.
type Token [52]byte

const tagOffset = 36

// MakeToken returns a session's refresh token for the given generation.
func MakeToken(key FamilyKey, session SessionID, generation uint32, random [16]byte) (t Token) {
	copy(t[:], session[:])
	binary.BigEndian.PutUint32(t[16:], generation)
	copy(t[20:], random[:])
	copy(t[tagOffset:], t.tag(key))
	return t
}

// Successor returns the refresh token that replaces previousToken. The result is derived from that
// token and the key. A client that lost the response therefore gets the same successor on any
// retry, although the server does not store the successor.
func Successor(key FamilyKey, session SessionID, generation uint32, previousToken string) Token {
	mac := hmac.New(sha256.New, key[:])
	mac.Write([]byte("successor" + previousToken)) // never fails
	return MakeToken(key, session, generation, [16]byte(mac.Sum(nil)))
}

func (t *Token) tag(key FamilyKey) []byte {
	mac := hmac.New(sha256.New, key[:])
	mac.Write([]byte("refresh")) // never fails
	mac.Write(t[:tagOffset])
	return mac.Sum(nil)[:len(t)-tagOffset]
}

// ParseToken is the inverse of [Token.String]. It returns false for malformed input. It does not
// authenticate the token; see [Token.IsAuthentic].
func ParseToken(text string) (t Token, ok bool) {
	rest, ok := strings.CutPrefix(text, refreshPrefix)
	return t, ok && decodeExactly(t[:], rest)
}

// IsAuthentic reports whether the token's tag was computed with key. It compares in constant time.
func (t Token) IsAuthentic(key FamilyKey) bool { return hmac.Equal(t[tagOffset:], t.tag(key)) }

// Session returns the ID of the token's session.
func (t Token) Session() SessionID { return SessionID(t[:16]) }

// Generation returns the token's position in its family, starting at 1.
func (t Token) Generation() uint32 { return binary.BigEndian.Uint32(t[16:]) }

// Hash returns the hash of the token's text, which is what the state stores.
func (t Token) Hash() Hash { return HashOf(t.String()) }

// String returns the token as it is sent to clients.
func (t Token) String() string { return refreshPrefix + base64.RawURLEncoding.EncodeToString(t[:]) }

// NormalizeLogin returns a login in lower case, as it is stored and looked up. It fails unless the
// login has 1 to MaxLoginBytes ASCII letters, digits and characters from ".-_+@". The restriction
// to ASCII prevents lookalike logins.
func NormalizeLogin(login string) (string, error) {
	normal := strings.Map(func(c rune) rune {
		if 'A' <= c && c <= 'Z' {
			return c + 'a' - 'A'
		}
		return c
	}, login)
	if err := validLogin(normal); err != nil {
		return "", err
	}
	return normal, nil
}

func validLogin(login string) error {
	if len(login) == 0 || len(login) > MaxLoginBytes {
		return fmt.Errorf("has %d characters; must have 1 to %d", len(login), MaxLoginBytes)
	}
	if rest := strings.TrimLeft(login, lowerAndDigits+".-_+@"); rest != "" {
		return fmt.Errorf("contains %q; use only a-z, digits and . - _ + @", []rune(rest)[0])
	}
	return nil
}

// ValidUser returns an error unless id has 1 to MaxUserBytes characters from A-Z, a-z, 0-9, '.',
// '_', ':' and '-'. An ID that consists only of dots is invalid too.
func ValidUser(id string) error {
	if len(id) == 0 || len(id) > MaxUserBytes {
		return fmt.Errorf("has %d characters; must have 1 to %d", len(id), MaxUserBytes)
	}
	if strings.Trim(id, ".") == "" {
		return errors.New("cannot be used as a URL path segment")
	}
	if rest := strings.TrimLeft(id, lowerAndDigits+"ABCDEFGHIJKLMNOPQRSTUVWXYZ._:-"); rest != "" {
		return fmt.Errorf("contains %q; use only letters, digits, '.', '_', ':' and '-'", rest[0])
	}
	return nil
}

// validWord reports whether text has 1 to maxBytes characters from a-z, 0-9, '-', '_', '.' and '/'.
func validWord(text string, maxBytes int) bool {
	return text != "" && len(text) <= maxBytes && strings.Trim(text, lowerAndDigits+"-_./") == ""
}

const lowerAndDigits = "abcdefghijklmnopqrstuvwxyz0123456789"
