// Package csvtable reads CSV files (RFC 4180) as spreadsheets export them. Package encoding/csv
// parses the rows, and this package finds the separator and the header. Values may be separated by
// commas, semicolons, tabs or vertical bars. The header may be preceded by title rows, empty rows,
// or Excel's "sep=;" line. The input must be UTF-8; use package charset to convert other encodings.
//
// New finds the header and returns a Reader, and Reader.Next returns each row.
package csvtable

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const (
	separators   = ",;\t|"
	sampleBytes  = 1 << 20 // how much of the file is examined to detect the separator and the header
	sampleRows   = 100
	maxTitleRows = 20 // the most rows that can precede the header
)

// Reader reads the rows that follow a table's header.
type Reader struct {
	Header       []string // the column names without surrounding spaces; "" for a column without a name
	rows         *csv.Reader
	skippedLines int // the lines of the file that rows never sees: 1 if there is a "sep=" line
	namedColumns int // the number of columns up to the last one with a name
}

// ErrNotCSV means that no separator splits the text into at least two columns.
var ErrNotCSV = errors.New(
	"the text is not valid CSV: expected a header and rows, with values separated by commas, semicolons or tabs")

// ErrExtraCells means that a row has a value after the last named column. Next wraps it in an error
// with the line number. The usual cause is an unquoted separator, so any cell of that row might be
// in the wrong column.
var ErrExtraCells = errors.New("the row has more cells than the header; " +
	"put quotes around a value that contains the separator, or give the extra column a name")

// ErrStrayQuote means that a row has a misplaced quote. Next wraps it in an error with the line
// number.
var ErrStrayQuote = errors.New("the row has a stray quote; " + quoteAdvice)

const quoteAdvice = "put quotes around the value, with no space outside them, " +
	`and double each quote in it, as in "27"" screen"`

// New reads the header of a table.
func New(text io.Reader) (*Reader, error) {
	raw := bufio.NewReaderSize(text, sampleBytes)
	sample, err := raw.Peek(sampleBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}
	input := bufio.NewReaderSize(newlineReader{raw, HasCRLineEndings(sample)}, sampleBytes)
	sample, err = input.Peek(sampleBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}
	skippedLines := 0
	// Skip Excel's "sep=;" line. The separator is detected from the rows anyway.
	line, rest, found := bytes.Cut(sample, []byte("\n"))
	if found && len(line) > 4 && strings.EqualFold(string(line[:4]), "sep=") {
		input.Discard(len(line) + 1)
		sample, skippedLines = rest, 1
	}
	separator, titleRows := detectLayout(sample)
	if separator == 0 {
		return nil, ErrNotCSV
	}
	r := &Reader{rows: newRowReader(input, separator), skippedLines: skippedLines}
	for range titleRows {
		r.rows.Read() // a title is not a row of the table, so it may have stray quotes
	}
	r.Header, _, err = r.readRow()
	if err != nil {
		return nil, fmt.Errorf("read the header row: %w", err)
	}
	for i, name := range r.Header {
		r.Header[i] = strings.TrimSpace(name)
		if isFilled(name) {
			r.namedColumns = i + 1
		}
	}
	return r, nil
}

func newRowReader(text io.Reader, separator rune) *csv.Reader {
	rows := csv.NewReader(text)
	rows.Comma = separator
	rows.FieldsPerRecord = -1 // rows can have different lengths
	return rows
}

// HasCRLineEndings reports whether lines end with a carriage return only. It ignores line feeds
// inside quoted cells.
func HasCRLineEndings(sample []byte) bool {
	quoted, foundCR := false, false
	for _, c := range sample {
		switch {
		case c == '"':
			quoted = !quoted
		case c == '\n' && !quoted:
			return false
		case c == '\r' && !quoted:
			foundCR = true
		}
	}
	return foundCR
}

// newlineReader converts the two line endings that encoding/csv does not accept. Spreadsheets on a
// Mac write CR. A program on Windows writes CR CR LF if it writes CRLF to a file in text mode.
type newlineReader struct {
	text   *bufio.Reader
	onlyCR bool
}

func (r newlineReader) Read(p []byte) (int, error) {
	for i := range p {
		c, err := r.text.ReadByte()
		if err != nil {
			return i, err
		}
		if c == '\r' {
			next, _ := r.text.Peek(2)
			if r.onlyCR {
				c = '\n'
			} else if string(next) == "\r\n" {
				r.text.Discard(1)
			}
		}
		p[i] = c
	}
	return len(p), nil
}

// rowShape describes a row in the sample.
type rowShape struct {
	width     int // the number of cells
	filled    int // the number of cells that are not empty
	hasNumber bool
}

// detectLayout tries each separator on the sample, and returns the one with which the most rows
// have the same number of cells. It also returns the number of rows above the header. The separator
// is 0 if none of them gives a table with a header.
func detectLayout(sample []byte) (separator rune, titleRows int) {
	bestRowCount := 0
	for _, s := range separators {
		rows, rowsByWidth := newRowReader(bytes.NewReader(sample), s), map[int]int{}
		var shapes []rowShape
		for len(shapes) < sampleRows {
			start := rows.InputOffset()
			row, err := rows.Read()
			if err == io.EOF {
				break
			}
			// A header with a stray quote must be found, so that New can report it. An error in the
			// last row proves nothing, because the sample can end inside a quoted cell.
			if end := rows.InputOffset(); err != nil && end < int64(len(sample)) {
				row = strings.Split(string(sample[start:end]), string(s))
			}
			rowsByWidth[len(row)]++
			filled := 0
			for _, value := range row {
				if isFilled(value) {
					filled++
				}
			}
			hasNumber := slices.ContainsFunc(row, isNumber)
			shapes = append(shapes, rowShape{len(row), filled, hasNumber})
		}
		// Find the most common width above 1. In a tie, the larger width wins.
		width, rowsWithWidth := 0, 0
		for w, n := range rowsByWidth {
			if w > 1 && (n > rowsWithWidth || n == rowsWithWidth && w > width) {
				width, rowsWithWidth = w, n
			}
		}
		if header := findHeader(shapes, width); rowsWithWidth > bestRowCount && header >= 0 {
			separator, titleRows, bestRowCount = s, header, rowsWithWidth
		}
	}
	return separator, titleRows
}

// findHeader returns the index of the header row, or -1 if there is none. commonWidth is the most
// common number of cells in a row.
//
// A title row has few values. The header is therefore the first row that has more than half as many
// values as the fullest row, and that meets one of these conditions:
//
//   - It has the common width.
//   - It is narrower, but has at least as many values as the fullest row. The extra cells of the
//     other rows are then empty.
//   - The next row has the common width and contains a number, so that row looks like data.
func findHeader(rows []rowShape, commonWidth int) int {
	maxFilled := 0
	for _, row := range rows {
		if row.width == commonWidth {
			maxFilled = max(maxFilled, row.filled)
		}
	}
	for i, row := range rows[:min(len(rows), maxTitleRows+1)] {
		next := rows[min(i+1, len(rows)-1)]
		onlyLacksEmptyCells := row.width < commonWidth && row.filled >= maxFilled
		precedesData := next.width == commonWidth && next.hasNumber
		fits := row.width == commonWidth || onlyLacksEmptyCells || precedesData
		if fits && row.width > 1 && 2*row.filled > maxFilled {
			return i
		}
	}
	return -1
}

func isFilled(cell string) bool { return strings.TrimSpace(cell) != "" }

func isNumber(cell string) bool { return isFilled(cell) && strings.Trim(cell, "0123456789. ") == "" }

// Next returns the next row, with one value for each column, and its line number. It skips empty
// rows and repeated headers, and returns io.EOF at the end. If the error wraps ErrStrayQuote or
// ErrExtraCells, you can continue to read. With ErrExtraCells, Next also returns the row.
func (r *Reader) Next() (values []string, line int, err error) {
	for !slices.ContainsFunc(values, isFilled) || r.isHeader(values) {
		values, line, err = r.readRow()
		if err != nil {
			return nil, line, err
		}
	}
	// Pad the row with empty values, in case it is shorter than the header.
	values = append(values, make([]string, max(0, len(r.Header)-len(values)))...)
	if slices.ContainsFunc(values[r.namedColumns:], isFilled) {
		err = fmt.Errorf("line %d: %w", line, ErrExtraCells)
	}
	return values[:len(r.Header)], line, err
}

// isHeader reports whether a row repeats the header, as in files that were concatenated.
func (r *Reader) isHeader(row []string) bool {
	return slices.EqualFunc(row, r.Header, func(cell, name string) bool {
		return strings.TrimSpace(strings.TrimPrefix(cell, "\ufeff")) == name
	})
}

// readRow returns the next row, and the number of its first line.
func (r *Reader) readRow() (values []string, line int, err error) {
	values, err = r.rows.Read()
	if parseErr, ok := errors.AsType[*csv.ParseError](err); ok {
		line = parseErr.StartLine + r.skippedLines
		if parseErr.Line == parseErr.StartLine {
			return nil, line, fmt.Errorf("line %d: %w", line, ErrStrayQuote)
		}
		// The quote may have swallowed other rows, so it is unknown where the next row starts.
		return nil, line, fmt.Errorf("lines %d to %d: a quote is not closed, or is misplaced; %s",
			line, parseErr.Line+r.skippedLines, quoteAdvice)
	}
	if err != nil {
		return nil, 0, err
	}
	line, _ = r.rows.FieldPos(0)
	return values, line + r.skippedLines, nil
}
