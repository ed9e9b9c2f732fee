package segment

import (
	"cmp"
	"slices"
)

// An iterator goes through documents that match a part of a question, in ascending order, and knows what they score.
type iterator interface {
	doc() uint32                                             // where it stands; none: behind the last
	seek(target uint32) uint32                               // goes to the first match at or behind target
	score() int64                                            // what doc adds to the score. Less than the truth if all together cannot reach what is needed
	blockMaxScore(from uint32) (maxScore int64, upTo uint32) // what matches from there on can add, and up to which document that holds
	maxScore() int64                                         // what any match can add
	setMinScore(score int64)                                 // documents that add less need not be found any more
	size() int                                               // about how many matches there are
}

// wordIterator is a pattern: the documents of a list, and of a run if there is one.
type wordIterator struct {
	first  cursor
	second *cursor // nil: there is none
	bits   bitset  // the documents of both; nil: there are few
}

// open begins at the first posting of a list.
func (w *wordIterator) open(s *search, l postingList, pattern, eighths int) {
	if w.first.open(s, l, pattern, eighths); w.first.bitmap != nil {
		w.bits = w.first.bits
	}
}

func (w *wordIterator) doc() uint32 {
	if w.second != nil {
		return min(w.first.doc, w.second.doc)
	}
	return w.first.doc
}

func (w *wordIterator) seek(target uint32) uint32 {
	doc := w.first.seek(target)
	if w.second != nil {
		doc = min(doc, w.second.seek(target))
	}
	return doc
}

func (w *wordIterator) score() int64 {
	c := &w.first
	if c.pattern < 0 {
		return 0
	}
	if w.second != nil && w.second.doc <= c.doc { // it has the tally of both
		c = w.second
	}
	return c.search.scoreDoc(c.pattern, c.termFreq(), c.doc)
}

// blockMaxScore is that of the first cursor up to the next document of the second, which usually has few.
func (w *wordIterator) blockMaxScore(from uint32) (int64, uint32) {
	maxScore, upTo := w.first.blockMaxScore(from)
	if w.second == nil {
		return maxScore, upTo
	}
	next := w.second.seek(from)
	if next > from {
		return maxScore, min(upTo, next-1)
	}
	return w.first.search.scoreDoc(w.first.pattern, w.second.termFreq(), from), from
}

func (w *wordIterator) maxScore() int64 {
	if w.second != nil {
		return max(w.first.maxScore(), w.second.maxScore())
	}
	return w.first.maxScore()
}

// maxScoreForLength returns the most that a document adds whose title has at least so many words.
func (w *wordIterator) maxScoreForLength(length int) int64 {
	if w.second != nil {
		return max(w.first.maxScoreForLength(length), w.second.maxScoreForLength(length))
	}
	return w.first.maxScoreForLength(length)
}

func (w *wordIterator) setMinScore(int64) {}

func (w *wordIterator) size() int {
	n := w.first.size()
	if w.second != nil {
		n += w.second.size()
	}
	return n
}

// allIterator is every document.
type allIterator struct{ current, end uint32 }

func (a *allIterator) doc() uint32 { return a.current }

func (a *allIterator) seek(target uint32) uint32 {
	if a.current = max(a.current, target); a.current >= a.end {
		a.current = noDoc
	}
	return a.current
}

func (a *allIterator) score() int64                         { return 0 }
func (a *allIterator) blockMaxScore(uint32) (int64, uint32) { return 0, noDoc }
func (a *allIterator) maxScore() int64                      { return 0 }
func (a *allIterator) setMinScore(int64)                    {}
func (a *allIterator) size() int                            { return int(a.end) }

// notIterator is the documents that its kid has not.
type notIterator struct {
	allIterator
	child iterator
}

func newNot(child iterator, end uint32) *notIterator {
	n := &notIterator{allIterator{0, end}, child}
	n.seek(0)
	return n
}

func (n *notIterator) seek(target uint32) uint32 {
	for doc := n.allIterator.seek(target); doc != noDoc && n.child.seek(doc) == doc; {
		doc = n.allIterator.seek(doc + 1)
	}
	return n.current
}

// andIterator is the documents that all of its kids have.
type andIterator struct {
	children []iterator // the smallest first
	sets     []bitset   // of the kids that have one
	current  uint32
}

func newAnd(children []iterator) iterator {
	if len(children) == 1 {
		return children[0]
	}
	slices.SortStableFunc(children, func(a, b iterator) int { return cmp.Compare(a.size(), b.size()) })
	a := &andIterator{children: children}
	for _, k := range children {
		if w, ok := k.(*wordIterator); ok && w.bits != nil {
			a.sets = append(a.sets, w.bits)
		}
	}
	a.current = a.nextCommon(children[0].doc())
	return a
}

func (a *andIterator) doc() uint32 { return a.current }

func (a *andIterator) seek(target uint32) uint32 {
	if a.current < target {
		a.current = a.nextCommon(a.children[0].seek(target))
	}
	return a.current
}

// nextCommon returns the first document from doc on, where the first kid stands, that all have.
func (a *andIterator) nextCommon(doc uint32) uint32 {
	for doc != noDoc {
		next := firstInAll(a.sets, doc)
		for i := 0; i < len(a.children) && next == doc; i++ {
			next = a.children[i].seek(doc)
		}
		if next == doc || next == noDoc {
			return next
		}
		doc = a.children[0].seek(next)
	}
	return noDoc
}

func (a *andIterator) score() (sum int64) {
	for _, k := range a.children {
		sum += k.score()
	}
	return sum
}

func (a *andIterator) blockMaxScore(from uint32) (sum int64, upTo uint32) {
	upTo = noDoc
	for _, k := range a.children {
		maxScore, until := k.blockMaxScore(from)
		sum, upTo = sum+maxScore, min(upTo, until)
	}
	return sum, upTo
}

func (a *andIterator) maxScore() (sum int64) {
	for _, k := range a.children {
		sum += k.maxScore()
	}
	return sum
}

func (a *andIterator) setMinScore(score int64) {
	slack := score - a.maxScore()
	for _, k := range a.children {
		k.setMinScore(slack + k.maxScore())
	}
}

func (a *andIterator) size() int { return a.children[0].size() }

// phraseIterator is the documents in which words stand side by side, in one field.
type phraseIterator struct {
	iterator // the documents that have them all
	words    []*wordIterator
}

func newPhrase(words []*wordIterator) *phraseIterator {
	children := make([]iterator, len(words))
	for i, w := range words {
		children[i] = w
	}
	p := &phraseIterator{iterator: newAnd(children), words: words}
	p.skipToMatch()
	return p
}

func (p *phraseIterator) seek(target uint32) uint32 {
	if p.doc() < target {
		p.iterator.seek(target)
		return p.skipToMatch()
	}
	return p.doc()
}

// skipToMatch goes on to the first document where the words stand side by side.
func (p *phraseIterator) skipToMatch() uint32 {
	for p.doc() != noDoc && !p.wordsAreAdjacent() {
		p.iterator.seek(p.doc() + 1)
	}
	return p.doc()
}

func (p *phraseIterator) wordsAreAdjacent() bool {
	var starts [2][]uint32 // in each field, where the words so far may have begun
	for i, w := range p.words {
		var fields [2][]uint32
		if i == 0 {
			starts[0], starts[1] = w.first.positions(w.first.search.phraseBuffers[0][:])
			continue
		}
		fields[0], fields[1] = w.first.positions(w.first.search.phraseBuffers[1][:])
		for f := range starts {
			starts[f] = keepFollowed(starts[f], fields[f], uint32(i))
		}
	}
	return len(starts[0])+len(starts[1]) > 0
}

// keepFollowed keeps the starts that have a position at this distance. Both are ascending.
func keepFollowed(starts, positions []uint32, distance uint32) []uint32 {
	kept := starts[:0]
	for _, s := range starts {
		for len(positions) > 0 && positions[0] < s+distance {
			positions = positions[1:]
		}
		if len(positions) > 0 && positions[0] == s+distance {
			kept = append(kept, s)
		}
	}
	return kept
}
