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
	recordBytes = 4096 // that every push service takes: RFC 8291, section 4
	saltBytes   = 16
	tagBytes    = 16
	pointBytes  = 65
	headerBytes = saltBytes + 4 + 1 + pointBytes

	// MaxBodyBytes is how many bytes a message may have.
	MaxBodyBytes = recordBytes - headerBytes - 1 - tagBytes

	// paddingMultiple: a body is filled up to a multiple, since its length could tell the push service what it says.
	paddingMultiple = 128
)

// encrypt encrypts a body for a browser, with a key and a salt that are used once.
func (c *Client) encrypt(s Subscription, body []byte) ([]byte, error) {
	browser, auth, err := s.Keys.decode()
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
	padding := min((paddingMultiple-len(body)%paddingMultiple)%paddingMultiple, MaxBodyBytes-len(body))
	return encryptWithKey(browser, auth, ephemeral, salt, body, padding)
}

// generateKey draws a private key. A candidate that is out of range is thrown away, which one in 2^32 is.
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

// encryptWithKey encrypts a body as RFC 8291, section 3.4, says.
func encryptWithKey(browser *ecdh.PublicKey, auth []byte, ephemeral *ecdh.PrivateKey, salt, body []byte, padding int) ([]byte, error) {
	secret, err := ephemeral.ECDH(browser)
	if err != nil {
		return nil, err
	}
	public := ephemeral.PublicKey().Bytes()
	info := "WebPush: info\x00" + string(browser.Bytes()) + string(public)
	keyMaterial, err := hkdf.Key(sha256.New, secret, auth, info, sha256.Size)
	if err != nil {
		return nil, err
	}
	return encodeRecord(keyMaterial, salt, public, body, padding)
}

// encodeRecord writes a body as one record of the content coding aes128gcm: RFC 8188, section 2.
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
	record := append(append([]byte{}, body...), 2) // the delimiter of a last record
	record = append(record, make([]byte, padding)...)
	out := append([]byte{}, salt...)
	out = binary.BigEndian.AppendUint32(out, recordBytes)
	out = append(append(out, byte(len(keyID))), keyID...)
	return gcm.Seal(out, nonce, record, nil), nil
}
