// This file finds the address of a request's client, also behind proxies.

package serve

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// ForwardedHeader lists the addresses on a request's way, the client's first.
const ForwardedHeader = "X-Forwarded-For"

// Proxies has the networks whose [ForwardedHeader] is trusted.
type Proxies []netip.Prefix

// ParseProxies reads the setting TRUSTED_PROXIES: "none", or a list such as "::1, 10.0.0.0/8".
func ParseProxies(list string) (proxies Proxies, err error) {
	if list == "none" {
		return nil, nil
	}
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		prefix, _ := netip.ParsePrefix(item)
		if addr, err := netip.ParseAddr(item); err == nil && addr.Zone() == "" {
			prefix = netip.PrefixFrom(addr, addr.BitLen())
		}
		if !prefix.IsValid() || prefix != prefix.Masked() || prefix.Addr().Is4In6() {
			const want = `want "none", or plain IP addresses and prefixes such as 10.0.0.0/8`
			return nil, fmt.Errorf("TRUSTED_PROXIES has %q; %s", item, want)
		}
		proxies = append(proxies, prefix)
	}
	return proxies, nil
}

// ClientAddr returns the last address on the request's way that is not a trusted proxy. Such a proxy
// must put its peer at the end of the header, so a client can forge only the entries before that.
func (p Proxies) ClientAddr(r *http.Request) (client netip.Addr) {
	hops := strings.Split(strings.Join(r.Header[ForwardedHeader], ","), ",")
	if !IsFromGateway(r) { // The gateway is always trusted.
		hops = append(hops, r.RemoteAddr)
	}
	for _, hop := range slices.Backward(hops) {
		addr, err := parseHop(hop)
		if err != nil {
			break
		}
		client = addr
		if !slices.ContainsFunc(p, func(proxies netip.Prefix) bool { return proxies.Contains(addr) }) {
			break
		}
	}
	return client
}

// ClientNetwork returns the addresses that share a limit with the request's client. For IPv6, that
// is a /64, because one machine can use all of it.
func (p Proxies) ClientNetwork(r *http.Request) netip.Prefix {
	client := p.ClientAddr(r)
	network, _ := client.Prefix(min(client.BitLen(), 64)) // That length is always valid.
	return network
}

// parseHop reads an address such as 192.0.2.1, 192.0.2.1:80 or [2001:db8::1].
func parseHop(text string) (netip.Addr, error) {
	text = strings.TrimSpace(text)
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	return addr.Unmap().WithZone(""), err
}
