package format

import (
	"bytes"
	"strings"

	"dongne/internal/charset"
	"dongne/logs/line"
)

const (
	separators       = ",;\t|"
	maxTitleRows     = 10 // above the header, including empty ones
	sampleRows       = 20 // that are checked to decide whether a text is a table
	sampleBytes      = 256 << 10
	maxQuotedBytes   = 64 << 10 // in a longer value, the quote is an ordinary character
	maxNameBytes     = 100
	notInName        = ":=\"{}[]\n"
	notAtStartOfName = "0123456789+-."
)

// Table is CSV with a header (RFC 4180, or with another separator). Each record is an event whose
// fields are named by the header.
type Table struct {
	Head      []byte // the header row
	Start     int    // the offset of the first record
	separator byte
	columns   []string
	times     []int // the columns whose names suggest a time, in order of precedence
}

// Table returns the table in text, or nil if there is none. If there is one, [Reader.Read] parses
// its records from then on. Unless the format is csv, at least half of the first records must have
// a time in a column of its own. Titles and empty rows may precede the header.
func (r *Reader) Table(text []byte, now int64) *Table {
	start := bytes.TrimLeft(text, "\uFEFF \t\r\n")
	if len(start) == 0 {
		return nil
	}
	if r.only != "csv" && (r.only != "" || bytes.ContainsAny(start[:1], "{[<")) {
		return nil
	}
	clock := r.Clock(now)
	text = text[:min(len(text), sampleBytes)]
	var likely, possible *Table
	for i := range len(separators) {
		at := 0
		for range maxTitleRows {
			t := &Table{separator: separators[i]}
			t.Start = at + t.Next(text[at:], false)
			t.Head = text[at:t.Start]
			at = t.Start
			if at == len(text) {
				break
			}
			if !t.parseHeader() {
				continue
			}
			if t.fits(text[at:], clock) && (likely == nil || len(t.columns) > len(likely.columns)) {
				likely = t
			}
			if possible == nil || t.Start < possible.Start ||
				t.Start == possible.Start && len(t.columns) > len(possible.columns) {
				possible = t
			}
		}
	}
	r.table = likely
	if likely == nil && r.only == "csv" {
		r.table = possible
	}
	return r.table
}

// parseHeader stores the column names, and reports whether the row has at least two names and
// nothing else. A name may be empty, as it is for the index column of pandas.
func (t *Table) parseHeader() bool {
	names := 0
	for _, cell := range t.cells(t.Head, 0) {
		cell = strings.TrimSpace(strings.TrimPrefix(cell, "\uFEFF"))
		if cell != "" {
			names++
		}
		if len(cell) > maxNameBytes || strings.ContainsAny(cell, notInName) ||
			cell != "" && strings.Contains(notAtStartOfName, cell[:1]) {
			return false
		}
		t.columns = append(t.columns, cell)
	}
	for _, stamp := range line.Stamps(decodeNames(t.columns)) {
		t.times = append(t.times, stamp.At)
	}
	return names > 1
}

// decodeNames returns column names in UTF-8, to find the time column of a table that is not decoded
// yet, as in the ingest command.
func decodeNames(columns []string) []string {
	names, _ := charset.DecodeLines([]byte(strings.Join(columns, "\n")), '\n', charset.Encoding{})
	return strings.Split(string(names), "\n")
}

// fits reports whether at least half of the first records have a time and a value for each column.
func (t *Table) fits(text []byte, clock line.Clock) bool {
	rows, good := 0, 0
	for len(text) > 0 && rows < sampleRows {
		n := t.Next(text, false)
		record := bytes.TrimRight(text[:n], "\r\n")
		text = text[n:]
		if t.Blank(record) {
			continue
		}
		rows++
		cells := t.cells(record, len(t.columns))
		if len(cells) != len(t.columns) {
			continue
		}
		_, ns, _ := t.time(cells, clock)
		hasTime := ns != 0 || t.AmbiguousTime(record, clock) != nil
		if hasTime && !splitsFraction(record, cells[0], clock) {
			good++
		}
	}
	return rows > 0 && 2*good >= rows
}

// splitsFraction reports whether the first cell ends within a timestamp, as in 10:00:00,250.
func splitsFraction(record []byte, first string, clock line.Clock) bool {
	found, ok := clock.Leading(record)
	return ok && found.End > len(first) && strings.Contains(first, ":")
}

// Next returns the length of the first record of text, including its newline. If more text may
// follow, it returns 0 for a record that may be incomplete.
func (t *Table) Next(text []byte, more bool) int {
	first := true // at the start of a value
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\n':
			return i + 1
		case c == '"' && first:
			end := t.findClosingQuote(text[i:])
			if more && i+max(end, 0)+1 >= len(text) || more && end < 0 {
				return 0
			}
			i += max(end, 0)
		}
		first = text[i] == t.separator
	}
	if more {
		return 0
	}
	return len(text)
}

// findClosingQuote returns the index of the quote that ends the value at the start of text. It
// returns 0 if the opening quote is an ordinary character, and -1 if text ends before that is known.
func (t *Table) findClosingQuote(text []byte) int {
	within := text[:min(len(text), maxQuotedBytes)]
	for i := 1; i < len(within); i++ {
		next := bytes.IndexByte(within[i:], '"')
		if next < 0 {
			break
		}
		i += next
		if i+1 < len(text) && text[i+1] == '"' {
			i++
			continue
		}
		if i+1 == len(text) || text[i+1] == t.separator || text[i+1] == '\r' || text[i+1] == '\n' {
			return i
		}
		return 0
	}
	if len(text) < maxQuotedBytes {
		return -1
	}
	return 0
}

// cells returns the values of a record. Unless most is 0, the last of that many values has the rest
// of the record, because many programs do not quote commas.
func (t *Table) cells(record []byte, most int) (cells []string) {
	record = bytes.TrimRight(record, "\r\n")
	for {
		end := 0
		if len(record) > 0 && record[0] == '"' {
			end = max(t.findClosingQuote(record), 0)
		}
		rest := bytes.IndexByte(record[end:], t.separator)
		if len(cells)+1 == most || rest < 0 {
			rest = len(record) - end
		}
		cell := string(record[:end+rest])
		if end > 0 && rest <= 1 {
			cell = strings.ReplaceAll(cell[1:end], `""`, `"`)
		}
		cells = append(cells, cell)
		if end+rest == len(record) {
			return cells
		}
		record = record[end+rest+1:]
	}
}

// Blank reports whether a record has no values.
func (t *Table) Blank(record []byte) bool {
	return len(bytes.Trim(record, " \t\r\n\""+string(t.separator))) == 0
}

// time returns the time of a record, and the first and the number of the columns that hold it. The
// date and the time of day may be adjacent columns. If no column name suggests a time, it uses the
// first timestamp that is not a number.
func (t *Table) time(cells []string, clock line.Clock) (column int, ns int64, columns int) {
	read := func(text string) int64 {
		if ns, ok := clock.Time(line.String, []byte(strings.TrimSpace(text))); ok {
			return ns
		}
		return 0
	}
	for _, at := range t.times {
		if at < len(cells) {
			if ns := read(cells[at]); ns != 0 {
				return at, ns, 1
			}
		}
	}
	for at, cell := range cells {
		if !strings.ContainsAny(cell, ":-/.") || decimal.MatchString(cell) {
			continue
		}
		if ns := read(cell); ns != 0 {
			return at, ns, 1
		}
		if at+1 < len(cells) && strings.Contains(cells[at+1], ":") {
			if ns := read(strings.TrimSpace(cell) + " " + strings.TrimSpace(cells[at+1])); ns != 0 {
				return at, ns, 2
			}
		}
	}
	return 0, 0, 0
}

// AmbiguousTime returns the first timestamp of a record whose date is ambiguous. It returns nil if
// there is none, or if the record has a usable time.
func (t *Table) AmbiguousTime(record []byte, clock line.Clock) []byte {
	for cell := range bytes.SplitSeq(record, []byte{t.separator}) {
		cell = bytes.Trim(cell, ` "`)
		if found, ok := clock.Leading(cell); !ok || !found.Ambiguous || found.End < len(cell) {
			continue
		}
		if _, ns := t.read(record, clock); ns == 0 {
			return cell
		}
	}
	return nil
}

// read returns the fields and the time of a record.
func (t *Table) read(record []byte, clock line.Clock) (fields []Field, ns int64) {
	cells := t.cells(record, len(t.columns))
	column, ns, columns := t.time(cells, clock)
	for i, cell := range cells {
		cell = strings.TrimSpace(cell)
		if cell != "" && t.columns[i] != "" && (i < column || i >= column+columns) {
			fields = add(fields, t.columns[i], cell)
		}
	}
	return fields, ns
}
