package cli

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"

	"dongne/full/internal/charset"
	"dongne/full/internal/terminal"
)

const gzipMagic = "\x1f\x8b"

// unsupportedMagics are the first four bytes of xz, zstd, bzip2, lz4 and zip files.
var unsupportedMagics = []string{
	"\xfd7zX", "\x28\xb5\x2f\xfd", "BZh9", "\x04\x22\x4d\x18", "PK\x03\x04",
}

// content is the text of an input, after decompression and conversion from UTF-16. The offsets in a
// saved position refer to this text.
type content interface {
	// read returns the text from start to end. It returns an error, such as io.EOF, if and only if
	// the result is shorter than that range.
	read(start, end int64) ([]byte, error)
	// size returns the length of the text.
	size() (int64, error)
	// consumed returns how many bytes of the input, before decoding, were read to produce the text
	// up to the given offset. It is used for the progress bar.
	consumed(offset int64) int64
	// batchEncoding returns the encoding to declare for each batch of the text.
	batchEncoding() charset.Encoding
}

// chooseBatchEncoding returns the encoding to declare for the batches of the input that starts with
// head. A byte order mark overrides the declared encoding, but only the first batch has that mark.
// UTF-16 needs no declaration, because it is converted to UTF-8 before it is sent.
func chooseBatchEncoding(head []byte, declared charset.Encoding) charset.Encoding {
	if chosen, _ := charset.Choose(head, declared); chosen != declared || chosen.IsUTF16() {
		return charset.Encoding{}
	}
	return declared
}

// openContent returns the text of the first size bytes of a file. It fails if the file is
// compressed in a format other than gzip.
func openContent(file io.ReaderAt, size int64, encoding charset.Encoding) (content, error) {
	head := bufio.NewReader(io.NewSectionReader(file, 0, size))
	magic, _ := head.Peek(4) // also enough for a byte order mark
	if slices.Contains(unsupportedMagics, string(magic)) {
		return nil, errors.New("only gzip compression is supported; decompress the file first")
	}
	section := io.NewSectionReader(file, 0, size)
	isGzip := strings.HasPrefix(string(magic), gzipMagic)
	if chosen, _ := charset.Choose(magic, encoding); !isGzip && !chosen.IsUTF16() {
		return plainContent{section, chooseBatchEncoding(magic, encoding)}, nil
	}
	text := &streamContent{file: section, declared: encoding}
	return text, text.start(section)
}

// plainContent is a file that is sent as it is, and can be read at any offset.
type plainContent struct {
	file     *io.SectionReader
	encoding charset.Encoding // of the batches
}

func (c plainContent) batchEncoding() charset.Encoding { return c.encoding }

func (c plainContent) read(start, end int64) ([]byte, error) {
	text := make([]byte, max(0, min(end, c.file.Size())-start))
	n, err := c.file.ReadAt(text, start)
	if int64(n) == end-start {
		return text, nil
	}
	if err == nil {
		err = io.EOF
	}
	return text[:n], err
}

func (c plainContent) size() (int64, error) { return c.file.Size(), nil }

func (c plainContent) consumed(offset int64) int64 { return offset }

// streamContent is an input that must be read in order, such as a pipe or a compressed file. It
// buffers the text from the start of the last read. To read at an earlier offset, it decodes the
// file again from the beginning.
type streamContent struct {
	file     *io.SectionReader // nil for a pipe
	declared charset.Encoding

	reader     io.Reader
	encoding   charset.Encoding // of the batches
	inputBytes int64
	buffer     []byte
	offset     int64 // the position of buffer[0] in the text
}

// start resets the state and starts decoding source, which must be at the start of the input.
func (c *streamContent) start(source io.Reader) error {
	c.inputBytes, c.buffer, c.offset = 0, nil, 0
	if c.file != nil {
		source = terminal.CountingReader{Reader: source, Bytes: &c.inputBytes}
	}
	inflated, err := terminal.Decompress(source)
	if err != nil {
		return err
	}
	head, _ := inflated.Peek(charset.MaxMarkBytes)
	c.encoding = chooseBatchEncoding(head, c.declared)
	c.reader = charset.ConvertUTF16(inflated, c.declared)
	return nil
}

func (c *streamContent) batchEncoding() charset.Encoding { return c.encoding }

func (c *streamContent) read(start, end int64) ([]byte, error) {
	if start < c.offset {
		if err := c.start(io.NewSectionReader(c.file, 0, c.file.Size())); err != nil {
			return nil, err
		}
	}
	dropped := min(start-c.offset, int64(len(c.buffer)))
	c.buffer = c.buffer[dropped:]
	c.offset += dropped
	if start > c.offset {
		n, err := io.CopyN(io.Discard, c.reader, start-c.offset)
		c.offset += n
		if err != nil {
			return nil, err
		}
	}
	size := int(end - start)
	c.buffer = slices.Grow(c.buffer, max(0, size-len(c.buffer)))
	for len(c.buffer) < size {
		n, err := c.reader.Read(c.buffer[len(c.buffer):size])
		c.buffer = c.buffer[:len(c.buffer)+n]
		if err != nil && len(c.buffer) < size {
			return c.buffer, err
		}
	}
	return c.buffer[:size], nil
}

func (c *streamContent) size() (int64, error) {
	n, err := io.Copy(io.Discard, c.reader)
	c.offset += int64(len(c.buffer)) + n
	c.buffer = nil
	return c.offset, err
}

func (c *streamContent) consumed(offset int64) int64 {
	if c.file == nil {
		return offset
	}
	return c.inputBytes
}
