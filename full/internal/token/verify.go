package token

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// base64url rejects padding and nonzero trailing bits, but it skips CR and LF.
var base64url = base64.RawURLEncoding.Strict()

// decode decodes canonical, unpadded base64url.
func decode(s string) ([]byte, error) {
	out, err := base64url.DecodeString(s)
	// The lengths differ if CR or LF was skipped.
	if err != nil || base64url.EncodedLen(len(out)) != len(s) {
		return nil, fmt.Errorf("the %d bytes are not canonical base64url", len(s))
	}
	return out, nil
}

// parsedToken is a token that has been split and decoded, but not verified.
type parsedToken struct {
	alg       Alg
	kid       string
	signed    string // the signing input: header and payload, still encoded
	payload   []byte // JSON
	signature []byte
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
}

// splitToken decodes the three parts of a token. It fails if the token is longer than maxBytes.
func splitToken(raw string, maxBytes int) (p *parsedToken, header []byte, err error) {
	if len(raw) > maxBytes {
		return nil, nil, malformed("%d bytes, want at most %d", len(raw), maxBytes)
	}
	if n := strings.Count(raw, "."); n != 2 {
		return nil, nil, malformed("%d dot-separated parts, want 3", n+1)
	}
	first, last := strings.IndexByte(raw, '.'), strings.LastIndexByte(raw, '.')
	header, err = decode(raw[:first])
	if err != nil {
		return nil, nil, malformed("header: %w", err)
	}
	payload, err := decode(raw[first+1 : last])
	if err != nil {
		return nil, nil, malformed("claims: %w", err)
	}
	signature, err := decode(raw[last+1:])
	if err != nil {
		return nil, nil, malformed("signature: %w", err)
	}
	return &parsedToken{signed: raw[:last], payload: payload, signature: signature}, header, nil
}

// parse splits a token issued by auth and checks its header.
func parse(raw string) (*parsedToken, error) {
	p, header, err := splitToken(raw, maxTokenBytes)
	if err != nil {
		return nil, err
	}
	return p, p.readHeader(string(header))
}

// verifySignature checks the signature with the key that the header's kid names. That key must be
// for the algorithm in the header.
func (p *parsedToken) verifySignature(keys func(kid string) *Key) error {
	key := keys(p.kid)
	switch {
	case key == nil:
		return fmt.Errorf("%w %q", ErrUnknownKey, p.kid)
	case key.Alg != p.alg:
		return fmt.Errorf("%w: alg is %q, but the key is for %s", ErrAlgorithm, p.alg, key.Alg)
	}
	return key.verify(p.signed, p.signature)
}

// claims parses the claims of a token issued by auth, and checks them against expect.
func (p *parsedToken) claims(expect Expect, now time.Time) (*Claims, error) {
	c, err := readClaims(string(p.payload))
	if err == nil {
		err = expect.checkClaims(c, now)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// forbiddenHeaderMembers would let a token supply its own key or change how it is interpreted.
var forbiddenHeaderMembers = []string{"jwk", "jku", "x5u", "x5c", "crit", "b64", "zip"}

var knownHeaderMembers = append([]string{"alg", "kid", "typ"}, forbiddenHeaderMembers...)

func (p *parsedToken) readHeader(text string) error {
	var alg, typ, forbidden string
	err := scanObject(text, knownHeaderMembers, func(s *scanner, name string) (err error) {
		switch {
		case name == "alg":
			alg, err = s.readString()
		case name == "kid":
			p.kid, err = s.readString()
		case name == "typ":
			typ, err = s.readString()
		default:
			if slices.Contains(forbiddenHeaderMembers, name) {
				forbidden = name
			}
			err = s.skipValue()
		}
		return err
	})
	if err != nil {
		return malformed("header: %w", err)
	}
	if forbidden != "" {
		return fmt.Errorf("%w: %s is not allowed", ErrHeader, forbidden)
	}
	if !strings.EqualFold(typ, "at+jwt") && !strings.EqualFold(typ, "application/at+jwt") {
		return fmt.Errorf("%w: typ is not at+jwt", ErrHeader)
	}
	p.alg = Alg(alg)
	if p.alg != ES256 && p.alg != EdDSA {
		return fmt.Errorf("%w: want %s or %s", ErrAlgorithm, ES256, EdDSA)
	}
	if err := checkKid(p.kid); err != nil {
		return fmt.Errorf("%w: %w", ErrHeader, err)
	}
	return nil
}

var knownClaims = []string{
	"iss", "aud", "sub", "jti", "sid", "client_id", "scope", "groups", "act", "iat", "exp", "nbf",
}

// readClaims parses the claims and checks their format. It does not compare the issuer, audience or
// times with anything.
func readClaims(text string) (*Claims, error) {
	c := &Claims{}
	err := scanObject(text, knownClaims, func(s *scanner, name string) error { return s.readClaim(c, name) })
	switch {
	case err != nil:
	case c.Issued.IsZero():
		err = errors.New("iat is missing")
	case c.Expires.IsZero():
		err = errors.New("exp is missing")
	default:
		err = c.checkFormat()
	}
	if err != nil {
		return nil, malformed("claims: %w", err)
	}
	return c, nil
}

// readClaim reads the value of one claim into c. It rejects a known claim that has the wrong type,
// or is null or an empty string.
func (s *scanner) readClaim(c *Claims, name string) (err error) {
	switch name {
	case "iss":
		err = s.readNonEmpty(&c.Issuer)
	case "sub":
		err = s.readNonEmpty(&c.Subject)
	case "jti":
		err = s.readNonEmpty(&c.ID)
	case "sid":
		err = s.readNonEmpty(&c.Session)
	case "client_id":
		err = s.readNonEmpty(&c.Client)
	case "aud":
		if s.peek() == '"' {
			c.Audience = make([]string, 1)
			err = s.readNonEmpty(&c.Audience[0])
		} else {
			c.Audience, err = s.readStrings(maxAudiences)
		}
	case "groups":
		c.Groups, err = s.readStrings(maxGroups)
	case "act":
		err = s.readActor(&c.Actor)
	case "scope":
		var scope string
		if err = s.readNonEmpty(&scope); err == nil {
			c.Scope = strings.SplitN(scope, " ", maxScopes+1)
		}
	case "iat":
		err = s.readDate(&c.Issued)
	case "exp":
		err = s.readDate(&c.Expires)
	case "nbf":
		err = s.readDate(&c.NotBefore)
	default:
		return s.skipValue()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// readActor reads the member sub of the claim act, which names the party that acts on the user's
// behalf. If sub is missing, readActor fails, because the token would otherwise look like one that
// the user sent directly.
func (s *scanner) readActor(into *string) error {
	err := s.readObject([]string{"sub"}, func(name string) error {
		if name == "sub" {
			return s.readNonEmpty(into)
		}
		return s.skipValue()
	})
	if err == nil && *into == "" {
		return errors.New("sub is missing")
	}
	return err
}

// readNonEmpty reads a string of at least one byte.
func (s *scanner) readNonEmpty(into *string) (err error) {
	*into, err = s.readString()
	if err == nil && *into == "" {
		err = fmt.Errorf("empty string that ends at byte %d", s.pos)
	}
	return err
}

func (s *scanner) readDate(into *time.Time) error {
	number, err := s.readNumber()
	if err != nil {
		return err
	}
	*into, err = parseDate(number)
	return err
}

// Peek runs all of Verify's checks except the signature check, and returns the token's kid. A
// caller that does not have the key can use it to decide whether to fetch the key set. The token
// may still be forged. Peek returns the same errors as Verify.
func Peek(raw string, expect Expect, now time.Time) (kid string, err error) {
	p, err := parse(raw)
	if err != nil {
		return "", err
	}
	if _, err := p.claims(expect, now); err != nil {
		return "", err
	}
	return p.kid, nil
}

// Verify checks a token's signature and claims at the given time, and returns the claims. The
// function keys must return the key with a given kid, or nil. The error wraps the first of these
// that applies:
//
//   - ErrMalformed, ErrHeader or ErrAlgorithm, for the encoding and the header
//   - ErrUnknownKey, ErrAlgorithm (if the key is for another algorithm) or ErrSignature
//   - ErrMalformed, ErrIssuer, ErrAudience, ErrExpired or ErrNotYet, for the claims
func Verify(raw string, keys func(kid string) *Key, expect Expect, now time.Time) (*Claims, error) {
	p, err := parse(raw)
	if err != nil {
		return nil, err
	}
	if err := p.verifySignature(keys); err != nil {
		return nil, err
	}
	return p.claims(expect, now)
}
