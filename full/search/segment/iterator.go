package segment

import (
	"cmp"
	"slices"

	"dongne/full/internal/text"
	"dongne/full/search/query"
)

// An iterator visits the documents that match one part of a query in ascending order, and scores
// them.
type iterator interface {
	// doc returns the current document, or noDoc at the end.
	doc() uint32
	// seek advances to the first match at or after target, and returns it.
	seek(target uint32) uint32
	// score returns the current document's score. If the document cannot reach the score that was
	// passed to setMinScore, the result might be lower than the true score.
	score() int64
	// blockMaxScore returns an upper bound for the scores of the matches in the range [from, upTo].
	blockMaxScore(from uint32) (maxScore int64, upTo uint32)
	// maxScore returns an upper bound for the score of any match.
	maxScore() int64
	// setMinScore allows the iterator to skip documents that score less than score.
	setMinScore(score int64)
	// size estimates the number of matches.
	size() int
}

// A wordIterator visits the documents that match one pattern. The first cursor reads the longest
// posting list of the pattern's expansion, and the second reads the rest.
type wordIterator struct {
	first  cursor
	second *cursor // nil if the first cursor covers all matches
	bits   bitset  // the documents of both cursors; nil if there are only a few

	occurrences []docPosition // of both cursors; set only in a phrase, and if there are two
}

// open positions the iterator at the first posting of l.
func (w *wordIterator) open(s *search, l postingList, pattern, weight int) {
	w.first.open(s, l, pattern, weight)
	if w.first.bitmap != nil {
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
	if w.second != nil && w.second.doc <= c.doc { // the second cursor has the combined frequency
		c = w.second
	}
	return c.search.scoreDoc(c.pattern, c.termFreq(), c.doc)
}

// blockMaxScore returns the first cursor's bound, but ends the range before the second cursor's
// next document. Each document of the second cursor gets a range of its own, whose bound is the
// document's exact score. The second cursor usually has few documents, so the other ranges stay
// long.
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

// maxScoreForLength returns an upper bound for the score of a document whose title has at least
// length words.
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

// positions is like cursor.positions, for all words that match the pattern.
func (w *wordIterator) positions(buf []uint32) (title, body []uint32) {
	if w.second == nil {
		return w.first.positions(buf)
	}
	doc := docPosition(w.doc())
	i, _ := slices.BinarySearch(w.occurrences, doc<<32)
	for ; i < len(w.occurrences) && w.occurrences[i]>>32 == doc; i++ {
		if at := uint32(w.occurrences[i]); at < inBody {
			title = append(title, at)
		} else {
			body = append(body, at-inBody)
		}
	}
	return title, body
}

// An allIterator visits every document before end.
type allIterator struct{ current, end uint32 }

func (a *allIterator) doc() uint32 { return a.current }

func (a *allIterator) seek(target uint32) uint32 {
	a.current = max(a.current, target)
	if a.current >= a.end {
		a.current = noDoc
	}
	return a.current
}

func (a *allIterator) score() int64                         { return 0 }
func (a *allIterator) blockMaxScore(uint32) (int64, uint32) { return 0, noDoc }
func (a *allIterator) maxScore() int64                      { return 0 }
func (a *allIterator) setMinScore(int64)                    {}
func (a *allIterator) size() int                            { return int(a.end) }

// A notIterator visits the documents that its child does not match.
type notIterator struct {
	allIterator
	child iterator
}

func newNot(child iterator, end uint32) *notIterator {
	n := &notIterator{allIterator: allIterator{end: end}, child: child}
	n.seek(0)
	return n
}

func (n *notIterator) seek(target uint32) uint32 {
	for doc := n.allIterator.seek(target); doc != noDoc && n.child.seek(doc) == doc; {
		doc = n.allIterator.seek(doc + 1)
	}
	return n.current
}

// An andIterator visits the documents that all of its children match.
type andIterator struct {
	children []iterator // sorted by ascending size
	sets     []bitset   // the bitsets of the children that have one
	current  uint32
}

func newAnd(children []iterator) iterator {
	if len(children) == 1 {
		return children[0]
	}
	slices.SortStableFunc(children, func(a, b iterator) int { return cmp.Compare(a.size(), b.size()) })
	a := &andIterator{children: children}
	for _, child := range children {
		if w, ok := child.(*wordIterator); ok && w.bits != nil {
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

// nextCommon returns the first document at or after doc that all children match. The first child
// must be positioned at doc.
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
	for _, child := range a.children {
		sum += child.score()
	}
	return sum
}

func (a *andIterator) blockMaxScore(from uint32) (sum int64, upTo uint32) {
	upTo = noDoc
	for _, child := range a.children {
		maxScore, until := child.blockMaxScore(from)
		sum, upTo = sum+maxScore, min(upTo, until)
	}
	return sum, upTo
}

func (a *andIterator) maxScore() (sum int64) {
	for _, child := range a.children {
		sum += child.maxScore()
	}
	return sum
}

// setMinScore passes a minimum score to each child. That is the score that the child must reach
// even if all other children reach their maximum.
func (a *andIterator) setMinScore(score int64) {
	slack := score - a.maxScore()
	for _, child := range a.children {
		child.setMinScore(slack + child.maxScore())
	}
}

func (a *andIterator) size() int { return a.children[0].size() }

// A phraseIterator visits the documents that have its words consecutively in one field.
type phraseIterator struct {
	iterator // the documents that contain all of the words
	words    []*wordIterator
	leaf     *query.Leaf
	search   *search
	reader   documentReader
	folded   []byte // a reused buffer
}

func newPhrase(r *search, leaf *query.Leaf, words []*wordIterator) *phraseIterator {
	children := make([]iterator, len(words))
	for i, w := range words {
		children[i] = w
		if w.second != nil {
			pattern := leaf.Patterns[i]
			key := patternKey{`"` + pattern.Word, pattern.Mode} // no word has a quote
			build := func() *expansion { return r.findOccurrences(pattern) }
			w.occurrences = r.expansions.get(r.Segment, key, build).occurrences
		}
	}
	p := &phraseIterator{iterator: newAnd(children), words: words, leaf: leaf, search: r}
	p.reader.Segment = r.Segment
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

// skipToMatch advances until the current document contains the phrase, and returns that document.
func (p *phraseIterator) skipToMatch() uint32 {
	for p.doc() != noDoc && !(p.wordsAreAdjacent() && p.separatorMatches()) {
		p.iterator.seek(p.doc() + 1)
	}
	return p.doc()
}

// separatorMatches reports whether the current document has the phrase with the right separator.
// Separators are not indexed, so it reads the document. A read error ends the search.
func (p *phraseIterator) separatorMatches() bool {
	if p.leaf.Separator == nil {
		return true
	}
	if p.search.err != nil || !p.search.accepts(p.doc()) {
		return false
	}
	var v Version
	v, p.search.err = p.reader.version(p.doc())
	for _, field := range []string{v.Document.Title, v.Document.Body} {
		p.search.countSteps(len(field) / 8) // about one step for each word
		p.folded = text.Fold(p.folded[:0], field)
		if p.leaf.MatchesText(p.folded) {
			return true
		}
	}
	return false
}

// wordsAreAdjacent reports whether the current document has the phrase's words in sequence.
func (p *phraseIterator) wordsAreAdjacent() bool {
	var starts [2][]uint32 // for each field, the positions at which the words so far occur in sequence
	for i, w := range p.words {
		var fields [2][]uint32
		if i == 0 {
			starts[0], starts[1] = w.positions(p.search.phraseBuffers[0][:])
			continue
		}
		fields[0], fields[1] = w.positions(p.search.phraseBuffers[1][:])
		for f := range starts {
			starts[f] = keepFollowed(starts[f], fields[f], uint32(i))
		}
	}
	return len(starts[0])+len(starts[1]) > 0
}

// keepFollowed filters starts in place. It keeps an element s only if positions contains
// s+distance. Both slices must be sorted.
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
