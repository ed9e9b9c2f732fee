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
	bodyBytesMax   = 32 << 20  // of a body, as it comes and inflated
	batchBytesMax  = 80 << 20  // of a body and the lines that are made of it
	allBytesMax    = 160 << 20 // of all batches that are in work
	linesMax       = 1 << 19   // of a batch
	faultsMax      = 100       // rejected lines that are explained
	partsMax       = 1 << 20   // values of a JSON text that is read as a whole
	partBytes      = 80        // that each counts for among all batches: it may take 300, so of the largest there is one at a time
	keptBytesMax   = 4 << 20   // of a buffer that is used again
	keptEntriesMax = 1 << 16
)

// batch is a body and the lines that are found in it. Its buffers are used for one request after another.
type batch struct {
	body    bytes.Buffer // inflated
	entries []store.Entry
	old     int   // of the entries, that are refused for their age
	lines   int   // found, good or not
	err     error // why none of them can be kept

	rejected int
	faults   []fault // the first of them
	foreign  *fault  // the first line with escaped bytes, or else the first that was detected as CP949
	decoded  bool    // decodeBody has handled the encoding of all lines

	reader *format.Reader // of texts
	now    int64          // when the batch came, Unix ns

	made    []byte // lines that do not stand in body as they are kept
	cells   []line.Cell
	builder record.Builder
	labels  []record.Field // of every line in the batch
	merged  []record.Field // labels, followed by those of the current line
	gzip    gzip.Reader

	check   func(raw []byte, cells []line.Cell) error // says whether a line is too old; nil: none is
	room    *atomic.Int64                             // bytes that all batches take
	took    int                                       // of them
	charged int                                       // of made, that are in took
	parts   int                                       // of a JSON text that was read as a whole
}

// fault is a line that was not kept.
type fault struct {
	Line   int    `json:"line"` // its number, from 1; in an array the element's
	Reason string `json:"reason"`
}

// recycle gives back what b took.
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

// take makes room for n bytes more, if this batch and all together may have them.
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

// read reads and inflates the body.
func (b *batch) read(r *http.Request) error {
	serve.LimitBody(r, bodyBytesMax)
	sent := &source{Reader: r.Body}
	var plain io.Reader = sent
	var err error
	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity", "snappy": // this one is part of Loki's own format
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
		return sent.err // whatever the inflater made of it
	case room.err != nil:
		return room.err
	case err != nil:
		return serve.Problem(http.StatusBadRequest, "body-damaged", "cannot decompress the request body").Because(err)
	}
	return nil
}

// deflated inflates zlib's format, which HTTP calls deflate, or what is in it, which some send.
func deflated(sent io.Reader) (io.Reader, error) {
	peeked := bufio.NewReader(sent)
	if head, _ := peeked.Peek(2); len(head) == 2 && head[0]&15 == 8 && (int(head[0])<<8|int(head[1]))%31 == 0 {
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

// metered makes room for what is read, and remembers why there was none.
type metered struct {
	io.Reader
	batch *batch
	err   error
}

// Read implements io.Reader.
func (m *metered) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if m.err = m.batch.take(n, bodyBytesMax); m.err != nil {
		return n, m.err
	}
	return n, err
}

// accepted returns how many lines are to be kept.
func (b *batch) accepted() int { return len(b.entries) - b.old }

// count counts a line, good or not.
func (b *batch) count() {
	if b.lines++; b.lines > linesMax {
		b.err = serve.Problem(http.StatusRequestEntityTooLarge, "too-many-lines",
			"the batch exceeds the limit of %d lines", linesMax)
	}
}

// reject counts a line that is not kept.
func (b *batch) reject(number int, reason error) {
	if b.rejected++; len(b.faults) < faultsMax {
		b.faults = append(b.faults, fault{number, reason.Error()})
	}
}

// times are the first and the last time of a batch's lines.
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

// key returns a key for the batch that is the same if it comes again, or "" if another batch may have the same bytes: one whose lines
// are of one time alone, or do not say theirs (0).
func (t *times) key(b *batch) string {
	if t.min == t.max || t.min == 0 {
		return ""
	}
	sum := sha256.Sum256(b.body.Bytes())
	return "body:" + hex.EncodeToString(sum[:])
}
