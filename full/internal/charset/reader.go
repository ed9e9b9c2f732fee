package charset

import (
	"bufio"
	"bytes"
	"io"
)

// windowBytes is the size of the sample from which the encoding is chosen. The sample starts at the
// first non-ASCII byte.
const windowBytes = 64 << 10

// Reader converts a text to UTF-8 and removes its byte order mark. It fails with an *Error if the
// text is invalid or its encoding is uncertain.
//
// Text that might be Korean is decoded as CP949 while the evidence is collected, so the error can
// arrive as late as the end of the text. Before you store anything, read to the end or call Check.
type Reader struct {
	source   *bufio.Reader
	declared Encoding
	encoding Encoding // the zero value as long as all text is ASCII
	started  bool     // the first bytes were examined
	lenient  bool     // invalid UTF-16 is escaped instead of causing an error; set by ConvertUTF16

	// While the text is being read as CP949 without a declaration, korean holds the evidence so
	// far. uncertainErr is the error to return if that evidence stays too weak.
	korean       *koreanEvidence
	uncertainErr *Error

	buffer, unread []byte // the last decoded chunk, and the part of it that Read has yet to return
	lines          lineCounter
	err            error // once unread is empty, every Read returns this
}

// NewDecoder returns a Reader that decodes source. Pass the zero Encoding if none was declared.
func NewDecoder(source io.Reader, declared Encoding) *Reader {
	return &Reader{source: bufio.NewReaderSize(source, windowBytes), declared: declared}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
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

// Check returns an *Error if the encoding of the text that was read so far is uncertain.
func (r *Reader) Check() error {
	if r.korean != nil && !r.korean.isKorean() {
		return r.uncertainErr
	}
	return nil
}

// fill decodes the next part of the source into unread.
func (r *Reader) fill() error {
	if !r.started {
		if err := r.start(); err != nil {
			return err
		}
	}
	text, err := r.peek(1)
	if len(text) == 0 {
		if err == io.EOF && r.Check() != nil {
			return r.uncertainErr
		}
		return err
	}
	if r.encoding == (Encoding{}) && asciiPrefix(text) == 0 {
		return r.chooseEncoding()
	}
	rest := r.decode(text)
	if len(rest) < len(text) {
		if r.korean != nil && r.korean.isSurelyOther() {
			r.unread = nil
			return r.uncertainErr
		}
		return nil
	}
	// Nothing could be decoded. If the buffer ends in the middle of a character, read more bytes,
	// so that the next call can decode it.
	if r.encoding.IsIncomplete(rest) {
		rest, err = r.peek(len(rest) + 1)
		if err != io.EOF {
			return err
		}
	}
	return r.handleInvalid(rest)
}

// peek returns all buffered bytes of the source, and an error if there are fewer than minBytes.
func (r *Reader) peek(minBytes int) ([]byte, error) {
	_, err := r.source.Peek(minBytes)
	text, _ := r.source.Peek(r.source.Buffered())
	return text, err
}

// start detects the encodings that can be recognized from the first bytes, and skips a byte order
// mark.
func (r *Reader) start() error {
	r.started = true
	if _, err := r.peek(4); err != nil && err != io.EOF {
		return err
	}
	r.declared = detectUnicode(r.source, r.declared)
	if r.declared.isUTF32() {
		return &Error{Line: 1, Problem: Problem{Encoding: r.declared}}
	}
	if r.declared.isUTF16() {
		r.encoding = r.declared
	}
	head, _ := r.peek(0)
	for _, mark := range []string{byteOrderMark, "\xff\xfe", "\xfe\xff"} {
		if bytes.HasPrefix(head, []byte(mark)) {
			r.source.Discard(len(mark))
			break
		}
	}
	return nil
}

// chooseEncoding chooses the encoding from a sample of the source, which must be positioned at its
// first non-ASCII byte. If the sample is inconclusive or only looks like Korean, the Reader
// continues tentatively with CP949, and collects more evidence. chooseEncoding fails if the sample
// already rules out CP949.
func (r *Reader) chooseEncoding() error {
	window, err := r.peek(windowBytes)
	if err != nil && err != io.EOF {
		return err
	}
	sample := Sample{Declared: r.declared}
	sample.Add(window)
	r.encoding = sample.Encoding()
	isDetectedCP949 := r.encoding == cp949 && r.declared != cp949
	if r.encoding.IsDeclared() && !isDetectedCP949 {
		return nil
	}
	valid := ValidPrefix(window)
	lines := r.lines
	lines.add(window[:valid])
	r.uncertainErr = &Error{Line: lines.current(), Problem: NewProblem(Encoding{}, window[valid:])}
	if sample.korean.invalid && !sample.korean.isKorean() {
		return r.uncertainErr
	}
	r.encoding, r.korean = cp949, new(koreanEvidence)
	return nil
}

// decode decodes the longest valid prefix of text, which holds the source's buffered bytes. It
// removes that prefix from the source, and returns the rest of text.
func (r *Reader) decode(text []byte) (rest []byte) {
	r.buffer, rest = r.encoding.Decode(r.buffer[:0], text)
	consumed := text[:len(text)-len(rest)]
	if r.korean != nil {
		r.korean.add(consumed)
	}
	r.source.Discard(len(consumed))
	r.unread = r.buffer
	r.lines.add(r.buffer)
	return rest
}

// handleInvalid returns the error for the invalid character at the start of text. A lenient Reader
// escapes the character and returns nil instead.
func (r *Reader) handleInvalid(text []byte) error {
	if r.lenient {
		var rest []byte
		r.unread, rest = keepInvalidUTF16(nil, text, r.encoding)
		r.source.Discard(len(text) - len(rest))
		return nil
	}
	if err := r.Check(); err != nil {
		return err
	}
	return &Error{Line: r.lines.current(), Problem: NewProblem(r.encoding, text)}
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
