package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
)

const (
	recordBytes = 4096 // the size that every push service accepts (RFC 8291, section 4)
	saltBytes   = 16
	tagBytes    = 16
	pointBytes  = 65                             // an uncompressed P-256 public key
	headerBytes = saltBytes + 4 + 1 + pointBytes // salt, record size, key length, key

	// MaxBodyBytes is the size limit for a message's body. The record must also hold the header, a
	// one-byte padding delimiter and the authentication tag.
	MaxBodyBytes = recordBytes - headerBytes - 1 - tagBytes

	// Bodies are padded to a multiple of this size, because their exact length could reveal their
	// content to the push service.
	paddingMultiple = 128
)

// encrypt pads and encrypts a body for a subscription, with a new ephemeral key and salt.
func (c *Client) encrypt(s Subscription, body []byte) ([]byte, error) {
	browserKey, authSecret, err := s.Keys.decode()
	if err != nil {
		return nil, err
	}
	if len(body) > MaxBodyBytes {
		return nil, fmt.Errorf("the body has %d bytes, but the limit is %d", len(body), MaxBodyBytes)
	}
	salt := make([]byte, saltBytes)
	if _, err := io.ReadFull(c.random, salt); err != nil {
		return nil, err
	}
	ephemeral, err := generateKey(c.random)
	if err != nil {
		return nil, err
	}
	toNextMultiple := (paddingMultiple - len(body)%paddingMultiple) % paddingMultiple
	padding := min(toNextMultiple, MaxBodyBytes-len(body))
	return encryptWithKey(browserKey, authSecret, ephemeral, salt, body, padding)
}

// generateKey returns a P-256 key made from the bytes of the random source. It retries if a
// candidate is out of range, which happens once in 2^32 attempts.
func generateKey(random io.Reader) (*ecdh.PrivateKey, error) {
	candidate := make([]byte, 32)
	for {
		if _, err := io.ReadFull(random, candidate); err != nil {
			return nil, err
		}
		if key, err := ecdh.P256().NewPrivateKey(candidate); err == nil {
			return key, nil
		}
	}
}

// encryptWithKey encrypts a body as specified in RFC 8291, section 3.4.
func encryptWithKey(
	browserKey *ecdh.PublicKey, authSecret []byte, ephemeral *ecdh.PrivateKey, salt, body []byte, padding int,
) ([]byte, error) {
	secret, err := ephemeral.ECDH(browserKey)
	if err != nil {
		return nil, err
	}
	public := ephemeral.PublicKey().Bytes()
	info := "WebPush: info\x00" + string(browserKey.Bytes()) + string(public)
	keyMaterial, err := hkdf.Key(sha256.New, secret, authSecret, info, sha256.Size)
	if err != nil {
		return nil, err
	}
	return encodeRecord(keyMaterial, salt, public, body, padding)
}

// encodeRecord encodes a body as a single record of the aes128gcm content coding (RFC 8188, section
// 2).
func encodeRecord(keyMaterial, salt, keyID, body []byte, padding int) ([]byte, error) {
	key, err := hkdf.Key(sha256.New, keyMaterial, salt, "Content-Encoding: aes128gcm\x00", 16)
	if err != nil {
		return nil, err
	}
	nonce, err := hkdf.Key(sha256.New, keyMaterial, salt, "Content-Encoding: nonce\x00", 12)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	const lastRecordDelimiter = 2 // separates the body of the last record from its padding
	record := append([]byte{}, body...)
	record = append(record, lastRecordDelimiter)
	record = append(record, make([]byte, padding)...)
	out := append([]byte{}, salt...)
	out = binary.BigEndian.AppendUint32(out, recordBytes)
	out = append(out, byte(len(keyID)))
	out = append(out, keyID...)
	return gcm.Seal(out, nonce, record, nil), nil
}
