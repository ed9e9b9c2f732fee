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
	noDoc    = ^uint32(0)

	impactBytes = 5 // see appendImpact
	skipBytes   = 12 + impactBytes
)

// counts are how often a word occurs in the fields of a document.
type counts [rank.Fields]uint8

// Ways to write the counts of a block.
const (
	countsOmitted   = iota // each word once, in the title: nothing
	countsInNibbles        // a byte for each posting: title, body
	countsInBytes          // two
)

// posting is one document of a list.
type posting struct {
	doc uint32
	counts
}

// impact is what bounds the scores of several postings: the most occurrences in a field, and the fewest words of such a field.
type impact struct {
	maxFreq   [rank.Fields]int
	minLength [rank.Fields]int
}

func (b *impact) add(c [rank.Fields]int, lengths [rank.Fields]int) {
	for f, n := range c {
		if n > 0 {
			if b.maxFreq[f] == 0 || lengths[f] < b.minLength[f] {
				b.minLength[f] = lengths[f]
			}
			b.maxFreq[f] = max(b.maxFreq[f], n)
		}
	}
}

// appendImpact writes the occurrences in the title and in the body, a byte each, then the lengths: title up to 255 (1), body (2).
func appendImpact(buf []byte, b impact) []byte {
	buf = append(buf, byte(b.maxFreq[rank.Title]), byte(b.maxFreq[rank.Body]), byte(min(b.minLength[rank.Title], 255)))
	return binary.LittleEndian.AppendUint16(buf, uint16(b.minLength[rank.Body]))
}

func readImpact(data []byte) impact {
	return impact{
		maxFreq:   [...]int{int(data[0]), int(data[1])},
		minLength: [...]int{int(data[2]), int(binary.LittleEndian.Uint16(data[3:]))},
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
	buf = appendImpact(buf, impactOf(list, lengths))
	skipOffset := len(buf)
	buf = append(buf, make([]byte, (len(list)+blockLen-1)/blockLen*skipBytes)...)
	blocksStart, from, done := len(buf), uint32(0), 0
	for block := range slices.Chunk(list, blockLen) {
		buf = appendBlock(buf, from, block)
		done += len(block)
		last := block[len(block)-1].doc
		from = last + 1
		entry := binary.LittleEndian.AppendUint32(buf[skipOffset:skipOffset], last)
		entry = binary.LittleEndian.AppendUint32(entry, uint32(len(buf)-blocksStart))
		entry = binary.LittleEndian.AppendUint32(entry, ends[done-1])
		skipOffset += len(appendImpact(entry, impactOf(block, lengths)))
	}
	return buf
}

// toInts converts a number of each field to int.
func toInts[T uint8 | uint16](n [rank.Fields]T) [rank.Fields]int {
	return [...]int{int(n[rank.Title]), int(n[rank.Body])}
}

func impactOf(list []posting, lengths [][rank.Fields]uint16) (b impact) {
	for _, p := range list {
		b.add(toInts(p.counts), toInts(lengths[p.doc]))
	}
	return b
}

// appendBlock writes how the counts are written (1 byte), how many bits a document takes (1), how far each document is from the first that
// could be there, in so many bits, and the counts. So each can be read without those before it.
func appendBlock(buf []byte, from uint32, block []posting) []byte {
	encoding, width := countsOmitted, bits.Len32(block[len(block)-1].doc-from)
	for _, p := range block {
		switch {
		case p.counts == (counts{1, 0}):
		case p.counts[0] < 16 && p.counts[1] < 16:
			encoding = max(encoding, countsInNibbles)
		default:
			encoding = countsInBytes
		}
	}
	buf = append(buf, byte(encoding), byte(width))
	pending, pendingBits := uint64(0), 0
	for _, p := range block {
		pending |= uint64(p.doc-from) << pendingBits
		for pendingBits += width; pendingBits >= 8; pendingBits -= 8 {
			buf = append(buf, byte(pending))
			pending >>= 8
		}
	}
	if pendingBits > 0 {
		buf = append(buf, byte(pending))
	}
	for _, p := range block {
		switch encoding {
		case countsInNibbles:
			buf = append(buf, p.counts[0]<<4|p.counts[1])
		case countsInBytes:
			buf = append(buf, p.counts[:]...)
		}
	}
	return buf
}

// termFreq is eighths in the title (the upper half) and in the body. A title that repeats a word says no more than one that has it once, so there the best of
// the words that answer counts, and in the body all of them do.
type termFreq uint32

// exactTitleMatch is the tally of a word that stands in the title alone, and answers exactly.
const exactTitleMatch = termFreq(8 << 16)

func newTermFreq(title, body int) termFreq { return termFreq(title<<16 | body) }

func (t termFreq) eighths() [rank.Fields]int { return [...]int{int(t >> 16), int(t & 0xffff)} }

// plus is the tally of two words; a field has at most rank.EighthsMax.
func (t termFreq) plus(o termFreq) termFreq {
	a, b := t.eighths(), o.eighths()
	return newTermFreq(max(a[0], b[0]), min(a[1]+b[1], rank.EighthsMax))
}

// postingList is where the postings of a term are.
type postingList struct {
	data      []byte // and the 8 bytes behind it
	positions []byte
	count     int
	term      uint32
}

func (l *postingList) blocks() int { return (l.count + blockLen - 1) / blockLen }

func (l *postingList) impact() impact { return readImpact(l.data) }

// skipEntry returns the head of a block, if there are several.
func (l *postingList) skipEntry(block int) []byte {
	return l.data[impactBytes+block*skipBytes:][:skipBytes]
}

func (l *postingList) lastDoc(block int) uint32 {
	return binary.LittleEndian.Uint32(l.skipEntry(block))
}

// block is some postings of a list, each of which can be read by itself.
type block struct {
	docs     []byte
	width    uint
	from     uint32
	encoding int
	counts   []byte
	len      int
}

// openBlock returns a block, and where its positions begin.
func (l *postingList) openBlock(index int) (b block, positions uint32) {
	data := l.data
	if b.len = min(l.count-index*blockLen, blockLen); l.count > blockLen {
		data = data[impactBytes+l.blocks()*skipBytes:]
	}
	if index > 0 {
		previous := l.skipEntry(index - 1)
		b.from = binary.LittleEndian.Uint32(previous) + 1
		data = data[binary.LittleEndian.Uint32(previous[4:]):]
		positions = binary.LittleEndian.Uint32(previous[8:])
	}
	b.encoding, b.width, b.docs = int(data[0]), uint(data[1]), data[2:]
	b.counts = b.docs[(b.len*int(b.width)+7)/8:]
	return b, positions
}

func (b *block) doc(i int) uint32 {
	bit := uint(i) * b.width
	return b.from + uint32(binary.LittleEndian.Uint64(b.docs[bit>>3:])>>(bit&7)&(1<<b.width-1))
}

// occurrences is how often the word stands in the title and in the body.
func (b *block) occurrences(i int) counts {
	switch b.encoding {
	case countsOmitted:
		return counts{1, 0}
	case countsInNibbles:
		return counts{b.counts[i] >> 4, b.counts[i] & 15}
	}
	return counts{b.counts[2*i], b.counts[2*i+1]}
}

// termFreq is that of a word that counts so many eighths.
func (c counts) termFreq(eighths int) termFreq {
	return newTermFreq(min(int(c[rank.Title]), 1)*eighths, int(c[rank.Body])*eighths)
}

// all yields the postings of a list.
func (l *postingList) all() iter.Seq2[uint32, counts] {
	return func(yield func(uint32, counts) bool) {
		for index := range l.blocks() {
			b, _ := l.openBlock(index)
			for i := range b.len {
				if !yield(b.doc(i), b.occurrences(i)) {
					return
				}
			}
		}
	}
}
