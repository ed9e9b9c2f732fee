package split

import (
	"context"
	"slices"

	"dongne/logs/query"
)

// blank returns the placeholder for a scalar of this form. A blank line is a line whose scalars are
// all replaced by such placeholders.
func (f form) blank() string { return [...]string{quoted: "", number: "0", literal: "null"}[f] }

// blankLines returns the blank line of each shape. The shapes must be loaded.
func (p *BlockView) blankLines() [][]byte {
	for i := len(p.blanks); i < len(p.content.shapes); i++ {
		p.blanks = append(p.blanks, p.blankLine(&p.content.shapes[i]))
	}
	return p.blanks
}

// blankLine returns the blank line of a shape, or nil for the shape of lines that are stored
// verbatim.
func (p *BlockView) blankLine(s *shape) []byte {
	blank := make([]byte, 0, 384)
	for i, column := range s.columns {
		form := p.Block.columns[column].form
		if form == wholeLine {
			return nil
		}
		blank = append(blank, s.segments.text(s.first+i, nil)...)
		blank = append(blank, form.blank()...)
	}
	return append(blank, s.segments.text(s.first+len(s.columns), nil)...)
}

// matchShapes returns the candidates that match a term from query.Shape.
func (p *BlockView) matchShapes(ctx context.Context, leaf *query.Leaf, candidates lineSet) (matched lineSet, err error) {
	if err := p.load(ctx, []int{partShapes}); err != nil {
		return matched, err
	}
	verdicts := make([]uint64, len(p.content.shapes))
	for i, blank := range p.blankLines() {
		if blank == nil || leaf.AcceptShape(blank) {
			verdicts[i] = 1
		}
	}
	if !slices.Contains(verdicts, 1) {
		return matched, nil
	}
	for row, shape := range p.shapeOf {
		matched[uint(row)/64] |= verdicts[shape] << (uint(row) % 64)
	}
	for i := range matched {
		matched[i] &= candidates[i]
	}
	return matched, nil
}
