// Package convert reads listings from JSON lines, a JSON array, or a CSV file, in two steps:
//
//  1. Open detects the format from the content, and its Reader returns each listing as a line of
//     JSON. It maps CSV columns, and the keys of objects that are not in the API's form, to
//     attributes. This step runs in search load and in the server.
//  2. The server decodes a line into a Record, and Options.Interpret reads its prices, dates and
//     other values. Both formats therefore follow the same rules, with the server's currency.
//
// Causes groups rejected lines by their reason.
package convert

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"dongne/full/internal/charset"
	"dongne/full/internal/csvtable"
)

// MaxLineBytes limits the size of a listing as JSON. Any valid listing fits, even if it contains
// escape sequences.
const MaxLineBytes = 128 << 10

const (
	bufferBytes = 64 << 10
	sampleBytes = 256 << 10 // how much is examined to decide whether the text is a table
)

var errLineTooLong = fmt.Errorf("the line exceeds the limit of %d bytes", MaxLineBytes)

// Reader reads listings one at a time.
type Reader struct {
	Summary       // describes the lines that were read so far
	Table    bool // the text is CSV
	HasDates bool // the CSV has a column for created_at

	next func() (Line, error)
}

// Line is one listing or deletion.
type Line struct {
	Number  int64  // the line of the input on which it starts, counting from 1
	JSON    []byte // without a line break; valid until the next call of Next
	Err     error  // why the line is invalid; in that case, JSON might be partial or empty
	Skipped bool   // the row only adds an image to a Shopify product, and JSON is empty
}

// Next returns the next line, or io.EOF at the end. Any other error means that the rest of the
// input cannot be read. The error for a single invalid line is in Line.Err.
func (r *Reader) Next() (Line, error) { return r.next() }

// unsupportedFormats lists the first bytes of files that are often mistaken for CSV.
var unsupportedFormats = []struct{ magic, description string }{
	{"PK\x03\x04", "this is an Excel workbook or another ZIP archive"},
	{"\xd0\xcf\x11\xe0", "this is an Excel 97-2003 workbook"},
	{"\x1f\x8b", "this file is gzip-compressed"},
	{"%PDF", "this is a PDF"},
	{"<", "this is HTML or XML, even if it opens as a spreadsheet"},
}

// CheckFormat fails if text starts like a file that is not supported, such as an Excel workbook.
// It consumes nothing.
func CheckFormat(text *bufio.Reader) error {
	ahead, _ := text.Peek(4)
	for _, f := range unsupportedFormats {
		if bytes.HasPrefix(ahead, []byte(f.magic)) {
			return errors.New(f.description + "; convert it to plain CSV first")
		}
	}
	return nil
}

// Open detects the format of text and returns a reader for it. Text that is neither CSV nor a JSON
// array is read as JSON lines. It fails if the format is unsupported or a CSV header is unusable.
func Open(text io.Reader, o *Options) (*Reader, error) {
	buffered := bufio.NewReaderSize(text, bufferBytes)
	if err := CheckFormat(buffered); err != nil {
		return nil, err
	}
	return openDecoded(bufio.NewReaderSize(charset.NewDecoder(buffered, o.Encoding), bufferBytes), o)
}

func openDecoded(text *bufio.Reader, o *Options) (*Reader, error) {
	switch peekFirstByte(text) {
	case '{', 0:
		return readObjects(newLineReader(text).next, o), nil
	case '[':
		return readObjects(newArrayReader(text).next, o), nil
	}
	text = bufio.NewReaderSize(text, sampleBytes)
	sample, err := text.Peek(sampleBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}
	_, err = csvtable.New(bytes.NewReader(sample))
	// Read the text as JSON lines if it is not a table. Do the same if a later line is a JSON
	// object, because the text then consists of JSON lines whose first line is damaged.
	if errors.Is(err, csvtable.ErrNotCSV) || jsonLinePattern.Match(sample) {
		return readObjects(newLineReader(text).next, o), nil
	}
	rows, err := csvtable.New(text)
	if err != nil {
		return nil, err
	}
	return readTable(rows, o)
}

// readObjects returns a reader for the JSON objects that read returns.
func readObjects(read func() (Line, error), o *Options) *Reader {
	r := &Reader{}
	r.next = (&objectReader{read: read, options: o, summary: &r.Summary}).next
	return r
}

// peekFirstByte returns the first byte that is not white space, or 0 if there is none near the
// start.
//
// A CSV file can start with a title such as [재고], which must not be mistaken for a JSON array. If
// the first byte is a bracket that does not start an array of objects, peekFirstByte therefore
// returns the next byte instead.
func peekFirstByte(text *bufio.Reader) byte {
	const spaces = " \t\r\n"
	ahead, _ := text.Peek(512)
	ahead = bytes.TrimLeft(ahead, spaces)
	if len(ahead) == 0 {
		return 0
	}
	rest := bytes.TrimLeft(ahead[1:], spaces)
	if ahead[0] == '[' && len(rest) > 0 && rest[0] != '{' && rest[0] != ']' {
		return rest[0]
	}
	return ahead[0]
}
