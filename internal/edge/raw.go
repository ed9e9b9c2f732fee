package edge

import (
	"fmt"
	"strings"
)

// RawPath judges the path of a request target that goes on as it came, with "%2F", "//" and "%25" in it, to a server whose way of reading
// it nobody here knows. It returns the path as the most zealous server reads it: decoded until nothing is left to decode, with each
// backslash a slash, and one slash where several are. By that path a rule for /admin holds for "/%61dmin" and "//admin", too.
//
// It refuses what climbs out of a folder in any reading ("%252e%252e%5c"), control characters, and a plain backslash, which no URL has.
func RawPath(target string) (normalized string, err error) {
	raw, refused := extractPath(target)
	if refused != nil {
		return "", refused
	}
	if strings.IndexByte(raw, '\\') >= 0 {
		return "", pathBackslash
	}
	normalized = mergeSlashes(decodeAll(raw))
	for segment := range strings.SplitSeq(normalized, "/") {
		if name, _, _ := strings.Cut(segment, ";"); name == "." || name == ".." {
			return "", pathDotSegment
		}
	}
	for i := 0; i < len(normalized); i++ {
		if normalized[i] < ' ' || normalized[i] == 0x7f {
			return "", pathControl
		}
	}
	return normalized, nil
}

// decodeAll decodes until no escape is left, in one pass: a decoded byte may end an escape that earlier ones began.
func decodeAll(path string) string {
	out := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		out = append(out, path[i])
		for n := len(out); n >= 3 && out[n-3] == '%' && hexValue(out[n-2]) >= 0 && hexValue(out[n-1]) >= 0; n = len(out) {
			out = append(out[:n-3], byte(hexValue(out[n-2])<<4|hexValue(out[n-1])))
		}
	}
	return string(out)
}

// mergeSlashes makes one slash of each run of slashes and backslashes.
func mergeSlashes(path string) string {
	var b strings.Builder
	b.Grow(len(path))
	for i := 0; i < len(path); i++ {
		isSlash := path[i] == '/' || path[i] == '\\'
		switch {
		case !isSlash:
			b.WriteByte(path[i])
		case i == 0 || path[i-1] != '/' && path[i-1] != '\\':
			b.WriteByte('/')
		}
	}
	return b.String()
}

// Quote encodes what may stand in no URL's path (RFC 3986, section 3.3), and leaves the rest as it is. net/url forgets how a path with
// such a byte was encoded.
func Quote(path string) string {
	const disallowed = "\"<>^`{|}"
	if !strings.ContainsAny(path, disallowed) {
		return path
	}
	var b strings.Builder
	for i := 0; i < len(path); i++ {
		if c := path[i]; strings.IndexByte(disallowed, c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
