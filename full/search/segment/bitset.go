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
func newBitset(n int) bitset {
	const windowLen = len(window{})
	return make(bitset, (n/64+windowLen)/windowLen*windowLen)
}

func (s bitset) window(start int) *window { return (*window)(s[start:]) }

func (s bitset) add(doc uint32)      { s[doc/64] |= 1 << (doc % 64) }
func (s bitset) has(doc uint32) bool { return s[doc/64]>>(doc%64)&1 != 0 }

// next returns the lowest document in the set that is at least start, or noDoc.
func (s bitset) next(start uint32) uint32 {
	i := int(start / 64)
	if i >= len(s) {
		return noDoc
	}
	// Clear the bits of the documents before start.
	word := s[i] >> (start % 64) << (start % 64)
	for word == 0 {
		i++
		if i == len(s) {
			return noDoc
		}
		word = s[i]
	}
	return uint32(i*64 + bits.TrailingZeros64(word))
}

// firstInAll returns the lowest document that is at least start and is in all sets, or noDoc. If
// there are no sets, every document qualifies, so the result is start. The function is fastest if
// the first set is the smallest.
func firstInAll(sets []bitset, start uint32) uint32 {
	if len(sets) == 0 {
		return start
	}
	first, others := sets[0], sets[1:]
	// The mask hides the documents before start, and applies only to the first word.
	mask := ^uint64(0) << (start % 64)
	for i := int(start / 64); i < len(first); i++ {
		if word := first[i] & mask; word != 0 {
			for _, s := range others {
				word &= s[i]
			}
			if word != 0 {
				return uint32(i*64 + bits.TrailingZeros64(word))
			}
		}
		mask = ^uint64(0)
	}
	return noDoc
}

// A bitmap is a posting list in the form of a bitset, which makes lookups in long lists faster.
// Most documents have a term only in their title. A document that has the term in its body is
// called an exception.
type bitmap struct {
	bits              bitset
	exceptions        []uint32 // sorted document numbers
	tooManyExceptions bool     // exceptions is incomplete, and must not be used
}

const (
	// A posting list gets a bitmap if it has at least minBitmapDocs documents, and if it contains
	// at least 1/maxBitmapSparsity of the segment's documents.
	minBitmapDocs     = 2 * blockLen
	maxBitmapSparsity = 512
	// The bitmap cache may use bitmapBytesPerDoc bytes for each document of the segment.
	bitmapBytesPerDoc = 32
	// A bitmap stops listing exceptions when more than 1/docsPerException of its documents are
	// exceptions.
	docsPerException = 16
)

func (s *Segment) worthBitmap(count int) bool {
	return count >= minBitmapDocs && count*maxBitmapSparsity >= s.Len()
}

func newBitmap(l *postingList, n int) *bitmap {
	b := &bitmap{bits: newBitset(n)}
	for doc, counts := range l.all() {
		b.bits.add(doc)
		if counts.termFreq(exactWeight) != exactTitleMatch && !b.tooManyExceptions {
			b.exceptions = append(b.exceptions, doc)
			b.tooManyExceptions = len(b.exceptions)*docsPerException > l.count
		}
	}
	return b
}

// onlyInTitle reports whether doc, which must be in the bitmap, is known to have the term only in
// its title. If so, the caller does not need to read the document's counts from the posting list.
func (b *bitmap) onlyInTitle(doc uint32) bool {
	if b.tooManyExceptions {
		return false
	}
	_, isException := slices.BinarySearch(b.exceptions, doc)
	return !isException
}

// A bitmapCache holds the bitmaps of frequently used posting lists. Building a bitmap costs more than
// one search saves with it, so a full cache replaces an entry only at every missesPerEviction-th miss.
// A list that searches often use is still likely to get in, and to return soon after an eviction.
type bitmapCache struct {
	mu      sync.Mutex
	entries map[uint32]*bitmap
	misses  int
}

const (
	maxBitmaps        = 8 * bitmapBytesPerDoc // each bitmap takes one bit per document
	missesPerEviction = 32
)

// get returns the bitmap of a term's posting list, and builds it if necessary. It returns nil if
// the list is too short, or if the cache has no space for it.
func (c *bitmapCache) get(s *Segment, term uint32, l *postingList) *bitmap {
	if !s.worthBitmap(l.count) {
		return nil
	}
	c.mu.Lock()
	cached := c.entries[term]
	if cached == nil {
		c.misses++
	}
	admit := len(c.entries) < maxBitmaps || c.misses%missesPerEviction == 0
	c.mu.Unlock()
	if cached != nil || !admit {
		return cached
	}
	built := newBitmap(l, s.Len())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[uint32]*bitmap{}
	}
	for victim := range c.entries { // The order is random.
		if len(c.entries) < maxBitmaps {
			break
		}
		delete(c.entries, victim)
	}
	c.entries[term] = built
	return built
}
