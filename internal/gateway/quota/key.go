package quota

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// A Key identifies the address, user or route whose requests are counted. It is a hash keyed with
// the Limiter's secret, so it is valid only for that Limiter.
type Key uint64

// The kinds of input to a Key. The kind is mixed into the secret, so that a string and an address
// with the same bytes get different keys.
const (
	kindText uint64 = iota + 1
	kindIPv4
	kindIPv6
	kindNone
)

// Key returns the key for a string, such as a user ID, a route name or a client ID.
func (l *Limiter) Key(text string) Key {
	return Key(sipHash([2]uint64{l.secret[0], l.secret[1] ^ kindText}, text))
}

// AddressKey returns the key for a client's address. Each IPv4 address has its own key, even if it
// is mapped into IPv6. All IPv6 addresses in a /64 share a key, because a single household or
// server controls that many. Zones are ignored, and all invalid addresses share a key.
func (l *Limiter) AddressKey(addr netip.Addr) Key {
	addr = addr.Unmap()
	kind, word := kindNone, uint64(0)
	switch {
	case addr.Is4():
		four := addr.As4()
		kind, word = kindIPv4, uint64(binary.BigEndian.Uint32(four[:]))
	case addr.Is6():
		sixteen := addr.As16()
		kind, word = kindIPv6, binary.BigEndian.Uint64(sixteen[:8])
	}
	s := newSipState([2]uint64{l.secret[0], l.secret[1] ^ kind})
	s.writeWord(word)
	// SipHash's last word has the message's length in its top byte. The message is exactly 8 bytes
	// long, so no other bytes are left for that word.
	return Key(s.finish(8 << 56))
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

// secretWords returns the two halves of SipHash's key.
func secretWords(secret [16]byte) [2]uint64 {
	return [2]uint64{binary.LittleEndian.Uint64(secret[:8]), binary.LittleEndian.Uint64(secret[8:])}
}

// sipState is the state of SipHash-2-4 (Aumasson and Bernstein, "SipHash: a fast short-input PRF",
// 2012). Without the secret, an attacker cannot choose keys that collide or share a position in the
// table.
type sipState struct{ a, b, c, d uint64 }

func newSipState(secret [2]uint64) sipState {
	return sipState{
		secret[0] ^ 0x736f6d6570736575, secret[1] ^ 0x646f72616e646f6d,
		secret[0] ^ 0x6c7967656e657261, secret[1] ^ 0x7465646279746573,
	}
}

func (s *sipState) round() {
	s.a += s.b
	s.c += s.d
	s.b = bits.RotateLeft64(s.b, 13) ^ s.a
	s.d = bits.RotateLeft64(s.d, 16) ^ s.c
	s.a = bits.RotateLeft64(s.a, 32)
	s.c += s.b
	s.a += s.d
	s.b = bits.RotateLeft64(s.b, 17) ^ s.c
	s.d = bits.RotateLeft64(s.d, 21) ^ s.a
	s.c = bits.RotateLeft64(s.c, 32)
}

// writeWord hashes the next 8 bytes of the message, given as a little-endian word.
func (s *sipState) writeWord(m uint64) {
	s.d ^= m
	s.round()
	s.round()
	s.a ^= m
}

// finish hashes the last word, whose top byte is the message's length, and returns the hash.
func (s *sipState) finish(last uint64) uint64 {
	s.writeWord(last)
	s.c ^= 0xff
	for range 4 {
		s.round()
	}
	return s.a ^ s.b ^ s.c ^ s.d
}

func sipHash(secret [2]uint64, text string) uint64 {
	s := newSipState(secret)
	last := uint64(len(text)) << 56
	for ; len(text) >= 8; text = text[8:] {
		s.writeWord(uint64(text[0]) | uint64(text[1])<<8 | uint64(text[2])<<16 | uint64(text[3])<<24 |
			uint64(text[4])<<32 | uint64(text[5])<<40 | uint64(text[6])<<48 | uint64(text[7])<<56)
	}
	for i := range len(text) {
		last |= uint64(text[i]) << (8 * i)
	}
	return s.finish(last)
}
