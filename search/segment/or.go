package segment

import (
	"cmp"
	"slices"
)

// orIterator is the documents that any of its kids has. Once a document must add more than the weakest kids can add together, these lead nowhere
// by themselves: the others are gone through, and these asked about what was found (MAXSCORE: Turtle and Flood 1995). Of few words
// with long lists only the documents are looked at that have enough of them for their length, see ways.
type orIterator struct {
	children       []iterator // that which can add least first
	sets           []bitset   // of the kids; nil: it has none
	maxScoreSums   []int64    // the most that this kid and those before it add together
	firstEssential int        // of the kids that lead
	minScore       int64
	current        uint32

	filter *wordFilter // nil: the kids are others than words, or too many
	rare   []iterator  // the words that have no set
}

func newOr(s *Segment, children []iterator) iterator {
	slices.SortStableFunc(children, func(a, b iterator) int { return cmp.Compare(a.maxScore(), b.maxScore()) })
	o := &orIterator{children: children, sets: make([]bitset, len(children)), maxScoreSums: make([]int64, len(children))}
	sum := int64(0)
	var frequent []*wordIterator
	for i, k := range children {
		sum += k.maxScore()
		o.maxScoreSums[i] = sum
		if w, ok := k.(*wordIterator); ok && w.bits != nil {
			frequent, o.sets[i] = append(frequent, w), w.bits
		} else if ok {
			o.rare = append(o.rare, k)
		}
	}
	if len(frequent) > 0 && len(frequent) <= maxFilterWords && len(frequent)+len(o.rare) == len(children) {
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
	for _, k := range essential {
		doc = min(doc, seekIfBefore(k, target))
	}
	return doc
}

// seekIfBefore seeks, unless the kid stands there or behind.
func seekIfBefore(k iterator, target uint32) uint32 {
	if doc := k.doc(); doc >= target {
		return doc
	}
	return k.seek(target)
}

func (o *orIterator) score() (sum int64) {
	for i := len(o.children) - 1; i >= 0 && sum+o.maxScoreSums[i] >= o.minScore; i-- {
		if bits := o.sets[i]; bits != nil && !bits.has(o.current) {
			continue
		}
		if k := o.children[i]; seekIfBefore(k, o.current) == o.current {
			sum += k.score()
		}
	}
	return sum
}

// blockMaxScore takes those that do not lead as they are at most, as there is little to gain from their blocks.
func (o *orIterator) blockMaxScore(from uint32) (sum int64, upTo uint32) {
	if o.filter != nil {
		return o.maxScore(), noDoc
	}
	if upTo = noDoc; o.firstEssential > 0 {
		sum = o.maxScoreSums[o.firstEssential-1]
	}
	for _, k := range o.children[o.firstEssential:] {
		maxScore, until := k.blockMaxScore(from)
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
	for _, k := range o.children {
		sum += k.size()
	}
	return sum
}
