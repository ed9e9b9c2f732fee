package segment

import (
	"encoding/binary"
	"slices"
	"sync"

	"dongne/full/internal/text"
)

// mergedPostings is the decoded union of several posting lists, in ascending document order.
type mergedPostings struct {
	docs   []uint32
	freqs  []termFreq
	impact impact // frequencies in eighths; zero if the postings are not scored
}

// An expansion holds the postings of all words that match a pattern. The longest list stays
// encoded, and the other lists are merged into the field rest. If a document is in both the longest
// list and rest, then rest has the document's combined frequency.
type expansion struct {
	longest postingList
	weight  int // weight of an occurrence in longest, in eighths; 0 if no word matches
	rest    mergedPostings
	bits    bitset // the documents of longest and rest; nil if there are only a few

	occurrences []docPosition // sorted; set only by findOccurrences, which sets nothing else
}

// An expansionCache holds recent expansions. Users often search for the same words, repeat a search
// with another filter, and search in the same regions.
type expansionCache struct {
	mu      sync.Mutex
	entries map[patternKey]*expansion
	size    int // the approximate memory use of all entries, in bytes
}

type patternKey struct {
	word string // a word, or a key from search.keywordIterator or newPhrase
	mode text.Mode
}

const (
	expansionOverheadBytes = 512 // the assumed size of an expansion without its documents
	expansionBytesPerDoc   = 64  // the cache may use this much for each document of the segment
)

// get returns the cached expansion for key. On a miss, it calls build and caches the result. A full
// cache is emptied completely.
func (c *expansionCache) get(s *Segment, key patternKey, build func() *expansion) *expansion {
	c.mu.Lock()
	cached := c.entries[key]
	c.mu.Unlock()
	if cached != nil {
		return cached
	}
	built := build()
	c.mu.Lock()
	defer c.mu.Unlock()
	size := expansionOverheadBytes + len(key.word) + 8*len(built.rest.docs) + 8*len(built.bits)
	size += 8 * len(built.occurrences)
	c.size += size
	maxBytes := expansionBytesPerDoc*s.Len() + 64*expansionOverheadBytes
	if c.entries == nil || c.size > maxBytes {
		c.entries, c.size = map[patternKey]*expansion{}, size
	}
	c.entries[key] = built
	return built
}

// expand finds the words that match p, and combines their posting lists.
func (s *Segment) expand(p *text.Pattern) *expansion {
	matches := s.dictionary.appendMatches(nil, p, s.words)
	if len(matches) == 0 {
		return &expansion{}
	}
	lists, weights := make([]postingList, len(matches)), make([]int, len(matches))
	longest := 0
	for i, match := range matches {
		lists[i], weights[i] = s.postingList(match.term), match.class.Eighths()
		if lists[i].count > lists[longest].count {
			longest = i
		}
	}
	e := &expansion{longest: lists[longest], weight: weights[longest]}
	if len(matches) == 1 {
		return e
	}
	otherLists := slices.Delete(lists, longest, longest+1)
	otherWeights := slices.Delete(weights, longest, longest+1)
	e.rest = mergePostings(otherLists, otherWeights)
	if s.worthBitmap(e.longest.count + len(e.rest.docs)) {
		e.bits = newBitset(s.Len())
		for _, doc := range e.rest.docs {
			e.bits.add(doc)
		}
	}
	// For each document that is in both the longest list and rest, store the combined frequency in
	// rest.
	at := 0
	for doc, counts := range e.longest.all() {
		at = gallop(e.rest.docs, at, doc)
		if at < len(e.rest.docs) && e.rest.docs[at] == doc {
			e.rest.freqs[at] = e.rest.freqs[at].plus(counts.termFreq(e.weight))
		}
		if e.bits != nil {
			e.bits.add(doc)
		}
	}
	for i, doc := range e.rest.docs {
		e.rest.impact.add(e.rest.freqs[i].eighths(), toInts(s.lengths[doc]))
	}
	return e
}

// findOccurrences returns the positions of all words that match p, which merged postings lack.
func (s *Segment) findOccurrences(p *text.Pattern) *expansion {
	var all []docPosition
	for _, match := range s.dictionary.appendMatches(nil, p, s.words) {
		l := s.postingList(match.term)
		data := l.positions
		for doc, counts := range l.all() {
			for field, count := range counts {
				at := docPosition(doc)<<32 | docPosition(field)*inBody
				for range count {
					gap, size := binary.Uvarint(data)
					data = data[size:]
					at += docPosition(gap)
					all = append(all, at)
				}
			}
		}
	}
	slices.Sort(all)
	return &expansion{occurrences: all}
}

// mergePostings returns the union of the lists. The element weights[i] is the weight of one
// occurrence in lists[i], in eighths.
func mergePostings(lists []postingList, weights []int) mergedPostings {
	total := 0
	for _, l := range lists {
		total += l.count
	}
	// Pack each posting as a document number in the upper half and a frequency in the lower half.
	all := make([]uint64, 0, total)
	for i, l := range lists {
		for doc, counts := range l.all() {
			all = append(all, uint64(doc)<<32|uint64(counts.termFreq(weights[i])))
		}
	}
	merged := mergedPostings{docs: make([]uint32, 0, total), freqs: make([]termFreq, 0, total)}
	for _, packed := range sortByUpperHalf(all) {
		doc, freq := uint32(packed>>32), termFreq(packed)
		if last := len(merged.docs) - 1; last >= 0 && merged.docs[last] == doc {
			merged.freqs[last] = merged.freqs[last].plus(freq)
			continue
		}
		merged.docs, merged.freqs = append(merged.docs, doc), append(merged.freqs, freq)
	}
	return merged
}

// sortByUpperHalf sorts numbers by their upper 32 bits. For long slices it uses a radix sort with
// 11-bit digits.
func sortByUpperHalf(all []uint64) []uint64 {
	if len(all) < 256 {
		slices.Sort(all)
		return all
	}
	highest := uint64(0)
	for _, p := range all {
		highest = max(highest, p>>32)
	}
	scratch := make([]uint64, len(all))
	for shift := 32; highest>>(shift-32) > 0; shift += 11 {
		var next [1 << 11]int
		for _, p := range all {
			next[p>>shift&(1<<11-1)]++
		}
		sum := 0
		for i, n := range next {
			next[i] = sum
			sum += n
		}
		for _, p := range all {
			digit := p >> shift & (1<<11 - 1)
			scratch[next[digit]] = p
			next[digit]++
		}
		all, scratch = scratch, all
	}
	return all
}
