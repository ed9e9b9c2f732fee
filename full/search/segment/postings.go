package segment

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"

	"dongne/full/search/rank"
)

const (
	blockLen = 128 // the number of postings in a full block
	// noDoc is the position of an iterator that has passed its last document.
	noDoc = ^uint32(0)

	// unscored is the pattern index of a cursor that filters documents but does not score them.
	unscored = -1
	// exactWeight is the weight of an exact match, in eighths.
	exactWeight = 8

	impactBytes      = 5  // see appendImpact
	skipImpactOffset = 12 // see appendList
	skipBytes        = skipImpactOffset + impactBytes
)

// counts holds the number of times that a word occurs in each field of a document.
type counts [rank.Fields]uint8

// The encodings of a block's counts.
const (
	countsOmitted   = iota // every posting has one occurrence, in the title
	countsInNibbles        // one byte per posting, with the title count in the upper four bits
	countsInBytes          // two bytes per posting, for the title and the body
)

// A posting is the entry for one document in a posting list.
type posting struct {
	doc uint32
	counts
}

// An impact gives an upper bound for the scores of a set of postings. For each field, it has the
// highest term frequency. It also has the field's shortest length in words, among the documents
// that have the term in that field.
type impact struct {
	maxFreq   [rank.Fields]int
	minLength [rank.Fields]int
}

// add widens the impact to cover a posting with the given frequencies and field lengths.
func (im *impact) add(freqs [rank.Fields]int, lengths [rank.Fields]int) {
	for f, n := range freqs {
		if n > 0 {
			if im.maxFreq[f] == 0 || lengths[f] < im.minLength[f] {
				im.minLength[f] = lengths[f]
			}
			im.maxFreq[f] = max(im.maxFreq[f], n)
		}
	}
}

// appendImpact appends the maximum frequencies in the title and in the body (1 byte each), the
// minimum title length capped at 255 (1 byte), and the minimum body length (2 bytes).
func appendImpact(buf []byte, im impact) []byte {
	buf = append(buf, byte(im.maxFreq[rank.Title]), byte(im.maxFreq[rank.Body]),
		byte(min(im.minLength[rank.Title], 255)))
	return binary.LittleEndian.AppendUint16(buf, uint16(im.minLength[rank.Body]))
}

func readImpact(data []byte) impact {
	return impact{
		maxFreq:   [...]int{int(data[0]), int(data[1])},
		minLength: [...]int{int(data[2]), int(binary.LittleEndian.Uint16(data[3:]))},
	}
}

// appendList appends a term's postings in blocks of blockLen. The last block can be shorter. The
// slice ends has the offset at which each posting's positions end. The slice lengths has the field
// lengths of each document.
//
// If there are several blocks, they are preceded by the impact of the entire list and by one skip
// entry per block. A skip entry has:
//
//   - the block's last document (4 bytes)
//   - the offset at which the block ends, relative to the first block (4 bytes)
//   - the offset at which the block's positions end (4 bytes)
//   - the block's impact
func appendList(buf []byte, list []posting, ends []uint32, lengths [][rank.Fields]uint16) []byte {
	if len(list) <= blockLen {
		return appendBlock(buf, 0, list)
	}
	buf = appendImpact(buf, impactOf(list, lengths))
	skipOffset := len(buf)
	buf = append(buf, make([]byte, (len(list)+blockLen-1)/blockLen*skipBytes)...)
	blocksStart := len(buf)
	baseDoc, done := uint32(0), 0
	for block := range slices.Chunk(list, blockLen) {
		buf = appendBlock(buf, baseDoc, block)
		done += len(block)
		last := block[len(block)-1].doc
		baseDoc = last + 1
		// Appending to this empty slice fills in the skip entry that was reserved above.
		entry := binary.LittleEndian.AppendUint32(buf[skipOffset:skipOffset], last)
		entry = binary.LittleEndian.AppendUint32(entry, uint32(len(buf)-blocksStart))
		entry = binary.LittleEndian.AppendUint32(entry, ends[done-1])
		skipOffset += len(appendImpact(entry, impactOf(block, lengths)))
	}
	return buf
}

// toInts converts per-field numbers to ints.
func toInts[T uint8 | uint16](n [rank.Fields]T) [rank.Fields]int {
	return [...]int{int(n[rank.Title]), int(n[rank.Body])}
}

func impactOf(list []posting, lengths [][rank.Fields]uint16) (im impact) {
	for _, p := range list {
		im.add(toInts(p.counts), toInts(lengths[p.doc]))
	}
	return im
}

// appendBlock appends a block of postings, which consists of:
//
//   - the encoding of the counts (1 byte)
//   - the number of bits per document (1 byte)
//   - each document's number minus baseDoc, in that many bits
//   - the counts
//
// All widths are fixed, so any posting can be read without decoding the preceding ones.
func appendBlock(buf []byte, baseDoc uint32, block []posting) []byte {
	encoding, width := countsOmitted, bits.Len32(block[len(block)-1].doc-baseDoc)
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
	// Pack the document offsets, least significant bit first.
	pending, pendingBits := uint64(0), 0
	for _, p := range block {
		pending |= uint64(p.doc-baseDoc) << pendingBits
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

// A termFreq is a weighted term frequency in eighths of an occurrence, for the title (upper 16
// bits) and the body (lower 16 bits). Repeating a word does not make a title more relevant, so only
// the best match in the title counts. In the body, all matches add up.
type termFreq uint32

// exactTitleMatch is the frequency of a word that matches exactly, and occurs only in the title.
const exactTitleMatch = termFreq(exactWeight << 16)

func newTermFreq(title, body int) termFreq { return termFreq(title<<16 | body) }

func (t termFreq) eighths() [rank.Fields]int { return [...]int{int(t >> 16), int(t & 0xffff)} }

// plus combines the frequencies of two words that match the same pattern. The body's frequency is
// capped at rank.MaxEighths.
func (t termFreq) plus(o termFreq) termFreq {
	a, b := t.eighths(), o.eighths()
	return newTermFreq(max(a[0], b[0]), min(a[1]+b[1], rank.MaxEighths))
}

// A postingList refers to the encoded postings and positions of a term.
type postingList struct {
	data      []byte // followed by readAhead bytes of padding
	positions []byte
	count     int
	term      uint32
}

func (l *postingList) blocks() int { return (l.count + blockLen - 1) / blockLen }

// impact returns the impact of the entire list, which must have several blocks.
func (l *postingList) impact() impact { return readImpact(l.data) }

// skipEntry returns a block's skip entry. The list must have several blocks.
func (l *postingList) skipEntry(block int) []byte {
	return l.data[impactBytes+block*skipBytes:][:skipBytes]
}

func (l *postingList) lastDoc(block int) uint32 {
	return binary.LittleEndian.Uint32(l.skipEntry(block))
}

// A block gives random access to up to blockLen postings of a list. See appendBlock for the format.
type block struct {
	docs     []byte
	width    uint
	baseDoc  uint32
	encoding int
	counts   []byte
	len      int
}

// openBlock returns the block with the given index, and the offset of its positions.
func (l *postingList) openBlock(index int) (b block, positions uint32) {
	data := l.data
	b.len = min(l.count-index*blockLen, blockLen)
	if l.count > blockLen {
		data = data[impactBytes+l.blocks()*skipBytes:]
	}
	if index > 0 {
		previous := l.skipEntry(index - 1)
		b.baseDoc = binary.LittleEndian.Uint32(previous) + 1
		data = data[binary.LittleEndian.Uint32(previous[4:]):]
		positions = binary.LittleEndian.Uint32(previous[8:])
	}
	b.encoding, b.width, b.docs = int(data[0]), uint(data[1]), data[2:]
	b.counts = b.docs[(b.len*int(b.width)+7)/8:]
	return b, positions
}

// doc returns the document of posting i, by extracting its bit-packed offset.
func (b *block) doc(i int) uint32 {
	bit := uint(i) * b.width
	return b.baseDoc + uint32(binary.LittleEndian.Uint64(b.docs[bit>>3:])>>(bit&7)&(1<<b.width-1))
}

// occurrences returns the counts of posting i.
func (b *block) occurrences(i int) counts {
	switch b.encoding {
	case countsOmitted:
		return counts{1, 0}
	case countsInNibbles:
		return counts{b.counts[i] >> 4, b.counts[i] & 15}
	}
	return counts{b.counts[2*i], b.counts[2*i+1]}
}

// termFreq returns the weighted frequency of a word whose occurrences each weigh the given number
// of eighths.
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
