package edge

import "strings"

// RawPath validates the path of a request target that is forwarded unchanged to a server whose
// decoding rules are unknown. Unlike [Path], it allows "%2F", "//" and "%25". It returns the most
// aggressive interpretation of the path: decoded until no escape is left, with backslashes
// converted to slashes and repeated slashes merged. A rule for /admin that is matched against the
// result therefore also covers "/%61dmin" and "//admin".
//
// RawPath rejects a path that contains any of these:
//
//   - a dot segment under any interpretation, such as "%252e%252e%5c"
//   - a control character
//   - an unencoded backslash, which is not valid in a URL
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

// decodeAll percent-decodes path repeatedly until no escape is left. It needs only one pass,
// because it checks after each byte whether the output now ends with an escape.
func decodeAll(path string) string {
	out := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		out = append(out, path[i])
		for endsWithEscape(out) {
			n := len(out)
			out = append(out[:n-3], byte(hexValue(out[n-2])<<4|hexValue(out[n-1])))
		}
	}
	return string(out)
}

func endsWithEscape(b []byte) bool {
	n := len(b)
	return n >= 3 && b[n-3] == '%' && hexValue(b[n-2]) >= 0 && hexValue(b[n-1]) >= 0
}

// mergeSlashes replaces each run of slashes and backslashes with one slash.
func mergeSlashes(path string) string {
	path = strings.ReplaceAll(path, `\`, "/")
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// Quote percent-encodes the characters that are not allowed in a URL path (RFC 3986, section 3.3),
// and leaves the rest unchanged. It is needed because net/url ignores the field URL.RawPath if that
// field contains such a character. The path's original encoding would then be lost.
func Quote(path string) string { return pathQuoter.Replace(path) }

var pathQuoter = strings.NewReplacer(
	`"`, "%22", "<", "%3C", ">", "%3E", "^", "%5E", "`", "%60", "{", "%7B", "|", "%7C", "}", "%7D")
