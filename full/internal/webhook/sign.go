package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// The headers of a delivery.
const (
	HeaderID        = "webhook-id"        // the event's ID, which is the same in every attempt
	HeaderTimestamp = "webhook-timestamp" // the time of the attempt, in Unix seconds
	HeaderSignature = "webhook-signature" // a space-separated list of "v1,<base64>"
)

const (
	secretPrefix   = "whsec_"
	secretBytes    = 32
	minSecretBytes = 24
	maxSecretBytes = 64
)

// NewSecret reads 32 bytes from the random source, and returns "whsec_" followed by their base64
// encoding.
func NewSecret(random io.Reader) (string, error) {
	var b [secretBytes]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return "", fmt.Errorf("webhook: new secret: %w", err)
	}
	return secretPrefix + base64.StdEncoding.EncodeToString(b[:]), nil
}

// Sign returns the signature "v1,<base64>" defined by Standard Webhooks 1.0.0. The signature is the
// HMAC-SHA256 of "<id>.<time in Unix seconds>.<body>". The ID must not contain a dot. Sign fails
// unless secret is "whsec_" followed by 24 to 64 bytes in base64.
func Sign(secret, id string, at time.Time, body []byte) (string, error) {
	text, ok := strings.CutPrefix(secret, secretPrefix)
	key, err := base64.StdEncoding.DecodeString(text)
	if !ok || err != nil || len(key) < minSecretBytes || len(key) > maxSecretBytes {
		return "", fmt.Errorf("webhook: a secret must be %q followed by %d to %d bytes in base64",
			secretPrefix, minSecretBytes, maxSecretBytes)
	}
	mac := hmac.New(sha256.New, key)
	io.WriteString(mac, id+"."+strconv.FormatInt(at.Unix(), 10)+".") // writing to a hash never fails
	mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)), nil
}

// signatureHeader returns the value of the signature header, with one signature per secret.
func signatureHeader(secrets []string, id string, at time.Time, body []byte) (string, error) {
	var signatures []string
	for _, secret := range secrets {
		signature, err := Sign(secret, id, at, body)
		if err != nil {
			return "", err
		}
		signatures = append(signatures, signature)
	}
	return strings.Join(signatures, " "), nil
}
