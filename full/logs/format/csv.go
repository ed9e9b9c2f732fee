package format

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"strings"

	"dongne/full/logs/line"
)

const (
	separators   = ",;\t|"
	maxTitleRows = 10 // the maximum number of rows above the header, including empty ones
	sampleRows   = 20 // the number of rows that are checked to decide whether a text is a table
	sampleBytes  = 256 << 10
	// maxQuotedBytes limits how far a record can continue after its first line. Without a limit, a
	// quote that is never closed would hold back all later lines of a growing file.
	maxQuotedBytes = 64 << 10
	// These constants decide whether a cell is a plausible column name.
	maxNameBytes      = 100
	invalidNameChars  = ":=\"{}[]\n"
	invalidFirstChars = "0123456789+-."
)

// Table describes a CSV file with a header row. The file follows RFC 4180, except that it may use
// another separator. Each record is an event, and the header provides the names of its fields.
type Table struct {
	Head        []byte // the header row
	Start       int    // the offset of the first record
	separator   byte
	columns     []string
	names       int   // the number of columns that have a name
	timeColumns []int // the columns whose names suggest a time, in order of precedence

	input *bufio.Reader // reused, so that a csv.Reader for each record needs no buffer of its own
}

// Table returns the CSV table in text, or nil if there is none. If there is one, later calls to
// [Reader.Read] parse their text as a record of that table. Unless the reader's format is csv, a
// text counts as a table only if at least half of its first records have a timestamp column. Titles
// and empty rows may precede the header.
func (r *Reader) Table(text []byte, now int64) *Table {
	start := bytes.TrimLeft(text, "\uFEFF \t\r\n")
	if len(start) == 0 {
		return nil
	}
	if r.formatName != "csv" && (r.formatName != "" || bytes.ContainsAny(start[:1], "{[<")) {
		return nil
	}
	clock := r.Clock(now)
	text = text[:min(len(text), sampleBytes)]
	// Try each separator and each candidate header row. The preferred result is widestTimed, the
	// table with the most columns whose records have times. If the format is csv, the fallback is
	// firstValid, the first table with a valid header.
	var widestTimed, firstValid *Table
	for i := range len(separators) {
		offset := 0
		for range maxTitleRows {
			t := &Table{separator: separators[i]}
			t.Start = offset + t.Next(text[offset:], false)
			t.Head = text[offset:t.Start]
			offset = t.Start
			if offset == len(text) {
				break
			}
			if !t.parseHeader() {
				continue
			}
			if t.hasTimedRecords(text[offset:], clock) && (widestTimed == nil || t.isWider(widestTimed)) {
				widestTimed = t
			}
			// Prefer the earliest header row, and then the one with the most columns.
			if firstValid == nil || t.Start < firstValid.Start ||
				t.Start == firstValid.Start && len(t.columns) > len(firstValid.columns) {
				firstValid = t
			}
		}
	}
	r.table = widestTimed
	if widestTimed == nil && r.formatName == "csv" {
		r.table = firstValid
	}
	return r.table
}

// isWider reports whether t has more columns than other, or names more than twice as many. In the
// second case, the other header is a title that spans groups of columns.
func (t *Table) isWider(other *Table) bool {
	return len(t.columns) > len(other.columns) || t.names > 2*other.names
}

// parseHeader stores the column names, and reports whether t.Head is a valid header. Each cell must
// be a plausible name or empty, and at least two cells must be names. Empty cells are allowed
// because pandas, for example, does not name its index column.
func (t *Table) parseHeader() bool {
	for _, cell := range t.splitRecord(bytes.TrimPrefix(t.Head, byteOrderMark), 0) {
		cell = strings.TrimSpace(cell)
		if cell != "" {
			t.names++
		}
		if len(cell) > maxNameBytes || strings.ContainsAny(cell, invalidNameChars) ||
			cell != "" && strings.Contains(invalidFirstChars, cell[:1]) {
			return false
		}
		t.columns = append(t.columns, cell)
	}
	for _, stamp := range line.TimeCells(t.columns) {
		t.timeColumns = append(t.timeColumns, stamp.Index)
	}
	return t.names > 1
}

// hasTimedRecords reports whether at least half of the first records are usable. A usable record
// has one cell for each column, and one of its cells is a time.
func (t *Table) hasTimedRecords(text []byte, clock line.Clock) bool {
	rows, timed := 0, 0
	for len(text) > 0 && rows < sampleRows {
		n := t.Next(text, false)
		record := bytes.TrimRight(text[:n], "\r\n")
		text = text[n:]
		if t.Blank(record) {
			continue
		}
		rows++
		cells := t.splitRecord(record, len(t.columns))
		if len(cells) != len(t.columns) {
			continue
		}
		_, ns, _ := t.findTime(cells, clock)
		hasTime := ns != 0 || t.AmbiguousTime(record, clock) != nil
		if hasTime && !splitsFraction(record, cells[0], clock) {
			timed++
		}
	}
	return rows > 0 && 2*timed >= rows
}

// splitsFraction reports whether the separator after the first cell is really the decimal comma of
// a timestamp, as in 10:00:00,250.
func splitsFraction(record []byte, firstCell string, clock line.Clock) bool {
	found, ok := clock.LeadingTimestamp(record)
	return ok && found.End > len(firstCell) && strings.Contains(firstCell, ":")
}

// newReader returns a reader for the first record of text.
func (t *Table) newReader(text []byte) *csv.Reader {
	if t.input == nil {
		t.input = bufio.NewReader(nil)
	}
	t.input.Reset(bytes.NewReader(text))
	records := csv.NewReader(t.input)
	records.Comma = rune(t.separator)
	return records
}

// Next returns the length of the first record of text, including its newline. If the record has a
// stray quote, it ends with its first line, so that it cannot swallow other records. mayGrow
// specifies that more text might be appended later. In that case, Next returns 0 if the record
// might be incomplete.
func (t *Table) Next(text []byte, mayGrow bool) int {
	firstLine := bytes.IndexByte(text, '\n') + 1
	switch {
	case firstLine == 0 && mayGrow:
		return 0
	case firstLine == 0:
		return len(text)
	case bytes.Count(text[:firstLine], []byte(`"`))%2 == 0: // the line does not end inside a value
		return firstLine
	}
	limit := min(len(text), firstLine+maxQuotedBytes)
	records := t.newReader(text[:limit])
	_, err := records.Read()
	end := int(records.InputOffset())
	if err != nil { // a line can end with CR CR LF, which encoding/csv rejects after a quote
		_, err = t.newReader(bytes.TrimRight(text[:end], "\r\n")).Read()
	}
	switch {
	case err == nil && text[end-1] == '\n':
		return end
	case end == len(text) && mayGrow:
		return 0
	case end == len(text) && err == nil:
		return end
	}
	return firstLine
}

// splitRecord returns the values of a record. Many programs write messages without quoting them, so
// a record that is not valid CSV is split at each separator. For the same reason, if maxCells is
// not 0, splitRecord returns at most that many values, and the last one contains the rest.
func (t *Table) splitRecord(record []byte, maxCells int) []string {
	record = bytes.TrimRight(record, "\r\n")
	cells, err := t.newReader(record).Read()
	if err != nil {
		cells = strings.Split(string(record), string(t.separator))
	}
	if maxCells > 0 && len(cells) > maxCells {
		rest := strings.Join(cells[maxCells-1:], string(t.separator))
		cells = append(cells[:maxCells-1], rest)
	}
	return cells
}

// Blank reports whether a record has no values.
func (t *Table) Blank(record []byte) bool {
	return len(bytes.Trim(record, " \t\r\n\""+string(t.separator))) == 0
}

// findTime returns the index of the column that holds a record's time, the time itself, and the
// number of columns that hold it. That number is 2 if the date and the time of day are in adjacent
// columns, and 0 if there is no time. If no column name suggests a time, findTime uses the first
// cell that is a timestamp and not a plain number.
func (t *Table) findTime(cells []string, clock line.Clock) (column int, ns int64, columnCount int) {
	parse := func(text string) int64 {
		if ns, ok := clock.Time(line.String, []byte(strings.TrimSpace(text))); ok {
			return ns
		}
		return 0
	}
	for _, i := range t.timeColumns {
		if i < len(cells) {
			if ns := parse(cells[i]); ns != 0 {
				return i, ns, 1
			}
		}
	}
	for i, cell := range cells {
		if !strings.ContainsAny(cell, ":-/.") || decimalPattern.MatchString(cell) {
			continue
		}
		if ns := parse(cell); ns != 0 {
			return i, ns, 1
		}
		if i+1 < len(cells) && strings.Contains(cells[i+1], ":") {
			if ns := parse(strings.TrimSpace(cell) + " " + strings.TrimSpace(cells[i+1])); ns != 0 {
				return i, ns, 2
			}
		}
	}
	return 0, 0, 0
}

// AmbiguousTime returns the record's first timestamp in which the order of day, month and year is
// unknown. It returns nil if there is no such timestamp, or if the record also has a usable time.
func (t *Table) AmbiguousTime(record []byte, clock line.Clock) []byte {
	for cell := range bytes.SplitSeq(record, []byte{t.separator}) {
		cell = bytes.Trim(cell, ` "`)
		found, ok := clock.LeadingTimestamp(cell)
		if !ok || !found.Ambiguous || found.End < len(cell) {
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
	cells := t.splitRecord(record, len(t.columns))
	column, ns, columnCount := t.findTime(cells, clock)
	for i, cell := range cells {
		cell = strings.TrimSpace(cell)
		if cell != "" && t.columns[i] != "" && (i < column || i >= column+columnCount) {
			fields = appendField(fields, t.columns[i], cell)
		}
	}
	return fields, ns
}
