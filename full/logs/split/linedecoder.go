package split

// lineDecoder reconstructs the lines of one shape in one block. It is not safe for concurrent use.
type lineDecoder struct {
	steps   []step
	suffix  []byte // the constant text after the last step
	keyBits int    // the total width of the steps' dictionary indexes
	hasKeys bool   // every step has a dictionary, so that the method key can be used
}

// step appends constant text, and then one cell of a column.
type step struct {
	prefix []byte
	column *column
	repeat int // the number of earlier scalars of the line that are in the same column
	cursor int // the first cell of the line that was decoded last
}

// noColumn takes the place of a column number for a scalar that is left blank.
const noColumn = -1

// newLineDecoder returns the decoder for a shape. For each scalar, sources has the number of the
// column to read, or noColumn. The columns to read must be loaded.
func newLineDecoder(view *BlockView, s *shape, sources []int) *lineDecoder {
	d := &lineDecoder{hasKeys: true, steps: make([]step, 0, 4), suffix: make([]byte, 0, 512)}
	for i, source := range sources {
		d.suffix = append(d.suffix, s.segments.text(s.firstSegment+i, nil)...)
		switch source {
		case noColumn:
			d.suffix = append(d.suffix, view.Block.columns[s.columns[i]].form.blank()...)
		case s.columns[i]:
			repeat := 0
			for _, earlier := range s.columns[:i] {
				if earlier == source {
					repeat++
				}
			}
			d.addColumn(view.content.columns[source], repeat)
		default:
			// The scalar is a message of which only the level is needed, so the source is the level
			// column. Add a colon, because line.LevelInMessage recognizes a level in the form
			// "error:".
			d.addColumn(view.content.columns[source], 0)
			d.suffix = append(d.suffix, ':')
		}
	}
	d.suffix = append(d.suffix, s.segments.text(s.firstSegment+len(s.columns), nil)...)
	return d
}

// addColumn adds a step that reads a column. If the column has only one value, that value becomes
// part of the constant text instead.
func (d *lineDecoder) addColumn(c *column, repeat int) {
	if c.len() == 1 {
		d.suffix = append(d.suffix, c.text(0, nil)...)
		return
	}
	d.steps = append(d.steps, step{prefix: d.suffix, column: c, repeat: repeat})
	d.suffix = d.suffix[len(d.suffix):]
	if c.ids != nil {
		d.keyBits += c.ids.width
	}
	d.hasKeys = d.hasKeys && c.ids != nil && d.keyBits+shapeBits <= 64
}

// appendLine appends the text of the line in the given row to dst.
func (d *lineDecoder) appendLine(dst []byte, row int) []byte {
	for i := range d.steps {
		s := &d.steps[i]
		dst = append(dst, s.prefix...)
		dst = append(dst, s.column.cell(s.cell(row), dst[len(dst):])...)
	}
	return append(dst, d.suffix...)
}

// key packs a row's dictionary indexes into one number. Two rows with the same key have identical
// lines. Call it only if hasKeys is true, which also ensures that the indexes fit.
func (d *lineDecoder) key(row int) (key uint64) {
	for i := range d.steps {
		s := &d.steps[i]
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
