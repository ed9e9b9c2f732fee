package segment

import (
	"math/bits"
	"slices"
	"sync"
)

// A bitset is a set of document numbers, with one bit per document.
type bitset []uint64

// A window is a section of a bitset that covers 1024 documents.
type window [16]uint64

// newBitset returns an empty set for n documents. Its length is rounded up to a multiple of the
// window size.
func newBitset(n int) bitset { return make(bitset, (n/64+len(window{}))/len(window{})*len(window{})) }

func (s bitset) window(at int) *window { return (*window)(s[at:]) }

func (s bitset) add(doc uint32)      { s[doc/64] |= 1 << (doc % 64) }
func (s bitset) has(doc uint32) bool { return s[doc/64]>>(doc%64)&1 != 0 }

// next returns the first document at or after from, or noDoc.
func (s bitset) next(from uint32) uint32 {
	at := int(from / 64)
	if at >= len(s) {
		return noDoc
	}
	// Clear the bits of the documents before from.
	word := s[at] >> (from % 64) << (from % 64)
	for word == 0 {
		at++
		if at == len(s) {
			return noDoc
		}
		word = s[at]
	}
	return uint32(at*64 + bits.TrailingZeros64(word))
}

// firstInAll returns the first document at or after from that is in all sets, or noDoc. Without
// sets, it returns from. It is fastest if the first set is the smallest.
func firstInAll(sets []bitset, from uint32) uint32 {
	if len(sets) == 0 {
		return from
	}
	first, others := sets[0], sets[1:]
	mask := ^uint64(0) << (from % 64)
	for at := int(from / 64); at < len(first); at++ {
		if word := first[at] & mask; word != 0 {
			for _, s := range others {
				word &= s[at]
			}
			if word != 0 {
				return uint32(at*64 + bits.TrailingZeros64(word))
			}
		}
		mask = ^uint64(0)
	}
	return noDoc
}

// A bitmap is a posting list in the form of a bitset, which makes lookups in long lists faster.
type bitmap struct {
	bits              bitset
	exceptions        []uint32 // the sorted documents that have the term in the body
	tooManyExceptions bool     // exceptions is incomplete, and must not be used
}

const (
	// A list gets a bitmap if it has at least minBitmapDocs documents, and at least one in
	// maxBitmapSparsity of the segment's documents.
	minBitmapDocs     = 2 * blockLen
	maxBitmapSparsity = 512
	// bitmapBytesPerDoc is the size limit of the bitmap cache for each document of the segment.
	bitmapBytesPerDoc = 32
	// A bitmap lists at most one exception for every docsPerException documents.
	docsPerException = 16
)

func (s *Segment) worthBitmap(count int) bool {
	return count >= minBitmapDocs && count*maxBitmapSparsity >= s.Len()
}

func newBitmap(l *postingList, n int) *bitmap {
	d := &bitmap{bits: newBitset(n)}
	for doc, counts := range l.all() {
		d.bits.add(doc)
		if counts.termFreq(8) != exactTitleMatch && !d.tooManyExceptions {
			d.exceptions = append(d.exceptions, doc)
			d.tooManyExceptions = len(d.exceptions)*docsPerException > l.count
		}
	}
	return d
}

// onlyInTitle reports whether doc, which must be in the bitmap, is known to have the term only in
// its title. Its counts then need not be read.
func (d *bitmap) onlyInTitle(doc uint32) bool {
	if d.tooManyExceptions {
		return false
	}
	_, isException := slices.BinarySearch(d.exceptions, doc)
	return !isException
}

// A bitmapCache holds the bitmaps of recently used posting lists.
type bitmapCache struct {
	mu      sync.Mutex
	entries map[uint32]*bitmap
}

// get returns the bitmap of a term's posting list, and builds it if necessary. It returns nil if
// the list is too short.
func (d *bitmapCache) get(s *Segment, term uint32, l *postingList) *bitmap {
	if !s.worthBitmap(l.count) {
		return nil
	}
	d.mu.Lock()
	cached := d.entries[term]
	d.mu.Unlock()
	if cached != nil {
		return cached
	}
	built := newBitmap(l, s.Len())
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.entries == nil || len(d.entries) >= 8*bitmapBytesPerDoc { // a bitmap has one bit per document
		d.entries = map[uint32]*bitmap{} // a full cache is emptied completely
	}
	d.entries[term] = built
	return built
}
