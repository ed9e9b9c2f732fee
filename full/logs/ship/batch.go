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

	"dongne/full/internal/serve"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

const (
	maxBodyBytes      = 32 << 20  // for a body, both before and after decompression
	maxBatchBytes     = 80 << 20  // for a body plus the records that are built from it
	maxTotalBytes     = 160 << 20 // for all batches in progress
	maxLines          = 1 << 19   // per batch
	maxReportedErrors = 100       // the number of rejected lines whose reason is reported
	maxJSONValues     = 1 << 20   // for a JSON body that is decoded in one piece
	// bytesPerJSONValue is the memory that is reserved for each decoded JSON value. A value can
	// really use up to 300 bytes. The lower number is still high enough that maxTotalBytes admits
	// only one body with maxJSONValues values at a time.
	bytesPerJSONValue = 80
	maxReusedBytes    = 4 << 20 // for a buffer that is reused
	maxReusedEntries  = 1 << 16
)

// batch is a request body and its lines. Later requests reuse its buffers.
type batch struct {
	body        bytes.Buffer // decompressed
	entries     []store.Entry
	failedCheck int   // the number of entries that the function in b.check rejected
	lines       int   // lines found, including rejected ones
	err         error // if set, the entire batch fails with this error

	rejected        int
	lineErrors      []lineError // the first maxReportedErrors rejected lines
	encodingWarning *lineError  // the first line that could not be decoded

	reader *format.Reader // parses text lines
	now    int64          // the arrival time in Unix nanoseconds

	records      []byte // the records that are not slices of body
	cells        []line.Cell
	builder      record.Builder
	labels       []record.Field // added to every line of the batch
	mergedLabels []record.Field // b.labels, followed by the labels of the current line
	gzip         gzip.Reader

	check func(raw []byte, cells []line.Cell) error // rejects expired and deleted lines

	totalReserved       *atomic.Int64 // bytes reserved by all batches
	reservedBytes       int           // bytes reserved by this batch
	reservedRecordBytes int           // the part of reservedBytes that is for records
	jsonValues          int           // the number of JSON values for which readJSON reserved memory
}

// lineError is a rejection or a warning for one line.
type lineError struct {
	Line   int    `json:"line"` // the number of the line or the array element, starting at 1
	Reason string `json:"reason"`
}

// recycleBatch releases the memory that b reserved, and returns b to the pool unless it is large.
func (h *handlers) recycleBatch(b *batch) {
	h.totalReserved.Add(-int64(b.reservedBytes + b.jsonValues*bytesPerJSONValue))
	if b.body.Cap() > maxReusedBytes || cap(b.records) > maxReusedBytes ||
		cap(b.entries) > maxReusedEntries {
		return
	}
	clear(b.entries)
	b.body.Reset()
	b.builder.Release()
	*b = batch{
		body: b.body, entries: b.entries[:0], records: b.records[:0], cells: b.cells,
		builder: b.builder, gzip: b.gzip, check: b.check, totalReserved: b.totalReserved,
	}
	h.batches.Put(b)
}

// reserve reserves n more bytes. It fails if this batch then exceeds the given limit, or if all
// batches together exceed maxTotalBytes.
func (b *batch) reserve(n, limit int) error {
	b.reservedBytes += n
	total := b.totalReserved.Add(int64(n))
	switch {
	case b.reservedBytes > limit:
		return serve.Problem(http.StatusRequestEntityTooLarge, "body-too-large",
			"the request body exceeds the limit of %d bytes after decompression, "+
				"or %d bytes after conversion to lines",
			maxBodyBytes, maxBatchBytes)
	case total > maxTotalBytes:
		return store.ErrBusy
	}
	return nil
}

// readBody reads and decompresses the body.
func (b *batch) readBody(r *http.Request) error {
	serve.LimitBody(r, maxBodyBytes)
	body := &bodyReader{Reader: r.Body}
	var decompressed io.Reader = body
	var err error
	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity", "snappy": // Snappy is part of Loki's format, so readLokiProto decodes it
	case "gzip", "x-gzip":
		decompressed, err = &b.gzip, b.gzip.Reset(body)
	case "deflate":
		decompressed, err = newDeflateReader(body)
	default:
		return serve.Problem(http.StatusUnsupportedMediaType, "content-encoding",
			"Content-Encoding %q is not supported; use gzip or deflate", encoding)
	}
	limited := &meteredReader{Reader: decompressed, batch: b}
	if err == nil {
		_, err = b.body.ReadFrom(limited)
	}
	switch {
	case body.err != nil:
		return body.err // the cause, which the decompressor may have hidden
	case limited.err != nil:
		return limited.err
	case err != nil:
		return serve.Problem(http.StatusBadRequest, "body-damaged",
			"cannot decompress the request body").Because(err)
	}
	return nil
}

// newDeflateReader decompresses the zlib format, which HTTP calls deflate, or the raw deflate
// format, which some clients send instead.
func newDeflateReader(body io.Reader) (io.Reader, error) {
	peeked := bufio.NewReader(body)
	head, _ := peeked.Peek(2)
	// In a zlib header, the low four bits of the first byte are the compression method 8, and the
	// first two bytes form a multiple of 31 (RFC 1950, section 2.2).
	if len(head) == 2 && head[0]&15 == 8 && (int(head[0])<<8|int(head[1]))%31 == 0 {
		return zlib.NewReader(peeked)
	}
	return flate.NewReader(peeked), nil
}

// bodyReader remembers why a body could not be read.
type bodyReader struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (s *bodyReader) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

// meteredReader reserves memory for the bytes that it reads. If a reservation fails, it stores the
// error in err.
type meteredReader struct {
	io.Reader
	batch *batch
	err   error
}

// Read implements io.Reader.
func (m *meteredReader) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	m.err = m.batch.reserve(n, maxBodyBytes)
	if m.err != nil {
		return n, m.err
	}
	return n, err
}

// accepted returns the number of lines to store.
func (b *batch) accepted() int { return len(b.entries) - b.failedCheck }

// countLine counts a valid or invalid line, and fails the batch if it has too many lines.
func (b *batch) countLine() {
	b.lines++
	if b.lines > maxLines {
		b.err = serve.Problem(http.StatusRequestEntityTooLarge, "too-many-lines",
			"the batch exceeds the limit of %d lines", maxLines)
	}
}

// reject records that a line is rejected.
func (b *batch) reject(number int, reason error) {
	b.rejected++
	if len(b.lineErrors) < maxReportedErrors {
		b.lineErrors = append(b.lineErrors, lineError{number, reason.Error()})
	}
}

// timeRange is the range of the shipper's timestamps in a batch.
type timeRange struct {
	min, max int64
	isSet    bool
}

func (t *timeRange) add(ns int64) {
	if !t.isSet {
		*t = timeRange{min: ns, max: ns, isSet: true}
	}
	t.min, t.max = min(t.min, ns), max(t.max, ns)
}

// idempotencyKey returns a key that is derived from the body. It returns "" if all lines have the
// same timestamp, or if a line has none. In those cases, a batch with the same body may be a new
// batch and not a retry.
func (t *timeRange) idempotencyKey(b *batch) string {
	if t.min == t.max || t.min == 0 {
		return ""
	}
	sum := sha256.Sum256(b.body.Bytes())
	return "body:" + hex.EncodeToString(sum[:])
}
