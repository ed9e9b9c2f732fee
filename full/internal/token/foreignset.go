package token

import (
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
)

// RS256 is RSASSA-PKCS1-v1_5 with SHA-256 (RFC 7518, section 3.3). Only other providers use it.
const RS256 Alg = "RS256"

const (
	minRSABits = 2048 // RFC 7518, section 3.3
	maxRSABits = 8192 // longer keys make verification too slow
)

// ParseForeignSet parses another provider's JWK Set and returns the keys that can verify an access
// token. It skips unsupported and invalid keys. Some providers, such as Microsoft Entra, omit the
// member alg. Such a key gets the usual algorithm for its key type.
func ParseForeignSet(data []byte) (Set, error) {
	var doc struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(data, &doc); err != nil {
		return nil, fmt.Errorf("token: key set: %w", err)
	}
	var set Set
	for _, rawKey := range doc.Keys {
		var fields struct{ Kty, Use, Alg, Kid, Crv, X, Y, N, E string }
		if json.Unmarshal(rawKey, &fields) != nil {
			continue
		}
		isForSignatures := fields.Use == "" || fields.Use == "sig"
		if !isForSignatures || set.Find(fields.Kid) != nil {
			continue
		}
		var k *Key
		err := errors.New("unsupported key type or use")
		if alg := algForKeyType(fields.Kty, fields.Crv); alg != "" {
			k, err = keyFromCoordinates(alg, fields.X, fields.Y)
		} else if fields.Kty == "RSA" {
			k, err = parseRSAKey(fields.N, fields.E)
		}
		if err == nil && (fields.Alg == "" || Alg(fields.Alg) == k.Alg) {
			k.ID = fields.Kid
			set = append(set, k)
		}
	}
	return set, nil
}

// parseRSAKey returns the key with the base64url modulus n and exponent e (RFC 7518, section
// 6.3.1).
func parseRSAKey(n, e string) (*Key, error) {
	modulus, err := decode(n)
	if err != nil {
		return nil, err
	}
	exponent, err := decode(e)
	if err != nil {
		return nil, err
	}
	public := &rsa.PublicKey{
		N: new(big.Int).SetBytes(modulus),
		E: int(new(big.Int).SetBytes(exponent).Int64()),
	}
	if bits := public.N.BitLen(); bits < minRSABits || bits > maxRSABits || len(exponent) > 4 {
		return nil, errors.New("unsupported RSA key size")
	}
	return &Key{Alg: RS256, Public: public}, nil
}
