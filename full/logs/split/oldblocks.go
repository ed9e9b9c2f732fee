package split

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// Splits of version 1 lack two things that a search relies on. First, their blocks have no level
// column, so that column is derived from the lines. Second, their index treats the end of an ANSI
// color code as part of the next word ("31mfatal" instead of "fatal"). The index therefore cannot
// rule out a block that has color codes.

// addLevelColumn adds an entry for the level column to a block that was written without one. The
// entry is marked as derived, and deriveLevels computes its values on demand.
func (b *Block) addLevelColumn() {
	if !slices.ContainsFunc(b.columns, func(c Column) bool { return c.field == levelField }) {
		level := Column{field: levelField, cells: b.Lines, full: true, letters: anyLetter, derived: true}
		b.columns = append(b.columns, level)
	}
}

func (view *BlockView) isDerived(part int) bool { return part >= 0 && view.Block.columns[part].derived }

// deriveLevels computes the derived column with the given number. It reads only the columns that
// decide the level of some line.
func (view *BlockView) deriveLevels(ctx context.Context, number int) error {
	if err := view.load(ctx, []int{partShapes}); err != nil {
		return err
	}
	sources := make([]levelSources, len(view.content.shapes))
	for i, s := range view.content.shapes {
		sources[i] = view.levelSourcesOf(s)
	}
	levels, buf := &values{}, new(scratch)
	for row, shape := range view.shapeOf {
		level, err := view.levelOf(ctx, row, sources[shape], buf)
		if err != nil {
			return err
		}
		levels.add([]byte(level))
	}
	c := &column{field: levelField, texts: levels}
	view.source.Cache.add(cacheKey{view.source.ID, view.number, number}, c, c.bytes()+128)
	view.setPart(number, c)
	return nil
}

// levelSources are the columns that may contain the level of a line, in order of precedence.
type levelSources struct {
	columns []int
	cells   []line.LevelCell // one for each column, or nil if the line is stored verbatim
}

func (view *BlockView) levelSourcesOf(s shape) levelSources {
	var paths []string
	for _, column := range s.columns {
		if view.Block.columns[column].form == wholeLine {
			return levelSources{columns: []int{column}}
		}
		paths = append(paths, view.Block.columns[column].path)
	}
	cells, _ := line.LevelCells(paths)
	sources := levelSources{cells: cells}
	for _, cell := range cells {
		sources.columns = append(sources.columns, s.columns[cell.Index])
	}
	return sources
}

// levelOf returns the level of a line as line.Level does, without reconstructing the line.
func (view *BlockView) levelOf(
	ctx context.Context, row int, sources levelSources, buf *scratch,
) (string, error) {
	for i, number := range sources.columns {
		if view.content.columns[number] == nil {
			if err := view.load(ctx, []int{number}); err != nil {
				return "", err
			}
		}
		c := view.content.columns[number]
		text := c.cell(c.cellOf(row), buf.text[:])
		if c.form == wholeLine {
			return line.LevelOf(text), nil
		}
		cell := line.Cell{End: uint32(len(text)), Kind: c.form.kind(text)}
		if level := sources.cells[i].Level(text, cell); level != "" {
			return level, nil
		}
	}
	return "", nil
}

// distrustIndex marks the columns of a version 1 split that may have color codes, because the index
// may lack some of their words.
func (s *Split) distrustIndex() {
	for _, b := range s.Blocks {
		for i := range b.columns {
			c := &b.columns[i]
			// A color code starts with a JSON escape, and a column that contains an escape has all
			// bits of its letter set turned on.
			if c.letters == anyLetter && c.indexed() {
				c.unindexed = new(atomic.Bool)
				c.unindexed.Store(true)
			}
		}
	}
}

// trustIndexUnlessColored checks the column's decoded values for color codes. If there are none, it
// clears the mark that distrustIndex set. As a result, only the first search of a version 1 split
// has to read the entire split.
func (c *Column) trustIndexUnlessColored(decoded texts) {
	if c.unindexed == nil || !c.unindexed.Load() {
		return
	}
	buf := new(scratch)
	for i := range decoded.len() {
		text := decoded.text(i, buf.text[:])
		if bytes.Contains(text, []byte(`\u001b`)) || bytes.Contains(text, []byte(`\u001B`)) {
			return
		}
	}
	c.unindexed.Store(false)
}

// addUnindexed selects all granules of each block whose words may be missing from the index, in a
// column that the leaf searches. granules has one bit mask for each block.
func (f *File) addUnindexed(leaf *query.Leaf, granules []uint8) {
	if !f.isV1 {
		return
	}
	for block := range f.Blocks {
		view := f.View(block)
		for _, number := range view.columnsOf(leaf.Path) {
			c := &view.Block.columns[number]
			if c.derived || c.unindexed != nil && c.unindexed.Load() {
				granules[block] = allGranules
			}
		}
	}
}
