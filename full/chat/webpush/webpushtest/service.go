package webpushtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Push is a message as received by the push service and decrypted by the browser.
type Push struct {
	Path    string
	Text    string
	TTL     int // seconds
	Urgency string
	Topic   string
	Contact string // the sender's contact URL
	Key     string // the sender's public key
}

// Read validates a request as a push service would at the given time, and decrypts its message.
func (b *Browser) Read(r *http.Request, now time.Time) (p Push, err error) {
	p = Push{Path: r.URL.Path, Urgency: r.Header.Get("Urgency"), Topic: r.Header.Get("Topic")}
	p.TTL, err = strconv.Atoi(r.Header.Get("TTL"))
	if err != nil {
		return p, fmt.Errorf("TTL: %w", err)
	}
	if r.Method != http.MethodPost || r.Header.Get("Content-Encoding") != "aes128gcm" {
		return p, fmt.Errorf("unexpected method %s or Content-Encoding %q",
			r.Method, r.Header.Get("Content-Encoding"))
	}
	scheme := "http://"
	if r.TLS != nil {
		scheme = "https://"
	}
	p.Contact, p.Key, err = verifyVAPID(r.Header.Get("Authorization"), scheme+r.Host, now)
	if err != nil {
		return p, err
	}
	body, err := io.ReadAll(r.Body)
	if err != nil || len(body) > 4096 {
		return p, fmt.Errorf("invalid body of %d bytes: %w", len(body), err)
	}
	text, err := b.Decrypt(body)
	p.Text = string(text)
	return p, err
}

// verifyVAPID verifies an Authorization header for the push service at origin (RFC 8292), and
// returns the sender's contact and key.
func verifyVAPID(authorization, origin string, now time.Time) (contact, key string, err error) {
	parameters, hasScheme := strings.CutPrefix(authorization, "vapid t=")
	token, key, hasKey := strings.Cut(parameters, ", k=")
	parts := strings.Split(token, ".")
	if !hasScheme || !hasKey || len(parts) != 3 {
		return "", "", fmt.Errorf("invalid Authorization header %q", authorization)
	}
	// decoded holds the token's header, claims and signature, and then the sender's key.
	var decoded [4][]byte
	for i, part := range append(parts, key) {
		if decoded[i], err = base64.RawURLEncoding.DecodeString(part); err != nil {
			return "", "", err
		}
	}
	headerJSON, claimsJSON, signature, point := decoded[0], decoded[1], decoded[2], decoded[3]
	var header struct{ Alg, Typ string }
	var claims struct {
		Aud, Sub string
		Exp      int64
	}
	err = errors.Join(json.Unmarshal(headerJSON, &header), json.Unmarshal(claimsJSON, &claims))
	if err != nil {
		return "", "", err
	}
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if err != nil || len(signature) != 64 {
		return "", "", fmt.Errorf("invalid signature of %d bytes: %w", len(signature), err)
	}
	digest := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	r, s := new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])
	lifetime := time.Unix(claims.Exp, 0).Sub(now)
	validSignature := header.Alg == "ES256" && ecdsa.Verify(public, digest[:], r, s)
	if !validSignature || claims.Aud != origin || lifetime <= 0 || lifetime > 24*time.Hour {
		return "", "", fmt.Errorf("the token %+v %+v is not valid for %s", header, claims, origin)
	}
	return claims.Sub, key, nil
}
