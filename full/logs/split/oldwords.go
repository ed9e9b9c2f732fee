package split

import "math/bits"

// Version 1 splits store strings as tokens, which are words and the text between them. Each field
// has its own numbering of tokens. The package comment describes the format.
const (
	tokenEnd  = 0 // ends a string
	tokenJoin = 1 // omits the space between two words
	// tokenDigits is the first of the tokens for numbers. There is one token for each length from
	// minDigits to maxDigits digits, and the number's value follows the token.
	tokenDigits = 2
	tokenWords  = tokenDigits + maxDigits - minDigits + 1 // the first token for a word
	minDigits   = 4

	maxV1Words = 1 << 18
)

// oldLexicon reads a field's word list and its Huffman code from a version 1 split.
func (r *reader) oldLexicon() *lexicon {
	n := r.upTo(maxV1Words)
	r.Byte() // skip the encoding byte, which is always asText
	words := r.texts(n)
	r.Byte() // skip the encoding byte of the code lengths too
	lengths := r.texts(1)
	if r.Err() != nil || len(lengths.data) != tokenWords+n {
		r.Failf("found %d codes for %d words", len(lengths.data), n)
		return nil
	}
	code, ok := newHuffmanCode(lengths.data)
	if !ok {
		r.Failf("invalid Huffman code for the words")
		return nil
	}
	code.buildTable()
	return &lexicon{texts: values{words.data, append(make([]uint32, tokenWords), words.ends...)}, code: code}
}

// oldWords reads n tokenized strings. They are stored in length-prefixed groups of 8.
func (r *reader) oldWords(l *lexicon, n int) *values {
	v := &values{data: make([]byte, 0, r.upTo(r.Len()<<10)), ends: make([]uint32, 0, n)}
	for v.len() < n && r.Err() == nil {
		b := bitReader{data: r.Bytes()}
		for end := min(v.len()+8, n); v.len() < end; {
			if !l.appendText(v, &b) {
				r.Failf("string %d is unterminated", v.len())
				return &values{ends: make([]uint32, n)}
			}
		}
	}
	return v
}

// appendText decodes one string and adds it to v. It returns false if the string is unterminated.
func (l *lexicon) appendText(v *values, r *bitReader) bool {
	afterWord, afterJoin := false, false
	for {
		token, ok := l.code.read(r)
		if !ok || token == tokenEnd {
			v.endString()
			return ok
		}
		if token == tokenJoin {
			afterJoin = true
			continue
		}
		text := l.texts.at(int(token))
		isWord := token < tokenWords || len(text) > 0 && (inVariable[text[0]] || text[0] >= 0x80)
		if afterWord && !afterJoin && isWord {
			v.data = append(v.data, ' ')
		}
		if token < tokenWords {
			v.data = appendDigits(v.data, r, int(token)-tokenDigits+minDigits)
		}
		v.data = append(v.data, text...)
		afterWord, afterJoin = isWord, false
	}
}

// appendDigits reads a number with the given count of digits, and appends it with leading zeros.
// The number is stored in as many bits as the largest number of that length needs.
func appendDigits(dst []byte, r *bitReader, digits int) []byte {
	limit := uint64(1)
	for range digits {
		limit *= 10
	}
	n, start := r.read(bits.Len64(limit-1)), len(dst)
	dst = append(dst, "000000000000000000"[:digits]...)
	for i := start + digits - 1; i >= start; i-- {
		dst[i] += byte(n % 10)
		n /= 10
	}
	return dst
}
