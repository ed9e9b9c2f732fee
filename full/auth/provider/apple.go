package provider

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"time"
)

const signedSecretLifetime = 5 * time.Minute

// readAppleKey returns the private key from config.Key, which is either PEM text or the path of a
// PEM file.
func readAppleKey(config Config) (*ecdsa.PrivateKey, error) {
	if config.TeamID == "" || config.KeyID == "" {
		return nil, errors.New("key requires key_id and team_id")
	}
	text := []byte(config.Key)
	if !strings.HasPrefix(config.Key, "-----") {
		var err error
		text, err = os.ReadFile(config.Key)
		if err != nil {
			return nil, errors.New("key must be PEM text or the path of a readable file")
		}
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("key is not in PEM format")
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	key, ok := parsed.(*ecdsa.PrivateKey)
	if err != nil || !ok || key.Curve != elliptic.P256() {
		return nil, errors.New("key must be a P-256 private key in PKCS #8 format")
	}
	return key, nil
}

// clientSecret returns the configured secret or, if there is a signing key, a new short-lived JWT. See
// https://developer.apple.com/documentation/accountorganizationaldatasharing/creating-a-client-secret.
func (p *Provider) clientSecret() (string, error) {
	if p.signingKey == nil {
		return p.Secret, nil
	}
	// Strings and integers always marshal.
	header, _ := json.Marshal(map[string]any{"alg": "ES256", "kid": p.KeyID})
	payload, _ := json.Marshal(map[string]any{
		"iss": p.TeamID,
		"sub": p.ClientID,
		"aud": p.Issuer,
		"iat": p.now().Unix(),
		"exp": p.now().Add(signedSecretLifetime).Unix(),
	})
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode(header) + "." + encode(payload)
	digest := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, p.signingKey, digest[:])
	if err != nil {
		return "", err
	}
	var signature [64]byte // RFC 7518, section 3.4
	r.FillBytes(signature[:32])
	s.FillBytes(signature[32:])
	return signed + "." + encode(signature[:]), nil
}

// readAppleName returns the name in the callback's "user" parameter, which Apple sends only on a
// user's first login. The parameter is not signed, so the e-mail address in it is ignored.
func readAppleName(parameter string) string {
	user, err := parseClaims([]byte(parameter))
	if err != nil {
		return ""
	}
	return joinName(user.get("name.firstName"), user.get("name.lastName"))
}
