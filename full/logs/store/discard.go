package store

import (
	"cmp"
	"context"
	"fmt"

	"dongne/full/logs/catalog"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// Deletions and retention describe the lines to discard as filters. The optimized search only finds
// candidates, and mustDiscard decides. A bug in the search can therefore keep a line too long, but
// cannot delete a line that should stay.
//
// For the same reason, the query of a retention rule that keeps lines is negated and included in
// the filter. The alternative would be a separate search for the lines to keep, and then any line
// that this search missed would be lost.

// mustDiscard reports whether a line with the time t (Unix ns) matches one of the filters. It tests
// the full line with query.MatchRow, and uses no index or other optimization. It fails if the line
// is not a JSON object.
func mustDiscard(filters []split.Filter, raw []byte, t int64) (bool, error) {
	i, err := firstMatch(filters, raw, t)
	return i >= 0, err
}

// firstMatch is like mustDiscard, but returns the index of the first matching filter, or -1.
func firstMatch(filters []split.Filter, raw []byte, t int64) (int, error) {
	var values, levelField []query.Cell
	for i, filter := range filters {
		if t < filter.From || t >= filter.To {
			continue
		}
		if values == nil && filter.Root.Op != query.All { // the query * matches without looking at any value
			var err error
			values, levelField, err = valuesOf(raw)
			if err != nil {
				return -1, err
			}
		}
		if (&query.Query{Root: filter.Root}).MatchRow(values, levelField...) {
			return i, nil
		}
	}
	return -1, nil
}

// valuesOf returns the two arguments that query.MatchRow needs for a line. The first, values, has
// the values that appear in the line. The second, levelField, has the line's detected log level as
// a field named "level". It is empty if the line has no level.
func valuesOf(raw []byte) (values, levelField []query.Cell, err error) {
	cells, err := line.Scan(raw, nil)
	if err != nil {
		return nil, nil, err
	}
	paths := line.Paths(raw, cells)
	values = make([]query.Cell, len(cells))
	for i, c := range cells {
		values[i] = query.Cell{Path: paths[i], Kind: c.Kind, Plain: line.Unescape(raw[c.Start:c.End], nil)}
	}
	levelCells, _ := line.LevelCells(paths)
	if level := line.Level(raw, cells, levelCells); level != "" {
		levelField = []query.Cell{{Path: "level", Kind: line.String, Plain: []byte(level)}}
	}
	return values, levelField, nil
}

type linesByID map[split.LineID][]byte

// discardedLines returns the lines of a block that must be discarded. granules[i] is the bit mask
// of the granules to search for filters[i].
func (s *Store) discardedLines(ctx context.Context, view *split.BlockView, filters []split.Filter,
	granules []uint8) (linesByID, error) {
	discarded := linesByID{}
	for i := range filters {
		filter := &filters[i]
		if granules[i] == 0 || view.Max < filter.From || view.Min >= filter.To {
			continue
		}
		candidates, err := s.options.findCandidates(view, ctx, filter, granules[i], false /* prefetch */)
		if err != nil {
			return nil, err
		}
		for _, row := range candidates {
			raw, err := row.Line(ctx)
			if err != nil {
				return nil, err
			}
			discard, err := mustDiscard(filters, raw, row.Time)
			if err != nil {
				return nil, fmt.Errorf("%w: line %d: %w", split.ErrDamaged, row.Number, err)
			}
			if discard {
				discarded[split.LineID{Writer: row.Writer, Number: row.Number}] = raw
			}
		}
	}
	return discarded, nil
}

// eachBlock calls visit for each block of a set. Along with the block, it passes the block's
// lines that must be discarded. It stops when visit returns false or an error.
func (s *Store) eachBlock(ctx context.Context, set split.Set, filters []split.Filter,
	visit func(*split.BlockView, linesByID) (bool, error)) error {
	granules := make([][]uint8, set.Len()) // granules[b][f] is the mask for block b and filter f
	for _, filter := range filters {
		candidates, err := split.Candidates(ctx, set, filter.Root)
		if err != nil {
			return err
		}
		for block := range granules {
			granules[block] = append(granules[block], candidates[block])
		}
	}
	for block := range granules {
		view := set.View(block)
		discarded, err := s.discardedLines(ctx, view, filters, granules[block])
		if err != nil {
			return err
		}
		more, err := visit(view, discarded)
		if !more || err != nil {
			return err
		}
	}
	return nil
}

// hasDiscarded reports whether a set has a line that must be discarded.
func (s *Store) hasDiscarded(
	ctx context.Context, set split.Set, filters []split.Filter,
) (found bool, err error) {
	err = s.eachBlock(ctx, set, filters, func(_ *split.BlockView, discarded linesByID) (bool, error) {
		found = len(discarded) > 0
		return !found, nil
	})
	return found, err
}

// hasOnlyDiscarded reports whether every line of a split must be discarded. It uses no index.
func (s *Store) hasOnlyDiscarded(
	ctx context.Context, info *catalog.Split, filters []split.Filter,
) (bool, error) {
	data, err := s.catalog.Read(ctx, info.ID, 0, info.Bytes)
	if err != nil {
		return false, err
	}
	file, err := split.OpenBytes(data)
	if err != nil {
		return false, err
	}
	onlyDiscarded := true
	for block := 0; block < file.Len() && onlyDiscarded; block++ {
		err := file.View(block).Each(ctx, func(_, _ uint64, raw []byte, t int64) error {
			discard, err := mustDiscard(filters, raw, t)
			onlyDiscarded = onlyDiscarded && discard
			return err
		})
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return false, err
		}
	}
	return onlyDiscarded, nil
}

// discardFrom copies the lines of a set to new blocks, and leaves out the lines that match the
// filters. It returns the new blocks and the number of lines that it left out.
func (s *Store) discardFrom(
	ctx context.Context, set split.Set, filters []split.Filter,
) ([]*split.Sealed, int, error) {
	rest, removed := split.NewCopier(), 0
	err := s.eachBlock(ctx, set, filters, func(view *split.BlockView, discarded linesByID) (bool, error) {
		removed += len(discarded)
		return true, rest.Copy(ctx, view, func(id split.LineID) bool { return discarded[id] == nil })
	})
	return rest.Blocks(), removed, err
}
