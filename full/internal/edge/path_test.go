package edge

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestPath(t *testing.T) {
	// Each case has a request target, the decoded path, and the code of the rejection ("" if the
	// target is accepted).
	for _, c := range []struct{ target, want, code string }{
		{"/", "/", ""},
		{"/a/b/", "/a/b/", ""},
		{"/a?b=/../%2f", "/a", ""},
		{"/a%20b", "/a b", ""},
		{"/%EB%8F%99", "/동", ""},
		{"/동", "/동", ""},
		{"/a.b/...", "/a.b/...", ""},
		{"/.well-known/x", "/.well-known/x", ""},
		{"/100%25", "/100%", ""},
		{"/100%25-0", "/100%-0", ""},
		{"/a;b=c", "/a;b=c", ""},
		{"/a%3fb%23c", "/a?b#c", ""},
		{"http://h/a", "/a", ""},
		{"HTTPS://h", "/", ""},
		{"http://h?/a", "/", ""},

		{"", "", "bad-target"},
		{"a", "", "bad-target"},
		{"*", "", "bad-target"},
		{"?a", "", "bad-target"},
		{"h:80", "", "bad-target"},
		{"/%", "", "path-bad-escape"},
		{"/%2", "", "path-bad-escape"},
		{"/%g0", "", "path-bad-escape"},
		{"/a%2fb", "", "path-encoded-slash"},
		{"/a%2Fb", "", "path-encoded-slash"},
		{"/a\\b", "", "path-backslash"},
		{"/a%5cb", "", "path-backslash"},
		{"/a%5Cb", "", "path-backslash"},
		{"/a%00", "", "path-control"},
		{"/a%0d%0a", "", "path-control"},
		{"/a\x7f", "", "path-control"},
		{"/a%C2%85", "", "path-control"},
		{"/%252e", "", "path-double-encoding"},
		{"/%252E%252e/", "", "path-double-encoding"},
		{"/%2525", "", "path-double-encoding"},
		{"/%25%32%65", "", "path-double-encoding"},
		{"/%25%32e", "", "path-double-encoding"},
		{"/%ff", "", "path-not-utf8"},
		{"/%c0%af", "", "path-not-utf8"}, // an overlong encoding of a slash
		{"/%c0%ae%c0%ae/", "", "path-not-utf8"},
		{"/%ed%a0%80", "", "path-not-utf8"},
		{"/.", "", "path-dot-segment"},
		{"/..", "", "path-dot-segment"},
		{"/a/../b", "", "path-dot-segment"},
		{"/a/%2e%2E/b", "", "path-dot-segment"},
		{"/a/.%2e", "", "path-dot-segment"},
		{"/a/..;/b", "", "path-dot-segment"},
		{"/a/.;x=1/b", "", "path-dot-segment"},
		{"//", "", "path-empty-segment"},
		{"//h/a", "", "path-empty-segment"},
		{"/a//b", "", "path-empty-segment"},
		{"/a/;/b", "", "path-empty-segment"},
		{"http://h//a", "", "path-empty-segment"},
	} {
		got, err := Path("GET", c.target)
		var refused *RequestError
		errors.As(err, &refused)
		code := ""
		if refused != nil {
			code = refused.Code
		}
		if (refused == nil) != (err == nil) || got != c.want || code != c.code {
			t.Errorf("Path(%q) = %q, %v; want %q and code %q", c.target, got, err, c.want, c.code)
		}
		if refused != nil && refused.Status != 400 {
			t.Errorf("Path(%q): status %d, want 400", c.target, refused.Status)
		}
	}
	if got, err := Path("OPTIONS", "*"); got != "*" || err != nil {
		t.Errorf("Path(OPTIONS, *) = %q, %v; want * and no error", got, err)
	}
}

// findAmbiguity checks got, which is the result of Path for the given target. It returns "" if got
// is the only way to interpret the target, and otherwise describes the problem.
func findAmbiguity(target, got string) string {
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return "net/url: " + err.Error()
	}
	decodedTwice, err := url.PathUnescape(got)
	switch {
	case u.Path != got:
		return "net/url decodes it to " + u.Path
	case strings.TrimSuffix(path.Clean(got), "/")+"/" != strings.TrimSuffix(got, "/")+"/":
		return "it has a cleaner form: " + path.Clean(got)
	case !utf8.ValidString(got) || strings.ContainsAny(got, "\x00\\\r\n"):
		return "it contains forbidden bytes"
	case strings.Count(target, "/") != strings.Count(got, "/"):
		return "the number of slashes changed"
	case err == nil && decodedTwice != got:
		return "it decodes once more, to " + decodedTwice
	}
	return ""
}

// pathPieces are the fragments from which the tests build random paths.
var pathPieces = []string{
	"/", "a", ".", "..", "%2e", "%2f", "%5c", "\\", "%25", "2e", "32", "%00", "%", ";", "%3b",
	"%eb%8f%99", "동", "%c0", "\xff", " ",
}

func TestAcceptedPathsAreUnambiguous(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		target := "/" + strings.Join(rapid.SliceOfN(rapid.SampledFrom(pathPieces), 0, 8).Draw(t, "pieces"), "")
		got, err := Path("GET", target)
		if err != nil {
			return
		}
		if problem := findAmbiguity(target, got); problem != "" {
			t.Fatalf("Path(%q) = %q: %s", target, got, problem)
		}
	})
}

func FuzzPath(f *testing.F) {
	for _, piece := range pathPieces {
		f.Add("/" + piece + "/" + piece + piece)
	}
	f.Fuzz(func(t *testing.T, target string) {
		if !strings.HasPrefix(target, "/") || strings.Contains(target, "?") {
			return
		}
		got, err := Path("GET", target)
		if err != nil {
			return
		}
		if problem := findAmbiguity(target, got); problem != "" {
			t.Fatalf("Path(%q) = %q: %s", target, got, problem)
		}
	})
}

func TestPlainPathsDoNotAllocate(t *testing.T) {
	n := testing.AllocsPerRun(1000, func() { Path("GET", "/chat/rooms/r_01J9Z0/messages?after=41") })
	if n > 0 {
		t.Errorf("Path allocates %v times, want 0", n)
	}
}
