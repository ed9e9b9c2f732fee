package charset

import "bytes"

// DecodeLines converts text to UTF-8 line by line. Each line ends with the given separator. The
// function is meant for logs, which must lose nothing: a line that is invalid in the encoding stays
// unchanged, so the result can contain invalid UTF-8.
//
// If the text is UTF-8 by the package's rule, the result is text itself. If the text might be
// UTF-16, use ConvertUTF16 first.
func DecodeLines(text []byte, separator byte, declared Encoding) []byte {
	encoding, _ := Choose(text, declared)
	if encoding == UTF8 {
		return text
	}
	out := make([]byte, 0, len(text))
	for line := range bytes.SplitAfterSeq(text, []byte{separator}) {
		start := len(out)
		var rest []byte
		out, rest = encoding.Decode(out, line)
		if len(rest) > 0 {
			out = append(out[:start], line...)
		}
	}
	return out
}
