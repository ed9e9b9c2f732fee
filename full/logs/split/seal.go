package split

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/maphash"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"dongne/full/internal/wire"
	"dongne/full/logs/query"
)

// A Sealed block is one whose lines are compressed and will not change.
type Sealed struct {
	Block
	ID          uint64                // identifies the block in the cache
	data        []byte                // chunks: the times, the shapes, each column
	wordEntries []uint64              // for each word, hash<<8 | the mask of its granules; sorted
	lexicons    map[string]*lexicon   // by field: the templates that existed when the block was sealed
	templates   map[string]*templates // by field, shared by all blocks of the split
}

// encoder holds the buffers that sealing reuses.
type encoder struct {
	ints, scales   []int64
	varints        []byte
	deflate        *flate.Writer
	deflated       bytes.Buffer
	seed           maphash.Seed
	table          []uint16 // the hash table of encoder.distinct; a slot is a value's index plus 1, or 0
	distinctValues values
	ids            []uint16
	words          wordTable
	template       []byte // the result of extractTemplate
	spans          []span // the positions of the variables that extractTemplate finds
	variables      []byte // a buffer for appendTemplated
}

// Sealer compresses blocks. It can be reused for another split after a call of Next. It is not safe
// for concurrent use.
type Sealer struct {
	e         encoder
	templates map[string]*templates // by field
}

// deflateLevel compresses almost as well as the highest level, in half the time.
const deflateLevel = 4

func newEncoder() encoder {
	deflate, err := flate.NewWriter(nil, deflateLevel)
	if err != nil {
		panic("split: " + err.Error())
	}
	return encoder{deflate: deflate, seed: maphash.MakeSeed(), table: make([]uint16, 1<<13)}
}

// NewSealer returns a Sealer for a new split.
func NewSealer() *Sealer { return &Sealer{newEncoder(), map[string]*templates{}} }

// Next starts a new split, which does not share templates with the previous one.
func (s *Sealer) Next() { s.templates = map[string]*templates{} }

// Open is an uncompressed block from a Builder. It need not be full.
type Open struct {
	content  *content
	runs     []Run
	rawBytes int64
}

// Take returns the open block, and starts a new one.
func (b *Builder) Take() *Open {
	o := &Open{b.block, b.runs, b.rawBytes}
	b.startBlock()
	return o
}

// Seal compresses a block of at least one line.
func (s *Sealer) Seal(o *Open) *Sealed {
	c := o.content
	out := &Sealed{
		lexicons:  map[string]*lexicon{},
		templates: s.templates,
		Block: Block{
			Runs:  o.runs,
			Lines: len(c.times),
			Min:   slices.Min(c.times),
			Max:   slices.Max(c.times),
			Bytes: o.rawBytes,
		},
	}
	// appendChunk appends the output of write with a checksum, and returns the chunk's size.
	appendChunk := func(write func([]byte) []byte) int {
		start := len(out.data)
		out.data = wire.AppendChecksum(write(out.data), start)
		return len(out.data) - start
	}
	out.timesBytes = appendChunk(func(dst []byte) []byte { return s.e.appendTimes(dst, c.times) })
	s.e.words.reset()
	out.shapesBytes = appendChunk(func(dst []byte) []byte { return s.appendShapes(dst, c) })
	for _, column := range c.columns {
		info := Column{
			field: column.field,
			cells: column.cells(),
			full:  column.rows == nil && column.len() == len(c.times),
		}
		info.bytes = appendChunk(func(dst []byte) []byte {
			return s.appendColumn(dst, column, c.times, &info)
		})
		out.columns = append(out.columns, info)
	}
	out.columns[levelColumn].letters |= currentLevels
	for path, t := range s.templates {
		out.lexicons[path] = &lexicon{texts: t.texts}
	}
	out.wordEntries = s.e.words.sorted()
	return out
}

// units lists the units in which times can be stored, in ns.
var units = []int64{1e9, 1e6, 1e3, 1}

// appendTimes appends a unit byte, and the times in that unit.
func (e *encoder) appendTimes(dst []byte, times []int64) []byte {
	// Use the largest unit that divides all times.
	unit := slices.IndexFunc(units, func(unit int64) bool {
		return !slices.ContainsFunc(times, func(t int64) bool { return t%unit != 0 })
	})
	scaled := make([]int64, len(times))
	for i, t := range times {
		scaled[i] = t / units[unit]
	}
	return e.appendInts(append(dst, byte(unit)), scaled)
}

// times decodes the output of appendTimes.
func (r *reader) times(n int) []int64 {
	unit := int(r.Byte())
	if unit >= len(units) {
		r.Failf("unknown time unit %d", unit)
		return make([]int64, n)
	}
	times := make([]int64, n)
	for i, t := range r.ints(n).all() {
		times[i] = t * units[unit]
	}
	return times
}

// shapesField is the field whose templates encode the text around scalars. Its name is not valid in
// JSON, so no real field can have the same name.
const shapesField = "\xff"

// appendShapes writes the columns of each shape's scalars, the shape of each line, and the text
// around the scalars.
func (s *Sealer) appendShapes(dst []byte, c *content) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.shapes)))
	var segments values
	for _, s := range c.shapes {
		dst = binary.AppendUvarint(dst, uint64(len(s.columns)))
		for i, column := range s.columns {
			dst = binary.AppendUvarint(dst, uint64(column))
			segments.add(s.segments.text(i, nil))
		}
		segments.add(s.segments.text(len(s.columns), nil))
	}
	shapeOf := s.e.ints[:0]
	for _, shape := range c.shapeOf {
		shapeOf = append(shapeOf, int64(shape))
	}
	s.e.ints = shapeOf
	dst = s.e.appendInts(dst, shapeOf)
	dst, _ = s.appendStrings(dst, shapesField, &segments, nil)
	return dst
}

// shapes decodes the output of appendShapes. It returns the shapes, and each line's shape.
func (r *reader) shapes(lines, columns int, l *lexicon) ([]shape, []uint16) {
	shapes := make([]shape, r.upTo(lines))
	total := 0
	for i := range shapes {
		shapes[i].columns = make([]int, r.upTo(maxCellsPerLine))
		for k := range shapes[i].columns {
			shapes[i].columns[k] = r.upTo(columns - 1)
		}
		total += len(shapes[i].columns) + 1
	}
	shapeOf := make([]uint16, lines)
	for i, shape := range r.ints(lines).all() {
		if shape < 0 || shape >= int64(len(shapes)) {
			r.Failf("line %d refers to shape %d, but there are %d shapes", i, shape, len(shapes))
			break
		}
		shapeOf[i] = uint16(shape)
	}
	segments, written := &values{}, r.values(total, l)
	for i := range total {
		segments.add(written.text(i, nil))
	}
	first := 0
	for i := range shapes {
		shapes[i].segments = segments
		shapes[i].firstSegment = first
		first += len(shapes[i].columns) + 1
	}
	return shapes, shapeOf
}

// These are the encodings of a column, which its first byte selects.
const (
	asValues     = iota // the values
	asDictionary        // the distinct values, and each cell's position among them
	asTime              // the cells repeat the lines' times, so only their format is stored
)

// appendColumn appends a column in the most suitable encoding, adds its words to the index, and
// completes its description in info.
func (s *Sealer) appendColumn(dst []byte, c *column, times []int64, info *Column) []byte {
	e := &s.e
	if digits, ok := timeDigits(c, times); ok {
		info.letters = anyLetter
		return append(dst, asTime, digits)
	}
	v := c.values()
	distinct, ids := e.distinct(v)
	if distinct == nil {
		info.letters = query.LettersOf(v.data)
		if out, ok := e.appendPatterned(append(dst, asValues), v); ok {
			e.addWords(c, v, nil)
			return out
		}
		dst = append(dst, asValues)
		if c.form == quoted {
			dst, info.usesTemplates = s.appendStrings(dst, c.path, v, c)
			return dst
		}
		e.addWords(c, v, nil)
		return e.appendText(dst, v)
	}
	info.letters = query.LettersOf(distinct.data)
	e.addWords(c, distinct, ids)
	if info.full && distinct.len() <= maxCountedValues && len(distinct.data) <= maxCountedBytes {
		info.counts = make([]valueCount, distinct.len())
		for i := range info.counts {
			info.counts[i].text = string(jsonText(nil, c.form, distinct.at(i)))
		}
		for _, id := range ids {
			info.counts[id].lines++
		}
	}
	dst = appendIDs(append(dst, asDictionary), distinct.len(), ids)
	if out, ok := e.appendPatterned(dst, distinct); ok {
		return out
	}
	if c.form == quoted {
		dst, info.usesTemplates = s.appendStrings(dst, c.path, distinct, nil)
		return dst
	}
	return e.appendText(dst, distinct)
}

// minTemplatedBytes is the smallest total size of strings that are encoded by templates.
const minTemplatedBytes = 256

// anyLetter is the set of all letters.
const anyLetter = 1<<26 - 1

// appendStrings appends the strings of a field, and reports whether it encoded them by templates.
// It does not use templates if the strings are short or contain a newline. If columnToIndex is not
// nil, the strings are that column's cells, and their words are added to the index.
func (s *Sealer) appendStrings(
	dst []byte, path string, v *values, columnToIndex *column,
) (out []byte, usesTemplates bool) {
	if len(v.data) < minTemplatedBytes || bytes.IndexByte(v.data, variableEnd) >= 0 {
		if columnToIndex != nil {
			s.e.addWords(columnToIndex, v, nil)
		}
		return s.e.appendText(dst, v), false
	}
	if s.templates[path] == nil {
		s.templates[path] = newTemplates()
	}
	return s.e.appendTemplated(dst, s.templates[path], v, columnToIndex), true
}

// column reads the cells of a column.
func (r *reader) column(c *column, cells int, times []int64, l *lexicon) {
	switch encoding := r.Byte(); encoding {
	case asValues:
		c.texts = r.values(cells, l)
	case asDictionary:
		c.texts, c.ids = r.dictionary(cells, l)
	case asTime:
		c.texts = &timeTexts{c.cellTimes(times), r.Byte()}
	default:
		r.Failf("unknown column encoding %d", encoding)
	}
	if r.Err() == nil && c.cells() != cells {
		r.Failf("%d cells instead of %d", c.cells(), cells)
	}
}

// cellTimes returns the time of each cell's line.
func (c *column) cellTimes(times []int64) []int64 {
	if c.rows == nil {
		return times
	}
	result := make([]int64, len(c.rows))
	for i, row := range c.rows {
		result[i] = times[row]
	}
	return result
}

// trimmedFraction is a special value for the number of fractional digits in a time. It selects a
// fraction without trailing zeros, as in time.RFC3339Nano.
const trimmedFraction = 10

// timeTexts formats the lines' times as strings.
type timeTexts struct {
	times  []int64
	digits byte
}

func (t *timeTexts) len() int                      { return len(t.times) }
func (t *timeTexts) bytes() int                    { return 0 }
func (t *timeTexts) text(i int, buf []byte) []byte { return appendTime(buf[:0], t.times[i], t.digits) }

// appendTime formats Unix nanoseconds as RFC 3339 in UTC, with the given number of fractional
// digits.
func appendTime(dst []byte, t int64, digits byte) []byte {
	utc := time.Unix(0, t).UTC()
	if digits >= trimmedFraction {
		return utc.AppendFormat(dst, time.RFC3339Nano)
	}
	dst = utc.AppendFormat(dst, time.RFC3339)
	if digits == 0 {
		return dst
	}
	dst[len(dst)-1] = '.' // instead of the Z
	for unit := 100_000_000; digits > 0; digits, unit = digits-1, unit/10 {
		dst = append(dst, byte('0'+utc.Nanosecond()/unit%10))
	}
	return append(dst, 'Z')
}

// timeDigits reports whether a column's values are the lines' times in RFC 3339. If so, it also
// returns the number of fractional digits that they are written with.
func timeDigits(c *column, times []int64) (digits byte, ok bool) {
	if c.form != quoted || !isTime(c.path) {
		return 0, false
	}
	var buf [40]byte
	allMatch := func(digits byte) bool {
		for i := range c.len() {
			if !bytes.Equal(appendTime(buf[:0], times[c.row(i)], digits), c.cell(i, nil)) {
				return false
			}
		}
		return true
	}
	// Guess the number of fractional digits from the length of the first cell.
	digits = byte(max(0, min(9, len(c.cell(0, nil))-len("2006-01-02T15:04:05.Z"))))
	if allMatch(digits) {
		return digits, true
	}
	return trimmedFraction, allMatch(trimmedFraction)
}

// distinct returns the distinct strings in order of first appearance, and each string's position
// among them. It returns nil if a dictionary would not save space. The results are valid until the
// next call.
func (e *encoder) distinct(v *values) (*values, []uint16) {
	const sampleSize = 256 // give up early if this many strings hardly repeat
	if v.len() > math.MaxUint16/2 {
		return nil, nil
	}
	for len(e.table) < 4*v.len() {
		e.table = make([]uint16, 2*len(e.table))
	}
	clear(e.table)
	mask := uint64(len(e.table) - 1)
	distinct, ids := &e.distinctValues, e.ids[:0]
	distinct.data, distinct.ends = distinct.data[:0], distinct.ends[:0]
	for i := range v.ends {
		text := v.at(i)
		slot := maphash.Bytes(e.seed, text) & mask
		for ; e.table[slot] != 0; slot = (slot + 1) & mask {
			if bytes.Equal(distinct.at(int(e.table[slot]-1)), text) {
				break
			}
		}
		if e.table[slot] == 0 {
			distinct.add(text)
			e.table[slot] = uint16(distinct.len())
		}
		ids = append(ids, e.table[slot]-1)
		isCheckpoint := i == sampleSize || i == v.len()-1
		mostlyDistinct := distinct.len() > 1 && distinct.len()*4 > 3*(i+1)
		if isCheckpoint && mostlyDistinct {
			return nil, nil
		}
	}
	e.ids = ids
	return distinct, ids
}

// Block describes a sealed block and the sizes of its parts.
type Block struct {
	Runs        []Run
	Lines       int
	Min, Max    int64 // times, Unix ns
	Bytes       int64 // the original size of the lines
	offset      int64 // the block's offset in its split
	timesBytes  int   // the size of the chunk of times
	shapesBytes int   // the size of the chunk of shapes
	columns     []Column
}

// Column describes one column of a block.
type Column struct {
	field
	cells         int
	bytes         int          // the size of its chunk
	full          bool         // each line has exactly one cell
	usesTemplates bool         // the column uses the split's templates; see lexicon
	letters       uint32       // a bit set of the letters in its strings; see query.LettersOf
	counts        []valueCount // the number of lines with each value, if there are few values

	derived   bool         // the column is not in the file, and deriveLevels computes it
	unindexed *atomic.Bool // a version 1 index may lack the column's words; nil means false
}

type valueCount struct {
	text  string // JSON
	lines int
}

// The footer records the number of lines with each value of a column only if the column's distinct
// values are within these limits.
const (
	maxCountedValues = 12  // the number of distinct values
	maxCountedBytes  = 128 // their total length
)

func (b *Block) size() int64 {
	n := b.timesBytes + b.shapesBytes
	for _, c := range b.columns {
		n += c.bytes
	}
	return int64(n)
}

// jsonText appends a value as JSON.
func jsonText(dst []byte, f form, text []byte) []byte {
	if f != quoted {
		return append(dst, text...)
	}
	return append(append(append(dst, '"'), text...), '"')
}
