package token

import (
	"encoding/json"
	"fmt"
)

// VerifySignature checks only the signature of a JWT and the typ in its header. It is for tokens
// other than access tokens, whose claims the caller checks. It returns the claims as JSON.
//
// If only the key or the signature is wrong, it returns the unverified claims with the error.
func VerifySignature(raw, typ string, keys func(kid string) *Key) (claims []byte, err error) {
	p, headerJSON, err := split(raw, foreignBytesMax)
	if err != nil {
		return nil, err
	}
	var header struct{ Alg, Kid, Typ string }
	if err := json.Unmarshal(headerJSON, &header); err != nil {
		return nil, malformed("header: %w", err)
	}
	if header.Typ != typ {
		return nil, fmt.Errorf("%w: typ is not %s", ErrHeader, typ)
	}
	p.alg, p.kid = Alg(header.Alg), header.Kid
	return p.payload, p.verifySignature(keys)
}
