package split

import (
	"context"
	"slices"

	"dongne/full/logs/line"
)

const (
	maxNeededShapes = 256 // the number of results of Needed that a LineReader caches
	shapeBits       = 16  // the number of bits in a lineGroup's key that hold the shape
	slotBits        = 12  // LineReader.table has 1<<slotBits slots, which must exceed BlockRows
)

// Needed tells a LineReader which columns it can skip. The function receives a blank line, in which
// all values are placeholders (see query.Shape). It returns whether each scalar of lines with that
// shape is needed, and whether the level of such lines is needed. The LineReader is allowed to
// leave the other scalars blank. If a message is needed only for its level, the LineReader is
// allowed to replace it with other text that has the same level.
type Needed func(blank []byte) (scalars []bool, level bool)

// LineReader reconstructs the matching lines of one block after another. It is not safe for
// concurrent use.
type LineReader struct {
	Needed Needed // if nil, all scalars are needed

	uses     map[string][]scalarUse // the cached results of usesOf, by blank line
	block    *content
	matches  lineSet
	decoders []*lineDecoder // by shape; nil if no match has the shape
	line     []byte
	groups   []lineGroup

	// table is a hash table that finds a group by its key. An entry is the group's index in
	// groups plus 1, or 0 if the slot is free.
	table [1 << slotBits]uint16
}

// scalarUse describes how a reader uses a scalar.
type scalarUse uint8

const (
	unused scalarUse = iota
	usedAsValue
	usedAsLevel // the scalar is a message, of which only the level matters
)

// lineGroup collects the rows of a block that have identical lines.
type lineGroup struct {
	key     uint64
	decoder *lineDecoder
	row     int
	times   []int64
}

// Open finds the lines that match q in the given granules of a block, and loads their columns. It
// fails if the block cannot be read.
func (r *LineReader) Open(ctx context.Context, view *BlockView, q *Filter, granules uint8) error {
	r.block, r.matches = nil, lineSet{}
	prefetch := r.Needed == nil // all columns of the block are needed
	matches, err := view.matchingLines(ctx, q, granules, prefetch)
	if err != nil || matches == (lineSet{}) {
		return err
	}
	if err := view.load(ctx, []int{partTimes, partShapes}); err != nil {
		return err
	}
	used := make([]bool, len(view.content.shapes))
	matches.each(func(row int) { used[view.shapeOf[row]] = true })

	sources := make([][]int, len(used))
	var columns []int
	for id := range used {
		if used[id] {
			sources[id] = r.sources(view, id)
			columns = append(columns, sources[id]...)
		}
	}
	slices.Sort(columns)
	columns = slices.DeleteFunc(slices.Compact(columns), func(c int) bool { return c == noColumn })
	if err := view.load(ctx, columns); err != nil {
		return err
	}
	r.decoders = make([]*lineDecoder, len(used))
	for id := range used {
		if used[id] {
			r.decoders[id] = newLineDecoder(view, &view.content.shapes[id], sources[id])
		}
	}
	r.block, r.matches = &view.content, matches
	return nil
}

// sources returns the column to read for each scalar of a shape, or noColumn to leave it blank.
func (r *LineReader) sources(view *BlockView, shape int) []int {
	columns := view.content.shapes[shape].columns
	if r.Needed == nil || view.blankLines()[shape] == nil {
		return columns
	}
	sources := slices.Clone(columns)
	for i, use := range r.usesOf(view, shape) {
		switch {
		case use == unused:
			sources[i] = noColumn
		case use == usedAsLevel && view.hasCurrentLevels():
			sources[i] = levelColumn
		}
	}
	return sources
}

// usesOf returns the use of each scalar of a shape.
func (r *LineReader) usesOf(view *BlockView, shape int) []scalarUse {
	blank := view.blankLines()[shape]
	if uses, ok := r.uses[string(blank)]; ok {
		return uses
	}
	columns := view.content.shapes[shape].columns
	scalars, needsLevel := r.Needed(blank)
	uses := make([]scalarUse, len(columns))
	if needsLevel {
		var paths []string
		for _, column := range columns {
			paths = append(paths, view.Block.columns[column].path)
		}
		cells, levelFieldCount := line.LevelCells(paths)
		for i, cell := range cells {
			uses[cell.Index] = usedAsValue
			// LevelCells lists the level fields first, and then the messages.
			if i >= levelFieldCount && view.Block.columns[columns[cell.Index]].form == quoted {
				uses[cell.Index] = usedAsLevel
			}
		}
	}
	for i := range uses {
		if scalars[i] {
			uses[i] = usedAsValue
		}
	}
	if r.uses == nil || len(r.uses) == maxNeededShapes {
		r.uses = map[string][]scalarUse{}
	}
	r.uses[string(blank)] = uses
	return uses
}

// Each calls visit with the lines that Open found, and stops at the first error. It may pass
// identical lines in a single call, along with the time of each line. The arguments are valid only
// until visit returns.
func (r *LineReader) Each(visit func(times []int64, raw []byte) error) (err error) {
	r.groups = r.groups[:0]
	clear(r.table[:])
	r.matches.each(func(row int) {
		shape := r.block.shapeOf[row]
		decoder := r.decoders[shape]
		if decoder.hasKeys {
			r.addToGroup(decoder.key(row)<<shapeBits|uint64(shape), decoder, row)
		} else if err == nil {
			r.line = decoder.appendLine(r.line[:0], row)
			err = visit(r.block.times[row:row+1], r.line)
		}
	})
	for i := 0; i < len(r.groups) && err == nil; i++ {
		group := &r.groups[i]
		r.line = group.decoder.appendLine(r.line[:0], group.row)
		err = visit(group.times, r.line)
	}
	return err
}

// addToGroup adds a row to the group with the given key, and creates the group if necessary. It
// runs for every line, so it uses its own hash table. A Go map would take about as long as all
// other work on the line.
func (r *LineReader) addToGroup(key uint64, decoder *lineDecoder, row int) {
	slot := fibonacciHash(key) >> (64 - slotBits)
	for r.table[slot] != 0 && r.groups[r.table[slot]-1].key != key {
		slot = (slot + 1) % uint64(len(r.table))
	}
	if r.table[slot] == 0 {
		i := len(r.groups)
		r.groups = slices.Grow(r.groups, 1)[:i+1]
		times := r.groups[i].times[:0] // reuse the memory from an earlier block
		r.groups[i] = lineGroup{key: key, decoder: decoder, row: row, times: times}
		r.table[slot] = uint16(i + 1)
	}
	group := &r.groups[r.table[slot]-1]
	group.times = append(group.times, r.block.times[row])
}

// fibonacciHash returns a number whose high bits are a hash of n.
func fibonacciHash(n uint64) uint64 { return n * 0x9e3779b97f4a7c15 }

// IsSampled reports whether a block belongs to a fixed sample of about one in n blocks.
func (b *Block) IsSampled(n int) bool {
	return fibonacciHash(fibonacciHash(uint64(b.Min))^uint64(b.Max)^uint64(b.Bytes))>>32%uint64(n) == 0
}

// FilterRows returns the rows for whose lines accept returns true. The result overwrites the given
// slice. A line is valid only until accept returns. FilterRows fails if a line cannot be read.
func FilterRows(ctx context.Context, rows []Row, accept func(time int64, raw []byte) bool) ([]Row, error) {
	accepted := rows[:0]
	var loaded *BlockView
	var raw []byte
	for _, row := range rows {
		if row.view != loaded {
			if err := row.view.loadAll(ctx); err != nil {
				return nil, err
			}
			loaded = row.view
		}
		raw = row.view.appendLine(raw[:0], row.row)
		if accept(row.Time, raw) {
			accepted = append(accepted, row)
		}
	}
	return accepted, nil
}
