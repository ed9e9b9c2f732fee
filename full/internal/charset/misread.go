package charset

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Reread returns the original of a text that was wrongly decoded as Latin-1 or windows-1252. For
// example, ZÃ¼rich was Zürich, and »õºûµ¿ was 새빛동. ok is false if the text does not look
// misdecoded.
func Reread(text string) (original string, ok bool) {
	if isASCII(text) {
		return "", false
	}
	bytes := make([]byte, 0, len(text))
	run, longestRun := 0, 0 // the current and the longest run of non-ASCII characters
	for _, c := range text {
		// Recover the original byte. Only the characters of the windows-1252 bytes 0x80 to 0x9f
		// have a code point that differs from their byte.
		if i := slices.Index(codePages[windows1252.name], c); c > 0xff && i >= 0 {
			c = 0x80 + rune(i)
		}
		if c > 0xff {
			return "", false
		}
		if c < utf8.RuneSelf {
			run = 0
		} else {
			run++
		}
		longestRun = max(longestRun, run)
		bytes = append(bytes, byte(c))
	}
	if utf8.Valid(bytes) {
		return string(bytes), true
	}
	// Western words can have two non-ASCII letters in a row, as in Öö, but not four. A text with
	// four in a row is therefore certainly misdecoded, and a neutral score is enough evidence of
	// Korean.
	korean, rest := cp949.Decode(nil, bytes)
	if longestRun >= 4 && len(rest) == 0 && koreanScore(bytes) >= 0 {
		return string(korean), true
	}
	return "", false
}

// IsReadAsCP949 reports whether a text is Korean UTF-8 that was wrongly decoded as CP949. For
// example, 꽦궡3룞 was 성내3동. Such a text cannot be repaired, because some of its bytes are lost.
//
// In UTF-8, a Korean syllable is one byte from E0 to EF, followed by two bytes from 80 to BF. CP949
// decodes these bytes in pairs, which gives some syllables that are very rare in real text. The
// function therefore requires two things: the CP949 code of every character consists of such bytes,
// and at least one of the codes is outside KS X 1001, the set of common characters.
func IsReadAsCP949(text string) bool {
	rare := false
	for _, c := range text {
		if c < utf8.RuneSelf {
			continue
		}
		lead, trail, known := encodeCP949(c)
		if !known || !occursInKoreanUTF8(lead) || trail >= utf8.RuneSelf && !occursInKoreanUTF8(trail) {
			return false
		}
		rare = rare || lead < minKSX1001Byte || trail < minKSX1001Byte
	}
	return rare
}

func occursInKoreanUTF8(b int) bool { return b >= 0x80 && b < 0xc0 || b >= 0xe0 && b < 0xf0 }

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf })
}
