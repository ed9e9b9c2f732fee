package charset

import (
	"bufio"
	"io"
)

// NewReader is the former name of NewDecoder.
func NewReader(source io.Reader, declared Encoding) *Reader { return NewDecoder(source, declared) }

// FromUTF16 is the former name of ConvertUTF16.
func FromUTF16(text *bufio.Reader, declared Encoding) *bufio.Reader {
	return ConvertUTF16(text, declared)
}
