package format

import (
	"bytes"
	"strings"

	"dongne/internal/charset"
	"dongne/logs/line"
)

const (
	separators    = ",;\t|"
	titleRowsMax  = 10 // above a header, empty ones too
	sampleRows    = 20 // below it, that show whether it is one
	sampleBytes   = 256 << 10
	quotedMax     = 64 << 10 // bytes of a value in quotes; in a longer one the quote is a sign like others
	nameBytesMax  = 100
	notInNames    = ":=\"{}[]\n"
	notFirstInOne = "0123456789+-."
)

// Table is a text with columns (RFC 4180, or with other separators) under a header. Each record is a line, whose fields are called as the header says.
type Table struct {
	Head      []byte // the header, as it stands
	Start     int    // where the records begin
	separator byte
	columns   []string
	times     []int // the columns that may say when it was written, the most telling first
}

// Table returns the table that a text is, and reads its records from then on; nil if it is none. Unless the format is said to be csv, at least half of the first
// records must have a time in a column of its own. Titles and empty rows may stand above the header.
func (r *Reader) Table(text []byte, now int64) *Table {
	start := bytes.TrimLeft(text, "\uFEFF \t\r\n")
	if r.only != "" && r.only != "csv" || len(start) == 0 || r.only == "" && (start[0] == '{' || start[0] == '[' || start[0] == '<') {
		return nil
	}
	clock := r.Clock(now)
	text = text[:min(len(text), sampleBytes)]
	var likely, possible *Table
	for i := range len(separators) {
		at := 0
		for range titleRowsMax {
			t := &Table{separator: separators[i]}
			t.Start = at + t.Next(text[at:], false)
			t.Head = text[at:t.Start]
			if at = t.Start; at == len(text) {
				break
			}
			if !t.named() {
				continue
			}
			if t.fits(text[at:], clock) && (likely == nil || len(t.columns) > len(likely.columns)) {
				likely = t
			}
			if possible == nil || t.Start < possible.Start || t.Start == possible.Start && len(t.columns) > len(possible.columns) {
				possible = t
			}
		}
	}
	if r.table = likely; likely == nil && r.only == "csv" {
		r.table = possible
	}
	return r.table
}

// named takes the names of the columns, if the header has several, and nothing else. One may have none, as pandas' index has.
func (t *Table) named() bool {
	names := 0
	for _, cell := range t.cells(t.Head, 0) {
		cell = strings.TrimSpace(strings.TrimPrefix(cell, "\uFEFF"))
		if cell != "" {
			names++
		}
		if len(cell) > nameBytesMax || strings.ContainsAny(cell, notInNames) || cell != "" && strings.Contains(notFirstInOne, cell[:1]) {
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

// fits says whether the first records have as many values as there are columns, and a time.
func (t *Table) fits(text []byte, clock line.Clock) bool {
	rows, good := 0, 0
	for len(text) > 0 && rows < sampleRows {
		n := t.Next(text, false)
		record := bytes.TrimRight(text[:n], "\r\n")
		if text = text[n:]; t.Blank(record) {
			continue
		}
		rows++
		cells := t.cells(record, len(t.columns))
		_, ns, _ := t.time(cells, clock)
		if ns != 0 && len(cells) == len(t.columns) && !splitsFraction(record, cells[0], clock) {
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

// Next returns the length of the first record of a text, with the end of its line. If more is to come behind the text, that may be 0: not known yet.
func (t *Table) Next(text []byte, more bool) int {
	first := true // of a value
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\n':
			return i + 1
		case c == '"' && first:
			end := t.quoted(text[i:])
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

// quoted returns where the value in quotes ends that text begins with: 0 if that is none, and the quote a sign like others, -1 if text ends before that is sure.
func (t *Table) quoted(text []byte) int {
	within := text[:min(len(text), quotedMax)]
	for i := 1; i < len(within); i++ {
		next := bytes.IndexByte(within[i:], '"')
		if next < 0 {
			break
		}
		if i += next; i+1 < len(text) && text[i+1] == '"' {
			i++
			continue
		}
		if i+1 == len(text) || text[i+1] == t.separator || text[i+1] == '\r' || text[i+1] == '\n' {
			return i
		}
		return 0
	}
	if len(text) < quotedMax {
		return -1
	}
	return 0
}

// cells returns the values of a record; of more than most the last one is all that is left, since many programs write commas without quotes. 0: any number.
func (t *Table) cells(record []byte, most int) (cells []string) {
	record = bytes.TrimRight(record, "\r\n")
	for {
		end := 0
		if len(record) > 0 && record[0] == '"' {
			end = max(t.quoted(record), 0)
		}
		rest := bytes.IndexByte(record[end:], t.separator)
		if len(cells)+1 == most || rest < 0 {
			rest = len(record) - end
		}
		cell := string(record[:end+rest])
		if end > 0 && rest <= 1 {
			cell = strings.ReplaceAll(cell[1:end], `""`, `"`)
		}
		if cells = append(cells, cell); end+rest == len(record) {
			return cells
		}
		record = record[end+rest+1:]
	}
}

// Blank says whether a record has no value.
func (t *Table) Blank(record []byte) bool {
	return len(bytes.Trim(record, " \t\r\n\""+string(t.separator))) == 0
}

// time returns the time of a record, and which columns say it: one, or the days and behind them the time of day. Without a name that tells it is the first that
// is no number.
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

// read returns what a record says.
func (t *Table) read(record []byte, clock line.Clock) (fields []Field, ns int64) {
	cells := t.cells(record, len(t.columns))
	column, ns, columns := t.time(cells, clock)
	for i, cell := range cells {
		if cell = strings.TrimSpace(cell); cell != "" && t.columns[i] != "" && (i < column || i >= column+columns) {
			fields = add(fields, t.columns[i], cell)
		}
	}
	return fields, ns
}
