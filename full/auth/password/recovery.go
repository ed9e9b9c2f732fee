package password

import (
	"crypto/sha256"
	"crypto/subtle"
	"strings"
)

// RecoveryCodes is the number of recovery codes that a user gets.
const RecoveryCodes = 10

// CodeRunes is the length of a code without its dashes.
const CodeRunes = 16 // 5 bits each; 80 random bits are too many to brute-force, even with a fast hash

const (
	runesPerGroup    = 4
	recoveryAlphabet = "0123456789abcdefghjkmnpqrstvwxyz" // Crockford's base32: no i, l, o and u
)

// NewCode returns a one-time code, such as "x4k7-0m2p-9tqw-3bnd", for recovering an account or
// accepting an invitation. Show it once, and store only its HashCode.
func NewCode(random [CodeRunes]byte) string {
	var text strings.Builder
	for i, b := range random {
		if i > 0 && i%runesPerGroup == 0 {
			text.WriteByte('-')
		}
		text.WriteByte(recoveryAlphabet[b%32]) // 32 divides 256, so all are equally likely
	}
	return text.String()
}

// VerifyRecovery reports whether one of the hashes is the HashCode of the given code. It compares
// all of them in constant time. A code is valid only once, so the caller must remove the matching
// hash when it accepts the code.
func VerifyRecovery[H ~[sha256.Size]byte](hashes []H, code string) bool {
	hash, matches := HashCode(code), 0
	for _, stored := range hashes {
		matches += subtle.ConstantTimeCompare(stored[:], hash[:])
	}
	return matches > 0 && hash != [sha256.Size]byte{}
}

// HashCode returns the SHA-256 of a code's 16 characters, or zeros if the text is not a valid code.
// It ignores case, spaces and dashes. To tolerate typing errors, it treats the letter o as 0, and
// the letters i and l as 1.
func HashCode(code string) (hash [sha256.Size]byte) {
	// Reject a very long input early, but leave space for dashes and spaces.
	if len(code) > 4*CodeRunes {
		return hash
	}
	plain := strings.NewReplacer("-", "", " ", "", "o", "0", "i", "1", "l", "1").
		Replace(strings.ToLower(code))
	if len(plain) != CodeRunes || strings.Trim(plain, recoveryAlphabet) != "" {
		return hash
	}
	return sha256.Sum256([]byte(plain))
}
