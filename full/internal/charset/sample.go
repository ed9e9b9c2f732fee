package charset

import (
	"slices"
	"unicode/utf8"
)

const (
	// utf8ProofRunes is the number of distinct, validly encoded non-ASCII characters that prove
	// that a text is UTF-8. A text in another encoding can have one or two by chance. For example,
	// the CP949 bytes of 치킨 are also the UTF-8 bytes of ġŲ.
	utf8ProofRunes = 8

	// longRunBytes is the minimum length of a long run of non-ASCII bytes. Western European words
	// rarely have such a run, but most words in other scripts do.
	longRunBytes = 3
)

// Sample determines the encoding of the texts that are added to it, in constant memory. The texts
// must be in an encoding that extends ASCII, which excludes UTF-16.
type Sample struct {
	Declared Encoding

	notUTF8           bool
	utf8Runes         []rune // the distinct non-ASCII characters before the first byte that is not UTF-8
	invalidAsDeclared bool   // some bytes are invalid in the declared encoding
	korean            koreanEvidence
	nonASCII          int // the number of non-ASCII bytes
	longRunTotal      int // the number of non-ASCII bytes that are in long runs
	scratch           []byte
}

// Add adds a text to the sample. The text is allowed to end in the middle of a character.
func (s *Sample) Add(text []byte) {
	text = text[asciiPrefix(text):]
	if len(text) == 0 {
		return
	}
	s.addUTF8(text)
	s.addRuns(text)
	s.korean.add(text)
	if s.Declared.IsDeclared() && s.Declared.isSupported() && !s.invalidAsDeclared {
		var rest []byte
		s.scratch, rest = s.Declared.Decode(s.scratch[:0], text)
		s.invalidAsDeclared = len(rest) > 0 && !s.Declared.IsIncomplete(rest)
	}
}

func (s *Sample) addUTF8(text []byte) {
	if s.notUTF8 {
		return
	}
	valid := ValidPrefix(text)
	s.notUTF8 = utf8.FullRune(text[valid:])
	for _, r := range string(text[:valid]) {
		if len(s.utf8Runes) == utf8ProofRunes {
			break
		}
		if r >= utf8.RuneSelf && !slices.Contains(s.utf8Runes, r) {
			s.utf8Runes = append(s.utf8Runes, r)
		}
	}
}

func (s *Sample) addRuns(text []byte) {
	for len(text) > 0 {
		run := 0
		for run < len(text) && text[run] >= utf8.RuneSelf {
			run++
		}
		s.nonASCII += run
		if run >= longRunBytes {
			s.longRunTotal += run
		}
		text = text[run:]
		text = text[asciiPrefix(text):]
	}
}

// Encoding returns the encoding of the texts, or the zero value if it is uncertain. Some of the
// texts may still be invalid in that encoding.
func (s *Sample) Encoding() Encoding {
	validUTF8 := !s.notUTF8 && len(s.utf8Runes) > 0
	switch {
	case s.nonASCII == 0, len(s.utf8Runes) == utf8ProofRunes:
		return utf8Encoding
	case validUTF8 && (s.invalidAsDeclared || !s.Declared.IsDeclared()):
		return utf8Encoding
	case s.Declared.IsDeclared():
		return s.Declared
	case s.korean.isKorean():
		return cp949
	case s.Declared.isDefault && len(s.utf8Runes) == 0 && 2*s.longRunTotal <= s.nonASCII:
		// The default label (ISO 8859-1) is plausible: nothing suggests UTF-8, and at most half of
		// the non-ASCII bytes are in long runs.
		return windows1252
	}
	return Encoding{}
}
