package node

import (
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
)

const keyBits = 2048 // RFC 7518, section 3.3, wants as many or more

// Key is a private key. It is safe for concurrent use.
type Key struct {
	id      string
	private *rsa.PrivateKey
}

// Generate makes a key, which takes a tenth of a second or so.
func Generate() (*Key, error) {
	private, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return nil, fmt.Errorf("idtoken: make a key: %w", err)
	}
	return newKey(private), nil
}

func newKey(private *rsa.PrivateKey) *Key {
	k := &Key{private: private}
	n, e := k.numbers()
	sum := sha256.Sum256([]byte(`{"e":"` + e + `","kty":"RSA","n":"` + n + `"}`)) // RFC 7638, section 3
	k.id = encode(sum[:])
	return k
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func (k *Key) numbers() (n, e string) {
	return encode(k.private.N.Bytes()), encode(big.NewInt(int64(k.private.E)).Bytes())
}

// ID is the kid: the key's thumbprint.
func (k *Key) ID() string { return k.id }

// Marshal returns the key in PKCS #8, DER.
func (k *Key) Marshal() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(k.private) }

// Parse reads what Marshal wrote.
func Parse(der []byte) (*Key, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("idtoken: private key: %w", err)
	}
	private, ok := parsed.(*rsa.PrivateKey)
	if !ok {
		return nil, errors.New("idtoken: private key of another kind")
	}
	return newKey(private), nil
}

// Set returns a JWK Set of the public key (RFC 7517, section 5; RFC 7518, section 6.3.1).
func (k *Key) Set() ([]byte, error) {
	n, e := k.numbers()
	return json.Marshal(map[string]any{"keys": []any{map[string]string{"kty": "RSA", "use": "sig", "alg": "RS256", "kid": k.id, "n": n, "e": e}}})
}

// SignAs returns a JWT of a type with these claims, which are JSON. The same claims always give the same token.
func (k *Key) SignAs(typ string, claims []byte) (string, error) {
	text := encode(fmt.Appendf(nil, `{"alg":"RS256","kid":%q,"typ":%q}`, k.id, typ)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, k.private, crypto.SHA256, digest[:])
	if err != nil {
		return "", fmt.Errorf("idtoken: sign: %w", err)
	}
	return text + "." + encode(signature), nil
}
