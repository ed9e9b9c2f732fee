package line

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"
)

// Timestamp is a date and time that was found in a text.
type Timestamp struct {
	Start, End int   // in the text
	Time       int64 // in Unix ns, unless the timestamp is ambiguous
	// Ambiguous reports that the order of the date's numbers is unknown, as in 03/04/2026.
	Ambiguous bool
	// Labeled reports that a word and a colon precede the timestamp, as in "Date: ...".
	Labeled bool
}

const (
	// maxPrefixBytes and maxPrefixFields limit the text before the timestamp of a line.
	maxPrefixBytes  = 128
	maxPrefixFields = 4

	// maxLayoutPrefixBytes limits the text before a timestamp whose layout was specified.
	maxLayoutPrefixBytes = 256
)

// Find returns the timestamp near the start of a line of text. Only the fields of a log header may
// precede it, such as a level, a process ID, a file name or text in brackets. A time within a
// sentence, as in "the token expires at ...", is not the time of the line.
func (clock Clock) Find(text []byte) (Timestamp, bool) {
	if found, ok := clock.FindLayout(text); ok {
		return found, true
	}
	// Text in brackets does not affect the header around it. An opening bracket therefore saves the
	// header's state in beforeBracket, and the closing bracket restores the state.
	var prefix, beforeBracket header
	depth := 0
	for pos := 0; pos < min(len(text), maxPrefixBytes); {
		switch text[pos] {
		case '[', '(', '{', '<':
			prefix.inSentence = prefix.inSentence && text[pos] == '('
			if depth == 0 {
				beforeBracket = prefix
			}
			depth++
			pos++
			continue
		case ']', ')', '}', '>':
			if depth == 1 {
				prefix = beforeBracket
			}
			depth = max(depth-1, 0)
			pos++
			continue
		case '\t', '|':
			prefix.inSentence = false
			fallthrough
		case ' ', ',':
			pos++
			continue
		}
		if prefix.ended && depth == 0 {
			break
		}
		field := text[pos:]
		field = field[:measureField(field)]
		if !prefix.ended {
			start := pos + measureTimeKey(field)
			if found, ok := clock.LeadingTimestamp(text[start:]); ok {
				found.Start, found.End = start, start+found.End
				found.Labeled = prefix.labeled
				if !prefix.accepts(text, found) {
					return Timestamp{}, false
				}
				return found, true
			}
			prefix.add(field, depth > 0)
		}
		pos += len(field)
	}
	return Timestamp{}, false
}

// header is the state of [Clock.Find] while it reads the fields at the start of a line.
type header struct {
	fields     int
	labeled    bool // a field ends with a colon and is not a level
	timeLabel  bool // the last field is a label such as "Time:"
	wordSeen   bool // a word or a label was seen, so the next ordinary word starts the message
	inSentence bool // an ordinary word was seen, and no level or separator has followed it yet
	ended      bool // the message has started
}

// add updates the header's state with the next field of the line.
func (h *header) add(field []byte, inBrackets bool) {
	name, hasColon := bytes.CutSuffix(field, []byte(":"))
	letters := 0
	for _, c := range name {
		if isLetter(c) || c >= utf8.RuneSelf {
			letters++
		}
	}
	if letters == 0 && !slices.ContainsFunc(name, isDigit) { // punctuation
		h.inSentence = false
		return
	}
	isWord := letters == len(name) && letters > 1
	isLevel := isWord && ParseLevel(string(name)) != ""
	isLabel := hasColon && letters > 0 && !isLevel
	h.fields++
	isSecondWord := isWord && !isLevel && h.wordSeen
	h.ended = h.fields > maxPrefixFields || isSecondWord || isLabel && IsExceptionName(name)
	h.labeled = h.labeled || isLabel
	h.timeLabel = isLabel && slices.Contains(TimeFields, strings.ToLower(string(name)))
	h.wordSeen = h.wordSeen || isWord || h.labeled
	switch {
	case isLevel || isLabel:
		h.inSentence = false
	case isWord && !inBrackets && !isAbbreviation(name):
		h.inSentence = true
	}
}

// accepts reports whether the timestamp after the header is the time of its line, rather than a
// value that the line mentions.
func (h *header) accepts(text []byte, found Timestamp) bool {
	stamp, rest := text[found.Start:found.End], text[found.End:]
	switch {
	case h.inSentence: // "Deleted 2026-03-04 09:00:01"
		return false
	case h.labeled && !h.timeLabel && len(bytes.TrimSpace(rest)) == 0: // "Expires: ..."
		return false
	// A timestamp with a colon cannot be a file name or an ID.
	case bytes.IndexByte(stamp, ':') >= 0:
		return true
	case len(rest) > 1 && (rest[0] == '.' || rest[0] == '_') && isLetter(rest[1]): // a file name
		return false
	}
	// A timestamp that consists only of digits could be an ID, so it is accepted only at the start
	// of the line.
	return found.Start <= len("[") || parseDigits(stamp) < 0
}

// isAbbreviation reports whether a word has only uppercase ASCII letters.
func isAbbreviation(word []byte) bool {
	return !slices.ContainsFunc(word, func(c byte) bool { return c < 'A' || c > 'Z' })
}

// IsExceptionName reports whether a name ends like java.io.IOException or TypeError.
func IsExceptionName(name []byte) bool {
	return bytes.HasSuffix(name, []byte("Exception")) || bytes.HasSuffix(name, []byte("Error"))
}

// measureField returns the length of the text before the next space, separator or bracket.
func measureField(text []byte) int {
	for i, c := range text {
		if endsField[c] {
			return i
		}
	}
	return len(text)
}

var endsField = [256]bool{
	' ': true, '\t': true, '|': true, ',': true,
	'[': true, ']': true, '(': true, ')': true, '{': true, '}': true, '<': true, '>': true,
}

// measureTimeKey returns the length of a prefix such as time=" in a field, or 0 if it has none.
func measureTimeKey(field []byte) int {
	equals := bytes.IndexByte(field, '=')
	if equals < 0 || !slices.Contains(TimeFields, string(field[:equals])) {
		return 0
	}
	return len(field) - len(bytes.TrimPrefix(field[equals+1:], []byte(`"`)))
}
