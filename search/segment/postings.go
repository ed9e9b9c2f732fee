package segment

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"

	"dongne/search/rank"
)

const (
	blockLen = 128 // postings of a full block
	none     = ^uint32(0)

	boundBytes = 5 // see appendBound
	skipBytes  = 12 + boundBytes
)

// counts are how often a word occurs in the fields of a document.
type counts [rank.Fields]uint8

// Ways to write the counts of a block.
const (
	once    = iota // each word once, in the title: nothing
	nibbles        // a byte for each posting: title, body
	pairs          // two
)

// posting is one document of a list.
type posting struct {
	doc uint32
	counts
}

// bound is what bounds the scores of several postings: the most occurrences in a field, and the fewest words of such a field.
type bound struct {
	most  [rank.Fields]int
	least [rank.Fields]int
}

func (b *bound) add(c [rank.Fields]int, lengths [rank.Fields]int) {
	for f, n := range c {
		if n > 0 {
			if b.most[f] == 0 || lengths[f] < b.least[f] {
				b.least[f] = lengths[f]
			}
			b.most[f] = max(b.most[f], n)
		}
	}
}

// appendBound writes the occurrences in the title and in the body, a byte each, then the lengths: title up to 255 (1), body (2).
func appendBound(buf []byte, b bound) []byte {
	buf = append(buf, byte(b.most[rank.Title]), byte(b.most[rank.Body]), byte(min(b.least[rank.Title], 255)))
	return binary.LittleEndian.AppendUint16(buf, uint16(b.least[rank.Body]))
}

func readBound(data []byte) bound {
	return bound{
		most:  [...]int{int(data[0]), int(data[1])},
		least: [...]int{int(data[2]), int(binary.LittleEndian.Uint16(data[3:]))},
	}
}

// appendList writes the postings of a term, in blocks of 128; the last one has what is left. ends are, for each posting, where its positions end;
// lengths are those of the fields, by document.
//
// If there are several blocks, the bound of all postings comes first and, for each block, its last document (4), where it ends behind these heads (4),
// where its positions end (4), and its bound.
func appendList(buf []byte, list []posting, ends []uint32, lengths [][rank.Fields]uint16) []byte {
	if len(list) <= blockLen {
		return appendBlock(buf, 0, list)
	}
	buf = appendBound(buf, boundOf(list, lengths))
	heads := len(buf)
	buf = append(buf, make([]byte, (len(list)+blockLen-1)/blockLen*skipBytes)...)
	body, from, done := len(buf), uint32(0), 0
	for block := range slices.Chunk(list, blockLen) {
		buf = appendBlock(buf, from, block)
		done += len(block)
		last := block[len(block)-1].doc
		from = last + 1
		head := binary.LittleEndian.AppendUint32(buf[heads:heads], last)
		head = binary.LittleEndian.AppendUint32(head, uint32(len(buf)-body))
		head = binary.LittleEndian.AppendUint32(head, ends[done-1])
		heads += len(appendBound(head, boundOf(block, lengths)))
	}
	return buf
}

// widened converts a number of each field to int.
func widened[T uint8 | uint16](n [rank.Fields]T) [rank.Fields]int {
	return [...]int{int(n[rank.Title]), int(n[rank.Body])}
}

func boundOf(list []posting, lengths [][rank.Fields]uint16) (b bound) {
	for _, p := range list {
		b.add(widened(p.counts), widened(lengths[p.doc]))
	}
	return b
}

// appendBlock writes how the counts are written (1 byte), how many bits a document takes (1), how far each document is from the first that
// could be there, in so many bits, and the counts. So each can be read without those before it.
func appendBlock(buf []byte, from uint32, block []posting) []byte {
	way, width := once, bits.Len32(block[len(block)-1].doc-from)
	for _, p := range block {
		switch {
		case p.counts == (counts{1, 0}):
		case p.counts[0] < 16 && p.counts[1] < 16:
			way = max(way, nibbles)
		default:
			way = pairs
		}
	}
	buf = append(buf, byte(way), byte(width))
	word, filled := uint64(0), 0
	for _, p := range block {
		word |= uint64(p.doc-from) << filled
		for filled += width; filled >= 8; filled -= 8 {
			buf = append(buf, byte(word))
			word >>= 8
		}
	}
	if filled > 0 {
		buf = append(buf, byte(word))
	}
	for _, p := range block {
		switch way {
		case nibbles:
			buf = append(buf, p.counts[0]<<4|p.counts[1])
		case pairs:
			buf = append(buf, p.counts[:]...)
		}
	}
	return buf
}

// tally is eighths in the title (the upper half) and in the body. A title that repeats a word says no more than one that has it once, so there the best of
// the words that answer counts, and in the body all of them do.
type tally uint32

// single is the tally of a word that stands in the title alone, and answers exactly.
const single = tally(8 << 16)

func tallied(title, body int) tally { return tally(title<<16 | body) }

func (t tally) eighths() [rank.Fields]int { return [...]int{int(t >> 16), int(t & 0xffff)} }

// plus is the tally of two words; a field has at most rank.EighthsMax.
func (t tally) plus(o tally) tally {
	a, b := t.eighths(), o.eighths()
	return tallied(max(a[0], b[0]), min(a[1]+b[1], rank.EighthsMax))
}

// list is where the postings of a term are.
type list struct {
	data      []byte // and the 8 bytes behind it
	positions []byte
	count     int
	term      uint32
}

func (l *list) blocks() int { return (l.count + blockLen - 1) / blockLen }

func (l *list) bound() bound { return readBound(l.data) }

// skip returns the head of a block, if there are several.
func (l *list) skip(block int) []byte { return l.data[boundBytes+block*skipBytes:][:skipBytes] }

func (l *list) last(block int) uint32 { return binary.LittleEndian.Uint32(l.skip(block)) }

// block is some postings of a list, each of which can be read by itself.
type block struct {
	docs   []byte
	width  uint
	from   uint32
	way    int
	counts []byte
	len    int
}

// open returns a block, and where its positions begin.
func (l *list) open(number int) (b block, positions uint32) {
	data := l.data
	if b.len = min(l.count-number*blockLen, blockLen); l.count > blockLen {
		data = data[boundBytes+l.blocks()*skipBytes:]
	}
	if number > 0 {
		head := l.skip(number - 1)
		b.from = binary.LittleEndian.Uint32(head) + 1
		data = data[binary.LittleEndian.Uint32(head[4:]):]
		positions = binary.LittleEndian.Uint32(head[8:])
	}
	b.way, b.width, b.docs = int(data[0]), uint(data[1]), data[2:]
	b.counts = b.docs[(b.len*int(b.width)+7)/8:]
	return b, positions
}

func (b *block) doc(i int) uint32 {
	bit := uint(i) * b.width
	return b.from + uint32(binary.LittleEndian.Uint64(b.docs[bit>>3:])>>(bit&7)&(1<<b.width-1))
}

// occurrences is how often the word stands in the title and in the body.
func (b *block) occurrences(i int) counts {
	switch b.way {
	case once:
		return counts{1, 0}
	case nibbles:
		return counts{b.counts[i] >> 4, b.counts[i] & 15}
	}
	return counts{b.counts[2*i], b.counts[2*i+1]}
}

// tally is that of a word that counts so many eighths.
func (c counts) tally(eighths int) tally {
	return tallied(min(int(c[rank.Title]), 1)*eighths, int(c[rank.Body])*eighths)
}

// all yields the postings of a list.
func (l *list) all() iter.Seq2[uint32, counts] {
	return func(yield func(uint32, counts) bool) {
		for number := range l.blocks() {
			b, _ := l.open(number)
			for i := range b.len {
				if !yield(b.doc(i), b.occurrences(i)) {
					return
				}
			}
		}
	}
}
