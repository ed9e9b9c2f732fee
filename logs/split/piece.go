package split

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"dongne/logs/line"
	"dongne/logs/query"
)

// Piece is a block that a query is reading. It is not safe for concurrent use.
type Piece struct {
	*Block
	source *Source
	offset int64 // of the block in its source
	key    int   // number of the block in its source
	words  func(ctx context.Context, path string) (*lexicon, error)

	content  // the parts that have been loaded; complete for an open block
	isLoaded []bool
	blanks   [][]byte // by shape; see blankLines
}

// piece returns a snapshot of an open block.
func (o *Open) piece() *Piece {
	c := o.content.snapshot()
	p := &Piece{Block: &Block{Runs: slices.Clone(o.runs), Lines: len(c.times), Bytes: o.raw}, content: *c}
	if len(c.times) > 0 {
		p.Min, p.Max = slices.Min(c.times), slices.Max(c.times)
	}
	for _, column := range c.columns {
		p.Block.columns = append(p.Block.columns, Column{field: column.field, cells: column.cells(), has: anyLetter})
	}
	return p
}

// Peek returns a snapshot of the open block, which does not change when lines are added. Peek and
// Add must not run concurrently.
func (b *Builder) Peek() *Open {
	return &Open{b.block.snapshot(), slices.Clone(b.runs), b.raw}
}

// These are the parts of a block that are not columns.
const (
	partTimes  = -2
	partShapes = -1
)

// part returns the position of a part within the block.
func (p *Piece) part(i int) (offset int64, length int) {
	switch i {
	case partTimes:
		return 0, p.Block.times
	case partShapes:
		return int64(p.Block.times), p.Block.shapes
	}
	offset = int64(p.Block.times + p.Block.shapes)
	for _, c := range p.Block.columns[:i] {
		offset += int64(c.bytes)
	}
	return offset, p.Block.columns[i].bytes
}

// load reads and decodes the parts that are not loaded yet. It also loads the times and shapes if a
// column needs them.
func (p *Piece) load(ctx context.Context, parts []int) error {
	if p.source == nil {
		return nil
	}
	if p.isLoaded == nil {
		p.isLoaded = make([]bool, len(p.Block.columns)+2)
		p.content.columns = make([]*column, len(p.Block.columns))
	}
	var missing []int
	if slices.ContainsFunc(parts, func(i int) bool { return i >= 0 && isTime(p.Block.columns[i].path) }) {
		missing = p.missing(partTimes, missing)
	}
	if slices.ContainsFunc(parts, func(i int) bool { return i >= 0 && !p.Block.columns[i].full }) {
		missing = p.missing(partShapes, missing)
	}
	for _, i := range parts {
		missing = p.missing(i, missing)
	}
	if at := slices.IndexFunc(missing, p.isDerived); at >= 0 {
		if err := p.deriveLevels(ctx, missing[at]); err != nil {
			return err
		}
		return p.load(ctx, parts) // the rest
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	var lexicons map[string]*lexicon
	words := func() (err error) { lexicons, err = p.lexicons(ctx, missing); return err }
	var data [][]byte
	chunks := func() (err error) { data, err = p.chunks(ctx, missing); return err }
	if err := p.source.together(words, chunks); err != nil {
		return err
	}
	for i, part := range missing {
		if err := p.decode(part, data[i], lexicons); err != nil {
			return err
		}
	}
	return nil
}

// chunks reads the chunks of some parts. It reads neighboring parts with one request.
func (p *Piece) chunks(ctx context.Context, parts []int) (chunks [][]byte, err error) {
	for len(parts) > 0 {
		n := 1
		start, length := p.part(parts[0])
		end := start + int64(length)
		for ; n < len(parts); n++ {
			next, length := p.part(parts[n])
			if next-end > p.source.Gap {
				break
			}
			end = next + int64(length)
		}
		data, err := p.source.get(ctx, p.offset+start, end-start)
		if err != nil {
			return nil, err
		}
		if int64(len(data)) != end-start {
			return nil, fmt.Errorf("%w: %d bytes instead of %d", ErrDamaged, len(data), end-start)
		}
		for _, i := range parts[:n] {
			at, length := p.part(i)
			chunks = append(chunks, data[at-start:at-start+int64(length)])
		}
		parts = parts[n:]
	}
	return chunks, nil
}

// lexicons returns the templates that the parts share with other blocks, by field.
func (p *Piece) lexicons(ctx context.Context, parts []int) (map[string]*lexicon, error) {
	var paths []string
	for _, i := range parts {
		if i == partShapes {
			paths = append(paths, shapesField)
		} else if i >= 0 && p.Block.columns[i].shared {
			paths = append(paths, p.Block.columns[i].path)
		}
	}
	found := make([]*lexicon, len(paths))
	var reads []func() error
	for i, path := range paths {
		reads = append(reads, func() (err error) {
			if found[i], err = p.words(ctx, path); err != nil {
				err = fmt.Errorf("words of %s: %w", path, err)
			}
			return err
		})
	}
	err := p.source.together(reads...)
	lexicons := map[string]*lexicon{}
	for i, path := range paths {
		lexicons[path] = found[i]
	}
	return lexicons, err
}

// missing appends part i to parts, unless it is loaded or in the cache.
func (p *Piece) missing(i int, parts []int) []int {
	if p.isLoaded[i+2] {
		return parts
	}
	if value := p.source.Cache.get(cacheKey{p.source.ID, p.key, i}); value != nil {
		p.set(i, value)
		return parts
	}
	return append(parts, i)
}

type shapesPart struct {
	shapes []shape
	of     []uint16
}

func (p *Piece) set(i int, value any) {
	p.isLoaded[i+2] = true
	switch value := value.(type) {
	case []int64:
		p.content.times = value
	case *shapesPart:
		p.content.shapes, p.shapeOf = value.shapes, value.of
	case *column:
		p.content.columns[i] = value
	}
}

func (p *Piece) decode(i int, data []byte, lexicons map[string]*lexicon) error {
	data, err := unseal(data)
	if err != nil {
		return err
	}
	r := newReader(data)
	var value any
	size := len(data)
	switch i {
	case partTimes:
		value, size = r.times(p.Lines), 8*p.Lines
	case partShapes:
		shapes, of := r.shapes(p.Lines, len(p.Block.columns), lexicons[shapesField])
		value, size = &shapesPart{shapes, of}, size*8+2*p.Lines
	default:
		about := &p.Block.columns[i]
		c := &column{field: about.field}
		if !about.full {
			c.rows = p.rowsOf(i, about.cells)
			if len(c.rows) != about.cells {
				return fmt.Errorf("%w: %d lines have %d cells of %s", ErrDamaged, len(c.rows), about.cells, about.path)
			}
		}
		r.column(c, about.cells, p.content.times, lexicons[about.path])
		if r.Err() == nil {
			about.trustIndexUnlessColoured(c.texts)
		}
		value, size = c, len(data)+2*len(c.rows)
		if c.texts != nil {
			size += c.bytes()
		}
	}
	if r.Err() != nil {
		return r.damage()
	}
	p.source.Cache.add(cacheKey{p.source.ID, p.key, i}, value, size+128)
	p.set(i, value)
	return nil
}

// rowsOf computes the line of each cell of a column from the lines' shapes.
func (p *Piece) rowsOf(column, cells int) []uint16 {
	has := make([]int, len(p.content.shapes)) // by shape
	for i := range p.content.shapes {
		for _, c := range p.content.shapes[i].columns {
			if c == column {
				has[i]++
			}
		}
	}
	rows := make([]uint16, 0, cells)
	for row, shape := range p.shapeOf {
		for range has[shape] {
			rows = append(rows, uint16(row))
		}
	}
	return rows
}

// columnsOf returns the columns of a field, or of any field if path is "". The column of levels
// comes first, because it takes precedence in groups.
func (p *Piece) columnsOf(path string) (found []int) {
	if path == "" {
		found = make([]int, 0, len(p.Block.columns))
	}
	for i := range p.Block.columns {
		c := &p.Block.columns[i]
		switch {
		case c.field == levelField:
			if path == levelPath {
				found = slices.Insert(found, 0, i)
			}
		case c.form == whole, path == "", c.path == path:
			found = append(found, i)
		}
	}
	return found
}

// between returns the lines of some granules whose times are in [from, to).
func (p *Piece) between(ctx context.Context, from, to int64, granules uint8) (in lines, err error) {
	inside := from <= p.Min && p.Max < to
	if !inside {
		if err := p.load(ctx, []int{partTimes}); err != nil {
			return in, err
		}
	}
	if inside && granules == everywhere {
		for i := 0; i < p.Lines; i += 64 {
			in[i/64] = 1<<min(64, p.Lines-i) - 1
		}
		return in, nil
	}
	for i := range p.Lines {
		if granules>>(i/GranuleRows)&1 == 1 && (inside || from <= p.content.times[i] && p.content.times[i] < to) {
			in.add(i)
		}
	}
	return in, nil
}

// match returns the subset of in that matches a node.
func (p *Piece) match(ctx context.Context, node *query.Node, in lines) (out lines, err error) {
	if in == (lines{}) {
		return in, nil
	}
	switch node.Op {
	case query.All:
		return in, nil
	case query.And:
		for _, cheap := range []bool{true, false} { // cheap terms leave fewer lines for the others
			for _, kid := range node.Kids {
				if isCheap(kid) != cheap {
					continue
				}
				if in, err = p.match(ctx, kid, in); err != nil {
					return in, err
				}
			}
		}
		return in, nil
	case query.Or:
		rest := in
		for _, kid := range node.Kids {
			found, err := p.match(ctx, kid, rest)
			if err != nil {
				return out, err
			}
			for i := range out {
				out[i] |= found[i]
				rest[i] &^= found[i]
			}
		}
		return out, nil
	case query.Not:
		found, err := p.match(ctx, node.Kids[0], in)
		for i := range in {
			out[i] = in[i] &^ found[i]
		}
		return out, err
	}
	if node.Leaf.AcceptShape != nil {
		return p.matchShapes(ctx, node.Leaf, in)
	}
	if node.Leaf.IsLevel {
		return p.matchLevels(ctx, node.Leaf, in)
	}
	letters := node.Leaf.Letters()
	columns := slices.DeleteFunc(p.columnsOf(node.Leaf.Path), func(i int) bool {
		c := &p.Block.columns[i]
		return letters&^c.has != 0 || node.Leaf.Path == "" && c.form != whole && !node.Leaf.About(c.path)
	})
	if err := p.load(ctx, columns); err != nil {
		return out, err
	}
	for _, i := range columns {
		p.content.columns[i].match(node.Leaf, &in, &out)
	}
	return out, nil
}

// isCheap reports whether a node reads only one field, or no values at all.
func isCheap(node *query.Node) bool {
	return node.Op == query.Term && (node.Leaf.Path != "" || node.Leaf.AcceptShape != nil)
}

// match adds to out the lines of in that have a cell that matches a leaf.
func (c *column) match(leaf *query.Leaf, in, out *lines) {
	if t, ok := c.texts.(*templated); ok && c.ids == nil {
		c.matchTemplates(t, leaf, in, out)
		return
	}
	buf := scratches.Get().(*scratch)
	defer scratches.Put(buf)
	if c.ids != nil && c.len()*linesPerValueMin <= in.count() {
		c.matchDictionary(leaf, in, out, buf)
		return
	}
	const unknown, no, yes = 0, 1, 2
	var verdicts []uint8 // by value, if the column has a dictionary
	if c.ids != nil {
		verdicts = make([]uint8, c.len())
	}
	for i := range c.cells() {
		row := c.row(i)
		if !in.has(row) || out.has(row) {
			continue
		}
		if verdicts == nil {
			if c.fulfils(leaf, i, buf) {
				out.add(row)
			}
			continue
		}
		id := c.ids.at(i)
		if verdicts[id] == unknown {
			verdicts[id] = no
			if c.fulfils(leaf, id, buf) {
				verdicts[id] = yes
			}
		}
		if verdicts[id] == yes {
			out.add(row)
		}
	}
}

// matchTemplates is match for strings that are encoded by templates. The template usually decides
// the result, so that the variables need not be decompressed.
func (c *column) matchTemplates(t *templated, leaf *query.Leaf, in, out *lines) {
	buf, templates := new(scratch), t.lexicon.matches(leaf)
	whole := uint32(notAsked) // the verdict for strings that are stored verbatim
	var having []uint64       // the strings that contain the leaf's word
	var known []*variables    // the groups of variables that having covers
	overlaps := map[*variables]uint32{}
	for i, place := range t.of {
		row := c.row(i)
		if !in.has(row) || out.has(row) {
			continue
		}
		matches := whole
		if place != asItIs {
			matches = templates.template(t.numbers[place], t.template(place), buf)
		} else if whole == notAsked {
			whole = t.matchesWhole(leaf)
			matches = whole
		}
		if matches == ifOverlaps {
			t.once.Do(t.group)
			group := t.groups[place].in
			if _, ok := overlaps[group]; !ok {
				overlaps[group] = group.mayOverlap(leaf.Substring())
			}
			matches = overlaps[group]
		}
		if matches == ifGiven {
			t.once.Do(t.group)
			if in := t.groups[place].in; !slices.Contains(known, in) {
				known = append(known, in)
				having = t.having(templates.blurred.Word, in, having)
			}
			switch {
			case having[i/64]>>(i%64)&1 == 0:
				matches = no
			case templates.blurred.Alone:
				matches = yes
			}
		}
		if matches == yes || matches != no && c.fulfils(leaf, i, buf) {
			out.add(row)
		}
	}
}

// scratch holds a value and its unescaped form.
type scratch struct{ text, plain [512]byte }

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// fulfils reports whether a value of the column matches a leaf.
func (c *column) fulfils(leaf *query.Leaf, value int, buf *scratch) bool {
	text := c.text(value, buf.text[:])
	if c.field == levelField && len(text) == 0 {
		return false
	}
	if c.form != whole {
		return fulfils(leaf, c.form, text, buf)
	}
	found := false
	eachCell(text, func(f field, text []byte) {
		found = found || leaf.About(f.path) && fulfils(leaf, f.form, text, buf)
	})
	return found
}

func fulfils(leaf *query.Leaf, f form, text []byte, buf *scratch) bool {
	if leaf.Exists() {
		return true
	}
	if f == quoted {
		return leaf.Match(line.String, line.Plain(text, buf.plain[:]))
	}
	return leaf.Match(f.kind(text), text)
}
