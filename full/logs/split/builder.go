package split

import (
	"slices"

	"dongne/full/logs/line"
)

const (
	// BlockRows is the maximum number of lines in a block. The index locates a word to within a
	// granule of GranuleRows lines.
	BlockRows   = 1024
	GranuleRows = 128

	maxBlockBytes      = 4 << 20 // a block is full when its lines reach this size
	maxCellsPerLine    = 256     // a line with more scalars is stored verbatim
	maxShapesPerBlock  = 128
	maxColumnsPerBlock = 1024
	maxKnownShapes     = 4096 // shapes that a Builder remembers from block to block
)

// form is the way in which a column's values appear in their lines.
type form uint8

const (
	quoted    form = iota // strings, without their quotes
	number                // numbers
	literal               // true, false, null, [] and {}
	wholeLine             // entire lines that do not fit into columns
)

// formOf returns the form of a scalar.
func formOf(kind line.Kind) form {
	switch kind {
	case line.String:
		return quoted
	case line.Number:
		return number
	}
	return literal
}

// field identifies a column. Values with the same path but different forms are in different
// columns.
type field struct {
	path string
	form form
}

// kind returns the JSON type of a value of this form.
func (f form) kind(text []byte) line.Kind {
	switch f {
	case quoted:
		return line.String
	case number:
		return line.Number
	}
	switch text[0] {
	case 't':
		return line.True
	case 'f':
		return line.False
	case 'n':
		return line.Null
	}
	return line.Empty
}

// column holds the values of one field for the lines of a block. A cell is one occurrence of the
// field in a line, and a row is a line's position in the block.
type column struct {
	field
	texts // the column's values
	// ids has, for each cell, the position of the cell's value in texts. If ids is nil, cell i has
	// value i.
	ids *dictIndexes
	// rows has the row of each cell. If rows is nil, cell i belongs to row i.
	rows []uint16
}

// values returns the values of a column that a Builder created.
func (c *column) values() *values { return c.texts.(*values) }

func (c *column) cells() int {
	if c.ids != nil {
		return c.ids.n
	}
	return c.len()
}

func (c *column) cell(i int, buf []byte) []byte {
	if c.ids != nil {
		i = c.ids.at(i)
	}
	return c.text(i, buf)
}

func (c *column) row(cell int) int {
	if c.rows != nil {
		return int(c.rows[cell])
	}
	return cell
}

// cellOf returns the index of the first cell in a row. The row must have a cell in this column.
func (c *column) cellOf(row int) int {
	if c.rows == nil {
		return row
	}
	i, _ := slices.BinarySearch(c.rows, uint16(row))
	return i
}

// shape is the text around the scalars of a line.
type shape struct {
	// segments holds the text before each scalar, followed by the text after the last one. Several
	// shapes can share one list. This shape's part of the list starts at the index firstSegment.
	segments     texts
	firstSegment int

	columns []int // the block's column for each scalar
}

// knownShape is a shape that a Builder has seen before.
type knownShape struct {
	shape
	fields []field
	times  []line.TimeCell  // the scalars that may hold the line's time
	levels []line.LevelCell // the scalars that may hold the line's level
	block  *content         // the last block that the shape was added to
	id     uint16           // the shape's index in that block
}

// content holds the decoded lines of a block, by column.
type content struct {
	times   []int64
	shapes  []shape
	shapeOf []uint16 // for each line, the index of its shape
	columns []*column
}

// Run is a sequence of consecutive lines from one writer.
type Run struct {
	Writer uint64
	First  uint64 // number of the first line
	Lines  int
}

// Builder collects lines into blocks. It is not safe for concurrent use, but other goroutines may
// read the blocks that it has returned.
type Builder struct {
	shapes         map[string]*knownShape
	shapeKey       []byte        // a buffer for shapeOf
	wholeLineShape knownShape    // the shape of lines that are stored verbatim
	columnByField  map[field]int // the index of each column of the open block
	block          *content
	previous       *content // the previous block
	runs           []Run
	rawBytes       int64
	scanned        []line.Cell
}

// NewBuilder returns an empty Builder.
func NewBuilder() *Builder {
	b := &Builder{
		shapes:         map[string]*knownShape{},
		wholeLineShape: knownShape{fields: []field{{"", wholeLine}}},
	}
	b.wholeLineShape.segments = &values{ends: []uint32{0, 0}}
	b.startBlock()
	return b
}

func (b *Builder) startBlock() {
	b.previous = b.block
	b.columnByField = map[field]int{}
	b.runs = nil
	b.rawBytes = 0
	b.block = &content{times: make([]int64, 0, BlockRows), shapeOf: make([]uint16, 0, BlockRows)}
	b.addColumn(levelField)
}

// addColumn adds a column to the open block, and returns the column's index. It preallocates a
// little more memory than the column used in the previous block.
func (b *Builder) addColumn(f field) (index int) {
	index = len(b.block.columns)
	v := &values{}
	if b.previous != nil && index < len(b.previous.columns) && b.previous.columns[index].field == f {
		old := b.previous.columns[index].values()
		v.data = make([]byte, 0, len(old.data)+len(old.data)/8)
		v.ends = make([]uint32, 0, min(BlockRows, len(old.ends)+len(old.ends)/8))
	}
	b.block.columns = append(b.block.columns, &column{field: f, texts: v})
	return index
}

// Lines returns the number of lines in the open block.
func (b *Builder) Lines() int { return len(b.block.times) }

// Full reports whether the open block has no space for another line.
func (b *Builder) Full() bool { return b.Lines() == BlockRows || b.rawBytes >= maxBlockBytes }

// Add appends a line to the open block. The line is identified by its writer and by its number
// among that writer's lines. If the line has no usable timestamp, its arrival time (Unix ns) is
// used instead. The result timed reports whether the line contains a timestamp. Add fails if
// line.Scan rejects the line.
func (b *Builder) Add(writer, number uint64, raw []byte, arrival int64) (timed bool, err error) {
	timeOf := func(cells []line.Cell, stamps []line.TimeCell) (lineTime int64) {
		lineTime, timed = TimeOf(raw, cells, stamps, arrival)
		return lineTime
	}
	err = b.add(writer, number, raw, timeOf)
	return timed, err
}

// AddAt appends a line whose time is known.
func (b *Builder) AddAt(writer, number uint64, raw []byte, lineTime int64) error {
	return b.add(writer, number, raw, func([]line.Cell, []line.TimeCell) int64 { return lineTime })
}

// add scans a line, and appends its scalars to the columns of the open block. timeOf returns the
// line's time from its cells and possible timestamps.
func (b *Builder) add(
	writer, number uint64, raw []byte, timeOf func([]line.Cell, []line.TimeCell) int64,
) error {
	cells, err := line.Scan(raw, b.scanned[:0])
	b.scanned = cells
	if err != nil {
		return err
	}
	shape := b.shapeOf(raw, cells)
	fits := false
	if shape != nil {
		fits = b.addShape(shape)
	}
	if !fits {
		// The line is stored verbatim, but its time and level still come from its fields.
		shape = &knownShape{}
		shape.locateTimeAndLevel(line.Paths(raw, cells))
	}
	block := b.block
	row := len(block.times)
	lineTime := timeOf(cells, shape.times)
	block.columns[levelColumn].values().add([]byte(line.Level(raw, cells, shape.levels)))
	if !fits {
		shape = b.addWholeLineShape()
		cells = append(cells[:0], line.Cell{End: uint32(len(raw))})
	}
	for i, cell := range cells {
		c := block.columns[shape.columns[i]]
		if c.rows == nil && c.len() != row {
			// The column no longer has exactly one cell per line, so it needs explicit rows.
			c.rows = make([]uint16, c.len(), BlockRows)
			for r := range c.rows {
				c.rows[r] = uint16(r)
			}
		}
		if c.rows != nil {
			c.rows = append(c.rows, uint16(row))
		}
		c.values().add(raw[cell.Start:cell.End])
	}
	block.times = append(block.times, lineTime)
	block.shapeOf = append(block.shapeOf, shape.id)
	b.rawBytes += int64(len(raw))
	n := len(b.runs)
	continuesRun := n > 0 && b.runs[n-1].Writer == writer &&
		b.runs[n-1].First+uint64(b.runs[n-1].Lines) == number
	if continuesRun {
		b.runs[n-1].Lines++
	} else {
		b.runs = append(b.runs, Run{Writer: writer, First: number, Lines: 1})
	}
	return nil
}

// TimeOf returns the time of a line's timestamp. It returns the arrival time instead if the line
// has no timestamp, or if the timestamp is too far in the future. timed reports whether the line
// has a timestamp, even one that was not used.
func TimeOf(
	raw []byte, cells []line.Cell, stamps []line.TimeCell, arrival int64,
) (lineTime int64, timed bool) {
	ns, ok := line.Clock{Now: arrival}.LineTime(raw, cells, stamps)
	if !ok || line.IsTooFarAhead(ns, arrival) {
		return arrival, ok
	}
	return ns, true
}

// shapeOf returns the shape of a line, or nil if the line must be stored verbatim.
func (b *Builder) shapeOf(raw []byte, cells []line.Cell) *knownShape {
	if len(cells) > maxCellsPerLine {
		return nil
	}
	// The key is the line with each scalar replaced by its form, a byte that JSON cannot contain.
	key, start := b.shapeKey[:0], uint32(0)
	for _, cell := range cells {
		key = append(key, raw[start:cell.Start]...)
		key = append(key, byte(formOf(cell.Kind)))
		start = cell.End
	}
	b.shapeKey = append(key, raw[start:]...)
	k := b.shapes[string(b.shapeKey)]
	if k == nil {
		if len(b.shapes) == maxKnownShapes {
			clear(b.shapes)
		}
		k = newShape(raw, cells)
		b.shapes[string(b.shapeKey)] = k
	}
	return k
}

// newShape extracts the shape of a line.
func newShape(raw []byte, cells []line.Cell) *knownShape {
	k, segments := &knownShape{}, &values{}
	start, paths := uint32(0), line.Paths(raw, cells)
	k.locateTimeAndLevel(paths)
	for i, path := range paths {
		segments.add(raw[start:cells[i].Start])
		start = cells[i].End
		k.fields = append(k.fields, field{path, formOf(cells[i].Kind)})
	}
	segments.add(raw[start:])
	k.segments = segments
	return k
}

// locateTimeAndLevel records which of the paths may hold a line's time and level.
func (k *knownShape) locateTimeAndLevel(paths []string) {
	k.times = line.TimeCells(paths)
	k.levels, _ = line.LevelCells(paths)
}

// addShape adds a shape to the open block. It returns false if the block has too many shapes or
// columns.
func (b *Builder) addShape(k *knownShape) bool {
	if k.block == b.block {
		return true
	}
	if len(b.block.shapes) >= maxShapesPerBlock || len(b.block.columns)+len(k.fields) > maxColumnsPerBlock {
		return false
	}
	k.columns = make([]int, len(k.fields)) // a new slice, because readers may still use the old one
	for i, f := range k.fields {
		index, ok := b.columnByField[f]
		if !ok {
			index = b.addColumn(f)
			b.columnByField[f] = index
		}
		k.columns[i] = index
	}
	k.block, k.id = b.block, uint16(len(b.block.shapes))
	b.block.shapes = append(b.block.shapes, k.shape)
	return true
}

// addWholeLineShape returns the shape of lines that are stored verbatim, and adds it to the open
// block if necessary. maxShapesPerBlock and maxColumnsPerBlock do not apply to this shape.
func (b *Builder) addWholeLineShape() *knownShape {
	k := &b.wholeLineShape
	if k.block != b.block {
		k.block = b.block
		k.id = uint16(len(b.block.shapes))
		k.columns = []int{b.addColumn(k.fields[0])}
		b.block.shapes = append(b.block.shapes, k.shape)
	}
	return k
}

// snapshot returns a view of the content that does not change when lines are added.
func (c *content) snapshot() *content {
	s := *c
	s.columns = make([]*column, len(c.columns))
	for i, column := range c.columns {
		copied, texts := *column, *column.values()
		copied.texts = &texts
		s.columns[i] = &copied
	}
	return &s
}

// appendLine appends the original text of a line to dst.
func (c *content) appendLine(dst []byte, row int) []byte {
	s := &c.shapes[c.shapeOf[row]]
	var buf [64]byte
	for i, column := range s.columns {
		cell := c.columns[column].cellOf(row)
		// A column can occur several times in a line, as for the elements of an array.
		for _, earlier := range s.columns[:i] {
			if earlier == column {
				cell++
			}
		}
		dst = append(dst, s.segments.text(s.firstSegment+i, nil)...)
		dst = append(dst, c.columns[column].cell(cell, buf[:])...)
	}
	return append(dst, s.segments.text(s.firstSegment+len(s.columns), nil)...)
}
