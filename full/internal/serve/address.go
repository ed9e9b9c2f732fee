package serve

import (
	"net/http"
	"net/netip"
	"slices"

	"dongne/full/internal/serve/clientaddr"
)

// Address returns the client's IP address. If the connection is from one of TRUSTED_PROXIES, the
// address comes from X-Forwarded-For. Address returns the zero Addr if r was not received by a
// Server or has no valid remote address.
func Address(r *http.Request) netip.Addr {
	x := exchangeFrom(r.Context())
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if x == nil || err != nil {
		return netip.Addr{}
	}
	return clientaddr.Client(peer, r.Header["X-Forwarded-For"], x.server.config.trustedProxies)
}

// Proxied reports whether the request's connection is from one of TRUSTED_PROXIES.
func Proxied(r *http.Request) bool {
	x := exchangeFrom(r.Context())
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if x == nil || err != nil {
		return false
	}
	addr := peer.Addr().Unmap()
	containsPeer := func(p netip.Prefix) bool { return p.Contains(addr) }
	return slices.ContainsFunc(x.server.config.trustedProxies, containsPeer)
}
