package segment

import (
	"math/bits"

	"dongne/full/search/rank"
)

// A wordFilter skips the documents that contain too few of the query's frequent words to reach the
// minimum score. Longer titles score less. Each subset of the words therefore has a length limit: a
// document with only those words scores too low if its title is that long or longer. The filter
// applies these limits to 64 documents at a time. A subset is a bit mask with one bit per word.
type wordFilter struct {
	sets []bitset // the documents of each word
	// maxScores[word][n] is the word's highest score in a title of at least n words.
	maxScores   [][titleLengthCap]int64
	shortTitles *[titleLengthCap + 1]bitset // see shortTitleSets
	// A title that has exactly a given subset of the query's words is a candidate only if it is
	// shorter than limits[subset] words. A superset never has a lower limit.
	limits [1 << maxFilterWords]int8
	doc    uint32 // the current document
	// windowStart is the index in the bitsets at which the window starts, or -1 if the window must
	// be recomputed.
	windowStart int
	window      window                 // the candidates at the time when the window was computed
	scratch     [maxFilterWords]window // buffers for the recursive method candidates
}

const (
	maxFilterWords = 5
	titleLengthCap = 16 // the filter does not distinguish longer titles
)

func newWordFilter(s *Segment, words []*wordIterator) *wordFilter {
	w := &wordFilter{
		maxScores:   make([][titleLengthCap]int64, len(words)),
		shortTitles: s.shortTitleSets(),
		windowStart: -1,
	}
	for i, word := range words {
		w.sets = append(w.sets, word.bits)
		for length := range w.maxScores[i] {
			w.maxScores[i][length] = word.maxScoreForLength(length)
		}
	}
	for subset := 1; subset < 1<<len(words); subset++ {
		w.limits[subset] = titleLengthCap
	}
	w.doc = w.next(0)
	return w
}

// setMinScore lowers the title length limits for a new minimum score, which must not decrease
// between calls.
func (w *wordFilter) setMinScore(score int64) {
	for subset := 1; subset < 1<<len(w.sets); subset++ {
		for w.limits[subset] > 0 && w.maxScore(subset, int(w.limits[subset])-1) < score {
			w.limits[subset]--
			w.windowStart = -1
		}
	}
}

// maxScore returns the highest score of a subset of the words in a title of at least length words.
func (w *wordFilter) maxScore(subset, length int) (sum int64) {
	for ; subset != 0; subset &= subset - 1 {
		sum += w.maxScores[bits.TrailingZeros(uint(subset))][length]
	}
	return sum
}

// seek advances to the first candidate at or after target, and returns it.
func (w *wordFilter) seek(target uint32) uint32 {
	if w.doc < target {
		w.doc = w.next(target)
	}
	return w.doc
}

func (w *wordFilter) next(from uint32) uint32 {
	mask := ^uint64(0) << (from % 64)
	for i := int(from / 64); i < len(w.sets[0]); i++ {
		if start := i / len(w.window) * len(w.window); w.windowStart != start {
			w.windowStart = start
			w.window = *w.candidates(0, 0, &w.window)
		}
		if docs := w.window[i-w.windowStart] & mask; docs != 0 {
			return uint32(i*64 + bits.TrailingZeros64(docs))
		}
		mask = ^uint64(0)
	}
	return noDoc
}

// candidates returns the documents in the current window whose title is short enough for the query
// words that it contains.
//
// Each level of the recursion handles one word. Earlier levels have handled the words before
// nextWord, and subset records which ones are assumed to be present. This level recurses once
// with nextWord present and once with it absent, and combines the two results. The result is either
// out or a window of w.shortTitles.
func (w *wordFilter) candidates(subset, nextWord int, out *window) *window {
	if nextWord == len(w.sets) {
		return w.shortTitles[w.limits[subset]].window(w.windowStart)
	}
	withWord := subset | 1<<nextWord
	withAllRemaining := subset | (1<<len(w.sets) - 1<<nextWord)
	if w.limits[withAllRemaining] == 0 {
		return w.shortTitles[0].window(w.windowStart) // the empty set
	}
	hasWord := w.sets[nextWord].window(w.windowStart)
	ifPresent := w.candidates(withWord, nextWord+1, out)
	ifAbsent := w.candidates(subset, nextWord+1, &w.scratch[nextWord])
	for i := range out {
		out[i] = hasWord[i]&ifPresent[i] | ifAbsent[i]
	}
	return out
}

// shortTitleSets returns an array of bitsets. Element n has the documents whose title has fewer
// than n words. The last element has all documents.
func (s *Segment) shortTitleSets() *[titleLengthCap + 1]bitset {
	s.shortTitles.Do(func() {
		s.shortTitles.byLength = new([titleLengthCap + 1]bitset)
		for n := range s.shortTitles.byLength {
			s.shortTitles.byLength[n] = newBitset(s.Len())
		}
		for doc, lengths := range s.lengths {
			s.shortTitles.byLength[min(int(lengths[rank.Title])+1, titleLengthCap)].add(uint32(doc))
		}
		for n := 1; n <= titleLengthCap; n++ {
			for i, docs := range s.shortTitles.byLength[n-1] {
				s.shortTitles.byLength[n][i] |= docs
			}
		}
	})
	return s.shortTitles.byLength
}
