package query

// allLetters is the set of the letters a to z, with one bit for each.
const allLetters = 1<<26 - 1

// Letters returns the set of the letters a to z that every matching value contains, ignoring case.
// A reader can skip a column that lacks one of them.
func (l *Leaf) Letters() uint32 {
	if l.test == testContains {
		return asciiLetters(l.low.text)
	}
	if l.test != testPhrase && l.test != testEquals {
		return 0
	}
	common := uint32(allLetters)
	for i := range l.phrases {
		letters := uint32(0)
		for _, w := range l.phrases[i].words {
			letters |= asciiLetters(w.pattern)
		}
		common &= letters
	}
	return common
}

func asciiLetters(text string) uint32 {
	letters := uint32(0)
	for i := range len(text) {
		letters |= letterBits[text[i]]
	}
	return letters & allLetters
}

// LettersOf returns the set of letters that JSON text may contain. It returns all letters if the
// text has an escape or a character outside ASCII. An escape can stand for any letter, and a few
// non-ASCII characters become ASCII letters when they are converted to lower case. For example, the
// Kelvin sign becomes k.
func LettersOf(text []byte) uint32 {
	letters := uint32(0)
	for _, c := range text {
		letters |= letterBits[c]
	}
	if letters > allLetters {
		return allLetters
	}
	return letters
}

// letterBits maps an ASCII letter to its bit in a set of letters. A byte that may stand for any
// letter maps to bit 31.
var letterBits = func() (table [256]uint32) {
	for c := range table {
		switch {
		case c >= 0x80 || c == '\\':
			table[c] = 1 << 31
		case c|0x20 >= 'a' && c|0x20 <= 'z':
			table[c] = 1 << (c | 0x20 - 'a')
		}
	}
	return table
}()
