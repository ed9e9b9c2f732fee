package segment

import (
	"math/bits"

	"dongne/search/rank"
)

// wordFilter finds the documents of frequent words that may have a score, without a look at each. Which of the words a document has is its way; that
// adds enough only to a title that is short enough.
type wordFilter struct {
	sets        []bitset                    // of each word
	maxScores   [][titleLengthCap]int64     // by word and length, the most that it adds to a document whose title has at least so many words
	shortTitles *[titleLengthCap + 1]bitset // by length, the documents whose titles have fewer words; at last, all
	limits      [1 << maxFilterWords]int8   // by way, as bits: its titles have fewer words than this. More words never have a lower limit
	doc         uint32                      // where it stands
	windowStart int                         // of the window
	window      window                      // documents that had enough when it was filled
	scratch     [maxFilterWords]window      // for fill
}

const (
	maxFilterWords = 5
	titleLengthCap = 16 // from so many words on, lengths are not told apart
)

func newWordFilter(s *Segment, words []*wordIterator) *wordFilter {
	w := &wordFilter{maxScores: make([][titleLengthCap]int64, len(words)), shortTitles: s.shortTitleSets(), windowStart: -1}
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

// setMinScore says how much a document has to have. That never falls.
func (w *wordFilter) setMinScore(score int64) {
	for subset := 1; subset < 1<<len(w.sets); subset++ {
		for w.limits[subset] > 0 && w.maxScore(subset, int(w.limits[subset])-1) < score {
			w.limits[subset]--
			w.windowStart = -1
		}
	}
}

func (w *wordFilter) maxScore(subset, length int) (sum int64) {
	for ; subset != 0; subset &= subset - 1 {
		sum += w.maxScores[bits.TrailingZeros(uint(subset))][length]
	}
	return sum
}

// seek goes to the first document at or behind target that may have enough.
func (w *wordFilter) seek(target uint32) uint32 {
	if w.doc < target {
		w.doc = w.next(target)
	}
	return w.doc
}

func (w *wordFilter) next(from uint32) uint32 {
	mask := ^uint64(0) << (from % 64)
	for at := int(from / 64); at < len(w.sets[0]); at++ {
		if start := at / len(w.window) * len(w.window); w.windowStart != start {
			w.windowStart = start
			w.window = *w.candidates(0, 0, &w.window)
		}
		if docs := w.window[at-w.windowStart] & mask; docs != 0 {
			return uint32(at*64 + bits.TrailingZeros64(docs))
		}
		mask = ^uint64(0)
	}
	return noDoc
}

// candidates returns the documents of the window that have enough if they have the words of a way, and perhaps some from a number on. It may use out.
func (w *wordFilter) candidates(subset, word int, out *window) *window {
	if word == len(w.sets) {
		return w.shortTitles[w.limits[subset]].window(w.windowStart)
	}
	withWord := subset | 1<<word
	if withAllRemaining := subset | (1<<len(w.sets) - 1<<word); w.limits[withAllRemaining] == 0 {
		return w.shortTitles[0].window(w.windowStart) // nothing
	}
	hasWord, ifPresent, ifAbsent := w.sets[word].window(w.windowStart), w.candidates(withWord, word+1, out), w.candidates(subset, word+1, &w.scratch[word])
	for i := range out {
		out[i] = hasWord[i]&ifPresent[i] | ifAbsent[i]
	}
	return out
}

// shortTitleSets returns the documents whose titles have fewer words than a number.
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
