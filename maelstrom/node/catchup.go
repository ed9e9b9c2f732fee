package node

import "math"

// laggingAfter is how many creates in a row must fail before a node assumes that it is far behind.
const laggingAfter = 4

// catchUp decides how many slots to read after a create has failed: one, or the rest of the log if
// the node is far behind. This affects only the message count.
type catchUp struct {
	readsLeft     int // slots to read before the next create
	failedCreates int // consecutive creates that found their slot taken
	readsInRow    int // consecutive reads that found their slot
}

// readCount returns how many slots to read concurrently. It grows while a lagging node catches up.
func (c *catchUp) readCount() int { return min(1+c.readsInRow/4, maxReadAhead) }

func (c *catchUp) recordCreated() {
	c.failedCreates = 0
	c.readsInRow = 0
}

func (c *catchUp) recordTaken() {
	c.failedCreates++
	c.readsLeft = 1
}

func (c *catchUp) recordFound() {
	c.readsInRow++
	c.readsLeft--
	if c.failedCreates >= laggingAfter { // read to the end of the log
		c.readsLeft = math.MaxInt
	}
}

func (c *catchUp) recordNotFound() {
	c.readsLeft = 0
	c.readsInRow = 0
}
