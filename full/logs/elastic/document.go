package elastic

import (
	"slices"
	"strings"
	"unicode/utf16"

	"dongne/full/logs/line"
	"dongne/full/logs/store"
)

const (
	indexField   = "_index"
	defaultIndex = "logs" // for lines that were sent without an index

	keywordSuffix = ".keyword"
	// ignoreAbove is the length of the longest string that has a keyword subfield. It is the value
	// of ignore_above in OpenSearch's dynamic mapping.
	ignoreAbove = 256

	maxLayoutBytes = 256 << 10 // the total size of the keys in one document's cache of layouts
)

// A document is a decoded line. It reuses its memory for the next line, so each goroutine needs its
// own.
type document struct {
	time   int64 // Unix nanoseconds
	layout *layout
	values []value // grouped by path, as the layout describes

	// If group.Count is not 0, the document represents that many lines (groups.go). It then has only
	// the fields by which they were grouped, and is collected with a single time.
	group store.Group

	cells       []line.Cell
	skeleton    []byte             // the line without its values
	layouts     map[string]*layout // by skeleton
	layoutBytes int
}

// A layout maps paths to values. All lines that have the same keys in the same order share one
// layout.
type layout struct {
	paths  []string
	bounds map[string][2]int // for each path, the start and end of its values in document.values
	cells  []int             // for each value, the index of its cell in the line
}

// A value is a scalar in a document.
type value struct {
	kind line.Kind
	text string // the content of a string, or the JSON token of any other kind
}

// load replaces the content of the document with a stored line.
func (d *document) load(time int64, raw []byte) {
	d.time = time
	d.cells, _ = line.Scan(raw, d.cells[:0]) // the store accepts only valid lines
	d.layout = d.findLayout(raw)
	d.values = slices.Grow(d.values[:0], len(d.layout.cells))[:len(d.layout.cells)]
	text := string(raw)
	for i, cellIndex := range d.layout.cells {
		cell := d.cells[cellIndex]
		v := &d.values[i]
		*v = value{kind: cell.Kind, text: text[cell.Start:cell.End]}
		if v.kind == line.String && strings.IndexByte(v.text, '\\') >= 0 {
			v.text = string(line.Unescape(raw[cell.Start:cell.End], nil))
		}
	}
}

// findLayout returns the layout of a line. Most lines share a few layouts, so the layouts are
// cached.
func (d *document) findLayout(raw []byte) *layout {
	d.skeleton = line.AppendSkeleton(d.skeleton[:0], raw, d.cells)
	if l := d.layouts[string(d.skeleton)]; l != nil {
		return l
	}
	if d.layouts == nil || d.layoutBytes > maxLayoutBytes {
		d.layouts = map[string]*layout{}
		d.layoutBytes = 0
	}
	l := newLayout(line.Paths(raw, d.cells))
	d.layouts[string(d.skeleton)] = l
	d.layoutBytes += len(d.skeleton)
	return l
}

func newLayout(cellPaths []string) *layout {
	l := &layout{bounds: map[string][2]int{}}
	cells := map[string][]int{}
	for i, path := range cellPaths {
		if cells[path] == nil {
			l.paths = append(l.paths, path)
		}
		cells[path] = append(cells[path], i)
	}
	for _, path := range l.paths {
		start := len(l.cells)
		l.cells = append(l.cells, cells[path]...)
		l.bounds[path] = [2]int{start, len(l.cells)}
	}
	return l
}

// get returns the values at a dotted path. An array has one value for each element.
func (d *document) get(path string) []value {
	bounds := d.layout.bounds[path]
	return d.values[bounds[0]:bounds[1]]
}

// index returns the name of the index that the line was sent to.
func (d *document) index() string {
	for _, v := range d.get(indexField) {
		if v.kind == line.String {
			return v.text
		}
	}
	return defaultIndex
}

// appendFieldValues appends the values of a field or keyword subfield, without nulls.
func (d *document) appendFieldValues(values []value, name string) []value {
	if name == indexField {
		return append(values, value{kind: line.String, text: d.index()})
	}
	for _, v := range d.get(name) {
		if v.exists() {
			values = append(values, v)
		}
	}
	if parent, ok := strings.CutSuffix(name, keywordSuffix); ok {
		for _, v := range d.get(parent) {
			if v.hasKeyword() {
				values = append(values, v)
			}
		}
	}
	return values
}

// exists reports whether the value is something other than null, [] and {}.
func (v value) exists() bool { return v.kind != line.Null && v.kind != line.Empty }

// hasKeyword reports whether the value is a string that is short enough to be in the keyword
// subfield. OpenSearch is written in Java, so it measures ignore_above in UTF-16 code units. A code
// unit takes 1 to 3 bytes in UTF-8.
func (v value) hasKeyword() bool {
	if v.kind != line.String || len(v.text) > 3*ignoreAbove {
		return false
	}
	return len(v.text) <= ignoreAbove || len(utf16.Encode([]rune(v.text))) <= ignoreAbove
}

// isTimeField reports whether a field name is @timestamp or one of its aliases.
func isTimeField(name string) bool { return slices.Contains(line.TimeFields, name) }

// comparesTime reports whether a query that compares the named field with the given text should use
// the line's time. It always should for @timestamp. An alias such as "time" or "ts" might hold a
// duration instead, or a Unix time in another unit. A text that is a number is therefore compared
// with the value that is stored in the alias, not with the line's time.
func comparesTime(name, text string) bool {
	return name == line.TimeFields[0] || isTimeField(name) && !isNumber(text)
}
