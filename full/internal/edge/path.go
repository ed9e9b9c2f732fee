package edge

import (
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The reasons for which Path rejects a request.
var (
	pathBadEscape = badRequest("path-bad-escape",
		"the path contains a '%' that is not followed by two hexadecimal digits")
	pathEncodedSlash   = badRequest("path-encoded-slash", "the path contains an encoded slash (%2F)")
	pathBackslash      = badRequest("path-backslash", "the path contains a backslash")
	pathControl        = badRequest("path-control", "the path contains a control character")
	pathDoubleEncoding = badRequest("path-double-encoding", "the path is percent-encoded twice")
	pathNotUTF8        = badRequest("path-not-utf8", "the path is not valid UTF-8")
	pathDotSegment     = badRequest("path-dot-segment", "the path contains a '.' or '..' segment")
	pathEmptySegment   = badRequest("path-empty-segment", "the path contains two consecutive slashes")
)

// Path returns the path of a request target (Request.RequestURI), decoded once. The result starts
// with '/', or is "*" for OPTIONS. It rejects any path that two servers could interpret
// differently. The error is a *RequestError with one of these codes:
//
//   - path-encoded-slash, path-backslash: some servers treat these as separators, and others as
//     part of a name. A backslash is rejected whether or not it is encoded.
//   - path-dot-segment: servers differ in whether they remove '.' and '..', and whether they do so
//     before or after decoding. Some also end a segment's name at ';', as in "..;".
//   - path-empty-segment: nginx merges "//", ServeMux redirects, and other servers see an empty
//     segment. A rule for /chat/admin might miss /chat//admin, and a redirect to "//host" leaves
//     the site. A trailing slash is allowed.
//   - path-double-encoding: the decoded path still contains an escape, as with "%252e".
//   - path-control: NUL or another control character.
//   - path-not-utf8, path-bad-escape: invalid UTF-8 or an invalid escape.
//   - bad-target: the target is neither a path nor an http or https URL, or it is "*" for a method
//     other than OPTIONS.
func Path(method, target string) (string, error) {
	if target == "*" && method == "OPTIONS" {
		return "*", nil
	}
	path, refused := extractPath(target)
	if refused == nil {
		path, refused = decodePath(path)
	}
	if refused == nil {
		refused = checkSegments(path)
	}
	if refused != nil {
		return "", refused
	}
	return path, nil
}

// extractPath returns the path of a request target, still encoded.
func extractPath(target string) (string, *RequestError) {
	raw, _, _ := strings.Cut(target, "?")
	if raw != "" && raw[0] != '/' {
		n := schemeLen([]byte(raw))
		if n == 0 {
			return "", badTarget
		}
		_, raw, _ = strings.Cut(raw[n:], "/")
		raw = "/" + raw
	}
	if raw == "" {
		return "", badTarget
	}
	return raw, nil
}

// decodePath percent-decodes a path once, and rejects forbidden bytes.
func decodePath(raw string) (string, *RequestError) {
	path, err := url.PathUnescape(raw)
	if err != nil {
		return "", pathBadEscape
	}
	if strings.Count(path, "/") > strings.Count(raw, "/") {
		return "", pathEncodedSlash
	}
	for i := 0; i < len(path); i++ {
		switch c := path[i]; {
		case c < ' ' || c == 0x7f:
			return "", pathControl
		case c == '\\':
			return "", pathBackslash
		case c == '%' && i+2 < len(path) && hexValue(path[i+1]) >= 0 && hexValue(path[i+2]) >= 0:
			return "", pathDoubleEncoding
		}
	}
	if !utf8.ValidString(path) {
		return "", pathNotUTF8
	}
	if strings.ContainsFunc(path, unicode.IsControl) {
		return "", pathControl
	}
	return path, nil
}

// checkSegments rejects empty segments and dot segments in a decoded path.
func checkSegments(path string) *RequestError {
	for rest := path[1:]; ; {
		segment, after, more := strings.Cut(rest, "/")
		name, _, hasParameters := strings.Cut(segment, ";")
		switch {
		case name == "" && (more || hasParameters):
			return pathEmptySegment
		case name == "." || name == "..":
			return pathDotSegment
		}
		if !more {
			return nil
		}
		rest = after
	}
}
