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
	warningEscaped = `bytes that could not be decoded were stored as \xNN; declare the encoding, ` +
		`as in "-encoding cp949" for Korean text (over HTTP, with charset=cp949 in Content-Type, ` +
		`and for syslog, with SYSLOG_ENCODING=cp949)`
	warningUTF16 = `the text has zero bytes or the wrong byte order; if it is UTF-16, declare ` +
		`"-encoding utf-16le" or utf-16be (over HTTP, with charset=utf-16le in Content-Type)`
)

// decodeBody returns a text body with as many lines as possible converted to UTF-8. The given
// separator ends a line. Any remaining invalid bytes are escaped later, because the form of the
// escape depends on whether the line is JSON.
func (b *batch) decodeBody(r *http.Request, separator byte) ([]byte, error) {
	text := b.body.Bytes()
	_, media, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	encoding, _ := charset.Choose(text, charset.Label(media["charset"]))
	if encoding.IsUTF16() {
		// A UTF-16 code unit has 2 bytes, and needs at most 3 bytes in UTF-8.
		if err := b.reserve(len(text)/2*3, maxBatchBytes); err != nil {
			return nil, err
		}
		converted := charset.ConvertUTF16(bufio.NewReader(bytes.NewReader(text)), encoding)
		text, _ = io.ReadAll(converted) // reading from memory cannot fail
	} else if encoding != charset.UTF8 {
		// ASCII does not change, so its copy is dropped and does not count toward the limit.
		if decoded := charset.DecodeLines(text, separator, encoding); !bytes.Equal(decoded, text) {
			if err := b.reserve(len(decoded), maxBatchBytes); err != nil {
				return nil, err
			}
			text = decoded
		}
	}
	b.warnIfMisread(text, separator, encoding)
	return text, nil
}

// warnIfMisread records a warning if a decoded body shows that its encoding was not the right one.
func (b *batch) warnIfMisread(text []byte, separator byte, encoding charset.Encoding) {
	valid := charset.ValidPrefix(text)
	invalidLine := 0
	if valid < len(text) {
		invalidLine = 1 + bytes.Count(text[:valid], []byte{separator})
	}
	// English text in UTF-16 is also valid UTF-8, with a zero byte next to each letter.
	firstLine, _, _ := bytes.Cut(bytes.TrimLeft(text, "\x00"), []byte("\n"))
	switch {
	case invalidLine > 0 && !encoding.IsSupported():
		reason := charset.NewError(encoding, text[valid:]).Reason()
		b.recordEncodingWarning(invalidLine, `bytes were stored as \xNN, because `+reason)
	case bytes.ContainsRune(firstLine, 0), bytes.ContainsRune(firstLine, charset.SwappedLineFeed):
		b.recordEncodingWarning(1, warningUTF16)
	case invalidLine > 0:
		b.recordEncodingWarning(invalidLine, warningEscaped)
	}
}

// decodeProtoOrJSONBody returns a protobuf body unchanged, because protobuf declares that its
// strings are UTF-8. It converts a JSON body to UTF-8. JSON is often a single line, so the quote
// serves as the separator, and each string is converted separately.
func (b *batch) decodeProtoOrJSONBody(r *http.Request) ([]byte, error) {
	if isProto(r) {
		return b.body.Bytes(), nil
	}
	return b.decodeBody(r, '"')
}

// recordEncodingWarning stores the batch's first warning about an encoding.
func (b *batch) recordEncodingWarning(number int, warning string) {
	if b.encodingWarning == nil {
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
