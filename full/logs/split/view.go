package split

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// BlockView is a block that a query is reading. It loads the block's parts on demand, and is not
// safe for concurrent use.
type BlockView struct {
	*Block
	source      *Source
	offset      int64 // the block's offset in its source
	number      int   // the block's number in its source
	loadLexicon func(ctx context.Context, path string) (*lexicon, error)

	content // the parts that have been loaded; complete for an open block
	// isLoaded records which parts have been loaded. The lowest part number is partTimes (-2), so
	// the entry for part i is isLoaded[i+2].
	isLoaded []bool
	blanks   [][]byte // by shape; see blankLines

	skippedValue bool // Count has ignored a value; see Count.Lossless
}

// view returns a snapshot of an open block.
func (o *Open) view() *BlockView {
	c := o.content.snapshot()
	view := &BlockView{
		Block:   &Block{Runs: slices.Clone(o.runs), Lines: len(c.times), Bytes: o.rawBytes},
		content: *c,
	}
	if len(c.times) > 0 {
		view.Min, view.Max = slices.Min(c.times), slices.Max(c.times)
	}
	for _, column := range c.columns {
		view.Block.columns = append(view.Block.columns, Column{
			field:   column.field,
			cells:   column.cells(),
			letters: anyLetter,
		})
	}
	return view
}

// Peek returns a snapshot of the open block, which does not change when lines are added. Peek and
// Add must not run concurrently.
func (b *Builder) Peek() *Open {
	return &Open{b.block.snapshot(), slices.Clone(b.runs), b.rawBytes}
}

// A part of a block is identified by a column number, or by one of these constants.
const (
	partTimes  = -2
	partShapes = -1
)

// partRange returns the byte range of a part within the block.
func (view *BlockView) partRange(i int) (offset int64, length int) {
	switch i {
	case partTimes:
		return 0, view.Block.timesBytes
	case partShapes:
		return int64(view.Block.timesBytes), view.Block.shapesBytes
	}
	offset = int64(view.Block.timesBytes + view.Block.shapesBytes)
	for _, c := range view.Block.columns[:i] {
		offset += int64(c.bytes)
	}
	return offset, view.Block.columns[i].bytes
}

// load reads and decodes the parts that are not loaded yet. It also loads the times and shapes if a
// column needs them.
func (view *BlockView) load(ctx context.Context, parts []int) error {
	if view.source == nil {
		return nil
	}
	if view.isLoaded == nil {
		view.isLoaded = make([]bool, len(view.Block.columns)+2)
		view.content.columns = make([]*column, len(view.Block.columns))
	}
	var missing []int
	// A time column may be stored as a reference to the lines' times. A column that is not full
	// needs the shapes to find the line of each cell.
	if slices.ContainsFunc(parts, func(i int) bool { return i >= 0 && isTime(view.Block.columns[i].path) }) {
		missing = view.appendIfMissing(ctx, partTimes, missing)
	}
	if slices.ContainsFunc(parts, func(i int) bool { return i >= 0 && !view.Block.columns[i].full }) {
		missing = view.appendIfMissing(ctx, partShapes, missing)
	}
	for _, i := range parts {
		missing = view.appendIfMissing(ctx, i, missing)
	}
	if i := slices.IndexFunc(missing, view.isDerived); i >= 0 {
		if err := view.deriveLevels(ctx, missing[i]); err != nil {
			return err
		}
		return view.load(ctx, parts) // load the remaining parts
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	var lexicons map[string]*lexicon
	readLexicons := func() (err error) {
		lexicons, err = view.lexicons(ctx, missing)
		return err
	}
	var data [][]byte
	readChunks := func() (err error) {
		data, err = view.readChunks(ctx, missing)
		return err
	}
	if err := view.source.runReads(readLexicons, readChunks); err != nil {
		return err
	}
	for i, part := range missing {
		if err := view.decode(ctx, part, data[i], lexicons); err != nil {
			return err
		}
	}
	return nil
}

// readChunks reads the chunks of some parts. It reads neighboring parts with one request.
func (view *BlockView) readChunks(ctx context.Context, parts []int) (chunks [][]byte, err error) {
	for len(parts) > 0 {
		n := 1
		start, length := view.partRange(parts[0])
		end := start + int64(length)
		for ; n < len(parts); n++ {
			next, length := view.partRange(parts[n])
			if next-end > view.source.Gap {
				break
			}
			end = next + int64(length)
		}
		data, err := view.source.get(ctx, view.offset+start, end-start)
		if err != nil {
			return nil, err
		}
		if int64(len(data)) != end-start {
			return nil, fmt.Errorf("%w: %d bytes instead of %d", ErrDamaged, len(data), end-start)
		}
		for _, i := range parts[:n] {
			offset, length := view.partRange(i)
			chunks = append(chunks, data[offset-start:offset-start+int64(length)])
		}
		parts = parts[n:]
	}
	return chunks, nil
}

// lexicons returns the lexicons that are needed to decode the given parts, by field.
func (view *BlockView) lexicons(ctx context.Context, parts []int) (map[string]*lexicon, error) {
	var paths []string
	for _, i := range parts {
		if i == partShapes {
			paths = append(paths, shapesField)
		} else if i >= 0 && view.Block.columns[i].usesTemplates {
			paths = append(paths, view.Block.columns[i].path)
		}
	}
	found := make([]*lexicon, len(paths))
	var reads []func() error
	for i, path := range paths {
		reads = append(reads, func() (err error) {
			if found[i], err = view.loadLexicon(ctx, path); err != nil {
				err = fmt.Errorf("words of %s: %w", path, err)
			}
			return err
		})
	}
	err := view.source.runReads(reads...)
	lexicons := map[string]*lexicon{}
	for i, path := range paths {
		lexicons[path] = found[i]
	}
	return lexicons, err
}

// appendIfMissing appends part i to parts, unless it is loaded or in the cache.
func (view *BlockView) appendIfMissing(ctx context.Context, i int, parts []int) []int {
	if view.isLoaded[i+2] {
		return parts
	}
	entry := view.source.Cache.getEntry(cacheKey{view.source.ID, view.number, i})
	if entry.value == nil {
		return append(parts, i)
	}
	costOf(ctx).decodedBytes.Add(int64(entry.bytes))
	view.setPart(i, entry.value)
	return parts
}

type shapesPart struct {
	shapes  []shape
	shapeOf []uint16
}

// setPart stores the decoded form of part i, and marks it as loaded.
func (view *BlockView) setPart(i int, value any) {
	view.isLoaded[i+2] = true
	switch value := value.(type) {
	case []int64:
		view.content.times = value
	case *shapesPart:
		view.content.shapes, view.shapeOf = value.shapes, value.shapeOf
	case *column:
		view.content.columns[i] = value
	}
}

// decode decodes part i from its chunk, stores it in the view, and offers it to the cache.
func (view *BlockView) decode(
	ctx context.Context, i int, data []byte, lexicons map[string]*lexicon,
) error {
	data, err := verifyChecksum(data)
	if err != nil {
		return err
	}
	r := newReader(data)
	cost, cache, key := costOf(ctx), view.source.Cache, cacheKey{view.source.ID, view.number, i}
	var value any
	size := len(data)
	switch i {
	case partTimes:
		value, size = r.times(view.Lines), 8*view.Lines
	case partShapes:
		shapes, shapeOf := r.shapes(view.Lines, len(view.Block.columns), lexicons[shapesField])
		value, size = &shapesPart{shapes, shapeOf}, size*8+2*view.Lines
	default:
		info := &view.Block.columns[i]
		c := &column{field: info.field}
		if !info.full {
			c.rows = view.rowsOf(i, info.cells)
			if len(c.rows) != info.cells {
				return fmt.Errorf("%w: %d lines have %d cells of %s",
					ErrDamaged, len(c.rows), info.cells, info.path)
			}
		}
		r.column(c, info.cells, view.content.times, lexicons[info.path])
		if r.Err() == nil {
			info.trustIndexUnlessColored(c.texts)
		}
		value, size = c, len(data)+2*len(c.rows)
		if c.texts != nil {
			size += c.bytes()
		}
		if t, ok := c.texts.(*templated); ok {
			t.onGrow = func(bytes int) {
				cost.decodedBytes.Add(int64(bytes))
				cache.grow(key, c, bytes)
			}
		}
	}
	if r.Err() != nil {
		return r.damageError()
	}
	size += 128 // for the entry itself
	usedBytes := cost.decodedBytes.Add(int64(size))
	if cache.admits(usedBytes) {
		cache.add(key, value, size)
	}
	view.setPart(i, value)
	return nil
}

// rowsOf computes the line of each cell of a column from the lines' shapes.
func (view *BlockView) rowsOf(column, cells int) []uint16 {
	cellsPerLine := make([]int, len(view.content.shapes)) // by shape
	for i := range view.content.shapes {
		for _, c := range view.content.shapes[i].columns {
			if c == column {
				cellsPerLine[i]++
			}
		}
	}
	rows := make([]uint16, 0, cells)
	for row, shape := range view.shapeOf {
		for range cellsPerLine[shape] {
			rows = append(rows, uint16(row))
		}
	}
	return rows
}

// columnsOf returns the numbers of the columns that may hold a field, or of all fields if path is
// "". For the field "level", the level column comes first, because it takes precedence when lines
// are grouped.
func (view *BlockView) columnsOf(path string) (found []int) {
	if path == "" {
		found = make([]int, 0, len(view.Block.columns))
	}
	for i := range view.Block.columns {
		c := &view.Block.columns[i]
		switch {
		case c.field == levelField:
			if path == levelPath {
				found = slices.Insert(found, 0, i)
			}
		case c.form == wholeLine, path == "", c.path == strings.TrimPrefix(path, StoredPrefix):
			found = append(found, i)
		}
	}
	return found
}

// linesInRange returns the lines of some granules whose times are in [from, to).
func (view *BlockView) linesInRange(
	ctx context.Context, from, to int64, granules uint8,
) (selected lineSet, err error) {
	allInRange := from <= view.Min && view.Max < to
	if !allInRange {
		if err := view.load(ctx, []int{partTimes}); err != nil {
			return selected, err
		}
	}
	if allInRange && granules == allGranules {
		for i := 0; i < view.Lines; i += 64 {
			selected[i/64] = 1<<min(64, view.Lines-i) - 1 // select 64 lines at a time
		}
		return selected, nil
	}
	for i := range view.Lines {
		inGranules := granules>>(i/GranuleRows)&1 == 1
		if inGranules && (allInRange || from <= view.content.times[i] && view.content.times[i] < to) {
			selected.add(i)
		}
	}
	return selected, nil
}

// match returns the candidates that match a node.
func (view *BlockView) match(
	ctx context.Context, node *query.Node, candidates lineSet,
) (matched lineSet, err error) {
	if candidates == (lineSet{}) {
		return candidates, nil
	}
	switch node.Op {
	case query.All:
		return candidates, nil
	case query.And:
		for _, cheap := range []bool{true, false} { // test cheap terms first, to leave fewer lines
			for _, child := range node.Children {
				if isCheap(child) != cheap {
					continue
				}
				if candidates, err = view.match(ctx, child, candidates); err != nil {
					return candidates, err
				}
			}
		}
		return candidates, nil
	case query.Or:
		rest := candidates
		for _, child := range node.Children {
			found, err := view.match(ctx, child, rest)
			if err != nil {
				return matched, err
			}
			for i := range matched {
				matched[i] |= found[i]
				rest[i] &^= found[i]
			}
		}
		return matched, nil
	case query.Not:
		found, err := view.match(ctx, node.Children[0], candidates)
		for i := range candidates {
			matched[i] = candidates[i] &^ found[i]
		}
		return matched, err
	}
	if node.Leaf.AcceptShape != nil {
		return view.matchShapes(ctx, node.Leaf, candidates)
	}
	if node.Leaf.IsLevel {
		return view.matchLevels(ctx, node.Leaf, candidates)
	}
	// Skip columns that lack one of the term's letters, or that the term does not apply to.
	letters := node.Leaf.Letters()
	columns := slices.DeleteFunc(view.columnsOf(node.Leaf.Path), func(i int) bool {
		c := &view.Block.columns[i]
		lacksLetter := letters&^c.letters != 0
		notSearched := node.Leaf.Path == "" && c.form != wholeLine && !node.Leaf.AppliesTo(c.path)
		return lacksLetter || notSearched
	})
	if err := view.load(ctx, columns); err != nil {
		return matched, err
	}
	ignoreFilter := view.source != nil && view.source.IgnoreIndex
	for _, i := range columns {
		view.content.columns[i].match(node.Leaf, ignoreFilter, &candidates, &matched)
	}
	return matched, nil
}

// isCheap reports whether a node reads only one field, or no values at all.
func isCheap(node *query.Node) bool {
	return node.Op == query.Term && (node.Leaf.Path != "" || node.Leaf.AcceptShape != nil)
}

// match tests the column's cells against a leaf. If a cell matches and its line is among the
// candidates, match adds the line to *matched. ignoreFilter is Source.IgnoreIndex.
func (c *column) match(leaf *query.Leaf, ignoreFilter bool, candidates, matched *lineSet) {
	if t, ok := c.texts.(*templated); ok && c.ids == nil {
		c.matchTemplates(t, leaf, ignoreFilter, candidates, matched)
		return
	}
	buf := scratches.Get().(*scratch)
	defer scratches.Put(buf)
	if c.ids != nil && c.len()*minLinesPerValue <= candidates.count() {
		c.matchDictionary(leaf, candidates, matched, buf)
		return
	}
	const unknown, no, yes = 0, 1, 2
	var verdicts []uint8 // by value, if the column has a dictionary
	if c.ids != nil {
		verdicts = make([]uint8, c.len())
	}
	for i := range c.cells() {
		row := c.row(i)
		if !candidates.has(row) || matched.has(row) {
			continue
		}
		if verdicts == nil {
			if c.valueMatches(leaf, i, buf) {
				matched.add(row)
			}
			continue
		}
		id := c.ids.at(i)
		if verdicts[id] == unknown {
			verdicts[id] = no
			if c.valueMatches(leaf, id, buf) {
				verdicts[id] = yes
			}
		}
		if verdicts[id] == yes {
			matched.add(row)
		}
	}
}

// matchTemplates is like [column.match], but for strings that are encoded by templates. The
// template usually decides the result, so that the variables need not be decompressed.
func (c *column) matchTemplates(
	t *templated, leaf *query.Leaf, ignoreFilter bool, candidates, matched *lineSet,
) {
	buf, verdicts := new(scratch), t.lexicon.verdictsFor(leaf)
	bySlot := make([]uint8, len(t.templateNumbers)) // the verdicts that are known so far
	for slot := verbatim + 1; slot < len(bySlot); slot++ {
		bySlot[slot] = uint8(verdicts.byTemplate[t.templateNumbers[slot]].Load())
	}
	if ignoreFilter {
		bySlot[verbatim] = verdictMaybe
	}
	var withWord []uint64     // the strings that contain the leaf's word
	var searched []*variables // the groups of variables that withWord covers
	overlaps := map[*variables]uint8{}
	for i, slot := range t.slots {
		if bySlot[slot] == verdictNo { // This is the usual case.
			continue
		}
		row := c.row(i)
		if !candidates.has(row) || matched.has(row) {
			continue
		}
		if bySlot[slot] == notEvaluated {
			bySlot[slot] = t.verdict(slot, verdicts, buf)
		}
		verdict := bySlot[slot]
		if verdict == ifOverlaps {
			t.once.Do(t.locateVariables)
			group := t.groups[slot].variables
			if _, ok := overlaps[group]; !ok {
				overlaps[group] = group.mayOverlap(leaf.Substring())
			}
			verdict = overlaps[group]
		}
		if verdict == ifWordPresent {
			t.once.Do(t.locateVariables)
			group := t.groups[slot].variables
			if !slices.Contains(searched, group) {
				searched = append(searched, group)
				withWord = t.markStringsWithWord(verdicts.matcher.Word, group, withWord)
			}
			switch {
			case withWord[i/64]>>(i%64)&1 == 0:
				verdict = verdictNo
			case verdicts.matcher.WordSuffices:
				verdict = verdictYes
			}
		}
		if verdict == verdictYes || verdict != verdictNo && c.valueMatches(leaf, i, buf) {
			matched.add(row)
		}
	}
}

// scratch has buffers for a value and for its unescaped form.
type scratch struct{ text, plain [512]byte }

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// valueMatches reports whether a value of the column matches a leaf.
func (c *column) valueMatches(leaf *query.Leaf, value int, buf *scratch) bool {
	text := c.text(value, buf.text[:])
	if c.field == levelField && len(text) == 0 {
		return false
	}
	if c.form != wholeLine {
		return valueMatches(leaf, c.form, text, buf)
	}
	found := false
	eachCell(text, func(f field, text []byte) {
		found = found || leaf.AppliesTo(f.path) && valueMatches(leaf, f.form, text, buf)
	})
	return found
}

func valueMatches(leaf *query.Leaf, f form, text []byte, buf *scratch) bool {
	if leaf.Exists() {
		return true
	}
	if f == quoted {
		return leaf.Match(line.String, line.Unescape(text, buf.plain[:]))
	}
	return leaf.Match(f.kind(text), text)
}
