// Package clientaddr finds a client's address behind trusted proxies.
package clientaddr

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// maxHops limits the number of X-Forwarded-For entries that Client follows.
const maxHops = 16

// Client returns the client's address. The argument peer is the remote address of the connection,
// and forwarded holds the values of the X-Forwarded-For header lines, in order. If peer is not a
// trusted proxy, peer is the client.
//
// Each proxy appends the address that it received the request from, so Client reads the entries
// from right to left, and returns the first address that is not trusted. Entries further left might
// be forged. If an entry is not an address, Client returns the address of the proxy that wrote the
// entry. IPv4-mapped addresses are converted to IPv4, and IPv6 zones are dropped.
func Client(peer netip.AddrPort, forwarded []string, trusted []netip.Prefix) netip.Addr {
	client := normalizeAddr(peer.Addr())
	hops := 0
	for i := len(forwarded) - 1; i >= 0; i-- {
		for rest, more := forwarded[i], true; more; hops++ {
			if hops == maxHops || !contains(trusted, client) {
				return client
			}
			comma := strings.LastIndexByte(rest, ',')
			addr, ok := parseForwardedEntry(strings.Trim(rest[comma+1:], " \t"))
			if !ok {
				return client
			}
			client = addr
			more = comma >= 0
			rest = rest[:max(comma, 0)]
		}
	}
	return client
}

func normalizeAddr(addr netip.Addr) netip.Addr { return addr.Unmap().WithZone("") }

func contains(prefixes []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// parseForwardedEntry parses an X-Forwarded-For entry: a bare address, an address with a port, or
// an IPv6 address in brackets.
func parseForwardedEntry(s string) (netip.Addr, bool) {
	if len(s) > len("[ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255]:65535") {
		return netip.Addr{}, false
	}
	if addr, err := netip.ParseAddr(s); err == nil {
		return normalizeAddr(addr), true
	}
	if peer, err := netip.ParseAddrPort(s); err == nil {
		return normalizeAddr(peer.Addr()), true
	}
	if inner, ok := strings.CutPrefix(s, "["); ok && strings.HasSuffix(inner, "]") {
		addr, err := netip.ParseAddr(inner[:len(inner)-1])
		return normalizeAddr(addr), err == nil && addr.Is6()
	}
	return netip.Addr{}, false
}

// ParsePrefixes parses a comma-separated list of prefixes and single addresses, such as
// "10.0.0.0/8, fd00::/8". The list may be empty. ParsePrefixes rejects a prefix that has host bits
// set, has an IPv6 zone or is IPv4-mapped, because such a prefix would not match what its author
// intended.
func ParsePrefixes(list string) ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	if strings.TrimSpace(list) == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		prefix, err := netip.ParsePrefix(item)
		if addr, addrErr := netip.ParseAddr(item); addrErr == nil && addr.Zone() == "" {
			prefix, err = netip.PrefixFrom(addr, addr.BitLen()), nil
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("%q is not an IP address or a prefix such as 10.0.0.0/8", item)
		case prefix.Addr().Is4In6():
			return nil, fmt.Errorf("%q is an IPv4-mapped address; use plain IPv4 notation", item)
		case prefix != prefix.Masked():
			return nil, fmt.Errorf("%q has host bits set; did you mean %v?", item, prefix.Masked())
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, nil
}
