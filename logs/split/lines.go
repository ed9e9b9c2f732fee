package split

import "context"

// LineReader reconstructs the matching lines of one block after another, and reuses its memory.
// The zero value is ready to use. It is not safe for concurrent use.
type LineReader struct {
	block   *content
	matches lines
	line    []byte
}

// Open finds the lines that match q in some granules of a block, and loads them. It fails if the
// block cannot be read.
func (r *LineReader) Open(ctx context.Context, p *Piece, q *Question, granules uint8) error {
	r.block, r.matches = nil, lines{}
	matches, err := p.find(ctx, q, granules, true)
	if err != nil || matches == (lines{}) {
		return err
	}
	if err := p.all(ctx); err != nil {
		return err
	}
	r.block, r.matches = &p.content, matches
	return nil
}

// Each calls visit with each line that Open found, and stops at the first error. The line is valid
// only until visit returns.
func (r *LineReader) Each(visit func(time int64, raw []byte) error) (err error) {
	r.matches.each(func(row int) {
		if err == nil {
			r.line = r.block.line(r.line[:0], row)
			err = visit(r.block.times[row], r.line)
		}
	})
	return err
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
