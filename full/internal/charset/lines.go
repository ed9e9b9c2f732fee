package charset

import (
	"bytes"
	"regexp"
	"unicode/utf8"
)

// accentedWord matches a non-ASCII character next to an ASCII letter, as in Zürich.
var accentedWord = regexp.MustCompile(`[A-Za-z][^[:ascii:]]|[^[:ascii:]][A-Za-z]`)

// DecodeLines converts text to UTF-8 line by line. Each line ends with the given separator. The
// function is meant for logs, whose lines can come from several programs. A line stays unchanged if
// its encoding is uncertain, or if the line is invalid in that encoding. The result can therefore
// contain invalid UTF-8.
//
// If no line changes, the result is text itself. firstKorean is the number of the first line that
// was detected as CP949 without a declaration, or 0 if there is no such line. If the text might be
// UTF-16, convert it with ConvertUTF16 first.
func DecodeLines(text []byte, separator byte, declared Encoding) (out []byte, firstKorean int) {
	if declared.isUTF16() || bytes.HasPrefix(text, []byte(byteOrderMark)) {
		declared = Encoding{}
	}
	if !declared.IsDeclared() && utf8.Valid(text) {
		return text, 0
	}
	utf8Lines, otherLines := &Sample{Declared: declared}, &Sample{Declared: declared}
	for line := range bytes.SplitAfterSeq(text, []byte{separator}) {
		if utf8.Valid(line) {
			utf8Lines.Add(line)
		} else {
			otherLines.Add(line)
		}
	}
	var decoded []byte
	// Unchanged lines are copied to out only when a later line changes. text[:copied] is the part
	// that out already covers.
	number, lineEnd, copied := 0, 0, 0
	for line := range bytes.SplitAfterSeq(text, []byte{separator}) {
		number++
		lineEnd += len(line)
		e := lineEncoding(line, utf8Lines, otherLines)
		if e == utf8Encoding {
			continue
		}
		var rest []byte
		decoded, rest = e.Decode(decoded[:0], line)
		if len(rest) > 0 {
			continue
		}
		out = append(append(out, text[copied:lineEnd-len(line)]...), decoded...)
		copied = lineEnd
		if firstKorean == 0 && e == cp949 && !declared.IsDeclared() {
			firstKorean = number
		}
	}
	if copied == 0 {
		return text, 0
	}
	return append(out, text[copied:]...), firstKorean
}

// lineEncoding returns the encoding of a line, or the zero value if the encoding is uncertain.
// utf8Lines is the sample of all lines that are valid UTF-8, and otherLines is the sample of the
// remaining lines.
func lineEncoding(line []byte, utf8Lines, otherLines *Sample) Encoding {
	if asciiPrefix(line) == len(line) {
		return utf8Encoding
	}
	sample := otherLines
	if utf8.Valid(line) {
		sample = utf8Lines
	}
	if sample.Declared.IsDeclared() {
		return sample.Encoding()
	}
	// A line needs less evidence of its own if all the non-UTF-8 lines, taken together, look
	// Korean. Only the score of those lines matters here, so a few invalid bytes in them do not
	// rule out Korean.
	score := koreanScore(line)
	othersLookKorean := otherLines.korean.score >= minKoreanScore
	isKorean := score >= surelyKoreanScore || othersLookKorean && score >= 0
	// A line in CP949 can be valid UTF-8 by chance, so validity alone does not rule out CP949. But
	// a line that is valid UTF-8 and has a word like Zürich really is UTF-8.
	if isKorean && (sample == otherLines || !accentedWord.Match(line)) {
		return cp949
	}
	if e := sample.Encoding(); e != cp949 {
		return e
	}
	return Encoding{}
}
