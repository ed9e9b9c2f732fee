package charset

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Reread returns what a text was before somebody read it as Latin-1 or windows-1252: ZÃ¼rich was Zürich, and »õºûµ¿ was 새빛동. ok is false if it was
// nothing else.
func Reread(text string) (original string, ok bool) {
	if isASCII(text) {
		return "", false
	}
	bytes := make([]byte, 0, len(text))
	run, longest := 0, 0 // letters that are not ASCII, one after the other
	for _, c := range text {
		if i := slices.Index(codePages[windows1252.name], c); c > 0xff && i >= 0 {
			c = 0x80 + rune(i)
		}
		if c > 0xff {
			return "", false
		}
		if run++; c < utf8.RuneSelf {
			run = 0
		}
		longest = max(longest, run)
		bytes = append(bytes, byte(c))
	}
	if utf8.Valid(bytes) {
		return string(bytes), true
	}
	// No language has four such letters in a row, but Öö is a name. The text is wrong as it
	// stands, so less evidence is enough here: it must only not speak against Korean.
	korean, rest := cp949.Decode(nil, bytes)
	if longest >= 4 && len(rest) == 0 && koreanScore(bytes) >= 0 {
		return string(korean), true
	}
	return "", false
}

// IsReadAsCP949 says whether a text is what is left of Korean in UTF-8 that somebody read as CP949: 꽦궡3룞 was 성내3동. Some of its bytes are lost.
//
// Korean syllables are E0 to EF and two of 80 to BF in UTF-8. Read in pairs, some of them are syllables that nobody uses.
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
		rare = rare || lead < firstRow || trail < firstRow
	}
	return rare
}

func occursInKoreanUTF8(b int) bool { return b >= 0x80 && b < 0xc0 || b >= 0xe0 && b < 0xf0 }

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf })
}
