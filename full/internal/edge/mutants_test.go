//go:build system

package edge

import "testing"

// findDisagreement must detect scanners with the bugs that request smuggling exploits.
func TestDisagreementCatchesMutants(t *testing.T) {
	const smuggled = "GET /admin HTTP/1.1\r\nHost: a\r\n\r\n"
	// Each case lists the requests that a scanner with the named bug would see in the stream. The
	// fields of a message are the method, the target, the host and the body.
	for _, c := range []struct {
		name, stream string
		seen         []message
	}{
		{"prefers Content-Length to chunked encoding",
			"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 41\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + smuggled,
			[]message{{"POST", "/", "a", "0\r\n\r\n" + smuggled + "  "}}},
		{"honors chunked encoding in HTTP/1.0",
			"POST / HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", ""}, {"GET", "/admin", "a", ""}}},
		{"reads a size's digits as decimal",
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n10\r\n0123456789\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", "0123456789"}}},
		{"misses a folded line",
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n",
			[]message{{"POST", "/", "a", "0\r\n\r\n"}}},
		{"uses Host although the target has another authority",
			"GET http://b/ HTTP/1.1\r\nHost: a\r\n\r\n",
			[]message{{"GET", "http://b/", "a", ""}}},
	} {
		if findDisagreement(c.stream, c.seen) == "" {
			t.Errorf("findDisagreement did not detect a scanner that %s", c.name)
		}
	}
}

// findAmbiguity must detect a Path that omits one of its rules.
func TestFindAmbiguityCatchesMutants(t *testing.T) {
	// Each entry maps a target to the result of such a faulty Path.
	for target, got := range map[string]string{
		"/a%2fb":      "/a/b",
		"/%252e":      "/%2e",
		"/a/../b":     "/a/../b",
		"/a/%2e%2e/b": "/a/../b",
		"/a//b":       "/a//b",
		"/a%5cb":      "/a\\b",
		"/%00":        "/\x00",
		"/%c0":        "/\xc0",
		"/%61":        "/%61",
	} {
		if findAmbiguity(target, got) == "" {
			t.Errorf("findAmbiguity did not detect Path(%q) = %q", target, got)
		}
	}
}
