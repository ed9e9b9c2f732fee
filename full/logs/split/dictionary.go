package split

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"dongne/full/logs/query"
)

// dictIndexes holds the position of each cell's value in a dictionary.
type dictIndexes struct {
	data     []byte // the positions, padded so that eight bytes can be read at any of them
	width    int    // bits per position
	n        int    // the number of cells
	distinct int    // the number of values in the dictionary
}

// at returns the position of a cell's value. Scans call this method for every line, so keep it
// small enough to be inlined.
func (l *dictIndexes) at(cell int) int {
	bit := uint(cell * l.width)
	word := binary.LittleEndian.Uint32(l.data[bit/8:]) >> (bit % 8)
	return min(int(word&(1<<(l.width&31)-1)), l.distinct-1)
}

// minLinesPerValue selects how a column with a dictionary is searched. If there are at least this
// many candidate lines per distinct value, testing every value of the dictionary is faster than
// finding out which values the candidates have.
const minLinesPerValue = 8

// matchDictionary is like [column.match], but for a column with few distinct values. It tests each
// value once.
func (c *column) matchDictionary(leaf *query.Leaf, candidates, matched *lineSet, buf *scratch) {
	verdicts := make([]uint64, c.len())
	for value := range verdicts {
		if c.valueMatches(leaf, value, buf) {
			verdicts[value] = 1
		}
	}
	if !slices.Contains(verdicts, 1) {
		return
	}
	if c.rows == nil && c.ids.width <= 8 {
		c.ids.matchNarrow(verdicts, candidates, matched)
		return
	}
	// For speed, the loop has no branch that depends on a cell's value, and it collects the results
	// for 64 lines in a local variable before it stores them.
	ids, rows := *c.ids, c.rows
	var word uint
	var wordMatches uint64
	for cell := range ids.n {
		row := uint(cell)
		if rows != nil {
			row = uint(rows[cell])
		}
		if row/64 != word {
			matched[word] |= wordMatches & candidates[word]
			word, wordMatches = row/64, 0
		}
		wordMatches |= verdicts[ids.at(cell)] << (row % 64)
	}
	matched[word] |= wordMatches & candidates[word]
}

// matchNarrow adds the candidates whose values have the verdict 1 to *matched. Cell i must belong
// to line i, and a position must have at most 8 bits. The positions of eight cells then start at a
// byte boundary, and one load reads them all.
func (l *dictIndexes) matchNarrow(verdicts []uint64, candidates, matched *lineSet) {
	width := uint(l.width) & 15
	mask := uint8(1<<width - 1)
	var table [256]uint8 // indexed by a byte, so that the loop has no bounds checks
	for position := range 1 << width {
		table[position] = uint8(verdicts[min(position, l.distinct-1)])
	}
	for first := 0; first < l.n; first += 8 {
		word := binary.LittleEndian.Uint64(l.data[first/8*l.width:])
		var found uint8
		if width == 1 { // the positions are already a bit set of the lines with the second value
			found = ^uint8(word)*table[0] | uint8(word)*table[1]
		} else {
			for range 8 {
				found = found>>1 | table[uint8(word)&mask]<<7
				word >>= width
			}
		}
		found &= 0xff >> max(0, first+8-l.n) // the last group may have fewer than eight cells
		matched[first/64] |= uint64(found) << (first % 64) & candidates[first/64]
	}
}

// appendIDs appends the size of a dictionary and the position of each cell's value. The caller
// appends the values next.
func appendIDs(dst []byte, distinct int, ids []uint16) []byte {
	width := bits.Len(uint(distinct - 1))
	w := bitWriter{dst: binary.AppendUvarint(dst, uint64(distinct))}
	for _, id := range ids {
		w.write(uint64(id), width)
	}
	return w.close()
}

// dictionary reads a column of n cells that has a dictionary. It returns the distinct values, and
// the position of each cell's value among them.
func (r *reader) dictionary(n int, l *lexicon) (texts, *dictIndexes) {
	distinct := r.upTo(n)
	if distinct == 0 {
		r.Failf("the dictionary is empty")
		return &values{}, nil
	}
	width := bits.Len(uint(distinct - 1))
	padded := slices.Concat(r.Next((width*n+7)/8), make([]byte, 8))
	return r.values(distinct, l), &dictIndexes{data: padded, width: width, n: n, distinct: distinct}
}
