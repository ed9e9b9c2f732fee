package gateway

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"
)

// hopByHop lists the headers that apply to a single connection and must not be forwarded. They are
// from RFC 9110, section 7.6.1, plus the ones from RFC 2616 that are still in use.
var hopByHop = [...]string{
	"Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization",
	"Te", "Trailer", "Transfer-Encoding", "Upgrade",
}

// removeHopByHop removes the hop-by-hop headers, including any that Connection lists.
func removeHopByHop(h http.Header) {
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			delete(h, textproto.CanonicalMIMEHeaderKey(textproto.TrimString(name)))
		}
	}
	for _, name := range hopByHop {
		delete(h, name)
	}
}

// upgradeProtocol returns the protocol that a request or response upgrades to, or "" if it is not
// an upgrade.
func upgradeProtocol(h http.Header) string {
	if len(h["Upgrade"]) > 0 && hasToken(h["Connection"], "upgrade") {
		return h["Upgrade"][0]
	}
	return ""
}

// setUpgrade sets the headers that request or confirm an upgrade to a protocol.
func setUpgrade(h http.Header, protocol string) {
	h["Connection"] = []string{"Upgrade"}
	h["Upgrade"] = []string{protocol}
}

// hasToken reports whether one of the comma-separated lists contains a token, ignoring case.
func hasToken(lists []string, token string) bool {
	for _, list := range lists {
		for item := range strings.SplitSeq(list, ",") {
			if strings.EqualFold(textproto.TrimString(item), token) {
				return true
			}
		}
	}
	return false
}

// addHeaders adds the headers of src to dst. The two maps may share value slices afterwards.
func addHeaders(dst, src http.Header) {
	for name, values := range src {
		if existing := dst[name]; existing != nil {
			values = slices.Concat(existing, values)
		}
		dst[name] = values
	}
}
