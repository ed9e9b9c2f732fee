package split

// recipe reconstructs the lines of one shape in one block. It is not safe for concurrent use.
type recipe struct {
	steps   []step
	suffix  []byte
	hasKeys bool // every step has a dictionary, and their indexes fit into a key
}

// step appends constant text, and then one cell of a column.
type step struct {
	prefix []byte
	column *column
	repeat int // how many earlier scalars of the line are in the same column
	cursor int // the first cell of the previous line
}

// newRecipe returns the recipe for a shape, which leaves the scalars that are not needed blank. The
// columns of the other scalars must be loaded.
func newRecipe(p *Piece, s *shape, needed []bool) *recipe {
	r := &recipe{hasKeys: true}
	repeats := make([]int, len(p.Block.columns))
	keyBits := shapeBits
	for i, number := range s.columns {
		r.suffix = append(r.suffix, s.pieces.text(s.first+i, nil)...)
		switch c := p.content.columns[number]; {
		case !needed[i]:
			r.suffix = append(r.suffix, p.Block.columns[number].form.blank()...)
		case c.len() == 1:
			r.suffix = append(r.suffix, c.text(0, nil)...)
		default:
			r.steps = append(r.steps, step{prefix: r.suffix, column: c, repeat: repeats[number]})
			r.suffix = nil
			if c.ids != nil {
				keyBits += c.ids.width
			}
			r.hasKeys = r.hasKeys && c.ids != nil && keyBits <= 64
		}
		repeats[number]++
	}
	r.suffix = append(r.suffix, s.pieces.text(s.first+len(s.columns), nil)...)
	return r
}

// appendLine appends the line in a row.
func (r *recipe) appendLine(dst []byte, row int) []byte {
	for i := range r.steps {
		s := &r.steps[i]
		dst = append(dst, s.prefix...)
		dst = append(dst, s.column.cell(s.cell(row), dst[len(dst):])...)
	}
	return append(dst, r.suffix...)
}

// key returns a number that is the same for two rows only if their lines are. It requires hasKeys.
func (r *recipe) key(row int) (key uint64) {
	for i := range r.steps {
		s := &r.steps[i]
		key = key<<s.column.ids.width | uint64(s.column.ids.at(s.cell(row)))
	}
	return key
}

// cell returns the step's cell in a row. It is fastest if rows increase from call to call.
func (s *step) cell(row int) int {
	rows := s.column.rows
	if rows == nil {
		return row
	}
	if int(rows[s.cursor]) > row {
		s.cursor = 0
	}
	for int(rows[s.cursor]) < row {
		s.cursor++
	}
	return s.cursor + s.repeat
}
