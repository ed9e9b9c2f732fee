package quota

import (
	"net/netip"
	"testing"
)

func TestAddressKey(t *testing.T) {
	l := newLimiter(10)
	key := func(addr string) Key { return l.AddressKey(netip.MustParseAddr(addr)) }
	for _, same := range [][2]string{
		{"2001:db8:1:2::1", "2001:db8:1:2:ffff:ffff:ffff:ffff"},
		{"::ffff:192.0.2.1", "192.0.2.1"},
		{"fe80::1%eth0", "fe80::1"},
	} {
		if key(same[0]) != key(same[1]) {
			t.Errorf("%s and %s have different keys, want the same", same[0], same[1])
		}
	}
	others := []string{
		"192.0.2.1", "192.0.2.2", "2001:db8:1:2::1", "2001:db8:1:3::1", "::", "::c000:201", "0.0.0.0",
	}
	seen := map[Key]string{l.Key(""): "no text", l.Key("192.0.2.1"): "a text"}
	for _, addr := range others {
		// The address ::c000:201 is in the same /64 as "::", so those two share a key.
		if other, ok := seen[key(addr)]; ok && addr != "::c000:201" {
			t.Errorf("%s and %s have the same key, want different ones", other, addr)
		}
		seen[key(addr)] = addr
	}
	if other, ok := seen[l.AddressKey(netip.Addr{})]; ok {
		t.Errorf("%s and the invalid address have the same key, want different ones", other)
	}
}

// An attacker must not be able to learn a key's position from another Limiter.
func TestKeysDependOnTheSecret(t *testing.T) {
	one, two := New([16]byte{1}, epoch, 10), New([16]byte{2}, epoch, 10)
	if one.Key("a") == two.Key("a") || one.AddressKey(ipv6(1)) == two.AddressKey(ipv6(1)) {
		t.Error("two secrets produce the same key, want different ones")
	}
}
