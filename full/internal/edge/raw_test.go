package edge

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestRawPath(t *testing.T) {
	// Each case has a request target, the normalized path, and the code of the rejection ("" if the
	// target is accepted).
	for _, c := range []struct{ target, want, code string }{
		{"/", "/", ""},
		{"/a%2Fb", "/a/b", ""},
		{"/a//b/", "/a/b/", ""},
		{"//a", "/a", ""},
		{"/100%25", "/100%", ""},
		{"/a%252Fb", "/a/b", ""},
		{"/%2561dmin", "/admin", ""},
		{"/%25%36%31dmin", "/admin", ""},
		{"/a%5Cb", "/a/b", ""},
		{"/%ff", "/\xff", ""},
		{"/a...b/.../c", "/a...b/.../c", ""},
		{"http://h//a?b=/../", "/a", ""},

		{"a", "", "bad-target"},
		{"*", "", "bad-target"},
		{"/a\\b", "", "path-backslash"},
		{"/a%00", "", "path-control"},
		{"/a%250a", "", "path-control"},
		{"/a/../b", "", "path-dot-segment"},
		{"/a/%2e%2e%2fb", "", "path-dot-segment"},
		{"/a%2F..%2Fb", "", "path-dot-segment"},
		{"/a%5c..%5cb", "", "path-dot-segment"},
		{"/%25252e%252e/b", "", "path-dot-segment"},
		{"/a/..;x/b", "", "path-dot-segment"},
		{"/a/..%253bx/b", "", "path-dot-segment"},
		{"/.", "", "path-dot-segment"},
	} {
		got, err := RawPath(c.target)
		code := ""
		if refused, ok := errors.AsType[*RequestError](err); ok {
			code = refused.Code
		}
		if got != c.want || code != c.code {
			t.Errorf("RawPath(%q) = %q, %v; want %q and code %q", c.target, got, err, c.want, c.code)
		}
	}
}

// escapesDirectory simulates servers that decode the target zero to three times and then clean it.
// The argument normalized is RawPath's result for the target. The function reports whether any of
// the servers leaves the directory /a/, or finds a first segment that differs from RawPath's.
func escapesDirectory(target, normalized string) bool {
	firstSegment := func(p string) string {
		cleaned := path.Clean("/" + strings.ReplaceAll(p, "\\", "/"))
		name, _, _ := strings.Cut(strings.TrimPrefix(cleaned, "/"), "/")
		return name
	}
	for range 4 {
		leavesDirectory := strings.HasPrefix(target, "/a/") && firstSegment(target) != "a"
		disagrees := !strings.Contains(target, "%") && firstSegment(target) != firstSegment(normalized)
		if leavesDirectory || disagrees {
			return true
		}
		decoded, err := url.PathUnescape(target)
		if err != nil {
			return false
		}
		target = decoded
	}
	return false
}

func TestRawPathPreventsTraversal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pieces := rapid.SliceOfN(rapid.SampledFrom([]string{
			"/", "a", ".", "..", "%2e", "%2f", "%5c", "%25", "2e", "5c", "2f", ";", "%3b",
		}), 0, 10)
		target := "/a/" + strings.Join(pieces.Draw(t, "pieces"), "")
		if normalized, err := RawPath(target); err == nil && escapesDirectory(target, normalized) {
			t.Fatalf("RawPath(%q) = %q, want an error because the path can escape /a/", target, normalized)
		}
	})
	// Check that escapesDirectory itself detects known traversals.
	for _, traversal := range []string{"/a/%2e%2e/b", "/a/..%2fb", "/a/x/%252e%252e/%252e%252e/b", "/a/..%5cb"} {
		if !escapesDirectory(traversal, "/a/") {
			t.Errorf("escapesDirectory(%q) = false, want true", traversal)
		}
	}
}

// net/url must preserve the encoding of Quote's result.
func TestQuote(t *testing.T) {
	for from, want := range map[string]string{
		"/a%2Fb":      "/a%2Fb",
		`/a%2Fb|"{c}`: "/a%2Fb%7C%22%7Bc%7D",
		"/":           "/",
	} {
		if got := Quote(from); got != want {
			t.Errorf("Quote(%q) = %q, want %q", from, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		// The path consists of escapes and of printable ASCII other than '#', '%' and '?'.
		raw := "/" + rapid.StringMatching(`([!-"$&->@-~]|%2[0-9A-F])*`).Draw(t, "path")
		raw = strings.ReplaceAll(raw, "\\", "")
		quoted := Quote(raw)
		decoded, err := url.PathUnescape(quoted)
		if err != nil {
			t.Fatal(err)
		}
		if got := (&url.URL{Path: decoded, RawPath: quoted}).EscapedPath(); got != quoted {
			t.Fatalf("EscapedPath() = %q, want %q", got, quoted)
		}
	})
}
