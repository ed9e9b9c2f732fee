package split

import "math/bits"

// maxCodeBits is an upper bound on the length of a Huffman code. A code of this length would need
// more symbols than a split can hold.
const maxCodeBits = 48

// huffmanCode is a canonical Huffman code. Codes of the same length are consecutive, in the order
// of their symbols.
type huffmanCode struct {
	lengths []uint8
	order   []uint32                // the symbols, sorted by code length and then by number
	first   [maxCodeBits + 2]uint64 // for each length, the code of its first symbol
	index   [maxCodeBits + 2]int    // for each length, the position in c.order of its first symbol
	// table decodes short codes in one step. It is indexed by the next tableBits bits of the input.
	// An entry has the code's length in its low 6 bits and the symbol in the higher bits. The entry
	// is 0 if the code is longer than tableBits.
	table []uint32
}

const tableBits = 13

// newHuffmanCode builds the code in which each symbol has the given length. It returns false if no
// such code exists.
func newHuffmanCode(lengths []uint8) (*huffmanCode, bool) {
	c := &huffmanCode{lengths: lengths}
	var symbols [maxCodeBits + 2]int // the number of symbols with each length
	for _, length := range lengths {
		if length > maxCodeBits {
			return nil, false
		}
		symbols[length]++
	}
	nextCode, total := uint64(0), 0
	for length := 1; length <= maxCodeBits+1; length++ {
		nextCode <<= 1
		c.first[length], c.index[length] = nextCode, total
		nextCode += uint64(symbols[length])
		total += symbols[length]
		if nextCode > 1<<length {
			return nil, false
		}
	}
	c.order = make([]uint32, total)
	nextPosition := c.index
	for symbol, length := range lengths {
		if length > 0 {
			c.order[nextPosition[length]] = uint32(symbol)
			nextPosition[length]++
		}
	}
	return c, total > 0
}

// buildTable builds the lookup table that [huffmanCode.read] needs. Codes are bit-reversed in the
// table, because their first bit is the lowest bit of a byte.
func (c *huffmanCode) buildTable() {
	c.table = make([]uint32, 1<<tableBits)
	for i, symbol := range c.order {
		length := int(c.lengths[symbol])
		if length > tableBits {
			break
		}
		code := bits.Reverse64(c.first[length]+uint64(i-c.index[length])) >> (64 - length)
		for ; code < 1<<tableBits; code += 1 << length {
			c.table[code] = symbol<<6 | uint32(length)
		}
	}
}

// read decodes one symbol. It returns false if the input is invalid or truncated.
func (c *huffmanCode) read(r *bitReader) (symbol uint32, ok bool) {
	next := r.peek()
	if found := c.table[next&(1<<tableBits-1)]; found != 0 {
		r.offset += int(found & 63)
		return found >> 6, r.offset <= 8*len(r.data)
	}
	next = bits.Reverse64(next)
	for length := tableBits + 1; length <= maxCodeBits; length++ {
		i := c.index[length] + int(next>>(64-length)-c.first[length])
		if i < c.index[length+1] {
			r.offset += length
			return c.order[i], r.offset <= 8*len(r.data)
		}
	}
	return 0, false
}
