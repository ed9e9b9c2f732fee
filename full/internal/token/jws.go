package token

import (
	"encoding/json"
	"fmt"
)

// maxJWSBytes limits the tokens that VerifyJWS accepts. It is generous, because those tokens arrive
// in a response body, not in a header.
const maxJWSBytes = 1 << 20

// VerifySignature checks only the signature of a JWT and the typ in its header. It is for tokens
// other than access tokens, whose claims the caller checks. It returns the claims as JSON.
//
// If only the key or the signature is wrong, it returns the unverified claims with the error.
func VerifySignature(raw, typ string, keys func(kid string) *Key) (claims []byte, err error) {
	p, headerTyp, err := parseJWS(raw, maxForeignTokenBytes)
	if err != nil {
		return nil, err
	}
	if headerTyp != typ {
		return nil, fmt.Errorf("%w: typ is not %s", ErrHeader, typ)
	}
	return p.payload, p.verifySignature(keys)
}

// VerifyJWS returns the payload of a token that was signed with a key of the set. The token can
// have any type, such as another provider's ID token, and the caller must check its claims. OpenID
// Connect Core, section 10.1, allows a header without a kid. In that case, every key is tried.
func (s Set) VerifyJWS(raw string) ([]byte, error) {
	p, _, err := parseJWS(raw, maxJWSBytes)
	if err != nil {
		return nil, err
	}
	err = fmt.Errorf("%w %q", ErrUnknownKey, p.kid)
	for _, key := range s {
		if p.kid != "" && p.kid != key.ID {
			continue
		}
		err = p.verifySignature(func(string) *Key { return key })
		if err == nil {
			return p.payload, nil
		}
	}
	return nil, err
}

// parseJWS splits a compact JWS, and returns it with the typ in its header. It ignores keys and key
// URLs in the header.
func parseJWS(raw string, maxBytes int) (p *parsedToken, typ string, err error) {
	p, headerJSON, err := splitToken(raw, maxBytes)
	if err != nil {
		return nil, "", err
	}
	var header struct {
		Alg, Kid, Typ string
		Crit          []string
	}
	if err := json.Unmarshal(headerJSON, &header); err != nil {
		return nil, "", malformed("header: %w", err)
	}
	if header.Crit != nil { // RFC 7515, section 4.1.11
		return nil, "", fmt.Errorf("%w: crit is not allowed", ErrHeader)
	}
	p.alg = Alg(header.Alg)
	p.kid = header.Kid
	return p, header.Typ, nil
}
