package segment

import (
	"cmp"
	"slices"
)

// An orIterator visits the documents that any of its children match. It implements MAXSCORE (Turtle
// and Flood 1995). Once the weakest children together cannot reach the minimum score, they become
// non-essential. Only the essential children then produce candidates, and the others are used only
// to score those candidates.
//
// If the children are a few words with long posting lists, a wordFilter produces the candidates
// instead.
type orIterator struct {
	children       []iterator // sorted by ascending maxScore
	sets           []bitset   // each child's bitset, or nil
	maxScoreSums   []int64    // element i is the sum of maxScore over children[:i+1]
	firstEssential int        // index of the first essential child
	minScore       int64
	current        uint32

	filter *wordFilter // nil unless all children are words, and 1 to maxFilterWords have a bitset
	rare   []iterator  // the words without a bitset, which the filter does not cover
}

func newOr(s *Segment, children []iterator) iterator {
	slices.SortStableFunc(children, func(a, b iterator) int {
		return cmp.Compare(a.maxScore(), b.maxScore())
	})
	o := &orIterator{
		children:     children,
		sets:         make([]bitset, len(children)),
		maxScoreSums: make([]int64, len(children)),
	}
	sum := int64(0)
	var frequent []*wordIterator
	for i, child := range children {
		sum += child.maxScore()
		o.maxScoreSums[i] = sum
		if w, ok := child.(*wordIterator); ok && w.bits != nil {
			frequent = append(frequent, w)
			o.sets[i] = w.bits
		} else if ok {
			o.rare = append(o.rare, child)
		}
	}
	allWords := len(frequent)+len(o.rare) == len(children)
	if allWords && len(frequent) > 0 && len(frequent) <= maxFilterWords {
		o.filter = newWordFilter(s, frequent)
	}
	o.current = o.next(0)
	return o
}

func (o *orIterator) doc() uint32 { return o.current }

func (o *orIterator) seek(target uint32) uint32 {
	if o.current < target {
		o.current = o.next(target)
	}
	return o.current
}

func (o *orIterator) next(target uint32) uint32 {
	doc, essential := noDoc, o.children[o.firstEssential:]
	if o.filter != nil {
		doc, essential = o.filter.seek(target), o.rare
	}
	for _, child := range essential {
		doc = min(doc, seekIfBefore(child, target))
	}
	return doc
}

// seekIfBefore seeks to target unless the iterator is already at or after it, and returns the
// iterator's document.
func seekIfBefore(it iterator, target uint32) uint32 {
	if doc := it.doc(); doc >= target {
		return doc
	}
	return it.seek(target)
}

// score adds up the children's scores, strongest first. It stops as soon as the minimum score is
// out of reach.
func (o *orIterator) score() (sum int64) {
	for i := len(o.children) - 1; i >= 0 && sum+o.maxScoreSums[i] >= o.minScore; i-- {
		if bits := o.sets[i]; bits != nil && !bits.has(o.current) {
			continue
		}
		if child := o.children[i]; seekIfBefore(child, o.current) == o.current {
			sum += child.score()
		}
	}
	return sum
}

// blockMaxScore adds up the block bounds of the essential children. For the non-essential children
// it uses their overall maximum. Their scores are so low that tighter bounds would not let the
// search skip many more documents.
func (o *orIterator) blockMaxScore(from uint32) (sum int64, upTo uint32) {
	if o.filter != nil {
		return o.maxScore(), noDoc
	}
	upTo = noDoc
	if o.firstEssential > 0 {
		sum = o.maxScoreSums[o.firstEssential-1]
	}
	for _, child := range o.children[o.firstEssential:] {
		maxScore, until := child.blockMaxScore(from)
		sum, upTo = sum+maxScore, min(upTo, until)
	}
	return sum, upTo
}

func (o *orIterator) maxScore() int64 { return o.maxScoreSums[len(o.maxScoreSums)-1] }

func (o *orIterator) setMinScore(score int64) {
	o.minScore = score
	if o.filter != nil {
		o.filter.setMinScore(score)
		return
	}
	for o.firstEssential < len(o.children)-1 && o.maxScoreSums[o.firstEssential] < score {
		o.firstEssential++
	}
}

func (o *orIterator) size() (sum int) {
	for _, child := range o.children {
		sum += child.size()
	}
	return sum
}
