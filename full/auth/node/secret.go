package node

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"

	"dongne/full/auth/realm"
)

// The first byte of a stored secret is one of these marks.
const (
	plaintextMark = 0 // the secret itself follows
	sealedMark    = 1 // a nonce and the AES-256-GCM ciphertext follow, with the label as additional data
)

// sealer encrypts and decrypts the secrets that the node stores. Each secret has a label, such as
// "key ID", and can be decrypted only with the same label.
type sealer struct {
	aead cipher.AEAD // nil if secrets are stored unencrypted
}

func newSealer(secret []byte) sealer {
	if secret == nil {
		return sealer{}
	}
	return sealer{newCipher(secret, "dongne auth secrets 1")}
}

// newCipher returns AES-256-GCM with a key derived from secret. It puts a random nonce before each
// ciphertext.
func newCipher(secret []byte, label string) cipher.AEAD {
	key := must(hkdf.Key(sha256.New, secret, nil, label, 32))
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(key))))
}

// must returns the value, and panics if err is not nil. Use it for calls that fail only because of
// a bug.
func must[T any](value T, err error) T {
	if err != nil {
		panic("auth: " + err.Error())
	}
	return value
}

func (s sealer) seal(label string, secret []byte) []byte {
	if s.aead == nil {
		return append([]byte{plaintextMark}, secret...)
	}
	return s.aead.Seal([]byte{sealedMark}, nil, secret, []byte(label))
}

func isPlaintext(stored []byte) bool { return len(stored) > 0 && stored[0] == plaintextMark }

func (s sealer) open(label string, sealed []byte) ([]byte, error) {
	switch {
	case isPlaintext(sealed):
		return sealed[1:], nil
	case len(sealed) < 1 || sealed[0] != sealedMark:
		return nil, fmt.Errorf("auth: %s: the stored secret is malformed", label)
	case s.aead == nil:
		return nil, errors.New(
			"AUTH_KEY is not set, but the stored secrets are encrypted; set it to the key that encrypted them")
	}
	secret, err := s.aead.Open(nil, nil, sealed[1:], []byte(label))
	if err != nil {
		return nil, errors.New(
			"AUTH_KEY cannot decrypt the stored secrets; set it to the key that encrypted them")
	}
	return secret, nil
}

// successorCipher returns the cipher that encrypts a new refresh token. Its key is derived from the
// previous refresh token.
func successorCipher(previous string) cipher.AEAD {
	return newCipher([]byte(previous), "dongne auth successor 1")
}

func sealSuccessor(previous string, successor realm.Token) []byte {
	return successorCipher(previous).Seal(nil, nil, successor[:], nil)
}
