package segment

import (
	"slices"
	"sync"

	"dongne/internal/text"
)

// mergedPostings is ascending documents with their tallies, put together from several lists.
type mergedPostings struct {
	docs   []uint32
	freqs  []termFreq
	impact impact // in eighths; zero where it adds to no score
}

// expansion is the documents of the words that answer a pattern: the longest list as it is, the others as a run. For a document that is in both, the
// run has the tally of both.
type expansion struct {
	longest postingList
	weight  int // what an occurrence in longest counts; 0: no word answers
	rest    mergedPostings
	bits    bitset // all of these; nil: there are few
}

// expansionCache remembers groups: people look for the same words, for the same again with another filter, and always around the same neighbourhood.
type expansionCache struct {
	mu      sync.Mutex
	entries map[patternKey]*expansion
	size    int // bytes of the runs and sets, and some for each group
}

type patternKey struct {
	word string // or a field and values, see search.keyword
	mode text.Mode
}

const (
	expansionOverheadBytes = 512 // counted for a group besides its documents
	expansionBytesPerDoc   = 64  // that all groups may take for each document of the segment
)

// get returns the group of a key, which find finds if nobody asked for it of late.
func (g *expansionCache) get(s *Segment, key patternKey, build func() *expansion) *expansion {
	g.mu.Lock()
	cached := g.entries[key]
	g.mu.Unlock()
	if cached != nil {
		return cached
	}
	built := build()
	g.mu.Lock()
	defer g.mu.Unlock()
	size := expansionOverheadBytes + len(key.word) + 8*len(built.rest.docs) + 8*len(built.bits)
	if g.size += size; g.entries == nil || g.size > expansionBytesPerDoc*s.Len()+64*expansionOverheadBytes { // forgets all at once, and begins anew
		g.entries, g.size = map[patternKey]*expansion{}, size
	}
	g.entries[key] = built
	return built
}

func (s *Segment) expand(p *text.Pattern) *expansion {
	matches := s.dictionary.appendMatches(nil, p, s.words)
	if len(matches) == 0 {
		return &expansion{}
	}
	lists, weights := make([]postingList, len(matches)), make([]int, len(matches))
	longest := 0
	for i, a := range matches {
		if lists[i], weights[i] = s.postingList(a.term), a.class.Eighths(); lists[i].count > lists[longest].count {
			longest = i
		}
	}
	g := &expansion{longest: lists[longest], weight: weights[longest]}
	if len(matches) == 1 {
		return g
	}
	g.rest = mergePostings(slices.Delete(lists, longest, longest+1), slices.Delete(weights, longest, longest+1))
	if s.worthBitmap(g.longest.count + len(g.rest.docs)) {
		g.bits = newBitset(s.Len())
		for _, doc := range g.rest.docs {
			g.bits.add(doc)
		}
	}
	at := 0
	for doc, counts := range g.longest.all() {
		if at = gallop(g.rest.docs, at, doc); at < len(g.rest.docs) && g.rest.docs[at] == doc {
			g.rest.freqs[at] = g.rest.freqs[at].plus(counts.termFreq(g.weight))
		}
		if g.bits != nil {
			g.bits.add(doc)
		}
	}
	for i, doc := range g.rest.docs {
		g.rest.impact.add(g.rest.freqs[i].eighths(), toInts(s.lengths[doc]))
	}
	return g
}

// mergePostings puts the postings of several terms together, each with what one of its occurrences counts.
func mergePostings(lists []postingList, weights []int) mergedPostings {
	total := 0
	for _, l := range lists {
		total += l.count
	}
	all := make([]uint64, 0, total)
	for i, l := range lists {
		for doc, counts := range l.all() {
			all = append(all, uint64(doc)<<32|uint64(counts.termFreq(weights[i])))
		}
	}
	r := mergedPostings{docs: make([]uint32, 0, total), freqs: make([]termFreq, 0, total)}
	for _, p := range sortByUpperHalf(all) {
		doc, t := uint32(p>>32), termFreq(p)
		if last := len(r.docs) - 1; last >= 0 && r.docs[last] == doc {
			r.freqs[last] = r.freqs[last].plus(t)
			continue
		}
		r.docs, r.freqs = append(r.docs, doc), append(r.freqs, t)
	}
	return r
}

// sortByUpperHalf sorts by the upper halves: by counting, 11 bits at a time, if there are many.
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
