package query

// allLetters are the letters a to z, a bit each.
const allLetters = 1<<26 - 1

// Letters returns the letters from a to z, a bit each, that every value which matches has, whatever their case: a reader that knows which
// letters a column is made of need not look at most of them.
func (l *Leaf) Letters() uint32 {
	if l.test != finds && l.test != equals {
		return 0
	}
	common := uint32(allLetters)
	for i := range l.phrases {
		in := uint32(0)
		for _, w := range l.phrases[i].words {
			for i := range len(w.pattern) {
				in |= letterBits[w.pattern[i]] & allLetters
			}
		}
		common &= in
	}
	return common
}

// LettersOf returns the letters of a text; all, if it may have some that do not show: beyond ASCII there are characters that count as
// letters of ASCII, and a backslash begins an escape.
func LettersOf(text []byte) uint32 {
	in := uint32(0)
	for _, c := range text {
		in |= letterBits[c]
	}
	if in > allLetters {
		return allLetters
	}
	return in
}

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
