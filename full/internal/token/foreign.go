package token

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	maxForeignTokenBytes = 16 << 10 // Microsoft Entra puts up to 200 groups in a token
	maxUserIDBytes       = 64
	maxPermissions       = 256 // per user
)

// Foreign verifies access tokens from identity providers other than the auth service. These are
// JWTs with the claims that OpenID Connect and OAuth 2 share, plus permissions in a
// provider-specific claim. The algorithm must be ES256, EdDSA or RS256, and must match the key.
type Foreign struct {
	// Groups names the claims that list the user's permissions, such as "groups". A dot selects a
	// nested member, as in "realm_access.roles". Each claim is an array, a space-separated string,
	// or an object whose member names are the permissions.
	Groups []string
}

// foreignToken is a decoded token whose signature and claims have not been checked yet.
type foreignToken struct {
	*parsedToken
	claims map[string]any
}

// Peek runs all checks of [Foreign.Verify] except the signature check, and returns the token's kid.
// The token may still be forged.
func (f *Foreign) Peek(raw string, expect Expect, now time.Time) (kid string, err error) {
	t, err := parseForeign(raw)
	if err != nil {
		return "", err
	}
	_, err = f.validateClaims(t, expect, now)
	return t.kid, err
}

// Verify checks the signature and the claims of another provider's token, and returns the claims.
// The function keys must return the key with a given kid, or nil. The returned claims have no
// Session or ID. Scope and Groups both hold the permissions from the claims that f.Groups names,
// and Subject is converted with [UserOf].
func (f *Foreign) Verify(
	raw string, keys func(kid string) *Key, expect Expect, now time.Time,
) (*Claims, error) {
	t, err := parseForeign(raw)
	if err != nil {
		return nil, err
	}
	if err := t.verifySignature(keys); err != nil {
		return nil, err
	}
	return f.validateClaims(t, expect, now)
}

func parseForeign(raw string) (*foreignToken, error) {
	p, headerJSON, err := splitToken(raw, maxForeignTokenBytes)
	if err != nil {
		return nil, err
	}
	// Use a map, because encoding/json matches a struct's field names without regard to case.
	var header map[string]any
	t := &foreignToken{parsedToken: p}
	if err := cmp.Or(json.Unmarshal(headerJSON, &header), json.Unmarshal(p.payload, &t.claims)); err != nil {
		return nil, malformed("%w", err)
	}
	t.alg, t.kid = Alg(asString(header["alg"])), asString(header["kid"])
	for _, name := range forbiddenHeaderMembers {
		if header[name] != nil {
			return nil, fmt.Errorf("%w: %s is not allowed", ErrHeader, name)
		}
	}
	// An ordinary JWT has no typ or the typ JWT (RFC 7519, section 5.1), and an access token may
	// have at+jwt (RFC 9068). Other types, such as logout+jwt, are not access tokens. ID tokens
	// must be rejected too, but Keycloak gives them an ordinary header. They can be recognized only
	// by a claim that is also named typ.
	typ := strings.TrimPrefix(strings.ToLower(asString(header["typ"])), "application/")
	isAccessTokenType := typ == "" || typ == "jwt" || typ == "at+jwt"
	if !isAccessTokenType || t.claims["typ"] == "ID" {
		return nil, fmt.Errorf("%w: the token is not an access token", ErrHeader)
	}
	return t, nil
}

// validateClaims extracts the token's claims and checks them against expect.
func (f *Foreign) validateClaims(t *foreignToken, expect Expect, now time.Time) (*Claims, error) {
	c := &Claims{
		Issuer:   asString(t.claims["iss"]),
		Subject:  UserOf(asString(t.claims["sub"])),
		Audience: stringList(t.claims["aud"]),
		Client:   asString(cmp.Or(t.claims["client_id"], t.claims["azp"])),
	}
	for _, date := range []struct {
		name string
		dest *time.Time
	}{{"exp", &c.Expires}, {"iat", &c.Issued}, {"nbf", &c.NotBefore}} {
		seconds, isNumber := t.claims[date.name].(float64) // fractions of a second are dropped
		if isNumber && 0 <= seconds && seconds <= maxUnixSeconds {
			*date.dest = time.Unix(int64(seconds), 0)
		} else if t.claims[date.name] != nil {
			return nil, malformed("%s %w", date.name, errDateRange)
		}
	}
	if c.Subject == "" || c.Expires.IsZero() {
		return nil, malformed("sub or exp is missing")
	}
	for _, name := range f.Groups {
		c.Scope = append(c.Scope, stringList(findClaim(t.claims, name))...)
	}
	// Drop duplicates, permissions that are not valid scopes, and any beyond the limit.
	slices.Sort(c.Scope)
	c.Scope = slices.DeleteFunc(slices.Compact(c.Scope), func(permission string) bool {
		return checkScope("", permission) != nil
	})
	c.Scope = slices.Clone(c.Scope[:min(len(c.Scope), maxPermissions)])
	c.Groups = c.Scope
	return c, expect.checkClaims(c, now)
}

// findClaim returns the named claim, or nil. A dot may be part of a claim's name, as in
// https://example.com/roles, or may select a member of a nested object.
func findClaim(claims map[string]any, name string) any {
	if value, ok := claims[name]; ok {
		return value
	}
	for i, c := range name {
		if inner, isObject := claims[name[:i]].(map[string]any); isObject && c == '.' {
			if value := findClaim(inner, name[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// stringList returns the strings in an array, the words in a space-separated string, or the member
// names of an object.
func stringList(value any) (list []string) {
	switch v := value.(type) {
	case string:
		return strings.Fields(v)
	case []any:
		for _, item := range v {
			if word := asString(item); word != "" {
				list = append(list, word)
			}
		}
	case map[string]any:
		return slices.Sorted(maps.Keys(v))
	}
	return list
}

func asString(value any) string { s, _ := value.(string); return s }

// UserOf converts another provider's subject to a user ID that our services accept. Such an ID has
// 1 to 64 characters from A-Z, a-z, 0-9, '.', '_' and '-'. Any other byte is escaped as a dot and
// two hexadecimal digits, so "auth0|5f7c" becomes "auth0.7C5f7c". If the result is too long, the ID
// is "sha256-" followed by the base64url hash of sub.
//
// Different subjects always get different IDs. For that reason, a dot that looks like an escape is
// escaped too, and a subject that starts with "sha256-" is hashed.
func UserOf(sub string) string {
	const hashPrefix = "sha256-"
	var id strings.Builder
	for i, c := range []byte(sub) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9',
			c == '_', c == '-', c == '.' && !isEscape(sub[i:]):
			id.WriteByte(c)
		default:
			fmt.Fprintf(&id, ".%02X", c)
		}
	}
	if id.Len() > maxUserIDBytes || strings.HasPrefix(sub, hashPrefix) {
		sum := sha256.Sum256([]byte(sub))
		return hashPrefix + base64url.EncodeToString(sum[:])
	}
	return id.String()
}

// isEscape reports whether the dot at the start of s is followed by two uppercase hexadecimal
// digits.
func isEscape(s string) bool {
	return len(s) >= 3 && strings.IndexByte("0123456789ABCDEF", s[1]) >= 0 &&
		strings.IndexByte("0123456789ABCDEF", s[2]) >= 0
}
