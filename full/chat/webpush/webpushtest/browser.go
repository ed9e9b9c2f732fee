// Package webpushtest simulates a browser and its push service for tests. [Browser.Read] validates
// a push request as the service would, and decrypts its message.
//
// It is implemented from RFCs 8030, 8188, 8291 and 8292, independently of package webpush, so that
// the two do not share mistakes.
package webpushtest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"

	"dongne/full/chat/webpush"
)

// Browser holds the private key and the authentication secret of a subscription.
type Browser struct {
	Private *ecdh.PrivateKey
	Auth    []byte
}

// NewBrowser returns a browser whose secrets are derived from seed.
func NewBrowser(seed byte) *Browser {
	// The private key has 32 bytes and must not be zero. The authentication secret has 16 bytes.
	private, err := ecdh.P256().NewPrivateKey(append(make([]byte, 31), seed+1))
	if err != nil {
		panic("webpushtest: " + err.Error())
	}
	return &Browser{private, append(make([]byte, 15), seed)}
}

// Subscription returns the browser's subscription at the given endpoint.
func (b *Browser) Subscription(endpoint string) webpush.Subscription {
	encode := base64.RawURLEncoding.EncodeToString
	return webpush.Subscription{
		Endpoint: endpoint,
		Keys:     webpush.Keys{P256DH: encode(b.Private.PublicKey().Bytes()), Auth: encode(b.Auth)},
	}
}

// Decrypt decrypts the body of a push message.
func (b *Browser) Decrypt(body []byte) ([]byte, error) {
	return Decode(body, func(id []byte) ([]byte, error) {
		sender, err := ecdh.P256().NewPublicKey(id)
		if err != nil {
			return nil, err
		}
		secret, err := b.Private.ECDH(sender)
		if err != nil {
			return nil, err
		}
		info := append([]byte("WebPush: info\x00"), b.Private.PublicKey().Bytes()...)
		// This is HKDF (RFC 5869), written out: extract with b.Auth as the salt, and then expand
		// the first block, whose counter is 1.
		return hmacSHA256(hmacSHA256(b.Auth, secret), append(info, id...), []byte{1}), nil
	})
}

// Decode decrypts a body in the aes128gcm content coding. lookupKey returns the keying material for
// a key ID.
func Decode(body []byte, lookupKey func(id []byte) ([]byte, error)) (text []byte, err error) {
	// The header has a salt (16 bytes), the record size (4 bytes) and the length of the key ID (1
	// byte). The key ID follows these 21 bytes.
	if len(body) < 21 || len(body) < 21+int(body[20]) {
		return nil, errors.New("the header is truncated")
	}
	salt := body[:16]
	size := int(binary.BigEndian.Uint32(body[16:]))
	id := body[21 : 21+body[20]]
	material, err := lookupKey(id)
	if err != nil {
		return nil, err
	}
	// This is HKDF (RFC 5869), written out. One HMAC extracts the secret. Further HMACs expand the
	// secret to the AES key and to the nonce.
	secret := hmacSHA256(salt, material)
	block, err := aes.NewCipher(hmacSHA256(secret, []byte("Content-Encoding: aes128gcm\x00\x01"))[:16])
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	rest := body[21+len(id):]
	for number := uint64(0); len(rest) > 0; number++ {
		nonce := hmacSHA256(secret, []byte("Content-Encoding: nonce\x00\x01"))[:12]
		binary.BigEndian.PutUint64(nonce[4:], binary.BigEndian.Uint64(nonce[4:])^number)
		record := rest[:min(size, len(rest))]
		rest = rest[len(record):]
		plain, err := gcm.Open(nil, nonce, record, nil)
		if err != nil {
			return nil, err
		}
		// Remove the zero padding. The delimiter before the padding must be 2 in the last record,
		// and must not be 2 in any other.
		for len(plain) > 0 && plain[len(plain)-1] == 0 {
			plain = plain[:len(plain)-1]
		}
		if len(plain) == 0 || (plain[len(plain)-1] == 2) != (len(rest) == 0) {
			return nil, errors.New("the record has no padding delimiter")
		}
		text = append(text, plain[:len(plain)-1]...)
	}
	return text, nil
}

func hmacSHA256(key []byte, parts ...[]byte) []byte {
	h := hmac.New(sha256.New, key)
	for _, part := range parts {
		h.Write(part)
	}
	return h.Sum(nil)
}
