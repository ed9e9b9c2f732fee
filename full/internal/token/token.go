// Package token signs and verifies access tokens, which are JSON Web Tokens (RFC 7519) in compact
// serialization (RFC 7515) with the profile of RFC 9068. It also encodes and parses public keys and
// key sets (RFC 7517, 7638 and 8037). The package is pure: times, keys and randomness are arguments,
// and signatures are deterministic (RFC 6979 and 8032).
//
// A [Private] key signs [Claims], and [Verify] checks a token against a public [Key] from a [Set].
// [Foreign] verifies the tokens of other identity providers. Start reading at Verify (verify.go).
//
// # Accepted tokens
//
// The tokens that Verify checks all come from the auth service, so Verify accepts a single strict
// format:
//
//   - The token has exactly three parts of unpadded base64url, and at most 8 KiB. Unused bits are
//     zero. There are no other characters, not even the CR and LF that encoding/base64 skips.
//   - The header and the claims are JSON objects in valid UTF-8, at most 8 levels deep. They have no
//     duplicate members at any depth, invalid escapes, unpaired surrogates or trailing data. No
//     member differs from a known one only in case, such as "Exp", or "kid" with a Kelvin sign.
//   - alg is ES256 or EdDSA, and matches the key that kid selects. This excludes "none" in any
//     spelling, and an HMAC that uses the public key as its secret.
//   - typ is at+jwt or application/at+jwt, in any case, and kid has 1 to 64 visible ASCII
//     characters. The header has no jwk, jku, x5u, x5c, crit, b64 or zip. Unknown members are ignored.
//   - iss, sub, jti, aud, exp and iat are present. Known string claims have 1 to 512 bytes and no
//     control characters.
//
// # Times
//
// A time is a number of seconds since 1970, up to the end of the year 9999. It may have a fraction
// and an exponent. It is rounded up to the nanosecond, which does not change any comparison with a
// clock that counts nanoseconds.
//
// A token becomes valid at the later of iat and nbf, minus Expect.Skew. It stays valid until just
// before exp, which Skew does not extend. If a token expires too early, the client just refreshes
// it, but a token that expires too late could outlive the record of its revocation.
//
// # Signature malleability
//
// If (r, s) is a valid ES256 signature, so is (r, n-s), where n is the order of the curve. Anyone
// who has a token can therefore derive a second valid encoding of it. This is harmless as long as
// no decision depends on the encoding. For that reason, tokens are revoked by their session or
// their ID (jti), and never by their text.
package token

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits on the tokens that Verify accepts and Sign creates.
const (
	maxTokenBytes = 8 << 10
	maxClaimBytes = 512 // per string in the claims
	maxKidBytes   = 64
	maxAudiences  = 16
	maxScopes     = 64
	maxGroups     = 64
)

// Errors from Verify and Peek wrap one of these and add details. They never contain the token.
var (
	ErrMalformed  = errors.New("token: malformed")
	ErrHeader     = errors.New("token: invalid header")
	ErrAlgorithm  = errors.New("token: wrong algorithm")
	ErrUnknownKey = errors.New("token: unknown key")
	ErrSignature  = errors.New("token: wrong signature")
	ErrExpired    = errors.New("token: expired")
	ErrNotYet     = errors.New("token: not valid yet")
	ErrIssuer     = errors.New("token: wrong issuer")
	ErrAudience   = errors.New("token: wrong audience")
)

// Alg is the JWS name of a signature algorithm.
type Alg string

// The algorithms.
const (
	ES256 Alg = "ES256" // ECDSA on P-256 with SHA-256
	EdDSA Alg = "EdDSA" // Ed25519
)

// Claims holds the claims of a token. Do not modify verified claims, because a cache may share
// them.
type Claims struct {
	Issuer   string   // iss
	Audience []string // aud, in the token's order; at least one
	Subject  string   // sub: the user, or the client in the client credentials grant
	ID       string   // jti
	Session  string   // sid; "" if there is none
	Client   string   // client_id; "" if there is none
	Scope    []string // scope, split at spaces
	Groups   []string // groups
	// Actor is the member sub of the claim act (RFC 8693, section 4.1). It names the party that
	// acts on the user's behalf, and is set only in the tokens that the gateway sends to upstreams.
	Actor string

	Issued    time.Time // iat; Sign rounds it down to a second
	Expires   time.Time // exp; Sign rounds it down to a second
	NotBefore time.Time // nbf; zero if there is none; Sign rounds it up to a second
}

// Has reports whether the token includes scope.
func (c *Claims) Has(scope string) bool { return slices.Contains(c.Scope, scope) }

// LimitedAudience is the audience of the token for a limited API key. Such a key is allowed to do
// only what its scope lists. A verifier that does not support limited keys rejects this audience,
// so it never gives such a key all the permissions of the key's owner.
const LimitedAudience = "dongne:limited"

// Limited reports whether the token stands for an API key that is limited to its scope.
func (c *Claims) Limited() bool { return slices.Contains(c.Audience, LimitedAudience) }

// Expect holds the requirements for a token's claims.
type Expect struct {
	Issuer   string // required iss; if empty, no token matches
	Audience string // required entry in aud; if empty, no token matches
	// Skew is how far in the future iat and nbf may be, since the issuer's clock may be ahead.
	Skew    time.Duration
	Limited bool // whether to accept LimitedAudience in place of Audience
}

// checkClaims checks the issuer and the audience, and that the token is valid at the time now.
func (e Expect) checkClaims(c *Claims, now time.Time) error {
	audienceMatches := slices.Contains(c.Audience, e.Audience) || e.Limited && c.Limited()
	switch {
	case e.Issuer == "" || c.Issuer != e.Issuer:
		return fmt.Errorf("%w: iss is %q, not %q", ErrIssuer, c.Issuer, e.Issuer)
	case e.Audience == "" || !audienceMatches:
		return fmt.Errorf("%w: aud is %q, which does not include %q", ErrAudience, c.Audience, e.Audience)
	}
	return c.At(now, e.Skew)
}

// At checks only the token's times. It returns nil if the token is valid at the given time, and
// otherwise an error that wraps ErrExpired or ErrNotYet. skew has the same meaning as Expect.Skew.
func (c *Claims) At(now time.Time, skew time.Duration) error {
	latestStart := now.Add(skew)
	switch {
	case !now.Before(c.Expires):
		return fmt.Errorf("%w %v ago", ErrExpired, now.Sub(c.Expires))
	case latestStart.Before(c.Issued):
		return fmt.Errorf("%w: iat is %v in the future", ErrNotYet, c.Issued.Sub(now))
	case latestStart.Before(c.NotBefore):
		return fmt.Errorf("%w: nbf is %v in the future", ErrNotYet, c.NotBefore.Sub(now))
	}
	return nil
}

// checkFormat checks that the required claims are present and that all strings and lists are well
// formed.
func (c *Claims) checkFormat() error {
	err := cmp.Or(checkText("iss", c.Issuer), checkText("sub", c.Subject), checkText("jti", c.ID),
		checkOptional("sid", c.Session), checkOptional("client_id", c.Client), checkOptional("act", c.Actor))
	if err != nil {
		return err
	}
	if len(c.Audience) == 0 {
		return errors.New("aud is missing")
	}
	return cmp.Or(
		checkList("aud", c.Audience, maxAudiences, checkText),
		checkList("scope", c.Scope, maxScopes, checkScope),
		checkList("groups", c.Groups, maxGroups, checkText))
}

func checkOptional(name, s string) error {
	if s == "" {
		return nil
	}
	return checkText(name, s)
}

func checkList(name string, values []string, maxValues int, check func(name, value string) error) error {
	if len(values) > maxValues {
		return fmt.Errorf("%s has %d entries, want at most %d", name, len(values), maxValues)
	}
	for _, value := range values {
		if err := check(name, value); err != nil {
			return err
		}
	}
	return nil
}

// checkText requires 1 to maxClaimBytes bytes of UTF-8 without control characters, because claims
// end up in headers and log lines.
func checkText(name, s string) error {
	if s == "" || len(s) > maxClaimBytes {
		return fmt.Errorf("%s has %d bytes, want 1 to %d", name, len(s), maxClaimBytes)
	}
	isControl := func(r rune) bool { return r < ' ' || 0x7f <= r && r < 0xa0 }
	if !utf8.ValidString(s) || strings.ContainsFunc(s, isControl) {
		return fmt.Errorf("%s has a control character or invalid UTF-8", name)
	}
	return nil
}

// checkScope requires a scope-token as defined in RFC 6749, appendix A.4.
func checkScope(name, s string) error {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\\' }
	if s == "" || len(s) > maxClaimBytes || strings.ContainsFunc(s, isForbidden) {
		return fmt.Errorf("each entry of %s must be 1 to %d visible ASCII characters, "+
			"without quotes or backslashes",
			name, maxClaimBytes)
	}
	return nil
}

// checkKid requires 1 to maxKidBytes visible ASCII characters.
func checkKid(kid string) error {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' }
	if kid == "" || len(kid) > maxKidBytes || strings.ContainsFunc(kid, isForbidden) {
		return fmt.Errorf("kid must be 1 to %d visible ASCII characters", maxKidBytes)
	}
	return nil
}
