package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"dongne/full/internal/wire"
)

// Constants of the file format, which the package comment describes.
const (
	magic       = "dongneSI"
	version     = 1
	pageBytes   = 1024
	footerBytes = 8 + 4 + 8 + 8 + 4 // magic, version, two lengths and a checksum
)

// ErrDamaged means that a segment or lexicon is corrupt.
var ErrDamaged = errors.New("segment damaged")

// A writer writes a segment's content, followed by the page checksums and the footer.
type writer struct {
	to        io.Writer
	buffer    []byte // unwritten content; code that appends to it must call flush regularly
	written   int64
	checksums []byte
	err       error // the first write error; nothing is written after it
}

const bufferBytes = 64 << 10

// length returns the length of the content so far, including buffered bytes.
func (w *writer) length() int64 { return w.written + int64(len(w.buffer)) }

func (w *writer) write(data []byte) {
	for piece := range slices.Chunk(data, bufferBytes) {
		w.buffer = append(w.buffer, piece...)
		w.flush()
	}
}

// flush writes the complete pages in the buffer, if the buffer holds at least bufferBytes.
func (w *writer) flush() {
	if len(w.buffer) >= bufferBytes {
		w.writePages(len(w.buffer) / pageBytes * pageBytes)
	}
}

// writePages writes the first n bytes of the buffer, and records their checksums.
func (w *writer) writePages(n int) {
	for page := range slices.Chunk(w.buffer[:n], pageBytes) {
		w.checksums = binary.LittleEndian.AppendUint32(w.checksums, wire.Checksum(page))
	}
	if w.err == nil {
		_, w.err = w.to.Write(w.buffer[:n])
	}
	w.written += int64(n)
	w.buffer = append(w.buffer[:0], w.buffer[n:]...)
}

// finish writes the remaining content, the checksums and the footer. documentBytes is the length of
// the documents section. It returns the first write error.
func (w *writer) finish(documentBytes int64) error {
	w.writePages(len(w.buffer))
	trailer := append(w.checksums, magic...)
	trailer = binary.LittleEndian.AppendUint32(trailer, version)
	trailer = binary.LittleEndian.AppendUint64(trailer, uint64(w.written))
	trailer = binary.LittleEndian.AppendUint64(trailer, uint64(documentBytes))
	trailer = wire.AppendChecksum(trailer, 0)
	if w.err == nil {
		_, w.err = w.to.Write(trailer)
	}
	return w.err
}

// A pageReader reads a segment's content, and verifies the checksum of each page that it reads.
type pageReader struct {
	from          io.ReaderAt
	length        int64 // the content's length, without checksums and footer
	documentBytes int64
	checksums     []byte
}

// openPages reads and verifies the footer and the checksum table of a file of the given size.
func openPages(from io.ReaderAt, size int64) (*pageReader, error) {
	if size < footerBytes {
		return nil, fmt.Errorf("%w: the file has %d bytes, too few for a footer", ErrDamaged, size)
	}
	var footer [footerBytes]byte
	if _, err := from.ReadAt(footer[:], size-footerBytes); err != nil && err != io.EOF {
		return nil, fmt.Errorf("segment: read the footer: %w", err)
	}
	p := &pageReader{
		from:          from,
		length:        int64(binary.LittleEndian.Uint64(footer[12:])),
		documentBytes: int64(binary.LittleEndian.Uint64(footer[20:])),
	}
	pageCount := (p.length + pageBytes - 1) / pageBytes
	knownFormat := string(footer[:8]) == magic && binary.LittleEndian.Uint32(footer[8:]) == version
	validLength := p.length >= 0 && p.length <= size && p.length+4*pageCount+footerBytes == size
	if !knownFormat || !validLength || p.documentBytes < 0 || p.documentBytes > p.length {
		return nil, fmt.Errorf("%w: no valid footer at byte %d", ErrDamaged, size-footerBytes)
	}
	tail := make([]byte, 4*pageCount+footerBytes-4)
	if _, err := from.ReadAt(tail, p.length); err != nil {
		return nil, fmt.Errorf("segment: read the page checksums: %w", err)
	}
	if wire.Checksum(tail) != binary.LittleEndian.Uint32(footer[footerBytes-4:]) {
		return nil, fmt.Errorf("%w: the checksum table at byte %d is corrupt", ErrDamaged, p.length)
	}
	p.checksums = tail[:4*pageCount]
	return p, nil
}

// read returns the range [start, end) of the content. It reads entire pages into buffer, or into a
// new buffer if the given one is too small. It also returns the buffer that it used, so that the
// caller can reuse it.
func (p *pageReader) read(buffer []byte, start, end int64) (usedBuffer, data []byte, err error) {
	pagesStart := start / pageBytes * pageBytes
	pagesEnd := min((end+pageBytes-1)/pageBytes*pageBytes, p.length)
	if int64(len(buffer)) < pagesEnd-pagesStart {
		buffer = make([]byte, pagesEnd-pagesStart)
	}
	data = buffer[:pagesEnd-pagesStart]
	if _, err := p.from.ReadAt(data, pagesStart); err != nil && err != io.EOF {
		return buffer, nil, fmt.Errorf("segment: read bytes %d to %d: %w", pagesStart, pagesEnd, err)
	}
	for at := pagesStart; at < pagesEnd; at += pageBytes {
		page := data[at-pagesStart : min(at-pagesStart+pageBytes, pagesEnd-pagesStart)]
		if wire.Checksum(page) != binary.LittleEndian.Uint32(p.checksums[at/pageBytes*4:]) {
			return buffer, nil, fmt.Errorf("%w: checksum mismatch in the page at byte %d", ErrDamaged, at)
		}
	}
	return buffer, data[start-pagesStart : end-pagesStart], nil
}
