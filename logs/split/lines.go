package split

import (
	"context"
	"slices"
)

const (
	maxNeededShapes = 256 // results of Needed that a LineReader remembers
	shapeBits       = 16  // of a group's key
)

// LineReader reconstructs the matching lines of one block after another. It is not safe for
// concurrent use.
type LineReader struct {
	// Needed, if it is not nil, lets the reader skip columns. Given a blank line (see query.Shape),
	// it returns whether each scalar of such lines is needed. Other scalars may be left blank.
	Needed func(blank []byte) []bool

	needed  map[string][]bool // by blank line
	block   *content
	matches lines
	recipes []*recipe // by shape; nil if no match has the shape
	line    []byte
	groups  []lineGroup
	byKey   map[uint64]int // positions in groups
}

// lineGroup is a line that several rows of a block may have in common.
type lineGroup struct {
	recipe *recipe
	row    int
	times  []int64
}

// Open finds the lines that match q in some granules of a block, and loads their columns. It fails
// if the block cannot be read.
func (r *LineReader) Open(ctx context.Context, p *Piece, q *Question, granules uint8) error {
	r.block, r.matches = nil, lines{}
	matches, err := p.find(ctx, q, granules, r.Needed == nil)
	if err != nil || matches == (lines{}) {
		return err
	}
	if err := p.load(ctx, []int{partTimes, partShapes}); err != nil {
		return err
	}
	used := make([]bool, len(p.content.shapes))
	matches.each(func(row int) { used[p.shapeOf[row]] = true })

	needed := make([][]bool, len(used))
	var columns []int
	for id := range used {
		if !used[id] {
			continue
		}
		needed[id] = r.neededScalars(p, &p.content.shapes[id])
		for i, column := range p.content.shapes[id].columns {
			if needed[id][i] {
				columns = append(columns, column)
			}
		}
	}
	if err := p.load(ctx, columns); err != nil {
		return err
	}
	r.recipes = make([]*recipe, len(used))
	for id := range used {
		if used[id] {
			r.recipes[id] = newRecipe(p, &p.content.shapes[id], needed[id])
		}
	}
	r.block, r.matches = &p.content, matches
	return nil
}

// neededScalars returns whether each scalar of a shape is needed.
func (r *LineReader) neededScalars(p *Piece, s *shape) []bool {
	blank := p.blankLine(s)
	if r.Needed == nil || blank == nil {
		return slices.Repeat([]bool{true}, len(s.columns))
	}
	needed, ok := r.needed[string(blank)]
	if !ok {
		if r.needed == nil || len(r.needed) == maxNeededShapes {
			r.needed = map[string][]bool{}
		}
		needed = r.Needed(blank)
		r.needed[string(blank)] = needed
	}
	return needed
}

// Each calls visit with the lines that Open found, and stops at the first error. It may pass
// identical lines in one call, with the time of each. The arguments are valid until visit returns.
func (r *LineReader) Each(visit func(times []int64, raw []byte) error) (err error) {
	r.groups, r.byKey = r.groups[:0], map[uint64]int{}
	r.matches.each(func(row int) {
		shape := r.block.shapeOf[row]
		recipe := r.recipes[shape]
		if recipe.hasKeys {
			r.addToGroup(recipe.key(row)<<shapeBits|uint64(shape), recipe, row)
		} else if err == nil {
			r.line = recipe.appendLine(r.line[:0], row)
			err = visit(r.block.times[row:row+1], r.line)
		}
	})
	for i := 0; i < len(r.groups) && err == nil; i++ {
		group := &r.groups[i]
		r.line = group.recipe.appendLine(r.line[:0], group.row)
		err = visit(group.times, r.line)
	}
	return err
}

func (r *LineReader) addToGroup(key uint64, recipe *recipe, row int) {
	i, ok := r.byKey[key]
	if !ok {
		i = len(r.groups)
		r.byKey[key] = i
		r.groups = slices.Grow(r.groups, 1)[:i+1]
		r.groups[i] = lineGroup{recipe, row, r.groups[i].times[:0]} // reuses an earlier block's memory
	}
	r.groups[i].times = append(r.groups[i].times, r.block.times[row])
}

// Filter returns the rows whose lines are accepted, in the memory of rows. A line is valid only
// until accept returns. Filter fails if a line cannot be read.
func Filter(ctx context.Context, rows []Row, accept func(time int64, raw []byte) bool) ([]Row, error) {
	accepted := rows[:0]
	var loaded *Piece
	var raw []byte
	for _, row := range rows {
		if row.piece != loaded {
			if err := row.piece.all(ctx); err != nil {
				return nil, err
			}
			loaded = row.piece
		}
		raw = row.piece.line(raw[:0], row.row)
		if accept(row.Time, raw) {
			accepted = append(accepted, row)
		}
	}
	return accepted, nil
}
