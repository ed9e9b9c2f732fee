package split

import (
	"cmp"
	"context"
	"slices"

	"dongne/logs/query"
)

// Question is what is asked of blocks.
type Question struct {
	Root     *query.Node
	From, To int64 // Unix ns, To exclusive
}

// Row is a line that was found. Its place among all lines is by Time, then Writer, then Number, and never changes.
type Row struct {
	Time           int64
	Writer, Number uint64
	piece          *Piece
	row            int
}

// Compare orders rows.
func (r *Row) Compare(o *Row) int {
	return cmp.Or(cmp.Compare(r.Time, o.Time), cmp.Compare(r.Writer, o.Writer), cmp.Compare(r.Number, o.Number))
}

// Find returns the lines that match, of some granules, as they stand in the block. whole says that the lines themselves will be wanted.
func (p *Piece) Find(ctx context.Context, q *Question, granules uint8, whole bool) ([]Row, error) {
	found, err := p.find(ctx, q, granules, whole)
	if err != nil || found == (lines{}) {
		return nil, err
	}
	if err := p.load(ctx, []int{partTimes}); err != nil {
		return nil, err
	}
	rows := make([]Row, 0, found.count())
	run, first := 0, 0
	found.each(func(i int) {
		for i >= first+p.Runs[run].Lines {
			first += p.Runs[run].Lines
			run++
		}
		rows = append(rows, Row{p.content.times[i], p.Runs[run].Writer, p.Runs[run].First + uint64(i-first), p, i})
	})
	return rows, nil
}

func (p *Piece) find(ctx context.Context, q *Question, granules uint8, whole bool) (lines, error) {
	if whole && p.source != nil && p.source.Gap >= networkGap {
		if err := p.all(ctx); err != nil { // one Get for everything
			return lines{}, err
		}
	}
	in, err := p.between(ctx, q.From, q.To, granules)
	if err != nil {
		return in, err
	}
	return p.match(ctx, q.Root, in)
}

// all loads everything that is stored of the block.
func (p *Piece) all(ctx context.Context) error {
	parts := append(make([]int, 0, len(p.Block.columns)+2), partTimes, partShapes)
	for i := range p.Block.columns {
		if !p.Block.columns[i].derived {
			parts = append(parts, i)
		}
	}
	return p.load(ctx, parts)
}

// Source returns the name of where the line is; "" for memory.
func (r *Row) Source() string {
	if r.piece.source == nil {
		return ""
	}
	return r.piece.source.Name
}

// Line returns the line as it was sent.
func (r *Row) Line(ctx context.Context) ([]byte, error) {
	if err := r.piece.all(ctx); err != nil {
		return nil, err
	}
	return r.piece.line(nil, r.row), nil
}

// HasField says whether a line of the time in question has a field; the question is for it.
func (p *Piece) HasField(ctx context.Context, q *Question, path string) (bool, error) {
	has, may := false, path == levelPath // a line may have a level without a field of that name
	for i := range p.Block.columns {
		c := &p.Block.columns[i]
		has = has || c.form != whole && c.path == path && c.cells > 0
		may = may || c.form == whole
	}
	if has && q.From <= p.Min && p.Max < q.To || !has && !may {
		return has, nil
	}
	found, err := p.find(ctx, q, everywhere, false)
	return found != (lines{}), err
}

// Each calls do with every line of the block, and what Builder.Add wants to know of it.
func (p *Piece) Each(ctx context.Context, do func(writer, number uint64, raw []byte, t int64) error) error {
	if err := p.all(ctx); err != nil {
		return err
	}
	var buf []byte
	row := 0
	for _, run := range p.Runs {
		for i := range run.Lines {
			buf = p.line(buf[:0], row)
			if err := do(run.Writer, run.First+uint64(i), buf, p.content.times[row]); err != nil {
				return err
			}
			row++
		}
	}
	return nil
}

// Has says whether any of the lines from number first up to end of a writer is in the block.
func (b *Block) Has(writer, first, end uint64) bool {
	return slices.ContainsFunc(b.Runs, func(r Run) bool { return r.Writer == writer && r.First < end && first < r.First+uint64(r.Lines) })
}

// Fields calls do with each field of the block's lines: its values are strings, numbers, or literals, which are true, false, null, [] and
// {}.
func (p *Piece) Fields(do func(path, kind string, cells int)) {
	for _, c := range p.Block.columns {
		if c.form != whole && c.field != levelField {
			do(c.path, [...]string{"string", "number", "literal"}[c.form], c.cells)
		}
	}
}
