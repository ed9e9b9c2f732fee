package ship

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"unicode/utf8"

	"dongne/full/internal/charset"
)

// A line is never rejected for its encoding. These warnings go into the service's log, and into the
// response if the protocol supports that.
const (
	encodingAdvice = `declare the encoding, for example with -encoding windows-1252 (over HTTP, with ` +
		`charset=windows-1252 in Content-Type), or convert the text: iconv -f ENCODING -t UTF-8`
	warningCP949 = `the text is not UTF-8 and was read as Korean CP949; if that is wrong, ` +
		encodingAdvice
	warningEscaped = `bytes that could not be decoded were stored as \xNN; ` + encodingAdvice
)

// decodeBody returns a text body with as many lines as possible converted to UTF-8. The given
// separator ends a line. Any remaining invalid bytes are escaped later, because the form of the
// escape depends on whether the line is JSON.
func (b *batch) decodeBody(r *http.Request, separator byte) ([]byte, error) {
	b.decoded = true
	body := b.body.Bytes()
	_, media, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	declared := charset.Label(media["charset"])
	original := bufio.NewReader(bytes.NewReader(body))
	if text := charset.ConvertUTF16(original, declared); text != original {
		// A UTF-16 code unit has 2 bytes, and needs at most 3 bytes in UTF-8.
		if err := b.reserve(len(body)/2*3, maxBatchBytes); err != nil {
			return nil, err
		}
		body, _ = io.ReadAll(text) // reading from memory cannot fail
		declared = charset.Encoding{}
	}
	if !declared.IsDeclared() && utf8.Valid(body) {
		return body, nil
	}
	text, firstCP949Line := charset.DecodeLines(body, separator, declared)
	if valid := charset.ValidPrefix(text); valid < len(text) {
		b.recordEncodingWarning(1+bytes.Count(text[:valid], []byte{separator}), warningEscaped)
	} else if firstCP949Line > 0 {
		b.recordEncodingWarning(firstCP949Line, warningCP949)
	}
	if bytes.Equal(text, body) {
		return body, nil
	}
	return text, b.reserve(len(text), maxBatchBytes)
}

// decodeProtoOrJSONBody returns a protobuf body unchanged, and converts a JSON body to UTF-8. JSON
// is often a single line, so the quote serves as the separator, and each string is converted
// separately.
func (b *batch) decodeProtoOrJSONBody(r *http.Request) ([]byte, error) {
	if isProto(r) {
		return b.body.Bytes(), nil
	}
	return b.decodeBody(r, '"')
}

// decodeText converts a single line from syslog or protobuf to UTF-8, as far as possible, and
// records a warning if the line was not UTF-8. These protocols do not declare an encoding.
func (b *batch) decodeText(text []byte) []byte {
	if b.decoded || utf8.Valid(text) {
		return text
	}
	text, _ = charset.DecodeLines(text, '\n', charset.Encoding{})
	if utf8.Valid(text) {
		b.recordEncodingWarning(b.lines+1, warningCP949)
	} else {
		b.recordEncodingWarning(b.lines+1, warningEscaped)
	}
	return text
}

// recordEncodingWarning stores the batch's first warning about an encoding. A warning about escaped
// bytes replaces one about CP949.
func (b *batch) recordEncodingWarning(number int, warning string) {
	old := b.encodingWarning
	if old == nil || old.Reason == warningCP949 && warning == warningEscaped {
		b.encodingWarning = &lineError{number, warning}
	}
}

// escapeBody escapes the invalid bytes of a JSON body, which encoding/json would replace by U+FFFD.
func (b *batch) escapeBody(body []byte) ([]byte, error) {
	if utf8.Valid(body) {
		return body, nil
	}
	size := len(body)
	for _, c := range body {
		if c >= utf8.RuneSelf {
			size += len(`\\xNN`) - 1
		}
	}
	if err := b.reserve(size, maxBatchBytes); err != nil {
		return nil, err
	}
	return escapeJSON(body), nil
}

// escapeJSON returns JSON in which each invalid byte of a string is replaced by the text \xNN.
func escapeJSON(text []byte) []byte {
	if utf8.Valid(text) {
		return text
	}
	escaped := appendEscaped(nil, text, `\\x`, false)
	if json.Valid(escaped) {
		return escaped
	}
	// In Shift JIS, GBK and Big5, the second byte of a character may be a backslash.
	return appendEscaped(escaped[:0], text, `\\x`, true)
}

// appendEscaped appends text to dst, and replaces each invalid byte with the given prefix and two
// hexadecimal digits. If trailingBackslash is set, it also escapes a backslash that follows a
// non-ASCII byte, because that backslash might be the second byte of a character.
func appendEscaped(dst, text []byte, prefix string, trailingBackslash bool) []byte {
	const hex = "0123456789abcdef"
	for i := 0; i < len(text); {
		r, n := utf8.DecodeRune(text[i:])
		isTrail := trailingBackslash && r == '\\' && i > 0 && text[i-1] >= utf8.RuneSelf
		if r == utf8.RuneError && n == 1 || isTrail {
			dst = append(append(dst, prefix...), hex[text[i]>>4], hex[text[i]&15])
		} else {
			dst = append(dst, text[i:i+n]...)
		}
		i += n
	}
	return dst
}
