package token

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

const (
	maxSetBytes = 64 << 10
	maxSetKeys  = 64
)

// Set is a JWK Set (RFC 7517) of at most 64 public keys with distinct IDs.
type Set []*Key

// Find returns the key with the given ID, or nil.
func (s Set) Find(kid string) *Key {
	for _, k := range s {
		if k.ID == kid {
			return k
		}
	}
	return nil
}

// jwk is the JSON form of a key (RFC 7518, section 6.2, and RFC 8037, section 2).
type jwk struct {
	Kty string `json:"kty"`
	Crv string `json:"crv"`
	X   string `json:"x"`
	Y   string `json:"y,omitempty"`
	Kid string `json:"kid"`
	Alg Alg    `json:"alg"`
	Use string `json:"use"`
}

// Encode returns the set as JSON, with the keys in order. It fails if ParseSet would reject the
// result.
func (s Set) Encode() ([]byte, error) {
	jwks := make([]jwk, len(s))
	for i, k := range s {
		checked, err := NewKey(k.Public)
		if err != nil {
			return nil, err
		}
		jwks[i] = jwk{Kty: "OKP", Crv: "Ed25519", Kid: k.ID, Alg: checked.Alg, Use: "sig"}
		if checked.Alg == ES256 {
			jwks[i].Kty, jwks[i].Crv = "EC", "P-256"
		}
		jwks[i].X, jwks[i].Y = checked.coordinates()
	}
	text, err := json.Marshal(map[string]any{"keys": jwks})
	if err != nil {
		return nil, err
	}
	_, err = ParseSet(text)
	return text, err
}

// ParseSet parses a JWK Set of at most 64 KiB, with the same strict JSON rules as Verify. It skips
// keys that are not meant for verifying ES256 or EdDSA signatures. A key is skipped if its kty, crv
// or alg is unsupported, if its use is not "sig", or if its key_ops lacks "verify".
//
// It rejects the entire set if the set is malformed, has more than 64 keys, or contains private key
// material (the member d, or k in a symmetric key). It also rejects the set if a key that is not
// skipped has:
//
//   - an alg that contradicts its kty and crv
//   - coordinates that are not on the curve, or a point of small order
//   - a kid that is missing, duplicated, or not 1 to 64 visible ASCII characters
func ParseSet(text []byte) (Set, error) {
	if len(text) > maxSetBytes {
		return nil, fmt.Errorf("token: the key set has %d bytes, want at most %d", len(text), maxSetBytes)
	}
	set, hasKeysMember, keyCount := Set{}, false, 0
	err := scanObject(string(text), []string{"keys"}, func(s *scanner, name string) error {
		if name != "keys" {
			return s.skipValue()
		}
		hasKeysMember = true
		return s.readList('[', ']', func() error {
			keyCount++
			if keyCount > maxSetKeys {
				return s.errorf("more than %d keys", maxSetKeys)
			}
			k, err := s.readKey()
			if err != nil || k == nil {
				return err
			}
			if set.Find(k.ID) != nil {
				return s.errorf("duplicate kid %q", k.ID)
			}
			set = append(set, k)
			return nil
		})
	})
	if err == nil && !hasKeysMember {
		err = errors.New(`the member "keys" is missing`)
	}
	if err != nil {
		return nil, fmt.Errorf("token: key set: %w", err)
	}
	return set, nil
}

var knownJWKMembers = []string{"kty", "use", "key_ops", "alg", "kid", "crv", "x", "y", "d", "k"}

// readKey reads a JWK. It returns nil for a key that should be skipped.
func (s *scanner) readKey() (*Key, error) {
	const notAString = "\x00" // placeholder that is not a valid value of any member
	members := map[string]string{}
	lacksVerifyOp := false
	err := s.readObject(knownJWKMembers, func(name string) (err error) {
		switch {
		case name == "d" || name == "k":
			return s.errorf("a public key must not have the private member %q", name)
		case name == "key_ops":
			var ops []string
			ops, err = s.readStrings(maxMembers)
			lacksVerifyOp = !slices.Contains(ops, "verify")
		case s.peek() == '"':
			members[name], err = s.readString()
		default:
			members[name] = notAString
			err = s.skipValue()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	use, hasUse := members["use"]
	alg := algForKeyType(members["kty"], members["crv"])
	declaredAlg := alg
	if text, ok := members["alg"]; ok {
		declaredAlg = Alg(text)
	}
	hasOtherUse := hasUse && use != "sig"
	isSupported := declaredAlg == ES256 || declaredAlg == EdDSA
	if lacksVerifyOp || hasOtherUse || !isSupported {
		return nil, nil
	}
	if declaredAlg != alg {
		return nil, s.errorf("alg %q does not match kty %q and crv %q",
			declaredAlg, members["kty"], members["crv"])
	}
	k, err := keyFromCoordinates(alg, members["x"], members["y"])
	if err == nil {
		k.ID, err = members["kid"], checkKid(members["kid"])
	}
	if err != nil {
		return nil, s.errorf("%w", err)
	}
	return k, nil
}

// algForKeyType returns the algorithm for a key type and curve, or "" if they are not supported.
func algForKeyType(kty, crv string) Alg {
	switch {
	case kty == "EC" && crv == "P-256":
		return ES256
	case kty == "OKP" && crv == "Ed25519":
		return EdDSA
	}
	return ""
}

// keyFromCoordinates returns the key with the given base64url coordinates.
func keyFromCoordinates(alg Alg, x, y string) (*Key, error) {
	xBytes, err := decode(x)
	if err != nil || len(xBytes) != coordinateBytes {
		return nil, fmt.Errorf("x is not %d bytes of base64url", coordinateBytes)
	}
	var public crypto.PublicKey = ed25519.PublicKey(xBytes)
	if alg == ES256 {
		yBytes, err := decode(y)
		if err != nil || len(yBytes) != coordinateBytes {
			return nil, fmt.Errorf("y is not %d bytes of base64url", coordinateBytes)
		}
		point := slices.Concat([]byte{4}, xBytes, yBytes) // 4 marks the uncompressed form
		public, err = ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
		if err != nil {
			return nil, errors.New("x and y are not a point on P-256")
		}
	}
	return NewKey(public)
}
