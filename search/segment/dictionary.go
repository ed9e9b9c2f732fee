package segment

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"

	"dongne/internal/text"
)

// A dictionary numbers different terms from 0 on, in the order in which they were added.
type dictionary struct {
	text  []byte
	ends  []uint32 // of each term in text
	table []entry  // open addressing; a power of two; at most half full

	indexOnce sync.Once // makes what follows, see prepare
	start     []uint32  // of the numbers of each bucket of keys
	terms     []uint32
}

type entry struct {
	hash uint32
	term uint32 // + 1; 0: free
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

// add returns the term's number, a new one if need be.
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

// grow makes the table at least so large, and fills it.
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

// wordMatch is a word that answers a pattern, and how well.
type wordMatch struct {
	term  uint32
	class text.Class
}

// appendMatches appends the words that answer a pattern, in the order of their numbers. words is how many of the terms are words: they are the first.
func (d *dictionary) appendMatches(found []wordMatch, p *text.Pattern, words int) []wordMatch {
	if p.Mode == text.Whole {
		if n, ok := d.find([]byte(p.Word)); ok && int(n) < words {
			found = append(found, wordMatch{n, text.Exact})
		}
		return found
	}
	check := func(n uint32) {
		if class := p.Match(d.term(n)); class != text.None {
			found = append(found, wordMatch{n, class})
		}
	}
	alternatives := p.Keys()
	if alternatives == nil {
		for n := range words {
			check(uint32(n))
		}
		return found
	}
	d.prepare(words)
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

// prepare makes what finds more than whole words. Of a large dictionary that takes longer than a search may: so it is done before anybody searches there.
func (d *dictionary) prepare(words int) { d.indexOnce.Do(func() { d.buildIndex(words) }) }

// smallestBucket returns the words in the smallest bucket of keys.
func (d *dictionary) smallestBucket(keys []uint32) []uint32 {
	var best []uint32
	for i, key := range keys {
		bucket := key & uint32(len(d.start)-2)
		if list := d.terms[d.start[bucket]:d.start[bucket+1]]; i == 0 || len(list) < len(best) {
			best = list
		}
	}
	return best
}

// buildIndex lists the words under their keys, in as many buckets as there are words or more.
func (d *dictionary) buildIndex(words int) {
	buckets := 1 << bits.Len(uint(2*words))
	d.start = make([]uint32, buckets+1)
	type bucketEntry struct{ bucket, term uint32 }
	all := make([]bucketEntry, 0, len(d.text)+3*words) // about right for Korean: three bytes a syllable, which has as many keys
	var keys []uint32
	for n := range words {
		keys = text.AppendKeys(keys[:0], d.term(uint32(n)))
		for i, key := range keys {
			keys[i] = key & uint32(buckets-1)
		}
		slices.Sort(keys)
		for _, bucket := range slices.Compact(keys) {
			all = append(all, bucketEntry{bucket, uint32(n)})
			d.start[bucket+1]++
		}
	}
	for i := range buckets {
		d.start[i+1] += d.start[i]
	}
	d.terms = make([]uint32, len(all))
	next := slices.Clone(d.start)
	for _, l := range all {
		d.terms[next[l.bucket]] = l.term
		next[l.bucket]++
	}
}

// Prepared reports whether the index for parts of words exists. It must not be called during a search.
func (d *dictionary) Prepared() bool { return d.start != nil }
