package split

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"dongne/full/logs/query"
)

const (
	// MaxGroups is the maximum number of groups in a Tally.
	MaxGroups = 100_000

	maxGroupValueBytes = 32 << 20      // the total length of the groups' values
	maxCachedPairs     = 4 * BlockRows // the number of value pairs whose groups Count caches
)

// ErrGroups means that a Tally has exceeded its limits.
var ErrGroups = fmt.Errorf("more than %d groups, or more than %d MiB of group values",
	MaxGroups, maxGroupValueBytes>>20)

// StoredPrefix can precede a field in Count.By, to group by the values exactly as they were sent.
// Without it, the field "level" stands for the line's normalized level.
const StoredPrefix = "\xfd"

// Count describes an aggregation.
type Count struct {
	Filter
	Interval int64    // the length of a time bucket in ns, or 0 for none
	Origin   int64    // the start of one time bucket in Unix ns; the others are aligned to it
	By       []string // the fields to group by
	Of       string   // a field whose numbers are summarized, or ""

	// Normally, a line counts with only its first value of each field in By, and its first number
	// in the field Of. If Lossless is set, Count returns ErrGroups rather than ignore a value.
	Lossless bool
}

// Key identifies a group by the start of its time bucket and by its values of the fields in
// Count.By. A value is JSON, or "" if the field is missing. By[0] holds the value of the first
// field. By[1] holds the values of all other fields, separated by newlines.
type Key struct {
	Time int64
	By   [2]string
}

// Tally holds the counts of some blocks. It is not safe for concurrent use.
type Tally struct {
	Groups     map[Key]*Group
	Total      int64
	valueBytes int // the total length of the groups' values
}

// Group holds the count and the numbers of one group.
type Group struct {
	Count int64
	Numbers
}

// NewTally returns an empty Tally.
func NewTally() *Tally { return &Tally{Groups: map[Key]*Group{}} }

// group returns the group with the given key, and creates it if necessary. It returns ErrGroups if
// the new group would exceed the limits.
func (t *Tally) group(key Key) (*Group, error) {
	g := t.Groups[key]
	if g == nil {
		valueBytes := t.valueBytes + len(key.By[0]) + len(key.By[1])
		if len(t.Groups) == MaxGroups || valueBytes > maxGroupValueBytes {
			return nil, ErrGroups
		}
		t.valueBytes = valueBytes
		g = &Group{}
		t.Groups[key] = g
	}
	return g, nil
}

// Merge adds the counts of o to t. o must not be used afterwards. Merge returns ErrGroups if the
// result exceeds the limits.
func (t *Tally) Merge(o *Tally) error {
	t.Total += o.Total
	for key, group := range o.Groups {
		g, err := t.group(key)
		if err != nil {
			return err
		}
		g.Count += group.Count
		g.Merge(&group.Numbers)
	}
	return nil
}

// bucket returns the start of the time bucket that contains t.
func (c *Count) bucket(t int64) int64 {
	if c.Interval == 0 {
		return 0
	}
	// Adding Interval keeps the offset positive for times before Origin.
	offset := ((t-c.Origin%c.Interval)%c.Interval + c.Interval) % c.Interval
	return t - offset
}

// Count searches the given granules of the block, and adds the matching lines to t. It fails if the
// block cannot be read, and returns ErrGroups if t exceeds its limits.
func (view *BlockView) Count(ctx context.Context, c *Count, granules uint8, t *Tally) error {
	if c.Lossless && slices.ContainsFunc(view.Block.columns, c.mayLoseValues) {
		return ErrGroups
	}
	if done, err := view.countFromFooter(c, t); done || err != nil {
		return err
	}
	matched, err := view.matchingLines(ctx, &c.Filter, granules, false)
	if err != nil || matched == (lineSet{}) {
		return err
	}
	// As in Key.By, labels[0] has the values of the first field to group by, and labels[1] has the
	// combined values of all other fields.
	var labels [2]labels
	for i := range labels {
		labels[i].names = []string{""}
		if i < len(c.By) {
			if labels[i], err = view.labels(ctx, c.By[i], matched); err != nil {
				return err
			}
		}
	}
	for _, path := range c.By[min(len(c.By), len(labels)):] {
		more, err := view.labels(ctx, path, matched)
		if err != nil {
			return err
		}
		labels[1] = labels[1].combine(&more)
	}
	numbers, err := view.numbers(ctx, c.Of)
	if err != nil {
		return err
	}
	if c.Lossless && view.skippedValue {
		return ErrGroups
	}
	// groups caches the current time bucket's group for each pair of values. The cache must be
	// cleared whenever the bucket changes, which is cheap enough only if there are few pairs.
	var groups []*Group
	if pairs := len(labels[0].names) * len(labels[1].names); pairs <= maxCachedPairs {
		groups = make([]*Group, pairs)
	}
	bucket, spansBuckets := c.bucket(view.Min), c.bucket(view.Min) != c.bucket(view.Max)
	if spansBuckets {
		if err := view.load(ctx, []int{partTimes}); err != nil {
			return err
		}
	}
	t.Total += int64(matched.count()) // do this after all reads, in case one of them fails
	matched.each(func(row int) {
		if spansBuckets {
			if rowBucket := c.bucket(view.content.times[row]); rowBucket != bucket {
				clear(groups)
				bucket = rowBucket
			}
		}
		a, b := labels[0].at(row), labels[1].at(row)
		pair := a*len(labels[1].names) + b
		var g *Group
		if groups != nil {
			g = groups[pair]
		}
		if g == nil {
			var groupErr error
			g, groupErr = t.group(Key{bucket, [2]string{labels[0].names[a], labels[1].names[b]}})
			if groupErr != nil {
				err = groupErr
				return
			}
			if groups != nil {
				groups[pair] = g
			}
		}
		g.Count++
		if numbers != nil && !math.IsNaN(numbers[row]) {
			g.Add(numbers[row])
		}
	})
	return err
}

// mayLoseValues reports whether a column may hold values that a lossless count needs, but that Count
// does not read. In Elasticsearch's API, a member named "keyword" has values of its parent field.
func (c *Count) mayLoseValues(column Column) bool {
	return column.form == wholeLine ||
		column.path == c.Of && column.form != number ||
		strings.HasSuffix(column.path, ".keyword")
}

// countFromFooter counts a block without reading it. This is possible if all its lines match and the
// footer has the necessary counts.
func (view *BlockView) countFromFooter(c *Count, t *Tally) (done bool, err error) {
	allMatch := c.Root.Op == query.All && c.From <= view.Min && view.Max < c.To
	oneBucket := c.bucket(view.Min) == c.bucket(view.Max)
	if !allMatch || !oneBucket || c.Of != "" || len(c.By) > 1 || view.Lines == 0 {
		return false, nil
	}
	counts := []valueCount{{lines: view.Lines}} // without a field to group by, there is one group
	if len(c.By) == 1 && c.By[0] == levelPath {
		counts = view.levelCounts()
		if len(counts) == 0 {
			return false, nil
		}
	} else if len(c.By) == 1 {
		columns := view.columnsOf(c.By[0])
		if len(columns) != 1 || len(view.Block.columns[columns[0]].counts) == 0 {
			return false, nil
		}
		counts = slices.Clone(view.Block.columns[columns[0]].counts)
		for i := range counts {
			counts[i].text = groupName(c.By[0], counts[i].text)
		}
	}
	for _, value := range counts {
		g, err := t.group(Key{c.bucket(view.Min), [2]string{value.text}})
		if err != nil {
			return true, err
		}
		g.Count += int64(value.lines)
	}
	t.Total += int64(view.Lines)
	return true, nil
}

// groupName returns the text that represents a field's JSON value in a Key.
func groupName(path, value string) string {
	if value[0] == '[' || value[0] == '{' { // an empty array or object; drop any whitespace inside it
		return value[:1] + value[len(value)-1:]
	}
	if path == levelPath {
		return levelName(value)
	}
	return value
}

// labels holds each line's value of one field, for grouping the lines of a block.
type labels struct {
	names   []string // the distinct values as JSON; names[0] is "", for lines without a value
	indexes []uint16 // an index into names for each line; nil if all are 0
}

func (l *labels) at(row int) int {
	if l.indexes == nil {
		return 0
	}
	return int(l.indexes[row])
}

// combine returns labels whose names are pairs of a value of l and a value of o, separated by a
// newline. Each distinct pair has one name.
func (l *labels) combine(o *labels) labels {
	combined, ids := labels{indexes: make([]uint16, len(l.indexes))}, map[[2]uint16]uint16{}
	for row := range l.indexes {
		pair := [2]uint16{l.indexes[row], o.indexes[row]}
		id, ok := ids[pair]
		if !ok {
			id = uint16(len(combined.names))
			ids[pair] = id
			combined.names = append(combined.names, l.names[pair[0]]+"\n"+o.names[pair[1]])
		}
		combined.indexes[row] = id
	}
	return combined
}

// labels returns each matched line's first value of a field.
func (view *BlockView) labels(ctx context.Context, path string, matched lineSet) (labels, error) {
	l := labels{[]string{""}, make([]uint16, view.Lines)}
	ids := map[string]uint16{}
	intern := func(f form, text []byte) uint16 {
		key := groupName(path, string(jsonText(nil, f, text)))
		id, ok := ids[key]
		if !ok {
			id = uint16(len(l.names))
			ids[key] = id
			l.names = append(l.names, key)
		}
		return id
	}
	columns := view.columnsByPrecedence(path)
	if err := view.load(ctx, columns); err != nil {
		return l, err
	}
	for _, i := range columns {
		c := view.content.columns[i]
		labelOf := make([]uint16, c.len()) // by value
		for cell := range c.cells() {
			row, value := c.row(cell), cell
			if !matched.has(row) {
				continue
			}
			if l.indexes[row] != 0 {
				view.skippedValue = true
				continue // a line counts once, with its first value
			}
			if c.ids != nil {
				value = c.ids.at(cell)
			}
			if labelOf[value] == 0 {
				if f, text, ok := c.groupValue(path, value); ok {
					labelOf[value] = intern(f, text)
				}
			}
			l.indexes[row] = labelOf[value]
		}
	}
	return l, nil
}

// numbers returns each line's number in a field, or NaN if the line has none. It returns nil if
// path is "".
func (view *BlockView) numbers(ctx context.Context, path string) ([]float64, error) {
	if path == "" {
		return nil, nil
	}
	found := slices.Repeat([]float64{math.NaN()}, view.Lines)
	setNumber := func(row int, text []byte) { // only a line's first number counts
		if n, err := strconv.ParseFloat(string(text), 64); err == nil && math.IsNaN(found[row]) {
			found[row] = n
		} else {
			view.skippedValue = true
		}
	}
	columns := slices.DeleteFunc(view.columnsOf(path), func(i int) bool {
		return view.Block.columns[i].form != number && view.Block.columns[i].form != wholeLine
	})
	if err := view.load(ctx, columns); err != nil {
		return nil, err
	}
	for _, i := range columns {
		c := view.content.columns[i]
		numeric, _ := c.texts.(*numbers)
		for cell := range c.cells() {
			row := c.row(cell)
			if c.form == wholeLine {
				eachCell(c.cell(cell, nil), func(f field, text []byte) {
					if f == (field{path, number}) {
						setNumber(row, text)
					}
				})
				continue
			}
			if numeric != nil && c.ids == nil && math.IsNaN(found[row]) {
				if n, ok := numeric.float(cell); ok {
					found[row] = n
					continue
				}
			}
			setNumber(row, c.cell(cell, nil))
		}
	}
	return found, nil
}

// groupValue returns the column's value with the given index, for use in a group's key. If the
// column holds entire lines, the value is a line, and groupValue returns the line's scalar at the
// given path. If the line has several scalars there, strings take precedence over numbers, and
// numbers over literals. ok is false if there is no value.
func (c *column) groupValue(path string, value int) (f form, text []byte, ok bool) {
	if c.form != wholeLine {
		text = c.text(value, nil)
		return c.form, text, c.field != levelField || len(text) > 0
	}
	eachCell(c.text(value, nil), func(scalarField field, scalar []byte) {
		if scalarField.path == path && (!ok || scalarField.form < f) {
			f, text, ok = scalarField.form, scalar, true
		}
	})
	return f, text, ok
}

// columnsByPrecedence returns the columns of a field in order of precedence: strings, numbers, and then all
// other values.
func (view *BlockView) columnsByPrecedence(path string) []int {
	columns := view.columnsOf(path)
	slices.SortStableFunc(columns, func(a, b int) int {
		return cmp.Compare(view.Block.columns[a].form, view.Block.columns[b].form)
	})
	return columns
}
