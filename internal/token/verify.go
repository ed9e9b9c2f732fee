package token

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// base64url refuses padding and bits that are set but not used, but skips CR and LF.
var base64url = base64.RawURLEncoding.Strict()

// decode returns the bytes of canonical base64url without padding.
func decode(s string) ([]byte, error) {
	out, err := base64url.DecodeString(s)
	if err != nil || base64url.EncodedLen(len(out)) != len(s) { // it has skipped CR or LF
		return nil, fmt.Errorf("the %d bytes are not canonical base64url", len(s))
	}
	return out, nil
}

// parsedToken is a token that was taken apart, and of which nothing but the form is known to be right.
type parsedToken struct {
	alg       Alg
	kid       string
	signed    string // the bytes that the signature is for
	payload   []byte // JSON
	signature []byte
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
}

// splitToken takes a token of at most maxBytes apart, and decodes its three parts.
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

// parse splits a token of auth and checks its header.
func parse(raw string) (*parsedToken, error) {
	p, header, err := splitToken(raw, maxTokenBytes)
	if err != nil {
		return nil, err
	}
	return p, p.readHeader(string(header))
}

// verifySignature checks the signature with the key that the header names, which must be for the
// header's algorithm.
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

// claims returns the claims of a token of auth if they are as expected at the time now.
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

// forbiddenHeaderMembers would bring their own key or change what the rest means.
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

var knownClaims = []string{"iss", "aud", "sub", "jti", "sid", "client_id", "scope", "groups", "act", "iat", "exp", "nbf"}

// readClaims reads and checks the claims, whoever they are from and for.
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

// readClaim reads the value of one claim. A claim that is there has the right type, and is not null or empty.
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

// readActor reads the sub of an act claim. An act without one is an error, because its token would
// otherwise pass for the user's own.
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
		err = s.errorf("empty string that ends")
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

// Peek returns the kid of a token after every check of Verify but that of the signature, at the time now: so that who
// has not got this key can decide whether it is worth fetching. The claims may be anybody's. The errors are those of
// Verify.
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

// Verify returns the claims of a token that was signed with one of the keys and is as expected at the time now. keys
// returns the key with a kid, or nil. The error wraps one of the Err variables: first ErrMalformed, ErrHeader and
// ErrAlgorithm, for the form and the header; then ErrUnknownKey, ErrAlgorithm again if the key is of another, and
// ErrSignature; then, of a token that was signed, ErrMalformed, ErrIssuer, ErrAudience, ErrExpired and ErrNotYet for
// its claims.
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
