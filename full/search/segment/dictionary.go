package segment

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"

	"dongne/full/internal/text"
)

// A dictionary assigns consecutive numbers to distinct terms, starting at 0.
type dictionary struct {
	text []byte
	ends []uint32 // the offset in text at which each term ends
	// table is a hash table with open addressing. Its size is a power of two, and it is at most
	// half full.
	table []entry

	// The index for partial matches groups the words into buckets; see buildIndex.
	indexOnce    sync.Once
	bucketStarts []uint32 // the offset in bucketTerms at which each bucket starts
	bucketTerms  []uint32 // the term numbers of all buckets, concatenated
}

type entry struct {
	hash uint32
	term uint32 // the term number plus 1; 0 marks a free slot
}

var seed = maphash.MakeSeed()

func hashOf(term []byte) uint32 { return uint32(maphash.Bytes(seed, term)) }

func (d *dictionary) len() int { return len(d.ends) }

func (d *dictionary) term(n uint32) []byte {
	start := uint32(0)
	if n > 0 {
		start = d.ends[n-1]
	}
	return d.text[start:d.ends[n]:d.ends[n]]
}

// find returns the term's number.
func (d *dictionary) find(term []byte) (uint32, bool) {
	if len(d.table) == 0 {
		return 0, false
	}
	hash := hashOf(term)
	for slot := int(hash) & (len(d.table) - 1); ; slot = (slot + 1) & (len(d.table) - 1) {
		switch e := d.table[slot]; {
		case e.term == 0:
			return 0, false
		case e.hash == hash && string(d.term(e.term-1)) == string(term):
			return e.term - 1, true
		}
	}
}

// add returns the term's number. It adds the term if it is new.
func (d *dictionary) add(term []byte) uint32 {
	if 2*(len(d.ends)+1) > len(d.table) {
		d.grow(2 * (len(d.ends) + 1))
	}
	hash := hashOf(term)
	slot := int(hash) & (len(d.table) - 1)
	for ; d.table[slot].term != 0; slot = (slot + 1) & (len(d.table) - 1) {
		if e := d.table[slot]; e.hash == hash && string(d.term(e.term-1)) == string(term) {
			return e.term - 1
		}
	}
	d.text = append(d.text, term...)
	d.ends = append(d.ends, uint32(len(d.text)))
	d.table[slot] = entry{hash, uint32(len(d.ends))}
	return uint32(len(d.ends) - 1)
}

// grow rebuilds the hash table with at least size slots.
func (d *dictionary) grow(size int) {
	d.table = make([]entry, max(16, 1<<bits.Len(uint(size-1))))
	for n := range d.ends {
		hash := hashOf(d.term(uint32(n)))
		slot := int(hash) & (len(d.table) - 1)
		for d.table[slot].term != 0 {
			slot = (slot + 1) & (len(d.table) - 1)
		}
		d.table[slot] = entry{hash, uint32(n + 1)}
	}
}

// A wordMatch is a word that matches a pattern, with the kind of match.
type wordMatch struct {
	term  uint32
	class text.Class
}

// appendMatches appends the words that match p to found, in ascending order of their term numbers.
// The first wordCount terms are words. The remaining terms are keywords, which never match.
func (d *dictionary) appendMatches(found []wordMatch, p *text.Pattern, wordCount int) []wordMatch {
	if p.Mode == text.Whole {
		if n, ok := d.find([]byte(p.Word)); ok && int(n) < wordCount {
			found = append(found, wordMatch{n, text.Exact})
		}
		return found
	}
	check := func(n uint32) {
		if class := p.Match(d.term(n)); class != text.None {
			found = append(found, wordMatch{n, class})
		}
	}
	// Keys are hashes of small pieces of a word; see text.AppendKeys. The pattern has alternative
	// sets of keys, and a matching word has all keys of at least one set. If the pattern has no
	// keys, every word must be checked.
	alternatives := p.Keys()
	if alternatives == nil {
		for n := range wordCount {
			check(uint32(n))
		}
		return found
	}
	d.prepare(wordCount)
	for _, keys := range alternatives {
		for _, n := range d.smallestBucket(keys) {
			check(n)
		}
	}
	if len(alternatives) > 1 {
		slices.SortFunc(found, func(a, b wordMatch) int { return int(a.term) - int(b.term) })
		found = slices.Compact(found)
	}
	return found
}

// prepare builds the index for partial matches, unless the index exists. For a large dictionary,
// building takes longer than a search's timeout, so callers call prepare before the first search.
func (d *dictionary) prepare(wordCount int) { d.indexOnce.Do(func() { d.buildIndex(wordCount) }) }

// smallestBucket looks up the bucket of each key, and returns the words in the smallest of those
// buckets.
func (d *dictionary) smallestBucket(keys []uint32) []uint32 {
	var best []uint32
	for i, key := range keys {
		// The number of buckets is a power of two, and bucketStarts has one more entry than that.
		bucket := key & uint32(len(d.bucketStarts)-2)
		list := d.bucketTerms[d.bucketStarts[bucket]:d.bucketStarts[bucket+1]]
		if i == 0 || len(list) < len(best) {
			best = list
		}
	}
	return best
}

// buildIndex puts each word into the buckets of its keys (see text.AppendKeys). There are at least
// as many buckets as words.
func (d *dictionary) buildIndex(wordCount int) {
	buckets := 1 << bits.Len(uint(2*wordCount))
	d.bucketStarts = make([]uint32, buckets+1)
	// all has the buckets of each word in turn. Its capacity is an estimate for Korean, which has
	// about three bytes and three keys per syllable.
	all := make([]uint32, 0, len(d.text)+3*wordCount)
	firsts := make([]uint32, wordCount) // where each word starts in all
	var keys []uint32
	for n := range wordCount {
		keys = text.AppendKeys(keys[:0], d.term(uint32(n)))
		for i, key := range keys {
			keys[i] = key & uint32(buckets-1)
		}
		slices.Sort(keys)
		firsts[n] = uint32(len(all))
		all = append(all, slices.Compact(keys)...)
	}
	for _, bucket := range all {
		d.bucketStarts[bucket]++
	}
	// Turn each bucket's size into its end. Filling it backward then leaves its start.
	for i := range buckets {
		d.bucketStarts[i+1] += d.bucketStarts[i]
	}
	d.bucketTerms = make([]uint32, len(all))
	for n, first := range slices.Backward(firsts) {
		for _, bucket := range all[first:] {
			d.bucketStarts[bucket]--
			d.bucketTerms[d.bucketStarts[bucket]] = uint32(n)
		}
		all = all[:first]
	}
}

// Prepared reports whether the index for partial matches exists. It must not be called concurrently
// with a search.
func (d *dictionary) Prepared() bool { return d.bucketStarts != nil }
