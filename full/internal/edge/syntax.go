package edge

import (
	"bytes"
	"net/netip"
	"net/textproto"
	"strconv"
)

// isToken marks the bytes that are allowed in a token (RFC 9110, section 5.6.2).
var isToken = func() (allowed [256]bool) {
	for c := '0'; c <= 'z'; c++ {
		allowed[c] = '0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z'
	}
	for _, c := range []byte("!#$%&'*+-.^_`|~") {
		allowed[c] = true
	}
	return allowed
}()

// isMethodByte reports whether nginx allows a byte in a method. RFC 9110 allows any token byte, so
// nginx is stricter.
func isMethodByte(c byte) bool { return 'A' <= c && c <= 'Z' || c == '_' || c == '-' }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// hexValue returns the value of a hexadecimal digit, or -1.
func hexValue(c byte) int {
	switch {
	case isDigit(c):
		return int(c - '0')
	case 'a' <= c && c <= 'f':
		return int(c-'a') + 10
	case 'A' <= c && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}

// equalsLower reports whether b equals the string lower, ignoring the case of b. That string must
// contain only lowercase letters, digits and hyphens.
func equalsLower(b []byte, lower string) bool {
	if len(b) != len(lower) {
		return false
	}
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			c |= 0x20
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}

// trim removes leading and trailing spaces and tabs.
func trim(b []byte) []byte { return bytes.Trim(b, " \t") }

// hasTab reports whether b contains a tab. nginx treats a tab next to a header's value as part of
// the value, while other servers trim the tab. The headers that frame a request therefore must not
// contain one.
func hasTab(b []byte) bool { return bytes.IndexByte(b, '\t') >= 0 }

// firstControlByte returns the first control byte of b other than a tab, or -1.
func firstControlByte(b []byte) int {
	for _, c := range b {
		if c < ' ' && c != '\t' || c == 0x7f {
			return int(c)
		}
	}
	return -1
}

// isVersion reports whether b has the syntax of an HTTP version.
func isVersion(b []byte) bool {
	return len(b) == 8 && string(b[:5]) == "HTTP/" && isDigit(b[5]) && b[6] == '.' && isDigit(b[7])
}

// schemeLen returns the length of the prefix "http://" or "https://" of b, ignoring case. It
// returns 0 if b has neither prefix, or nothing after it.
func schemeLen(b []byte) int {
	for _, scheme := range [...]string{"http", "https"} {
		n := len(scheme) + len("://")
		if len(b) > n && equalsLower(b[:len(scheme)], scheme) && string(b[len(scheme):n]) == "://" {
			return n
		}
	}
	return 0
}

// hasValidEscapes reports whether each '%' before the query starts a valid escape.
func hasValidEscapes(path []byte) bool {
	for i := 0; i < len(path) && path[i] != '?'; i++ {
		if path[i] != '%' {
			continue
		}
		if i+2 >= len(path) || hexValue(path[i+1]) < 0 || hexValue(path[i+2]) < 0 {
			return false
		}
		i += 2
	}
	return true
}

// isHost reports whether b is a host name, an IPv4 address or a bracketed IPv6 address, with an
// optional port. Unlike RFC 3986, it rejects escapes and sub-delimiters, which real names do not
// have. Like nginx, it rejects empty labels.
func isHost(b []byte) bool {
	if len(b) > 0 && b[0] == '[' {
		end := bytes.IndexByte(b, ']')
		if end < 0 || bytes.IndexByte(b[:end], '%') >= 0 {
			return false
		}
		addr, err := netip.ParseAddr(string(b[1:end]))
		return err == nil && addr.Is6() && isOptionalPort(b[end+1:])
	}
	labelBytes := 0 // length of the current label so far
	for i, c := range b {
		switch {
		case c == ':':
			return i > 0 && isOptionalPort(b[i:])
		case c == '.':
			if labelBytes == 0 {
				return false
			}
			labelBytes = 0
		case isDigit(c), 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c == '-', c == '_':
			labelBytes++
		default:
			return false
		}
	}
	return len(b) > 0
}

// isOptionalPort reports whether b is empty, or a colon and a port of at most five digits.
func isOptionalPort(b []byte) bool {
	if len(b) == 0 {
		return true
	}
	_, err := strconv.ParseUint(string(b[1:]), 10, 16)
	return b[0] == ':' && len(b) <= 6 && err == nil
}

// parseLength parses a Content-Length, which must consist of digits and be less than 2^63.
func parseLength(b []byte) (n int64, ok bool) {
	length, err := strconv.ParseUint(string(b), 10, 63)
	return int64(length), err == nil && len(b) <= maxLengthDigits
}

// parseChunkSize parses a chunk's size line without its CRLF. The size can be followed by an
// extension, which starts with ';' and must not contain control bytes. Like net/http,
// parseChunkSize rejects whitespace between the size and the extension.
func parseChunkSize(line []byte) (n int64, ok bool) {
	digits := 0
	for digits < len(line) && hexValue(line[digits]) >= 0 {
		if digits == maxChunkDigits {
			return 0, false
		}
		n = n<<4 | int64(hexValue(line[digits]))
		digits++
	}
	extension := line[digits:]
	if len(extension) > 0 && (extension[0] != ';' || firstControlByte(extension) >= 0) {
		return 0, false
	}
	return n, digits > 0 && n <= maxChunkBytes
}

// checkTrailerHeader validates the value of a Trailer header. It returns nil if all names are allowed.
func checkTrailerHeader(value []byte) *RequestError {
	for name := range bytes.SplitSeq(value, []byte(",")) {
		name = trim(name)
		if len(name) > 0 && !allowedInTrailer(name) {
			return badTrailer
		}
	}
	return nil
}

// allowedInTrailer reports whether a field with this name is allowed in a trailer. A field is
// forbidden there if it frames, routes, modifies or authorizes the request (RFC 9110, section
// 6.5.1), or if Strip would remove it from the headers.
func allowedInTrailer(name []byte) bool {
	key := textproto.CanonicalMIMEHeaderKey(string(name))
	switch key {
	case "Authorization", "Cache-Control", "Connection", "Content-Encoding", "Content-Length",
		"Content-Range", "Content-Type", "Cookie", "Expect", "Host", "Idempotency-Key",
		"Keep-Alive", "Max-Forwards", "Pragma", "Proxy-Authorization", "Proxy-Connection", "Range",
		"Set-Cookie", "Te", "Trailer", "Transfer-Encoding", "Upgrade", refusedField:
		return false
	}
	return !isProxyHeader(key)
}
