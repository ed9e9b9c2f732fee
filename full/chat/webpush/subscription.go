package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"fmt"

	"dongne/full/internal/webhook"
)

const authBytes = 16 // size of a subscription's authentication secret

// Subscription is the JSON form of a browser's PushSubscription.
type Subscription struct {
	Endpoint string `json:"endpoint"` // URL at the push service; treat it as a secret
	Keys     Keys   `json:"keys"`
}

// Keys holds a subscription's encryption keys, in base64url.
type Keys struct {
	P256DH string `json:"p256dh"` // the browser's public key, an uncompressed point
	Auth   string `json:"auth"`   // a secret of 16 bytes
}

// Check returns an error if no message can be sent to the subscription. The error does not contain
// the endpoint.
func (s Subscription) Check(allowPrivate bool) error {
	if err := webhook.CheckURL(s.Endpoint, allowPrivate); err != nil {
		return fmt.Errorf("the endpoint %w", err)
	}
	_, _, err := s.Keys.decode()
	return err
}

func (k Keys) decode() (public *ecdh.PublicKey, auth []byte, err error) {
	point, err := base64.RawURLEncoding.DecodeString(k.P256DH)
	if err == nil {
		public, err = ecdh.P256().NewPublicKey(point)
	}
	if err != nil {
		return nil, nil, errors.New("p256dh must be an uncompressed P-256 public key in base64url")
	}
	auth, err = base64.RawURLEncoding.DecodeString(k.Auth)
	if err != nil || len(auth) != authBytes {
		return nil, nil, fmt.Errorf("auth must be %d bytes in base64url", authBytes)
	}
	return public, auth, nil
}
