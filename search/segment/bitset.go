package segment

import (
	"math/bits"
	"slices"
	"sync"
)

// bitset is documents, as bits.
type bitset []uint64

// window is a part of a set.
type window [16]uint64

// newBitset has room for so many documents, and for whole windows.
func newBitset(n int) bitset { return make(bitset, (n/64+len(window{}))/len(window{})*len(window{})) }

func (s bitset) window(at int) *window { return (*window)(s[at:]) }

func (s bitset) add(doc uint32)      { s[doc/64] |= 1 << (doc % 64) }
func (s bitset) has(doc uint32) bool { return s[doc/64]>>(doc%64)&1 != 0 }

// next returns the first document at or behind from, or none.
func (s bitset) next(from uint32) uint32 {
	at := int(from / 64)
	if at >= len(s) {
		return noDoc
	}
	word := s[at] >> (from % 64) << (from % 64)
	for word == 0 {
		if at++; at == len(s) {
			return noDoc
		}
		word = s[at]
	}
	return uint32(at*64 + bits.TrailingZeros64(word))
}

// firstInAll returns the first document at or behind from that all sets have, or none; without sets, from. It is quickest if the first has few.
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

// bitmap is a list as a set: of many documents, it is quicker to look one up there.
type bitmap struct {
	bits              bitset
	exceptions        []uint32 // ascending: those that do not have the term in the title alone
	tooManyExceptions bool     // those are so many that they are not listed
}

// A list is worth a set if it has so many documents, and one of so many of the segment. Sets take so many bytes for each document of it.
const (
	minBitmapDocs     = 2 * blockLen
	maxBitmapSparsity = 512
	bitmapBytesPerDoc = 32
	docsPerException  = 16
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

// onlyInTitle: the document, which is in the set, has the term in the title alone, where it counts once.
func (d *bitmap) onlyInTitle(doc uint32) bool {
	if d.tooManyExceptions {
		return false
	}
	_, isException := slices.BinarySearch(d.exceptions, doc)
	return !isException
}

// bitmapCache are the sets of the lists that somebody looked at of late.
type bitmapCache struct {
	mu      sync.Mutex
	entries map[uint32]*bitmap
}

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
	if d.entries == nil || len(d.entries) >= 8*bitmapBytesPerDoc { // a set has a bit for each document
		d.entries = map[uint32]*bitmap{} // forgets all at once, and begins anew
	}
	d.entries[term] = built
	return built
}
