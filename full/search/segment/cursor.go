package segment

import (
	"encoding/binary"

	"dongne/full/search/rank"
)

// A cursor iterates over the posting list of one term, or over the merged postings of several
// terms.
type cursor struct {
	postingList
	*mergedPostings // if not nil, the cursor reads these postings instead of the list
	*bitmap         // the list as a bitmap; nil if the list is short
	search          *search
	pattern         int    // index of the query pattern to score, or unscored
	weight          int    // weight of one occurrence, in eighths
	doc             uint32 // the current document, or noDoc at the end

	blockIndex   int // index of the loaded block; -1 before the first
	block        block
	index        int    // index of the current posting in the block or in the merged postings
	blockLastDoc uint32 // the last document of the loaded block

	cachedMax    int64  // the result of maxScore; -1 if not computed yet
	boundBlock   int    // the block that blockMax describes; -1 before the first
	blockMax     int64  // the highest score that a posting of boundBlock can have
	blockMaxUpTo uint32 // the last document of boundBlock

	positionsStart                uint32 // offset of the loaded block's word positions
	skippedPostings, skippedBytes int    // how much of the loaded block the method positions has passed
}

// open positions the cursor at the first posting of l.
func (c *cursor) open(s *search, l postingList, pattern, weight int) {
	c.postingList, c.search = l, s
	c.pattern, c.weight = pattern, weight
	c.blockIndex, c.boundBlock = -1, -1
	c.bitmap = s.bitmaps.get(s.Segment, l.term, &l)
	c.doc = c.next(0)
	c.cachedMax = -1
	if l.count > blockLen {
		c.cachedMax = c.maxScoreFor(l.impact())
	}
}

// maxScore returns an upper bound for the score of any posting. A list with a single block has no
// stored bound, so its bound is computed on first use.
func (c *cursor) maxScore() int64 {
	if c.cachedMax >= 0 {
		return c.cachedMax
	}
	c.cachedMax = 0
	if c.pattern >= 0 {
		for doc, counts := range c.postingList.all() {
			c.cachedMax = max(c.cachedMax, c.search.scoreDoc(c.pattern, counts.termFreq(c.weight), doc))
		}
	}
	return c.cachedMax
}

// openMerged positions the cursor at the first document of merged.
func (c *cursor) openMerged(s *search, merged *mergedPostings, pattern int) {
	c.mergedPostings, c.search = merged, s
	c.pattern, c.weight = pattern, 1
	c.doc = noDoc
	if len(merged.docs) > 0 {
		c.doc, c.cachedMax = merged.docs[0], c.maxScoreFor(merged.impact)
	}
}

func (c *cursor) size() int {
	if c.mergedPostings != nil {
		return len(c.docs)
	}
	return c.count
}

// seek advances to the first document at or after target, and returns it.
func (c *cursor) seek(target uint32) uint32 {
	if c.doc < target {
		c.doc = c.next(target)
	}
	return c.doc
}

func (c *cursor) next(target uint32) uint32 {
	switch {
	case c.mergedPostings != nil:
		c.index = gallop(c.docs, c.index, target)
		if c.index == len(c.docs) {
			return noDoc
		}
		return c.docs[c.index]
	case c.bitmap != nil:
		return c.bits.next(target)
	}
	return c.seekInList(target)
}

// gallop returns the index of the first document that is at least target, or len(docs). It searches
// from the index start, first with doubling steps and then by bisection.
func gallop(docs []uint32, start int, target uint32) int {
	low, step := start, 1
	for start < len(docs) && docs[start] < target {
		low = start + 1
		start += step
		step *= 2
	}
	for high := min(start, len(docs)); low < high; {
		if middle := (low + high) / 2; docs[middle] < target {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// seekInList advances to the first posting at or after target in the encoded list, and returns its
// document or noDoc. Targets must not decrease between calls.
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
	// Most seeks go to the current or the next posting, so try those before a binary search.
	if doc := c.block.doc(c.index); doc >= target {
		return doc
	}
	low, high := c.index+1, c.block.len-1 // the block's last document is at least target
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

// loadBlock makes the block with the given index current. It returns false if there is no such
// block.
func (c *cursor) loadBlock(index int) bool {
	if index >= c.blocks() {
		return false
	}
	c.search.countSteps(blockLen)
	c.blockIndex, c.index = index, 0
	c.skippedPostings, c.skippedBytes = 0, 0
	c.block, c.positionsStart = c.postingList.openBlock(index)
	c.blockLastDoc = c.block.doc(c.block.len - 1)
	return true
}

// termFreq returns the term frequency in the current document.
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

// blockMaxScore returns an upper bound for the scores in a range of documents, and the last
// document of that range. The range starts at the given document.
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
	c.boundBlock = block
	c.blockMax, c.blockMaxUpTo = 0, noDoc
	if block < c.blocks() {
		c.blockMax = c.maxScoreFor(readImpact(c.skipEntry(block)[skipImpactOffset:]))
		c.blockMaxUpTo = c.postingList.lastDoc(block)
	}
	return c.blockMax, c.blockMaxUpTo
}

// maxScoreForLength returns an upper bound for the score of a document whose title has at least
// length words.
func (c *cursor) maxScoreForLength(length int) int64 {
	var limits impact
	switch {
	case c.mergedPostings != nil:
		limits = c.mergedPostings.impact
	case c.count <= blockLen:
		return c.maxScore()
	default:
		limits = c.postingList.impact()
	}
	limits.minLength[rank.Title] = max(limits.minLength[rank.Title], length)
	return c.maxScoreFor(limits)
}

// maxScoreFor returns the highest score that is possible within the given limits.
func (c *cursor) maxScoreFor(limits impact) int64 {
	if c.pattern < 0 {
		return 0
	}
	if c.mergedPostings == nil {
		// A word counts only once in a title; see termFreq.
		limits.maxFreq[rank.Title] = min(limits.maxFreq[rank.Title], 1)
	}
	for f := range limits.maxFreq {
		limits.maxFreq[f] *= c.weight
	}
	return c.search.scoreFreq(c.pattern, limits.maxFreq, limits.minLength)
}

// positions returns the word's positions in the title and in the body of the current document. The
// results are stored in buf.
func (c *cursor) positions(buf []uint32) (title, body []uint32) {
	c.seekInList(c.doc)
	data := c.postingList.positions[c.positionsStart:]
	// Positions have variable lengths, so decode them for every posting up to the current one.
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
