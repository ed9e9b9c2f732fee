package source

// maxPositions limits the number of positions in one feature, and also the total number in all arcs
// of a TopoJSON file.
const maxPositions = 20_000_000

// An arrayContent specifies what the innermost arrays hold.
type arrayContent int

const (
	contentPositions arrayContent = iota
	contentArcRefs                // indexes of TopoJSON arcs, which form a ring
	contentArcs                   // positions of TopoJSON arcs; even an empty arc has an index
)

// The height of a nested array is its number of levels of brackets, and determines what the array
// represents. For example, [1,2] is a position, and [[1,2],[3,4]] is a ring.
const (
	heightEmpty = iota
	heightPosition
	heightRing
	heightPolygon
	heightMultiPolygon
)

// A coordinateParser reads nested arrays of numbers.
type coordinateParser struct {
	*scanner
	content      arrayContent
	positions    []position // the backing array of all rings
	ringStart    int        // the current ring's offset in positions
	rings        [][]position
	parts        [][][]position
	invalidCount int // the number of invalid positions or arc references
	tooDeep      bool
}

// readCoordinates reads positions or arc references at any nesting depth, and returns them as
// polygons of rings.
func (r *reader) readCoordinates(f *feature, content arrayContent) [][][]position {
	if r.peek() != '[' {
		r.skipValue()
		return nil
	}
	c := coordinateParser{
		scanner:   r.scanner,
		content:   content,
		positions: r.positions,
		ringStart: len(r.positions),
	}
	c.readArray(1)
	c.endRing()
	c.endPolygon()
	r.positions = c.positions
	f.badPositions += c.invalidCount
	f.tooDeep = f.tooDeep || c.tooDeep
	return c.parts
}

// readArray reads one array, and returns its height.
func (c *coordinateParser) readArray(depth int) (height int) {
	c.expect('[')
	switch next := c.peek(); {
	case next == ']':
		c.pos++
		// An empty TopoJSON arc still occupies an index, so it counts as a ring.
		if c.content == contentArcs && depth == 2 {
			return heightRing
		}
		return heightEmpty
	case next != '[' && c.content == contentArcRefs:
		return c.readArcRefs()
	case next != '[':
		return c.readPosition()
	}
	for more := true; more; more = c.nextElement(']') {
		if c.peek() != '[' || depth == heightMultiPolygon {
			c.tooDeep = c.tooDeep || depth == heightMultiPolygon
			c.invalidCount++
			c.skipValue()
			continue
		}
		childHeight := c.readArray(depth + 1)
		switch childHeight {
		case heightRing:
			c.endRing()
		case heightPolygon:
			c.endPolygon()
		}
		height = max(height, childHeight+1)
	}
	return height
}

// readPosition reads the rest of a position after its opening bracket, and returns its height.
func (c *coordinateParser) readPosition() int {
	var s position
	var ok, okY bool
	s.x, ok = c.readCoordinate()
	if c.nextElement(']') {
		s.y, okY = c.readCoordinate()
		for c.nextElement(']') { // ignore the altitude
			c.skipValue()
		}
	}
	if !ok || !okY {
		c.invalidCount++
		return heightPosition
	}
	if len(c.positions) == maxPositions {
		c.fail("a feature has more than %d positions", maxPositions)
		return heightPosition
	}
	c.positions = append(c.positions, s)
	return heightPosition
}

// readArcRefs reads the rest of an array of arc references after its opening bracket, and returns
// its height.
func (c *coordinateParser) readArcRefs() int {
	for more := true; more; more = c.nextElement(']') {
		if n, ok := c.readCoordinate(); ok {
			c.positions = append(c.positions, position{x: n})
		} else {
			c.invalidCount++
		}
	}
	return heightRing
}

func (c *coordinateParser) endRing() {
	if end := len(c.positions); end > c.ringStart || c.content == contentArcs {
		c.rings = append(c.rings, c.positions[c.ringStart:end:end])
		c.ringStart = end
	}
}

func (c *coordinateParser) endPolygon() {
	if c.rings != nil {
		c.parts, c.rings = append(c.parts, c.rings), nil
	}
}
