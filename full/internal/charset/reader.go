package charset

import (
	"bufio"
	"bytes"
	"io"
)

const (
	bufferBytes = 64 << 10
	headBytes   = 512 // how much of the first line is checked for zero bytes
)

// reader converts a text to UTF-8.
type reader struct {
	source   *bufio.Reader
	encoding Encoding
	marked   bool // the text has a byte order mark
	lenient  bool // invalid UTF-16 is escaped instead of causing an error; set by ConvertUTF16

	buffer, unread []byte // the last decoded chunk, and the part of it that Read has yet to return
	lines          lineCounter
	err            error // once unread is empty, every Read returns this
}

// NewDecoder returns a reader that converts source to UTF-8, and removes its byte order mark. Pass
// the zero Encoding if none was declared. Reading fails with an *Error at the first invalid byte.
func NewDecoder(source io.Reader, declared Encoding) io.Reader {
	r := &reader{source: bufio.NewReaderSize(source, bufferBytes)}
	head, err := r.source.Peek(headBytes)
	if err != nil && err != io.EOF {
		r.err = err
		return r
	}
	encoding, markBytes := Choose(head, declared)
	r.encoding, r.marked = encoding, markBytes > 0
	// English text in UTF-16 is also valid UTF-8, with a zero byte next to each letter. The same
	// applies to a line feed, so the first line always has a zero byte in it or directly after it.
	if end := bytes.IndexByte(head, '\n'); end >= 0 {
		head = head[:min(end+2, len(head))]
	}
	if zero := bytes.IndexByte(head, 0); zero >= 0 && !r.marked && !encoding.IsUTF16() {
		r.err = r.newError(head[zero:])
	}
	if r.marked && !encoding.IsSupported() {
		r.err = r.newError(head)
	}
	r.source.Discard(markBytes)
	return r
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.err = r.fill()
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// fill decodes the next part of the source into unread.
func (r *reader) fill() error {
	text, err := r.peek(1)
	if len(text) == 0 {
		return err
	}
	var rest []byte
	r.buffer, rest = r.encoding.Decode(r.buffer[:0], text)
	if len(rest) < len(text) {
		r.source.Discard(len(text) - len(rest))
		r.unread = r.buffer
		r.lines.add(r.buffer)
		return nil
	}
	// Nothing could be decoded. If the buffer ends in the middle of a character, read more bytes,
	// so that the next call can decode it.
	if r.encoding.IsIncomplete(text) {
		text, err = r.peek(len(text) + 1)
		if err != io.EOF {
			return err
		}
	}
	if !r.lenient {
		return r.newError(text)
	}
	r.unread, rest = keepInvalidUTF16(nil, text, r.encoding)
	r.source.Discard(len(text) - len(rest))
	return nil
}

// peek returns all buffered bytes of the source, and an error if there are fewer than minBytes.
func (r *reader) peek(minBytes int) ([]byte, error) {
	_, err := r.source.Peek(minBytes)
	text, _ := r.source.Peek(r.source.Buffered())
	return text, err
}

// newError returns the error for the invalid character at the start of text.
func (r *reader) newError(text []byte) error {
	err := NewError(r.encoding, text)
	err.Line, err.marked = r.lines.current(), r.marked
	return err
}

// lineCounter counts lines that end with LF, CRLF or, as on old Macs, CR.
type lineCounter struct{ feeds, returns int64 }

func (c *lineCounter) add(text []byte) {
	c.feeds += int64(bytes.Count(text, []byte("\n")))
	c.returns += int64(bytes.Count(text, []byte("\r")))
}

// current returns the number of the line that contains the next byte, starting at 1.
func (c *lineCounter) current() int64 {
	if c.feeds == 0 {
		return c.returns + 1
	}
	return c.feeds + 1
}
