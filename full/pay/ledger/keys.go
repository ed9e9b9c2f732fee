package ledger

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"

	"dongne/full/internal/history"
)

// Key is a hashed idempotency key. Requests with the same key take effect at most once.
type Key [16]byte

// NewKey returns the Key for a user's Idempotency-Key header. The Key is the first half of a
// SHA-256 hash of the username and the header value, so the keys of different users never conflict.
func NewKey(user, key string) Key {
	sum := sha256.Sum256([]byte(strconv.Itoa(len(user)) + ":" + user + key))
	return Key(sum[:16])
}

// shardOf returns which of n shards stores the key.
func (k Key) shardOf(n int) int { return int(binary.LittleEndian.Uint64(k[:]) % uint64(n)) }

func (k Key) indexKey() history.Key { return history.Key{Group: u64(k[:]), Item: u64(k[8:])} }

// keyEntry is the result of the first request that used an idempotency key.
type keyEntry struct {
	fingerprint Fingerprint
	record      uint32
	code        Code
	leg         uint8
}

// findKey returns the entry of an idempotency key. It returns false if the key is unused.
func (s *State) findKey(key Key) (keyEntry, bool) {
	if s.undo != nil {
		if entry, known := s.undo.keys[key]; known {
			return entry, true
		}
	}
	value, known := s.keys.Get(key.indexKey())
	if !known {
		return keyEntry{}, false
	}
	return decodeKeyEntry(value), true
}

// putKey adds or replaces the entry of an idempotency key.
func (s *State) putKey(key Key, entry keyEntry) {
	if s.undo != nil {
		s.undo.keys[key] = entry
		return
	}
	value := entry.encode()
	s.keys.Put(key.indexKey(), value[:])
}
