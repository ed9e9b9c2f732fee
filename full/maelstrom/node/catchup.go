package node

import "math"

// laggingAfter is how many attempts to create a slot must fail in a row before a node assumes that
// it is far behind.
const laggingAfter = 4

// catchUp decides how many slots a node reads after it has failed to create a slot. Normally the
// node reads one. If it is far behind, it reads the rest of the log. This choice affects only the
// number of messages, not correctness.
type catchUp struct {
	readsLeft     int // slots to read before the next create
	failedCreates int // consecutive creates that found their slot taken
	readsInRow    int // consecutive reads that found their slot
}

// readCount returns how many slots to read concurrently. The number grows while a lagging node
// catches up.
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
