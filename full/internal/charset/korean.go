package charset

import "unicode/utf8"

// Most text in Chinese, Japanese, Thai and Cyrillic encodings is also valid CP949, so validity
// proves little. Instead, each distinct character scores points for or against Korean. Repetitions
// do not count, because a column that repeats one name is no better evidence than a single
// occurrence of that name.
const (
	minKoreanScore = 3 // the text is Korean if its final score is at least this

	// Counting stops when the score reaches one of these values, as in a sequential probability
	// ratio test. Without that stop, a long Korean text could end with a negative score: each
	// character counts only once, and there are many more rare syllables than common ones.
	surelyKoreanScore = 24
	surelyOtherScore  = -48

	// uncommonScore is the score of a rare syllable of KS X 1001, a single jamo (Korean letter), a
	// unit symbol or a Greek letter.
	uncommonScore = -1
	// foreignScore is the score of a hanja, a kana, a Cyrillic letter, a syllable outside KS X
	// 1001, or an invalid byte.
	foreignScore = -3
)

// scores holds the score of each two-byte code, with the same indexes as cp949Table.
var scores = func() (table [len(cp949Table)]int8) {
	// A row of KS X 1001 consists of the codes that have the same first byte.
	const lastPunctuationRow, lastSymbolRow = 0xa3, 0xa9
	for code, c := range cp949Table {
		lead, trail := code/trailCount+minLead, code%trailCount+minTrail
		switch {
		case lead < minKSX1001Byte || trail < minKSX1001Byte:
			table[code] = foreignScore
		case lead <= lastPunctuationRow:
			// Punctuation scores 0, because GBK and EUC-JP use the same codes for it.
		case lead <= lastSymbolRow || c >= hangulStart && c < hangulEnd:
			table[code] = uncommonScore
		default:
			table[code] = foreignScore
		}
	}
	for score, syllables := range syllablesByScore {
		for _, c := range syllables {
			table[cp949Index[c]-1] = int8(score)
		}
	}
	return table
}()

// koreanEvidence collects the evidence that bytes are Korean text in CP949.
type koreanEvidence struct {
	score   int
	invalid bool                           // some bytes are not CP949
	seen    [len(cp949Table)/64 + 1]uint64 // a bit for each code that was counted
}

// add counts the characters of a text. The text is allowed to end in the middle of a character.
func (k *koreanEvidence) add(text []byte) {
	for len(text) > 0 && !k.isSurelyKorean() && !k.isSurelyOther() {
		r, n := decodeCP949(text)
		switch {
		case n == 0 && cp949.IsIncomplete(text):
			return
		case n == 0:
			k.invalid = true
			k.score += foreignScore
		case r >= utf8.RuneSelf:
			k.count(int(cp949Index[r]) - 1)
		}
		text = text[max(n, 1):]
	}
}

func (k *koreanEvidence) count(code int) {
	word, bit := &k.seen[code/64], uint64(1)<<(code%64)
	if *word&bit == 0 {
		*word |= bit
		k.score += int(scores[code])
	}
}

func (k *koreanEvidence) isSurelyKorean() bool { return k.score >= surelyKoreanScore }

func (k *koreanEvidence) isSurelyOther() bool { return k.score <= surelyOtherScore }

func (k *koreanEvidence) isKorean() bool {
	return k.isSurelyKorean() || k.score >= minKoreanScore && !k.invalid
}

// koreanScore returns the score of a single text.
func koreanScore(text []byte) int {
	var k koreanEvidence
	k.add(text)
	return k.score
}
