package split

import (
	"cmp"
	"context"
	"slices"

	"dongne/full/logs/query"
)

// Filter selects lines by a query and a time range.
type Filter struct {
	Root     *query.Node
	From, To int64 // Unix ns, To exclusive
}

// Row identifies a line that was found. Rows are ordered by Time, then Writer, then Number, and
// this order never changes.
type Row struct {
	Time           int64
	Writer, Number uint64
	view           *BlockView
	row            int
}

// Compare returns -1, 0 or 1 if r sorts before, equal to or after o.
func (r *Row) Compare(o *Row) int {
	return cmp.Or(cmp.Compare(r.Time, o.Time), cmp.Compare(r.Writer, o.Writer),
		cmp.Compare(r.Number, o.Number))
}

// Find returns the block's lines that match q, in the order in which they are stored. It searches
// only the granules whose bits are set in the given mask. Set prefetch if you will read the text of
// the lines. A block in remote storage is then fetched with one request.
func (view *BlockView) Find(ctx context.Context, q *Filter, granules uint8, prefetch bool) ([]Row, error) {
	found, err := view.matchingLines(ctx, q, granules, prefetch)
	if err != nil || found == (lineSet{}) {
		return nil, err
	}
	if err := view.load(ctx, []int{partTimes}); err != nil {
		return nil, err
	}
	rows := make([]Row, 0, found.count())
	run, runStart := 0, 0
	found.each(func(i int) {
		for i >= runStart+view.Runs[run].Lines {
			runStart += view.Runs[run].Lines
			run++
		}
		rows = append(rows, Row{
			Time:   view.content.times[i],
			Writer: view.Runs[run].Writer,
			Number: view.Runs[run].First + uint64(i-runStart),
			view:   view,
			row:    i,
		})
	})
	return rows, nil
}

// matchingLines returns the block's lines that match q, as a bit set. It has the same parameters as
// Find.
func (view *BlockView) matchingLines(
	ctx context.Context, q *Filter, granules uint8, prefetch bool,
) (lineSet, error) {
	if prefetch && view.source != nil && view.source.Gap >= networkGap {
		if err := view.loadAll(ctx); err != nil { // one request for the entire block
			return lineSet{}, err
		}
	}
	candidates, err := view.linesInRange(ctx, q.From, q.To, granules)
	if err != nil {
		return candidates, err
	}
	return view.match(ctx, q.Root, candidates)
}

// loadAll loads all stored parts of the block.
func (view *BlockView) loadAll(ctx context.Context) error {
	parts := append(make([]int, 0, len(view.Block.columns)+2), partTimes, partShapes)
	for i := range view.Block.columns {
		if !view.Block.columns[i].derived {
			parts = append(parts, i)
		}
	}
	return view.load(ctx, parts)
}

// Source returns the name of the split that contains the line, or "" if it is in memory.
func (r *Row) Source() string {
	if r.view.source == nil {
		return ""
	}
	return r.view.source.Name
}

// Line returns the line as it was sent.
func (r *Row) Line(ctx context.Context) ([]byte, error) {
	if err := r.view.loadAll(ctx); err != nil {
		return nil, err
	}
	return r.view.appendLine(nil, r.row), nil
}

// HasField reports whether a line in the time range of q has the field with the given path. q.Root
// must be query.Has(path).
func (view *BlockView) HasField(ctx context.Context, q *Filter, path string) (bool, error) {
	hasColumn := false
	mayHave := path == levelPath // a line may have a level without a field of that name
	for i := range view.Block.columns {
		c := &view.Block.columns[i]
		hasColumn = hasColumn || c.form != wholeLine && c.path == path && c.cells > 0
		mayHave = mayHave || c.form == wholeLine
	}
	allInRange := q.From <= view.Min && view.Max < q.To
	// The list of columns decides the result in two cases: the field has a column and the entire
	// block is in the time range, or no column can hold the field.
	if hasColumn && allInRange || !hasColumn && !mayHave {
		return hasColumn, nil
	}
	found, err := view.matchingLines(ctx, q, allGranules, false)
	return found != (lineSet{}), err
}

// Each calls visit with every line of the block, along with its writer, number and time. raw is
// valid only until visit returns.
func (view *BlockView) Each(
	ctx context.Context, visit func(writer, number uint64, raw []byte, t int64) error,
) error {
	if err := view.loadAll(ctx); err != nil {
		return err
	}
	var buf []byte
	row := 0
	for _, run := range view.Runs {
		for i := range run.Lines {
			buf = view.appendLine(buf[:0], row)
			if err := visit(run.Writer, run.First+uint64(i), buf, view.content.times[row]); err != nil {
				return err
			}
			row++
		}
	}
	return nil
}

// Has reports whether the block contains any of a writer's lines with numbers in [first, end).
func (b *Block) Has(writer, first, end uint64) bool {
	return slices.ContainsFunc(b.Runs, func(r Run) bool {
		return r.Writer == writer && r.First < end && first < r.First+uint64(r.Lines)
	})
}

// Fields calls visit with the path, kind and number of values of each column. The kinds are
// "string", "number" and "literal" (true, false, null, [] and {}).
func (view *BlockView) Fields(visit func(path, kind string, cells int)) {
	for _, c := range view.Block.columns {
		if c.form != wholeLine && c.field != levelField {
			visit(c.path, [...]string{"string", "number", "literal"}[c.form], c.cells)
		}
	}
}
