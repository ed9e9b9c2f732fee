package ship

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"dongne/internal/serve"
	"dongne/logs/format"
	"dongne/logs/line"
	"dongne/logs/record"
	"dongne/logs/store"
)

const (
	bodyBytesMax   = 32 << 20  // for a body, both before and after decompression
	batchBytesMax  = 80 << 20  // for a body plus the records that are built from it
	allBytesMax    = 160 << 20 // for all batches in progress
	linesMax       = 1 << 19   // per batch
	faultsMax      = 100       // rejected lines whose reason is reported
	partsMax       = 1 << 20   // values in a JSON body that is decoded in one piece
	partBytes      = 80        // reserved per value; one can use 300, so the largest bodies run singly
	keptBytesMax   = 4 << 20   // for a buffer that is reused
	keptEntriesMax = 1 << 16
)

// batch is a request body and its lines. Later requests reuse its buffers.
type batch struct {
	body    bytes.Buffer // decompressed
	entries []store.Entry
	old     int   // entries that are rejected for their age
	lines   int   // lines found, including rejected ones
	err     error // fails the entire batch

	rejected int
	faults   []fault // the first faultsMax rejected lines
	foreign  *fault  // the first line with escaped bytes, or else the first that was detected as CP949
	decoded  bool    // decodeBody has handled the encoding of all lines

	reader *format.Reader // parses text lines
	now    int64          // the arrival time in Unix nanoseconds

	made    []byte // the records that are not slices of body
	cells   []line.Cell
	builder record.Builder
	labels  []record.Field // added to every line of the batch
	merged  []record.Field // labels, followed by the labels of the current line
	gzip    gzip.Reader

	check   func(raw []byte, cells []line.Cell) error // rejects old lines; may be nil
	room    *atomic.Int64                             // bytes reserved by all batches
	took    int                                       // bytes reserved by this batch
	charged int                                       // bytes of made that are in took
	parts   int                                       // values reserved by readJSON
}

// fault is a rejection or a warning for one line.
type fault struct {
	Line   int    `json:"line"` // the number of the line or the array element, starting at 1
	Reason string `json:"reason"`
}

// recycle releases the memory that b reserved, and returns b to the pool unless it is large.
func (h *handlers) recycle(b *batch) {
	h.room.Add(-int64(b.took + b.parts*partBytes))
	if b.body.Cap() > keptBytesMax || cap(b.made) > keptBytesMax || cap(b.entries) > keptEntriesMax {
		return
	}
	clear(b.entries)
	b.body.Reset()
	b.entries, b.made, b.faults = b.entries[:0], b.made[:0], nil
	b.old, b.lines, b.rejected, b.took, b.charged, b.parts, b.err, b.foreign = 0, 0, 0, 0, 0, 0, nil, nil
	b.decoded, b.labels, b.merged = false, nil, nil
	b.builder.Release()
	h.batches.Put(b)
}

// take reserves n more bytes. It fails if this batch then exceeds most, or all batches exceed
// allBytesMax.
func (b *batch) take(n, most int) error {
	b.took += n
	all := b.room.Add(int64(n))
	switch {
	case b.took > most:
		return serve.Problem(http.StatusRequestEntityTooLarge, "body-too-large",
			"the request body exceeds the limit of %d bytes after decompression, "+
				"or %d bytes after conversion to lines",
			bodyBytesMax, batchBytesMax)
	case all > allBytesMax:
		return store.ErrBusy
	}
	return nil
}

// read reads and decompresses the body.
func (b *batch) read(r *http.Request) error {
	serve.LimitBody(r, bodyBytesMax)
	sent := &source{Reader: r.Body}
	var plain io.Reader = sent
	var err error
	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity", "snappy": // Snappy is part of Loki's format, which decodes it later
	case "gzip", "x-gzip":
		plain, err = &b.gzip, b.gzip.Reset(sent)
	case "deflate":
		plain, err = deflated(sent)
	default:
		return serve.Problem(http.StatusUnsupportedMediaType, "content-encoding",
			"Content-Encoding %q is not supported; use gzip or deflate", encoding)
	}
	room := &metered{Reader: plain, batch: b}
	if err == nil {
		_, err = b.body.ReadFrom(room)
	}
	switch {
	case sent.err != nil:
		return sent.err // the cause, which the decompressor may have hidden
	case room.err != nil:
		return room.err
	case err != nil:
		return serve.Problem(http.StatusBadRequest, "body-damaged", "cannot decompress the request body").Because(err)
	}
	return nil
}

// deflated decompresses the zlib format, which HTTP calls deflate, or the raw deflate format, which
// some clients send instead.
func deflated(sent io.Reader) (io.Reader, error) {
	peeked := bufio.NewReader(sent)
	head, _ := peeked.Peek(2)
	if len(head) == 2 && head[0]&15 == 8 && (int(head[0])<<8|int(head[1]))%31 == 0 { // RFC 1950, 2.2
		return zlib.NewReader(peeked)
	}
	return flate.NewReader(peeked), nil
}

// source remembers why a body could not be read.
type source struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

// metered reserves memory for the bytes that it reads, and remembers why that failed.
type metered struct {
	io.Reader
	batch *batch
	err   error
}

// Read implements io.Reader.
func (m *metered) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	m.err = m.batch.take(n, bodyBytesMax)
	if m.err != nil {
		return n, m.err
	}
	return n, err
}

// accepted returns the number of lines to store.
func (b *batch) accepted() int { return len(b.entries) - b.old }

// count counts a valid or invalid line, and fails the batch if it has too many.
func (b *batch) count() {
	b.lines++
	if b.lines > linesMax {
		b.err = serve.Problem(http.StatusRequestEntityTooLarge, "too-many-lines",
			"the batch exceeds the limit of %d lines", linesMax)
	}
}

// reject records that a line is rejected.
func (b *batch) reject(number int, reason error) {
	b.rejected++
	if len(b.faults) < faultsMax {
		b.faults = append(b.faults, fault{number, reason.Error()})
	}
}

// times is the range of the shipper's timestamps in a batch.
type times struct {
	min, max int64
	some     bool
}

func (t *times) add(ns int64) {
	if !t.some {
		*t = times{ns, ns, true}
	}
	t.min, t.max = min(t.min, ns), max(t.max, ns)
}

// key returns an idempotency key that is derived from the body. It returns "" if a different batch
// could have the same body, because all lines have the same timestamp or a line has none.
func (t *times) key(b *batch) string {
	if t.min == t.max || t.min == 0 {
		return ""
	}
	sum := sha256.Sum256(b.body.Bytes())
	return "body:" + hex.EncodeToString(sum[:])
}
