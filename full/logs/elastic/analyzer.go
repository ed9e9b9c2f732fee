package elastic

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/unicode15"
)

// This file implements OpenSearch's standard analyzer. It converts text to lower case and splits it
// by the word boundary rules of Unicode Standard Annex #29, section 4.1.1. For example, 10.0.0.1,
// user_id and java.lang.Error are one token each, while prod-eu and /a/b are two.

const maxTokenRunes = 255 // a longer token is split

// A wordClass is the Word_Break property of a character, as far as the tokenizer needs it.
type wordClass uint8

const (
	separator wordClass = iota
	letter
	digit
	katakana
	connector  // joins letters, digits and katakana, like _
	midLetter  // joins two letters, like :
	midDigit   // joins two digits, like ,
	midEither  // joins two letters or two digits, like .
	extender   // belongs to the previous character, like a combining accent
	standalone // is always a one-character token: Han, Hiragana and emoji
	unspaced   // belongs to a script without spaces, like Thai; each run is one token
)

func classify(r rune) wordClass {
	switch {
	case r >= 'a' && r <= 'z':
		return letter
	case r >= '0' && r <= '9':
		return digit
	case r == ' ':
		return separator
	case strings.ContainsRune(":·‧：", r):
		return midLetter
	case strings.ContainsRune(",;，；", r):
		return midDigit
	case strings.ContainsRune(".'‘’．＇", r):
		return midEither
	case r == '_':
		return connector
	case r < utf8.RuneSelf:
		return separator
	case r >= '가' && r <= '힣': // Hangul syllables
		return letter
	// Cf is the category of invisible format characters. U+200B is the zero-width space.
	case unicode15.IsMark(r), unicode.Is(unicode.Cf, r) && r != '\u200b':
		return extender
	case isEmoji(r):
		return standalone
	case !unicode15.IsPrint(r): // the index treats newer characters as separators
		return separator
	case unicode.IsDigit(r):
		return digit
	case unicode.Is(unicode.Katakana, r), r == 'ー':
		return katakana
	case unicode.In(r, unicode.Han, unicode.Hiragana):
		return standalone
	case unicode.Is(unicode.Pc, r):
		return connector
	case !unicode.IsLetter(r) && !unicode.Is(unicode.Nl, r):
		return separator
	case unicode.In(r, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar):
		return unspaced
	}
	return letter
}

// isEmoji reports whether a character is in one of the main Unicode blocks of emoji. Package
// unicode has no table for emoji.
func isEmoji(r rune) bool { return r >= 0x2600 && r <= 0x27bf || r >= 0x1f300 && r <= 0x1faff }

// analyze returns the tokens of a text.
func analyze(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := unicode15.Lower(text); rest != ""; {
			length, isToken := nextSegment(rest)
			if isToken && !yield(rest[:length]) {
				return
			}
			rest = rest[length:]
		}
	}
}

// anyToken reports whether at least one token of the text passes the test.
func anyToken(text string, test func(string) bool) bool {
	for token := range analyze(text) {
		if test(token) {
			return true
		}
	}
	return false
}

// nextSegment returns the length of the text up to the first word boundary, and whether that
// segment is a token.
func nextSegment(text string) (length int, isToken bool) {
	last, length := firstClass(text)
	switch last {
	case separator, midLetter, midDigit, midEither, extender:
		return length, false
	}
	isToken = last != connector
	for runes := 1; length < len(text) && runes < maxTokenRunes; runes++ {
		class, size := firstClass(text[length:])
		if class != extender {
			if !continuesToken(last, class, text[length+size:]) {
				break
			}
			last = class
			isToken = isToken || class != connector
		}
		length += size
	}
	return length, isToken
}

// firstClass returns the class of the text's first character, and that character's size in bytes.
func firstClass(text string) (class wordClass, size int) {
	r, size := utf8.DecodeRuneInString(text)
	return classify(r), size
}

// continuesToken reports whether a character of the given class continues a token, given the
// class of the character before it, and the text after it.
func continuesToken(previous, class wordClass, rest string) bool {
	switch class {
	case letter, digit:
		return previous != katakana && previous != standalone && previous != unspaced
	case katakana:
		return previous == katakana || previous == connector
	case connector:
		return previous != standalone && previous != unspaced
	case unspaced:
		return previous == unspaced
	}
	following, _ := firstClass(rest)
	switch class {
	case midLetter:
		return previous == letter && following == letter
	case midDigit:
		return previous == digit && following == digit
	case midEither:
		return previous == following && (previous == letter || previous == digit)
	}
	return false
}
