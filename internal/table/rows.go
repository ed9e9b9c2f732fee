package table

import (
	"bufio"
	"bytes"
	"io"
	"strings"
)

// maxCellBytes is how far the end of a cell of several lines is looked for.
const maxCellBytes = 16 << 20

// rowReader reads rows as RFC 4180 has them, and as programs and people write them who do not know it: a cell such as "new" bike begins with a quote, but is not in
// quotes. encoding/csv looks for the end of such a cell in the rows behind it, and with LazyQuotes takes them for its text.
type rowReader struct {
	text      *bufio.Reader
	separator byte
	buffer    []byte // whole lines that are not read yet
	pos       int    // where the next row begins there
	line      int    // on which that is, from 1
	row       []byte // the values of a row, one behind the other
	ends      []int  // of each
	values    []string
}

func newRowReader(text io.Reader, separator byte) *rowReader {
	return &rowReader{text: bufio.NewReader(text), separator: separator, line: 1}
}

// bufferLine reads one line more, and says whether there was one.
func (r *rowReader) bufferLine() (bool, error) {
	for before := len(r.buffer); ; {
		part, err := r.text.ReadSlice('\n')
		r.buffer = append(r.buffer, part...)
		if err == nil || err == io.EOF {
			return len(r.buffer) > before, nil
		} else if err != bufio.ErrBufferFull {
			return false, err
		}
	}
}

// read returns the values of the next row that is no empty line, and the line on which it begins. They are good until the next call.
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
		r.values, start = append(r.values, all[start:end]), end
	}
	return r.values, line, nil
}

// lineEnd returns the end of the line that contains from, without the line break. That may be
// CR CR LF, which a program writes on Windows if it sends CRLF to a file in text mode.
func (r *rowReader) lineEnd(from int) int {
	line := r.buffer[from:]
	if end := bytes.IndexByte(line, '\n'); end >= 0 {
		line = line[:end]
	}
	return from + len(bytes.TrimRight(line, "\r"))
}

// skipLine goes on with the line behind the one on which something is.
func (r *rowReader) skipLine(from int) {
	if end := bytes.IndexByte(r.buffer[from:], '\n'); end >= 0 {
		r.pos = from + end + 1
	} else {
		r.pos = len(r.buffer)
	}
}

// readCell takes one, and says whether another follows in the row.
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
	if end == len(r.buffer) || r.buffer[end] == '\n' { // the last of its line
		end = r.lineEnd(r.pos)
	}
	r.row = append(r.row, r.buffer[r.pos:end]...)
	return r.skipDelimiter(end), nil
}

// skipDelimiter goes on behind a cell that ends somewhere, and what follows it.
func (r *rowReader) skipDelimiter(end int) (more bool) {
	if end < len(r.buffer) && r.buffer[end] == r.separator {
		r.pos = end + 1
		return true
	}
	r.skipLine(end)
	return false
}

// readQuotedCell takes the text of a cell that is in quotes, and returns where that ends; 0: it only begins with one. A quote within it is there twice, or anywhere but
// at the beginning or the end of what may be a cell, if the cell has one line.
func (r *rowReader) readQuotedCell() (end int, err error) {
	valueStart, from := len(r.row), r.pos+1
	hasStrayQuote, multiline := false, false // so far
	for {
		text, _, found := bytes.Cut(r.buffer[from:], []byte(`"`))
		multiline = multiline || bytes.IndexByte(text, '\n') >= 0
		if hasStrayQuote && (!found || multiline) {
			break
		}
		r.row, from = append(r.row, text...), from+len(text)
		if !found {
			if more, err := r.bufferLine(); err != nil {
				return 0, err
			} else if !more || len(r.buffer)-r.pos > maxCellBytes {
				break
			}
			continue
		}
		afterSeparator := r.buffer[from-1] == r.separator // another cell, unless this one is by the standard
		if from++; from < len(r.buffer) && r.buffer[from] == '"' && !(hasStrayQuote && afterSeparator) {
			r.row, from = append(r.row, '"'), from+1
			continue
		}
		if end, ok := r.cellEnd(from); ok {
			if bytes.Contains(r.row[valueStart:], []byte("\r\n")) {
				r.row = append(r.row[:valueStart], strings.ReplaceAll(string(r.row[valueStart:]), "\r\n", "\n")...)
			}
			return end, nil
		}
		if afterSeparator || multiline {
			break
		}
		r.row, hasStrayQuote = append(r.row, '"'), true
	}
	r.row = r.row[:valueStart]
	return 0, nil
}

// cellEnd skips the spaces at from, and reports whether a separator or the end of the line follows.
func (r *rowReader) cellEnd(from int) (end int, ok bool) {
	for from < len(r.buffer) && r.buffer[from] == ' ' {
		from++
	}
	rest := bytes.TrimLeft(r.buffer[from:], "\r")
	return from, len(rest) == 0 || rest[0] == '\n' || r.buffer[from] == r.separator
}
