package segment

import (
	"encoding/binary"

	"dongne/search/rank"
)

// A cursor goes through the postings of a term, or through postings that were put together from several terms.
type cursor struct {
	postingList
	*mergedPostings // or, if it is nil, the list
	*bitmap         // the same as the list, if that is long
	search          *search
	pattern         int    // of the question, whose scores it adds; -1: none
	weight          int    // what one occurrence counts
	doc             uint32 // where it stands; none: behind the last

	blockIndex   int // of the block; -1: none yet
	block        block
	index        int    // in the block, or in the run
	blockLastDoc uint32 // document of the block

	cachedMax    int64  // the most that any posting adds, see highest; -1: not known yet
	boundBlock   int    // the block that the bound below is of; -1: none yet
	blockMax     int64  // that a posting of it adds
	blockMaxUpTo uint32 // its last document

	positionsStart                uint32 // where the positions of the block begin
	skippedPostings, skippedBytes int    // positions: how many postings of the block were passed, in how many bytes
}

// open begins at the first posting of a list.
func (c *cursor) open(s *search, l postingList, pattern, weight int) {
	c.postingList, c.search, c.pattern, c.weight, c.blockIndex, c.boundBlock = l, s, pattern, weight, -1, -1
	c.bitmap = s.bitmaps.get(s.Segment, l.term, &l)
	c.doc = c.next(0)
	if c.cachedMax = -1; l.count > blockLen {
		c.cachedMax = c.maxScoreFor(l.impact())
	}
}

// maxScore returns the most that any posting adds. Of a short list few ask.
func (c *cursor) maxScore() int64 {
	if c.cachedMax >= 0 {
		return c.cachedMax
	}
	if c.cachedMax = 0; c.pattern >= 0 {
		for doc, counts := range c.postingList.all() {
			c.cachedMax = max(c.cachedMax, c.search.scoreDoc(c.pattern, counts.termFreq(c.weight), doc))
		}
	}
	return c.cachedMax
}

// openMerged begins at the first document of a run.
func (c *cursor) openMerged(s *search, r *mergedPostings, pattern int) {
	c.mergedPostings, c.search, c.pattern, c.weight, c.doc = r, s, pattern, 1, noDoc
	if len(r.docs) > 0 {
		c.doc, c.cachedMax = r.docs[0], c.maxScoreFor(r.impact)
	}
}

func (c *cursor) size() int {
	if c.mergedPostings != nil {
		return len(c.docs)
	}
	return c.count
}

// seek goes to the first posting at or behind target.
func (c *cursor) seek(target uint32) uint32 {
	if c.doc < target {
		c.doc = c.next(target)
	}
	return c.doc
}

func (c *cursor) next(target uint32) uint32 {
	switch {
	case c.mergedPostings != nil:
		if c.index = gallop(c.docs, c.index, target); c.index == len(c.docs) {
			return noDoc
		}
		return c.docs[c.index]
	case c.bitmap != nil:
		return c.bits.next(target)
	}
	return c.seekInList(target)
}

// gallop returns the place from at on of the first document at or behind target.
func gallop(docs []uint32, at int, target uint32) int {
	low, step := at, 1
	for at < len(docs) && docs[at] < target {
		low = at + 1
		at += step
		step *= 2
	}
	for high := min(at, len(docs)); low < high; {
		if middle := (low + high) / 2; docs[middle] < target {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// seekInList goes to the place in the list of the first posting at or behind target, which is not before the last one, and returns its document.
func (c *cursor) seekInList(target uint32) uint32 {
	if c.blockIndex < 0 || c.blockLastDoc < target {
		index := c.blockIndex + 1
		if c.count > blockLen {
			for index < c.blocks() && c.postingList.lastDoc(index) < target {
				index++
			}
		}
		if !c.loadBlock(index) || c.blockLastDoc < target {
			return noDoc
		}
	}
	if doc := c.block.doc(c.index); doc >= target {
		return doc
	}
	low, high := c.index+1, c.block.len-1 // the last one is not before target
	if doc := c.block.doc(low); doc >= target {
		high = low
	}
	for low < high {
		if middle := (low + high) / 2; c.block.doc(middle) < target {
			low = middle + 1
		} else {
			high = middle
		}
	}
	c.index = low
	return c.block.doc(low)
}

// loadBlock opens a block; false: there is none.
func (c *cursor) loadBlock(index int) bool {
	if index >= c.blocks() {
		return false
	}
	c.search.countSteps(blockLen)
	c.blockIndex, c.index, c.skippedPostings, c.skippedBytes = index, 0, 0, 0
	c.block, c.positionsStart = c.postingList.openBlock(index)
	c.blockLastDoc = c.block.doc(c.block.len - 1)
	return true
}

// termFreq is that of doc.
func (c *cursor) termFreq() termFreq {
	switch {
	case c.mergedPostings != nil:
		return c.freqs[c.index]
	case c.bitmap != nil && c.onlyInTitle(c.doc):
		return newTermFreq(c.weight, 0)
	}
	c.seekInList(c.doc)
	return c.block.occurrences(c.index).termFreq(c.weight)
}

// blockMaxScore returns the most that a posting from the document on can add, up to which document that holds.
func (c *cursor) blockMaxScore(from uint32) (int64, uint32) {
	if c.mergedPostings != nil || c.count <= blockLen {
		return c.maxScore(), noDoc
	}
	if c.boundBlock >= 0 && from <= c.blockMaxUpTo {
		return c.blockMax, c.blockMaxUpTo
	}
	block := max(c.boundBlock, 0)
	for block < c.blocks() && c.postingList.lastDoc(block) < from {
		block++
	}
	if c.boundBlock, c.blockMax, c.blockMaxUpTo = block, 0, noDoc; block < c.blocks() {
		c.blockMax, c.blockMaxUpTo = c.maxScoreFor(readImpact(c.skipEntry(block)[12:])), c.postingList.lastDoc(block)
	}
	return c.blockMax, c.blockMaxUpTo
}

// maxScoreForLength returns the most that a document adds whose title has at least so many words.
func (c *cursor) maxScoreForLength(length int) int64 {
	var b impact
	switch {
	case c.mergedPostings != nil:
		b = c.mergedPostings.impact
	case c.count <= blockLen:
		return c.maxScore()
	default:
		b = c.postingList.impact()
	}
	b.minLength[rank.Title] = max(b.minLength[rank.Title], length)
	return c.maxScoreFor(b)
}

func (c *cursor) maxScoreFor(b impact) int64 {
	if c.pattern < 0 {
		return 0
	}
	if c.mergedPostings == nil {
		b.maxFreq[rank.Title] = min(b.maxFreq[rank.Title], 1) // see tally
	}
	for f := range b.maxFreq {
		b.maxFreq[f] *= c.weight
	}
	return c.search.scoreFreq(c.pattern, b.maxFreq, b.minLength)
}

// positions reads into buf where the word stands in the title and in the body of the document.
func (c *cursor) positions(buf []uint32) (title, body []uint32) {
	c.seekInList(c.doc)
	data := c.postingList.positions[c.positionsStart:]
	for ; ; c.skippedPostings++ {
		counts := c.block.occurrences(c.skippedPostings)
		offset := c.skippedBytes
		buf = buf[:0]
		for _, count := range counts {
			last := uint32(0)
			for range count {
				gap, size := binary.Uvarint(data[offset:])
				offset += size
				last += uint32(gap)
				buf = append(buf, last)
			}
		}
		if c.skippedPostings == c.index {
			return buf[:counts[0]], buf[counts[0]:]
		}
		c.skippedBytes = offset
	}
}
