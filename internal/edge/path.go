package edge

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// What Path refuses.
var (
	pathBadEscape      = badRequest("path-bad-escape", "the path contains a '%' that is not followed by two hexadecimal digits")
	pathEncodedSlash   = badRequest("path-encoded-slash", "the path contains an encoded slash (%2F)")
	pathBackslash      = badRequest("path-backslash", "the path contains a backslash")
	pathControl        = badRequest("path-control", "the path contains a control character")
	pathDoubleEncoding = badRequest("path-double-encoding", "the path is percent-encoded twice")
	pathNotUTF8        = badRequest("path-not-utf8", "the path is not valid UTF-8")
	pathDotSegment     = badRequest("path-dot-segment", "the path contains a '.' or '..' segment")
	pathEmptySegment   = badRequest("path-empty-segment", "the path contains two consecutive slashes")
)

// Path returns the path of a request target (Request.RequestURI), decoded once: begins with '/', or is "*" (of
// OPTIONS). Its errors are *Refusal, with a code for each thing that two programs could read as two different paths:
//
//   - path-encoded-slash, path-backslash: a slash to some, a part of a name to others; plain or encoded.
//   - path-dot-segment: some remove '.' and '..', some do not, some before decoding and some after, and some stop a
//     segment's name at ';' ("..;").
//   - path-empty-segment: nginx merges "//", ServeMux redirects, others count an empty name: a rule for /chat/admin
//     might not see /chat//admin; and a redirect to "//host" leaves the site. A slash at the end is fine.
//   - path-double-encoding: what is left after decoding would decode again ("%252e", however it is encoded).
//   - path-control: NUL and other control characters; path-not-utf8; path-bad-escape.
//   - bad-target: neither a path nor an http or https URL with one; or "*" of another method than OPTIONS.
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

// extractPath cuts the path out of a request target.
func extractPath(target string) (string, *Refusal) {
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

// decodePath decodes a path once, and judges its bytes.
func decodePath(raw string) (string, *Refusal) {
	path := raw
	if strings.IndexByte(raw, '%') >= 0 {
		var b strings.Builder
		b.Grow(len(raw))
		for i := 0; i < len(raw); i++ {
			c := raw[i]
			if c == '%' {
				if i+2 >= len(raw) || hexValue(raw[i+1]) < 0 || hexValue(raw[i+2]) < 0 {
					return "", pathBadEscape
				}
				c = byte(hexValue(raw[i+1])<<4 | hexValue(raw[i+2]))
				i += 2
				if c == '/' {
					return "", pathEncodedSlash
				}
			}
			b.WriteByte(c)
		}
		path = b.String()
	}
	ascii := true
	for i := 0; i < len(path); i++ {
		switch c := path[i]; {
		case c < ' ' || c == 0x7f:
			return "", pathControl
		case c == '\\':
			return "", pathBackslash
		case c == '%' && i+2 < len(path) && hexValue(path[i+1]) >= 0 && hexValue(path[i+2]) >= 0:
			return "", pathDoubleEncoding
		case c >= utf8.RuneSelf:
			ascii = false
		}
	}
	if ascii {
		return path, nil
	}
	if !utf8.ValidString(path) {
		return "", pathNotUTF8
	}
	if strings.ContainsFunc(path, unicode.IsControl) {
		return "", pathControl
	}
	return path, nil
}

// checkSegments judges the segments of a decoded path.
func checkSegments(path string) *Refusal {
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
