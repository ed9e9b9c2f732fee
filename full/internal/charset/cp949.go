package charset

import "unicode/utf8"

// CP949 (UHC, windows-949) extends EUC-KR. EUC-KR encodes the Korean character set KS X 1001, which
// has the 2,350 common Hangul syllables, hanja (Chinese characters) and symbols. CP949 adds the
// other 8,822 syllables.
//
// A non-ASCII character has two bytes, the lead and the trail. The trail is never a quote, a
// backslash, a separator or a line break, so text can be split at those before it is decoded.
const (
	minLead, minTrail      = 0x81, 0x41 // the lowest first and second byte of a two-byte code
	trailCount             = 0xff - minTrail
	minKSX1001Byte         = 0xa1 // the lowest first and second byte of a code in KS X 1001
	hangulStart, hangulEnd = '가', '힣' + 1
)

// cp949Table maps each two-byte code to its character, or to 0 if it has none. A code's index is
// (lead-minLead)*trailCount + trail-minTrail, as in the WHATWG Encoding Standard.
var cp949Table = func() (table [(0xff - minLead) * trailCount]uint16) {
	inKSX1001 := [hangulEnd - hangulStart]bool{}
	lead, trail := minKSX1001Byte, minKSX1001Byte
	for _, c := range ksx1001 {
		if c == '\n' {
			lead, trail = lead+1, minKSX1001Byte
			continue
		}
		if c != ' ' {
			table[(lead-minLead)*trailCount+trail-minTrail] = uint16(c)
		}
		if c >= hangulStart && c < hangulEnd {
			inKSX1001[c-hangulStart] = true
		}
		trail++
	}
	// The syllables that KS X 1001 lacks are assigned, in Unicode order, to the codes outside KS X
	// 1001. A code is used only if its second byte is an ASCII letter or at least 0x81.
	nextSyllable := 0
	for code := range table {
		lead, trail := code/trailCount+minLead, code%trailCount+minTrail
		isKSX1001Code := lead >= minKSX1001Byte && trail >= minKSX1001Byte
		isUnusedTrail := ('Z' < trail && trail < 'a') || ('z' < trail && trail < minLead)
		if isKSX1001Code || isUnusedTrail {
			continue
		}
		for nextSyllable < len(inKSX1001) && inKSX1001[nextSyllable] {
			nextSyllable++
		}
		if nextSyllable == len(inKSX1001) {
			break
		}
		table[code] = uint16(hangulStart + nextSyllable)
		nextSyllable++
	}
	return table
}()

// decodeCP949 returns the first character of text and its length in bytes. The length is 0 if the
// character is invalid or incomplete.
func decodeCP949(text []byte) (r rune, n int) {
	if text[0] < utf8.RuneSelf {
		return rune(text[0]), 1
	}
	if len(text) < 2 || text[0] < minLead || text[0] == 0xff || text[1] < minTrail || text[1] == 0xff {
		return 0, 0
	}
	r = rune(cp949Table[int(text[0]-minLead)*trailCount+int(text[1]-minTrail)])
	if r == 0 {
		return 0, 0
	}
	return r, 2
}
