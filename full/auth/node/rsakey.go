package node

import (
	"cmp"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"

	"dongne/full/internal/token"
)

const rsaKeyBits = 2048 // RFC 7518, section 3.3, requires at least this size

// rsaKey signs ID tokens with RS256, which every OpenID Connect client can verify (OpenID Connect
// Discovery 1.0, section 3). Access tokens use the smaller keys of package token.
type rsaKey struct {
	id      string
	private *rsa.PrivateKey
}

// generateRSAKey generates a key. If bits is 0, it uses rsaKeyBits.
func generateRSAKey(bits int) (*rsaKey, error) {
	private, err := rsa.GenerateKey(rand.Reader, cmp.Or(bits, rsaKeyBits))
	if err != nil {
		return nil, fmt.Errorf("auth: generate the RS256 key: %w", err)
	}
	return newRSAKey(private), nil
}

// newRSAKey returns a key whose ID is its thumbprint (RFC 7638, section 3).
func newRSAKey(private *rsa.PrivateKey) *rsaKey {
	k := &rsaKey{private: private}
	n, e := k.encodePublic()
	sum := sha256.Sum256([]byte(`{"e":"` + e + `","kty":"RSA","n":"` + n + `"}`))
	k.id = encodeBase64(sum[:])
	return k
}

func encodeBase64(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// encodePublic returns the modulus and the exponent as they appear in a JWK.
func (k *rsaKey) encodePublic() (n, e string) {
	return encodeBase64(k.private.N.Bytes()), encodeBase64(big.NewInt(int64(k.private.E)).Bytes())
}

// parseRSAKey parses a private key in PKCS #8, ASN.1 DER form.
func parseRSAKey(der []byte) (*rsaKey, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("auth: read the RS256 private key: %w", err)
	}
	private, ok := parsed.(*rsa.PrivateKey)
	if !ok {
		return nil, errors.New("auth: the RS256 private key is not an RSA key")
	}
	return newRSAKey(private), nil
}

// publicSet returns a JWK Set of the public key (RFC 7517, section 5; RFC 7518, section 6.3.1).
func (k *rsaKey) publicSet() []byte {
	n, e := k.encodePublic()
	jwk := map[string]string{"kty": "RSA", "use": "sig", "alg": "RS256", "kid": k.id, "n": n, "e": e}
	return must(json.Marshal(map[string]any{"keys": []any{jwk}}))
}

// Key returns the public key.
func (k *rsaKey) Key() *token.Key {
	return &token.Key{ID: k.id, Alg: token.RS256, Public: &k.private.PublicKey}
}

// SignAs returns a signed JWT with the given typ and JSON claims.
func (k *rsaKey) SignAs(typ string, claims []byte) (string, error) {
	header := fmt.Appendf(nil, `{"alg":"RS256","kid":%q,"typ":%q}`, k.id, typ)
	text := encodeBase64(header) + "." + encodeBase64(claims)
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, k.private, crypto.SHA256, digest[:])
	if err != nil {
		return "", fmt.Errorf("auth: sign with the RS256 key: %w", err)
	}
	return text + "." + encodeBase64(signature), nil
}
