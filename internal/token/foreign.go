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
	maxForeignTokenBytes = 16 << 10 // of a token: Microsoft Entra puts up to 200 groups into one
	maxUserIDBytes       = 64       // of a user's id
	maxPermissions       = 256      // of a user
)

// Foreign reads the access tokens of other providers than auth: JWTs with what OpenID Connect and OAuth 2 have in common, and the
// rights where each provider puts them. They are signed with ES256, EdDSA or RS256, and with that of the key alone.
type Foreign struct {
	// Groups are names of claims whose words are the user's rights: "groups", or with a dot for a member within,
	// "realm_access.roles". A claim is a list, one text with spaces between its words, or an object whose members' names count.
	Groups []string
}

// foreignToken is a token that was taken apart.
type foreignToken struct {
	*parsedToken
	claims map[string]any
}

// Peek is the function Peek for such a token.
func (f *Foreign) Peek(raw string, expect Expect, now time.Time) (kid string, err error) {
	t, err := parseForeign(raw)
	if err != nil {
		return "", err
	}
	_, err = f.validateClaims(t, expect, now)
	return t.kid, err
}

// Verify is the function Verify for such a token. Its claims have no Session, and no ID; Scope and Groups are both what Foreign.Groups
// finds, and Subject is as UserOf has it.
func (f *Foreign) Verify(raw string, keys func(kid string) *Key, expect Expect, now time.Time) (*Claims, error) {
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
	var header map[string]any // by their exact names, other than a struct's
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
	// RFC 7519, section 5.1, leaves typ out or says JWT, RFC 9068 says at+jwt. A logout+jwt, say, is no access token, nor is what Keycloak
	// marks within as an ID token.
	typ := strings.TrimPrefix(strings.ToLower(asString(header["typ"])), "application/")
	if typ != "" && typ != "jwt" && typ != "at+jwt" || t.claims["typ"] == "ID" {
		return nil, fmt.Errorf("%w: the token is not an access token", ErrHeader)
	}
	return t, nil
}

// validateClaims returns what a token says, if it is as expected.
func (f *Foreign) validateClaims(t *foreignToken, expect Expect, now time.Time) (*Claims, error) {
	c := &Claims{Issuer: asString(t.claims["iss"]), Subject: UserOf(asString(t.claims["sub"])), Audience: stringList(t.claims["aud"]),
		Client: asString(cmp.Or(t.claims["client_id"], t.claims["azp"]))}
	for _, date := range []struct {
		name string
		dest *time.Time
	}{{"exp", &c.Expires}, {"iat", &c.Issued}, {"nbf", &c.NotBefore}} {
		seconds, isNumber := t.claims[date.name].(float64) // exact, up to a fraction of a second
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
	slices.Sort(c.Scope)
	c.Scope = slices.DeleteFunc(slices.Compact(c.Scope), func(permission string) bool { return checkScope("", permission) != nil })
	c.Scope = slices.Clone(c.Scope[:min(len(c.Scope), maxPermissions)])
	c.Groups = c.Scope
	return c, expect.checkClaims(c, now)
}

// findClaim returns a claim by its name, in which a dot may be part of a name, as in https://example.com/roles, or lead into an object.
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

// stringList are those of a list, of a text with spaces between them, or the names of an object's members.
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

// UserOf returns the id that our services know somebody by whom another provider calls sub: 1 to 64 of A-Z, a-z, 0-9, '.', '_' and '-'. What
// consists of those stays as it is; of anything else each byte becomes a dot and two hexadecimal digits, so "auth0|5f7c" is "auth0.7C5f7c".
// What is then too long becomes "sha256-" and the hash of sub in base64url. No two get the same id.
func UserOf(sub string) string {
	const hashPrefix = "sha256-"
	var id strings.Builder
	for i, c := range []byte(sub) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '-', c == '.' && !isEscape(sub[i:]):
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

// isEscape says whether a text begins like what UserOf writes for a byte.
func isEscape(s string) bool {
	return len(s) >= 3 && strings.IndexByte("0123456789ABCDEF", s[1]) >= 0 && strings.IndexByte("0123456789ABCDEF", s[2]) >= 0
}
