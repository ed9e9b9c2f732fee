package convert

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"dongne/full/internal/charset"
)

// A dbfTable reads a dBASE file (.dbf), which consists of fixed-width rows of text.
type dbfTable struct {
	from    *bufio.Reader
	columns []column
	row     []byte

	languageDriver byte             // an ID in the header that declares an encoding
	encoding       charset.Encoding // the encoding of the rows; set by setEncoding
	declaredBy     string           // for error messages; "" if the encoding is UTF-8 only by default
}

type column struct {
	name      []byte // in the file's encoding
	key       []byte // the name as a JSON string; set by setEncoding
	isNumeric bool
	length    int
}

// The layout of a .dbf file. ESRI's shapefile specification requires dBASE III.
const (
	descriptorBytes      = 32 // the size of the file's header, and of each column descriptor
	languageDriverOffset = 29
	maxColumnNameBytes   = 10
	descriptorTerminator = 0x0d
)

// openTable reads the header of a .dbf.
func openTable(file io.Reader) (*dbfTable, error) {
	t := &dbfTable{from: bufio.NewReaderSize(file, 1<<16)}
	head := make([]byte, descriptorBytes)
	if _, err := io.ReadFull(t.from, head); err != nil {
		return nil, errors.New("the header of the .dbf is truncated")
	}
	headBytes := int(binary.LittleEndian.Uint16(head[8:]))
	rowBytes := int(binary.LittleEndian.Uint16(head[10:]))
	descriptors := make([]byte, max(0, headBytes-descriptorBytes))
	if _, err := io.ReadFull(t.from, descriptors); err != nil {
		return nil, errors.New("the header of the .dbf is truncated")
	}
	usedBytes := 1 // each row starts with a deletion flag
	for d := descriptors; len(d) >= descriptorBytes && d[0] != descriptorTerminator; d = d[descriptorBytes:] {
		// A descriptor has the name in bytes 0 to 10, the type in byte 11, and the width in byte
		// 16.
		name, _, _ := bytes.Cut(d[:11], []byte{0})
		t.columns = append(t.columns, column{
			name:      name,
			isNumeric: d[11] == 'N' || d[11] == 'F',
			length:    int(d[16]),
		})
		usedBytes += int(d[16])
	}
	if len(t.columns) == 0 || usedBytes > rowBytes {
		return nil, errors.New("the .dbf is not a valid dBASE table")
	}
	t.row = make([]byte, rowBytes)
	t.languageDriver = head[languageDriverOffset]
	return t, nil
}

// setEncoding selects the encoding of the rows, and decodes the names of the columns.
func (t *dbfTable) setEncoding(declared charset.Encoding, cpg string) error {
	t.declaredBy = "the option"
	if !declared.IsDeclared() {
		declared, t.declaredBy = tableLabel(cpg, t.languageDriver), "the .cpg or language driver"
	}
	if !declared.IsDeclared() || declared.IsUTF16() { // a .dbf cannot hold UTF-16
		declared, t.declaredBy = charset.UTF8, ""
	}
	t.encoding = declared
	for i := range t.columns {
		c := &t.columns[i]
		var err error
		fillsField := len(c.name) >= maxColumnNameBytes
		if c.key, err = t.appendText(nil, c.name, fillsField); err != nil {
			return fmt.Errorf("the name of column %d of the .dbf: %w", i+1, err)
		}
	}
	return nil
}

// values iterates over the columns and their values in the current row, without padding.
func (t *dbfTable) values(yield func(*column, []byte) bool) {
	offset := 1 // skip the deletion flag
	for i := range t.columns {
		c := &t.columns[i]
		// A NUL byte ends the value. Some programs that are written in C leave garbage after it.
		value, _, _ := bytes.Cut(t.row[offset:offset+c.length], []byte{0})
		if !yield(c, bytes.TrimRight(value, " ")) {
			return
		}
		offset += c.length
	}
}

// appendRow reads the next row, and appends it as a JSON object.
func (t *dbfTable) appendRow(line []byte) ([]byte, error) {
	if _, err := io.ReadFull(t.from, t.row); err != nil {
		return nil, errors.New("the table has fewer rows than the .shp has shapes")
	}
	line = append(line, '{')
	for c, text := range t.values {
		if c != &t.columns[0] {
			line = append(line, ',')
		}
		line = append(append(line, c.key...), ':')
		if number := bytes.TrimLeft(text, " "); c.isNumeric && json.Valid(number) {
			line = append(line, number...)
			continue
		}
		var err error
		if line, err = t.appendText(line, text, len(text) == c.length); err != nil {
			return nil, fmt.Errorf("column %s: %w", c.key, err)
		}
	}
	return append(line, '}'), nil
}

// appendText appends text as a JSON string, and fails if it is invalid in the table's encoding.
//
// Programs truncate a value to the width of its column, even in the middle of a multibyte
// character. appendText drops such an incomplete last character if the value fills its column in a
// declared encoding, or if the value has other multibyte characters. Otherwise appendText fails,
// because the bytes are more likely a letter in another encoding, such as the é of a Latin-1 "Café".
func (t *dbfTable) appendText(line, text []byte, fillsColumn bool) ([]byte, error) {
	decoded, rest := t.encoding.Decode(nil, text)
	hasMultibyte := utf8.RuneCount(decoded) < len(decoded)
	isCut := t.encoding.IsIncomplete(rest) && (fillsColumn && t.declaredBy != "" || hasMultibyte)
	if len(rest) > 0 && !isCut {
		return nil, t.encodingError(rest)
	}
	value, err := json.Marshal(string(decoded))
	return append(line, value...), err
}
