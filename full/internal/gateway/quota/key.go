package quota

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
)

// A Key identifies the address, user or route whose requests are counted. It is a hash keyed with
// the Limiter's secret, so it is valid only for that Limiter.
type Key uint64

// The kinds of input to a Key. The kind is part of the hash, so that a string and an address
// with the same bytes get different keys.
const (
	kindText byte = iota
	kindAddress
)

// Key returns the key for a string, such as a user ID, a route name or a client ID.
func (l *Limiter) Key(text string) Key { return l.hash(kindText, []byte(text)) }

// AddressKey returns the key for a client's address. Each IPv4 address has its own key, even if it
// is mapped into IPv6. All IPv6 addresses in a /64 share a key, because a single household or
// server controls that many. Zones are ignored, and all invalid addresses share a key.
func (l *Limiter) AddressKey(addr netip.Addr) Key {
	octets := addr.Unmap().AsSlice()
	return l.hash(kindAddress, octets[:min(len(octets), 8)])
}

// hash returns the first 64 bits of a SHA-256 hash that includes the secret. Without the secret, an
// attacker cannot choose keys that collide or share a position in the table.
func (l *Limiter) hash(kind byte, data []byte) Key {
	message := make([]byte, 0, 128) // a constant size keeps the buffer on the stack
	message = append(message, l.secret[:]...)
	message = append(message, kind)
	sum := sha256.Sum256(append(message, data...))
	return Key(binary.LittleEndian.Uint64(sum[:]))
}

// hashForPolicy returns the key's hash for the policy with the given index. It uses the finalizer
// of MurmurHash3 (Austin Appleby), which is a bijection. It needs no secret, because the key is
// already a keyed hash.
func (k Key) hashForPolicy(policy int) uint64 {
	h := uint64(k) + uint64(policy)*0x9e3779b97f4a7c15
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
