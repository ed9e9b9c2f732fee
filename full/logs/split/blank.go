package split

import (
	"context"
	"slices"

	"dongne/full/logs/query"
)

// blank returns the placeholder for a scalar of this form. A blank line is a line whose scalars are
// all replaced by such placeholders.
func (f form) blank() string { return [...]string{quoted: "", number: "0", literal: "null"}[f] }

// blankLines returns the blank line of each shape. The shapes must be loaded.
func (view *BlockView) blankLines() [][]byte {
	for i := len(view.blanks); i < len(view.content.shapes); i++ {
		view.blanks = append(view.blanks, view.blankLine(&view.content.shapes[i]))
	}
	return view.blanks
}

// blankLine returns the blank line of a shape, or nil for the shape of lines that are stored
// verbatim.
func (view *BlockView) blankLine(s *shape) []byte {
	blank := make([]byte, 0, 384)
	for i, column := range s.columns {
		form := view.Block.columns[column].form
		if form == wholeLine {
			return nil
		}
		blank = append(blank, s.segments.text(s.firstSegment+i, nil)...)
		blank = append(blank, form.blank()...)
	}
	return append(blank, s.segments.text(s.firstSegment+len(s.columns), nil)...)
}

// matchShapes returns the candidate lines that match a leaf from query.Shape. Such a leaf tests
// only a line's shape.
func (view *BlockView) matchShapes(
	ctx context.Context, leaf *query.Leaf, candidates lineSet,
) (matched lineSet, err error) {
	if err := view.load(ctx, []int{partShapes}); err != nil {
		return matched, err
	}
	// A verdict is 1 for a shape that matches and 0 otherwise. It is a number, so that the loop
	// below can shift it directly into the bit set of matching lines.
	verdicts := make([]uint64, len(view.content.shapes))
	for i, blank := range view.blankLines() {
		if blank == nil || leaf.AcceptShape(blank) {
			verdicts[i] = 1
		}
	}
	if !slices.Contains(verdicts, 1) {
		return matched, nil
	}
	for row, shape := range view.shapeOf {
		matched[uint(row)/64] |= verdicts[shape] << (uint(row) % 64)
	}
	for i := range matched {
		matched[i] &= candidates[i]
	}
	return matched, nil
}
