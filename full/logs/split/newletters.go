package split

import (
	"bytes"
	"context"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
)

// HasNewWordRune reports whether a value in the file has a character of unicode15.IsNewWordRune.
// Otherwise the index has the same words, whichever Go version wrote it.
func (f *File) HasNewWordRune(ctx context.Context) (bool, error) {
	buf := new(scratch)
	for block := range f.Len() {
		view := f.View(block)
		for number, c := range view.Block.columns {
			if c.letters != anyLetter || c.field == levelField { // only ASCII, without escapes
				continue
			}
			if err := view.load(ctx, []int{number}); err != nil {
				return false, err
			}
			decoded := view.content.columns[number]
			for i := range decoded.len() {
				text := line.Unescape(decoded.text(i, buf.text[:]), nil)
				if bytes.ContainsFunc(text, unicode15.IsNewWordRune) {
					return true, nil
				}
			}
		}
	}
	return false, nil
}
