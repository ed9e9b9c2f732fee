package split

import (
	"context"

	"dongne/logs/query"
)

// blank returns the text that stands for any scalar of this form in a blank line.
func (f form) blank() string { return [...]string{quoted: "", number: "0", literal: "null"}[f] }

// blankLines returns the blank line of each shape. The shapes must be loaded.
func (p *Piece) blankLines() [][]byte {
	for i := len(p.blanks); i < len(p.content.shapes); i++ {
		p.blanks = append(p.blanks, p.blankLine(&p.content.shapes[i]))
	}
	return p.blanks
}

// blankLine returns the blank line of a shape, or nil for the shape of lines that are stored entire.
func (p *Piece) blankLine(s *shape) []byte {
	blank := make([]byte, 0, 256)
	for i, column := range s.columns {
		form := p.Block.columns[column].form
		if form == whole {
			return nil
		}
		blank = append(blank, s.pieces.text(s.first+i, nil)...)
		blank = append(blank, form.blank()...)
	}
	return append(blank, s.pieces.text(s.first+len(s.columns), nil)...)
}

// matchShapes returns the lines of in that a term from query.Shape matches.
func (p *Piece) matchShapes(ctx context.Context, leaf *query.Leaf, in lines) (out lines, err error) {
	if err := p.load(ctx, []int{partShapes}); err != nil {
		return out, err
	}
	accepted := make([]bool, len(p.content.shapes))
	for i, blank := range p.blankLines() {
		accepted[i] = blank == nil || leaf.AcceptShape(blank)
	}
	in.each(func(row int) {
		if accepted[p.shapeOf[row]] {
			out.add(row)
		}
	})
	return out, nil
}
