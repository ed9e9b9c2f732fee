//go:build system

package edge

import "testing"

// findDisagreement must detect scanners with the bugs that request smuggling exploits.
func TestDisagreementCatchesMutants(t *testing.T) {
	const smuggled = "GET /admin HTTP/1.1\r\nHost: a\r\n\r\n"
	for _, c := range []struct {
		name, stream string
		seen         []message
	}{
		{"believes the length beside chunked",
			"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 41\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + smuggled,
			[]message{{"POST", "/", "a", "0\r\n\r\n" + smuggled + "  "}}},
		{"believes chunked in HTTP/1.0",
			"POST / HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", ""}, {"GET", "/admin", "a", ""}}},
		{"reads a size's digits as decimal",
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n10\r\n0123456789\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", "0123456789"}}},
		{"misses a folded line",
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", "0\r\n\r\n"}}},
		{"takes the Host where the target has another",
			"GET http://b/ HTTP/1.1\r\nHost: a\r\n\r\n",
			[]message{{"GET", "http://b/", "a", ""}}},
	} {
		if findDisagreement(c.stream, c.seen) == "" {
			t.Errorf("a scanner that %s goes unnoticed", c.name)
		}
	}
}

// findAmbiguity must detect a Path that omits one of its rules.
func TestFindAmbiguityCatchesMutants(t *testing.T) {
	for target, got := range map[string]string{
		"/a%2fb": "/a/b", "/%252e": "/%2e", "/a/../b": "/a/../b", "/a/%2e%2e/b": "/a/../b", "/a//b": "/a//b",
		"/a%5cb": "/a\\b", "/%00": "/\x00", "/%c0": "/\xc0", "/%61": "/%61",
	} {
		if findAmbiguity(target, got) == "" {
			t.Errorf("a Path(%q) of %q goes unnoticed", target, got)
		}
	}
}
