package split

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"dongne/full/logs/line"
)

// Merge combines the lines of several complete split files into a new one. It also returns the new
// file's footer size and blocks.
func Merge(ctx context.Context, files [][]byte) (data []byte, footer int64, blocks []*Sealed, err error) {
	return merge(ctx, files, math.MaxInt64) // with this as the current time, no line is in the future
}

// Redate rewrites a split that has lines dated too far in the future. Earlier versions accepted
// such lines. Each of them gets the latest time of the lines before it, because it cannot have
// arrived earlier than they did. The parameter now is the current time in Unix ns.
func Redate(
	ctx context.Context, file []byte, now int64,
) (data []byte, footer int64, blocks []*Sealed, err error) {
	return merge(ctx, [][]byte{file}, now)
}

// merge implements Merge and Redate. It redates the lines whose times are too far ahead of the
// given current time.
func merge(
	ctx context.Context, files [][]byte, now int64,
) (data []byte, footer int64, blocks []*Sealed, err error) {
	var views []*BlockView
	for i, data := range files {
		file, err := OpenBytes(data)
		if err != nil {
			return nil, 0, nil, fmt.Errorf("file %d: %w", i, err)
		}
		for i := range file.Len() {
			views = append(views, file.View(i))
		}
	}
	slices.SortStableFunc(views, func(a, b *BlockView) int { return cmp.Compare(a.Min, b.Min) })
	copier := NewCopier()
	latest := min(views[0].Min, now)
	for i, view := range views {
		err := view.Each(ctx, func(writer, number uint64, raw []byte, t int64) error {
			if line.IsTooFarAhead(t, now) {
				t = latest
			}
			latest = max(latest, min(t, now))
			return copier.add(writer, number, raw, t)
		})
		if err != nil {
			return nil, 0, nil, err
		}
		views[i] = nil // release its decoded columns
	}
	blocks = copier.Blocks()
	data, footer = Write(blocks)
	return data, footer, blocks, nil
}

// A Copier builds the blocks of a new split from the lines of other blocks.
type Copier struct {
	builder *Builder
	sealer  *Sealer
	blocks  []*Sealed
}

// NewCopier returns a Copier without lines.
func NewCopier() *Copier { return &Copier{builder: NewBuilder(), sealer: NewSealer()} }

// A LineID identifies a line across all writers.
type LineID struct{ Writer, Number uint64 }

// Copy calls keep for each line of a block, and adds the line if keep returns true.
func (c *Copier) Copy(ctx context.Context, view *BlockView, keep func(LineID) bool) error {
	return view.Each(ctx, func(writer, number uint64, raw []byte, t int64) error {
		if !keep(LineID{writer, number}) {
			return nil
		}
		return c.add(writer, number, raw, t)
	})
}

func (c *Copier) add(writer, number uint64, raw []byte, t int64) error {
	if c.builder.Full() {
		c.Blocks() // seals the open block
	}
	return c.builder.AddAt(writer, number, raw, t)
}

// Blocks seals the open block, if it has lines, and returns all blocks.
func (c *Copier) Blocks() []*Sealed {
	if c.builder.Lines() > 0 {
		c.blocks = append(c.blocks, c.sealer.Seal(c.builder.Take()))
	}
	return c.blocks
}
