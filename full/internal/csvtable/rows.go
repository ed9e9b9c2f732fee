package csvtable

import (
	"bufio"
	"bytes"
	"io"
	"strings"
)

// maxCellBytes limits the search for the closing quote of a multiline cell.
const maxCellBytes = 16 << 20

// A rowReader reads rows in the format of RFC 4180, and tolerates common mistakes with quotes. For
// example, the cell `"new" bike` starts with a quote but is not a quoted cell. Package encoding/csv
// cannot read that cell: with LazyQuotes, it searches the following rows for the closing quote, and
// makes those rows part of the cell's value.
type rowReader struct {
	text      *bufio.Reader
	separator byte
	buffer    []byte // complete lines that were read from text
	pos       int    // the offset in buffer of the next unparsed byte
	line      int    // the line number of the next row, starting at 1
	row       []byte // the values of the current row, concatenated
	ends      []int  // the end offset of each value in row
	values    []string
}

func newRowReader(text io.Reader, separator byte) *rowReader {
	return &rowReader{text: bufio.NewReader(text), separator: separator, line: 1}
}

// bufferLine appends the next line to the buffer, and reports whether there was one.
func (r *rowReader) bufferLine() (bool, error) {
	for oldLen := len(r.buffer); ; {
		part, err := r.text.ReadSlice('\n')
		r.buffer = append(r.buffer, part...)
		if err == nil || err == io.EOF {
			return len(r.buffer) > oldLen, nil
		} else if err != bufio.ErrBufferFull {
			return false, err
		}
	}
}

// read returns the values of the next row and the number of its first line. It skips empty lines.
// The values are valid until the next call.
func (r *rowReader) read() (values []string, line int, err error) {
	for {
		if r.pos == len(r.buffer) {
			r.buffer, r.pos = r.buffer[:0], 0
			if more, err := r.bufferLine(); err != nil {
				return nil, 0, err
			} else if !more {
				return nil, 0, io.EOF
			}
		}
		end := r.lineEnd(r.pos)
		if end > r.pos {
			break
		}
		r.skipLine(end)
		r.line++
	}
	r.row, r.ends, r.values = r.row[:0], r.ends[:0], r.values[:0]
	from := r.pos
	for more := true; more; {
		if more, err = r.readCell(); err != nil {
			return nil, 0, err
		}
		r.ends = append(r.ends, len(r.row))
	}
	line = r.line
	r.line += bytes.Count(r.buffer[from:r.pos], []byte("\n"))
	all, start := string(r.row), 0
	for _, end := range r.ends {
		r.values = append(r.values, all[start:end])
		start = end
	}
	return r.values, line, nil
}

// lineEnd returns the offset of the first line break at or after the given offset, or the end of
// the buffer if there is none. A line break can be LF, CRLF or even CR CR LF, which results when a
// program on Windows writes CRLF to a file in text mode.
func (r *rowReader) lineEnd(from int) int {
	line := r.buffer[from:]
	if end := bytes.IndexByte(line, '\n'); end >= 0 {
		line = line[:end]
	}
	return from + len(bytes.TrimRight(line, "\r"))
}

// skipLine moves to the start of the next line after the given offset.
func (r *rowReader) skipLine(from int) {
	if end := bytes.IndexByte(r.buffer[from:], '\n'); end >= 0 {
		r.pos = from + end + 1
	} else {
		r.pos = len(r.buffer)
	}
}

// readCell appends the next cell to the row, and reports whether the row has more cells.
func (r *rowReader) readCell() (more bool, err error) {
	if r.pos < len(r.buffer) && r.buffer[r.pos] == '"' {
		if end, err := r.readQuotedCell(); err != nil || end > 0 {
			return r.skipDelimiter(end), err
		}
	}
	end := r.pos
	for end < len(r.buffer) && r.buffer[end] != r.separator && r.buffer[end] != '\n' {
		end++
	}
	if end == len(r.buffer) || r.buffer[end] == '\n' { // the last cell of the row
		end = r.lineEnd(r.pos)
	}
	r.row = append(r.row, r.buffer[r.pos:end]...)
	return r.skipDelimiter(end), nil
}

// skipDelimiter moves past the separator or line break at the given offset, where a cell ends. It
// reports whether the row has more cells.
func (r *rowReader) skipDelimiter(end int) (more bool) {
	if end < len(r.buffer) && r.buffer[end] == r.separator {
		r.pos = end + 1
		return true
	}
	r.skipLine(end)
	return false
}

// readQuotedCell appends the value of a quoted cell to the row, and returns the offset of the
// cell's end. If the cell starts with a quote but turns out not to be a quoted cell, it appends
// nothing and returns 0.
//
// A quote inside the value is normally doubled. If the cell is on one line, an undoubled (stray)
// quote is accepted too. The exception is a quote directly after a separator, which probably opens
// another cell.
func (r *rowReader) readQuotedCell() (end int, err error) {
	valueStart, from := len(r.row), r.pos+1
	hasStrayQuote, multiline := false, false
	for {
		text, _, found := bytes.Cut(r.buffer[from:], []byte(`"`))
		multiline = multiline || bytes.IndexByte(text, '\n') >= 0
		if hasStrayQuote && (!found || multiline) {
			break
		}
		r.row = append(r.row, text...)
		from += len(text)
		if !found {
			if more, err := r.bufferLine(); err != nil {
				return 0, err
			} else if !more || len(r.buffer)-r.pos > maxCellBytes {
				break
			}
			continue
		}
		afterSeparator := r.buffer[from-1] == r.separator
		from++ // skip the quote
		doubled := from < len(r.buffer) && r.buffer[from] == '"'
		// Two quotes are normally an escaped quote. But if they follow a separator, and the cell
		// already had a stray quote, they probably belong to the next cell.
		if doubled && !(hasStrayQuote && afterSeparator) {
			r.row = append(r.row, '"')
			from++
			continue
		}
		if end, ok := r.cellEnd(from); ok {
			if bytes.Contains(r.row[valueStart:], []byte("\r\n")) {
				r.row = append(r.row[:valueStart],
					strings.ReplaceAll(string(r.row[valueStart:]), "\r\n", "\n")...)
			}
			return end, nil
		}
		if afterSeparator || multiline {
			break
		}
		r.row = append(r.row, '"')
		hasStrayQuote = true
	}
	r.row = r.row[:valueStart]
	return 0, nil
}

// cellEnd skips the spaces at the given offset, and returns the offset after them. It reports
// whether a separator or the end of the line follows.
func (r *rowReader) cellEnd(from int) (end int, ok bool) {
	for from < len(r.buffer) && r.buffer[from] == ' ' {
		from++
	}
	rest := bytes.TrimLeft(r.buffer[from:], "\r")
	return from, len(rest) == 0 || rest[0] == '\n' || r.buffer[from] == r.separator
}
