package serve

import (
	"bytes"
	"compress/gzip"
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

const (
	maxShipBatchBytes = 512 << 10              // the size of a batch before compression
	maxShipBatches    = 8                      // 4 MiB in the queue, plus the batch being sent
	shipInterval      = 250 * time.Millisecond // how often a partial batch is sent
	minShipBackoff    = 250 * time.Millisecond // the first delay between retries
	maxShipBackoff    = 2 * time.Second        // the longest delay between retries
	shipTimeout       = 10 * time.Second       // the timeout of one request
	shipWarnInterval  = time.Minute            // the minimum time between warnings about lost lines
	shipPath          = "/ingest"
)

var (
	// ingestRoute appears in the access log line of every request that delivers lines to the logs
	// service. Such an access log line is not shipped, because shipping it would cause another
	// request and another line, forever. Searching a line for ingestRoute is cheap: bytes.Contains
	// scans for the first byte, the P of POST, which is rare in log lines.
	ingestRoute = []byte("POST " + shipPath + `"`)

	labeledPrefix = []byte(`{"service":`) // starts a line that already names its service
	objectPrefix  = []byte(`{"`)          // starts every JSON log line
)

// A Shipper is an io.Writer that writes log lines to an output and also sends them to the logs
// service. It sends them in batches in the background, so it never delays a request. Each batch has
// an Idempotency-Key, so a retry does not duplicate lines.
//
// While the logs service is unavailable, lines are queued. When the queue is full, new lines are
// dropped and counted, because the oldest lines show how the incident started. If a Shipper is the
// stdout of Run or New, its counters appear in /metrics.
type Shipper struct {
	out              io.Writer
	label            []byte // `{"service":…,"process":…,`, to insert at the start of a line
	key              string
	poster           *poster
	log              *slog.Logger // writes only to out
	shipped, dropped atomic.Uint64

	mu     sync.Mutex
	queue  []*batch // new lines go into the last batch; guarded by mu
	spare  *batch   // an empty batch for reuse, or nil; guarded by mu
	closed bool     // guarded by mu

	// Only the background goroutine uses these.
	compressor *gzip.Writer // nil if the logs service is local, which makes compression pointless
	warnedAt   time.Time
}

// A batch holds the log lines that are sent to the logs service in one request.
type batch struct {
	text  []byte
	lines uint64
}

// Ship starts a Shipper that writes to out and to the logs service at the URL base. It labels the
// lines with the given service name. The key is one of the logs service's ingest keys, or "" to
// send no key. Call Close to send the remaining lines.
func Ship(base *url.URL, key, service string, out io.Writer) *Shipper {
	s := newShipper(base, key, service, out)
	go s.poster.loop(shipInterval, s.flush)
	return s
}

func newShipper(base *url.URL, key, service string, out io.Writer) *Shipper {
	host, _ := os.Hostname() // if it is unknown, only the PID identifies the process
	name, _ := json.Marshal(service)
	process, _ := json.Marshal(fmt.Sprintf("%s/%d", host, os.Getpid()))
	s := &Shipper{
		out:    out,
		label:  fmt.Appendf(nil, `{"service":%s,"process":%s,`, name, process),
		key:    key,
		poster: newPoster(base.JoinPath(shipPath), shipTimeout),
		log:    slog.New(utcHandler{slog.NewJSONHandler(out, nil)}),
	}
	if !IsLoopback(base.Hostname()) {
		s.compressor, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // fails only for an invalid level
	}
	return s
}

// Write queues a line for shipping, writes it to the output, and returns the result of that write.
// Each call must contain exactly one line, as slog writes them. Only JSON objects are shipped.
func (s *Shipper) Write(line []byte) (int, error) {
	if bytes.HasPrefix(line, objectPrefix) && !bytes.Contains(line, ingestRoute) {
		s.enqueue(line)
	}
	return s.out.Write(line)
}

// enqueue appends a line to the last batch, or starts a new batch if the line does not fit. It
// drops the line if it cannot start a batch: the queue is full, the line is larger than a batch, or
// the Shipper is closed.
func (s *Shipper) enqueue(line []byte) {
	var label []byte
	if !bytes.HasPrefix(line, labeledPrefix) {
		label, line = s.label, line[1:] // the label has its own opening brace
	}
	size := len(label) + len(line)
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.queue)
	if n == 0 || len(s.queue[n-1].text)+size > maxShipBatchBytes {
		if n == maxShipBatches || size > maxShipBatchBytes || s.closed {
			s.dropped.Add(1)
			return
		}
		if s.spare == nil {
			s.spare = &batch{}
		}
		s.queue = append(s.queue, s.spare)
		s.spare = nil
		wait.Wake(s.poster.wakeQueued)
		// If an earlier batch is queued, it is full.
		if n > 0 {
			wait.Wake(s.poster.wakeFull)
		}
	}
	b := s.queue[len(s.queue)-1]
	b.text = append(b.text, label...)
	b.text = append(b.text, line...)
	b.lines++
}

// flush sends the batches that are currently queued. If onlyFull is set, it skips the last batch,
// which is still being filled.
func (s *Shipper) flush(onlyFull bool) {
	s.mu.Lock()
	n := len(s.queue)
	s.mu.Unlock()
	if onlyFull {
		n--
	}
	for range n {
		body, lines := s.dequeue()
		s.send(body, lines)
	}
}

// dequeue removes the oldest batch, and returns it as a request body with its number of lines.
func (s *Shipper) dequeue() (body []byte, lines uint64) {
	s.mu.Lock()
	b := s.queue[0]
	s.queue = slices.Delete(s.queue, 0, 1)
	s.mu.Unlock()

	body, lines = s.encode(b.text), b.lines
	b.text, b.lines = b.text[:0], 0

	s.mu.Lock()
	s.spare = b
	s.mu.Unlock()
	return body, lines
}

// encode returns text as a request body, compressed if s.compressor is set. The result is always a
// copy, because net/http might still read a body after its request has returned.
func (s *Shipper) encode(text []byte) []byte {
	if s.compressor == nil {
		return bytes.Clone(text)
	}
	var b bytes.Buffer
	s.compressor.Reset(&b)
	s.compressor.Write(text) // writing to memory cannot fail
	s.compressor.Close()
	return b.Bytes()
}

// Close makes one attempt to send the remaining lines, for at most two seconds, and stops the
// Shipper. Later lines go only to the output.
func (s *Shipper) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.poster.close()
}

// send retries a batch until the logs service accepts or rejects it, or the Shipper is closed. If
// lines are lost, it logs a warning to the output, at most once per shipWarnInterval.
func (s *Shipper) send(body []byte, lines uint64) {
	idempotencyKey := cryptorand.Text()
	droppedBefore := s.dropped.Load()
	backoff := wait.Backoff{Min: minShipBackoff, Max: maxShipBackoff}
	for retry := 0; ; retry++ {
		rejected, retryable, err := s.post(idempotencyKey, body)
		if err == nil {
			rejected = min(rejected, lines)
			s.dropped.Add(rejected)
			s.shipped.Add(lines - rejected)
			return
		}
		if s.poster.closing.Err() != nil {
			s.dropped.Add(lines)
			return
		}
		if !retryable {
			s.dropped.Add(lines)
		}
		lost := s.dropped.Load() - droppedBefore
		if lost > 0 && time.Since(s.warnedAt) >= shipWarnInterval {
			s.log.Warn("cannot send log lines to LOGS_URL", "lost", lost, "error", err)
			s.warnedAt = time.Now()
		}
		if !retryable {
			return
		}
		// Close interrupts the sleep, and the batch then gets one last attempt.
		wait.Sleep(s.poster.closing, backoff.Jitter(retry, rand.Int64N))
	}
}

// post sends a batch once. If the logs service accepts the batch, post returns how many of its lines
// were rejected. Otherwise it returns an error, and whether a retry may succeed.
func (s *Shipper) post(idempotencyKey string, body []byte) (rejected uint64, retryable bool, err error) {
	header := http.Header{
		"Content-Type":    {"application/x-ndjson"},
		"Idempotency-Key": {idempotencyKey},
	}
	if s.compressor != nil {
		header.Set("Content-Encoding", "gzip")
	}
	if s.key != "" {
		header.Set("Authorization", "Bearer "+s.key)
	}
	status, response, err := s.poster.post(header, body)
	if err != nil {
		return 0, true, err
	}
	if status/100 == 2 {
		var result struct {
			Rejected uint64 `json:"rejected_total"`
		}
		_ = json.Unmarshal(response, &result) // an unreadable response counts as no rejections
		return result.Rejected, false, nil
	}
	retryable = status >= 500 || status == http.StatusRequestTimeout ||
		status == http.StatusTooEarly || status == http.StatusTooManyRequests
	err = fmt.Errorf("the logs service responded with %d %s", status, http.StatusText(status))
	return 0, retryable, err
}
