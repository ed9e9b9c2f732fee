package serve

import (
	"bytes"
	"compress/gzip"
	"context"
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
)

const (
	shipBatchMax   = 512 << 10              // bytes of lines in one request, before they are compressed
	shipBatchesMax = 8                      // that wait, beside the one under way: 4 MiB
	shipEvery      = 250 * time.Millisecond // for which a line waits for others
	shipPauseMin   = 250 * time.Millisecond // between two tries of a batch, at first
	shipPauseMax   = 2 * time.Second        // and in the end
	shipSendMax    = 10 * time.Second       // for one request
	shipFlushMax   = 2 * time.Second        // for what is left at the end
	shipAnswerMax  = 64 << 10               // bytes of an answer that are read
	shipWarnEvery  = time.Minute            // between two lines that say that lines are lost
	shipPath       = "/ingest"
)

var (
	// echo is in the access-log line of every request that brings lines to logs. Such a line is not shipped: it would come back as
	// the next request, for ever. It begins with a rare letter, which makes the search for it cheap.
	echo = []byte("POST " + shipPath + `"`)

	labelled = []byte(`{"service":`) // how a line begins that says which service it is of
	object   = []byte(`{"`)
)

// A Shipper is the standard output of a program whose lines also go to a logs service: in batches, in the background, never at
// the cost of a request. While logs is away the lines wait; when there is no room left, new ones are dropped and counted, as the
// old ones say how it began. A batch that is sent again says by its Idempotency-Key that it is the same.
//
// A service that is run with it as its standard output shows it in its metrics.
type Shipper struct {
	out              io.Writer
	label            []byte // put in front of the fields of a line that is not labelled
	url, key         string
	client           *http.Client
	log              *slog.Logger // to out alone
	shipped, dropped atomic.Uint64

	mu      sync.Mutex
	waiting []*batch // the last of them takes lines; guarded by mu
	spare   *batch   // an empty one, or nil; guarded by mu
	ended   bool     // guarded by mu

	full    chan struct{}   // a batch is
	closing context.Context // ends when no batch is to have another try
	close   context.CancelFunc
	closed  chan struct{}
	ctx     context.Context // of the requests
	cancel  context.CancelFunc

	zip    *gzip.Writer // nil: lines do not leave this machine; of run alone
	warned time.Time    // of run alone
}

type batch struct {
	text  []byte
	lines uint64
}

// Ship begins to send the lines that are written to the result, which writes them to out as well, to the logs service at base,
// in the name of service. key is what logs knows the sender by; "" for none.
func Ship(base *url.URL, key, service string, out io.Writer) *Shipper {
	s := newShipper(base, key, service, out)
	go s.run()
	return s
}

func newShipper(base *url.URL, key, service string, out io.Writer) *Shipper {
	host, _ := os.Hostname() // without one, processes differ by their numbers alone
	name, _ := json.Marshal(service)
	process, _ := json.Marshal(fmt.Sprintf("%s/%d", host, os.Getpid()))
	s := &Shipper{
		out: out, label: fmt.Appendf(nil, `{"service":%s,"process":%s,`, name, process),
		url: base.JoinPath(shipPath).String(), key: key,
		client: &http.Client{Timeout: shipSendMax, Transport: http.DefaultTransport.(*http.Transport).Clone()},
		log:    slog.New(utcHandler{slog.NewJSONHandler(out, nil)}),
		full:   make(chan struct{}, 1), closed: make(chan struct{}),
	}
	s.closing, s.close = context.WithCancel(context.Background())
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if !IsLoopback(base.Hostname()) {
		s.zip, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // which is a level
	}
	return s
}

// Write takes one line, as slog writes it. The result is that of the output.
func (s *Shipper) Write(line []byte) (int, error) {
	if bytes.HasPrefix(line, object) && !bytes.Contains(line, echo) {
		s.keep(line)
	}
	return s.out.Write(line)
}

// keep puts a line into the last batch, or drops it.
func (s *Shipper) keep(line []byte) {
	var label []byte
	if !bytes.HasPrefix(line, labelled) {
		label, line = s.label, line[1:]
	}
	size := len(label) + len(line)
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.waiting)
	if n == 0 || len(s.waiting[n-1].text)+size > shipBatchMax {
		if n == shipBatchesMax || size > shipBatchMax || s.ended {
			s.dropped.Add(1)
			return
		}
		if s.spare == nil {
			s.spare = &batch{}
		}
		s.waiting, s.spare = append(s.waiting, s.spare), nil
		if n > 0 {
			select {
			case s.full <- struct{}{}:
			default:
			}
		}
	}
	b := s.waiting[len(s.waiting)-1]
	b.text = append(append(b.text, label...), line...)
	b.lines++
}

// flush sends the batches that wait now, but for the youngest of them if they are to be full.
func (s *Shipper) flush(full bool) {
	s.mu.Lock()
	n := len(s.waiting)
	s.mu.Unlock()
	if full {
		n--
	}
	for ; n > 0; n-- {
		s.send(s.take())
	}
}

// take returns the oldest batch as the body of a request, and how many lines it has.
func (s *Shipper) take() (body []byte, lines uint64) {
	s.mu.Lock()
	b := s.waiting[0]
	s.waiting = slices.Delete(s.waiting, 0, 1)
	s.mu.Unlock()
	body, lines = s.encode(b.text), b.lines
	b.text, b.lines = b.text[:0], 0
	s.mu.Lock()
	s.spare = b
	s.mu.Unlock()
	return body, lines
}

// encode returns a copy, compressed or not: net/http may read a body for longer than its request lasts.
func (s *Shipper) encode(text []byte) []byte {
	if s.zip == nil {
		return bytes.Clone(text)
	}
	var b bytes.Buffer
	s.zip.Reset(&b)
	s.zip.Write(text) // to memory
	s.zip.Close()
	return b.Bytes()
}

// Close sends what waits, for shipFlushMax at most and without a second try, and ends the shipping. Lines that come later go to
// the output alone.
func (s *Shipper) Close() {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()
	s.close()
	defer s.cancel()
	defer time.AfterFunc(shipFlushMax, s.cancel).Stop()
	<-s.closed
}

func (s *Shipper) run() {
	defer close(s.closed)
	defer s.client.CloseIdleConnections()
	tick := time.NewTicker(shipEvery)
	defer tick.Stop()
	for ending := false; !ending; {
		select {
		case <-tick.C:
			s.flush(false)
		case <-s.full:
			s.flush(true)
		case <-s.closing.Done():
			s.flush(false)
			ending = true
		}
	}
}

// send tries until logs has the lines or says that it never will, or until the end. It says on the output alone, and not often,
// when lines are lost.
func (s *Shipper) send(body []byte, lines uint64) {
	id, dropped := cryptorand.Text(), s.dropped.Load()
	for pause := shipPauseMin; ; pause = min(2*pause, shipPauseMax) {
		rejected, again, err := s.post(id, body)
		if err == nil {
			s.dropped.Add(min(rejected, lines))
			s.shipped.Add(lines - min(rejected, lines))
			return
		}
		ending := s.closing.Err() != nil
		if !again || ending {
			s.dropped.Add(lines)
		}
		if lost := s.dropped.Load() - dropped; lost > 0 && !ending && time.Since(s.warned) >= shipWarnEvery {
			s.log.Warn("log lines do not reach LOGS_URL", "lost", lost, "error", err)
			s.warned = time.Now()
		}
		if !again || ending {
			return
		}
		select {
		case <-time.After(pause/2 + rand.N(pause/2)):
		case <-s.closing.Done(): // once more
		}
	}
}

// post sends lines once. rejected are those that logs did not want of a batch that it took; again says of an error that another
// try may do better.
func (s *Shipper) post(id string, body []byte) (rejected uint64, again bool, err error) {
	r, err := http.NewRequestWithContext(s.ctx, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return 0, false, err
	}
	r.Header.Set("Content-Type", "application/x-ndjson")
	r.Header.Set("Idempotency-Key", id)
	if s.zip != nil {
		r.Header.Set("Content-Encoding", "gzip")
	}
	if s.key != "" {
		r.Header.Set("Authorization", "Bearer "+s.key)
	}
	answer, err := s.client.Do(r)
	if err != nil {
		return 0, true, err
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, shipAnswerMax)) // the status says what matters
	switch status := answer.StatusCode; {
	case status/100 == 2:
		var said struct {
			Rejected uint64 `json:"rejected_total"`
		}
		_ = json.Unmarshal(text, &said)
		return said.Rejected, false, nil
	case status >= 500, status == http.StatusRequestTimeout, status == http.StatusTooEarly, status == http.StatusTooManyRequests:
		again = true
	}
	return 0, again, fmt.Errorf("logs answered %s", answer.Status)
}
