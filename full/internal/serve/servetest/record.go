package servetest

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"unicode/utf8"
)

const exchangesVariable = "DONGNE_EXCHANGES"

const (
	maxBodyBytes   = 1 << 20  // how much of each body is recorded
	maxStreamBytes = 64 << 10 // how much of each hijacked connection is recorded
)

// An Exchange is a recorded request with its response. See the package comment for the fields.
type Exchange struct {
	Test     string   `json:"test"`
	Method   string   `json:"method"`
	URL      string   `json:"url"` // as in the request line
	Host     string   `json:"host"`
	Route    string   `json:"route"`
	Stream   bool     `json:"stream"`
	Request  Message  `json:"request"`
	Response Response `json:"response"`
}

// A Message is the header and body of a request or response.
type Message struct {
	Header    http.Header `json:"header"`
	Body      string      `json:"body"`
	Base64    bool        `json:"base64,omitempty"`    // Body is in base64
	Truncated bool        `json:"truncated,omitempty"` // Body is only the start of the body
}

// A Response is a Message with a status.
type Response struct {
	Status int `json:"status"`
	Message
}

// Record wraps a handler so that its exchanges are written to a file when the test ends (see the
// package comment). It returns the handler itself if DONGNE_EXCHANGES is unset.
//
// A handler that hijacks its connection gets a second TCP connection, whose traffic is recorded and
// relayed to the client. A wrapper around the original connection would be simpler, but the handler
// could not use its file descriptor directly.
func Record(t testing.TB, service string, handler http.Handler) http.Handler {
	t.Helper()
	dir := os.Getenv(exchangesVariable)
	if dir == "" {
		return handler
	}
	return recordToFile(t, filepath.Join(dir, service+".jsonl"), handler)
}

func recordToFile(t testing.TB, file string, handler http.Handler) http.Handler {
	return recordExchanges(t, handler, func(exchanges []Exchange) { saveExchanges(t, file, exchanges) })
}

// recordExchanges wraps handler, and calls report with all of its exchanges when the test ends.
func recordExchanges(t testing.TB, handler http.Handler, report func([]Exchange)) http.Handler {
	rec := &recorder{test: t.Name(), handler: handler}
	t.Cleanup(func() { report(rec.stop()) })
	return rec
}

type recorder struct {
	test    string
	handler http.Handler
	// running counts the handlers in progress. The recorder waits for them itself, because net/http
	// does not wait for a handler that has hijacked its connection.
	running sync.WaitGroup
	mu      sync.Mutex
	done    []*recordingWriter // guarded by mu
	relays  []*relay           // guarded by mu
	// ended is set by stop, and is guarded by mu. Requests can still arrive after that, because a
	// server that was restarted during the test is cleaned up after the recorder.
	ended bool
}

// ServeHTTP implements http.Handler.
func (rec *recorder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !rec.beginRequest() {
		rec.handler.ServeHTTP(w, r)
		return
	}
	defer rec.running.Done()
	rw := &recordingWriter{
		ResponseWriter: w, recorder: rec, isHead: r.Method == http.MethodHead,
		request: limitedBuffer{max: maxBodyBytes}, response: limitedBuffer{max: maxBodyBytes},
	}
	rw.exchange = Exchange{
		Test: rec.test, Method: r.Method, URL: r.RequestURI, Host: r.Host,
		Request: Message{Header: r.Header.Clone()},
	}
	if r.Body != nil {
		r.Body = teeBody{r.Body, &rw.request}
	}
	rec.handler.ServeHTTP(rw, r) // an aborted request panics here, and is not recorded
	rw.exchange.Route = r.Pattern
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.done = append(rec.done, rw)
}

// beginRequest registers a running handler. It returns false if recording has ended.
func (rec *recorder) beginRequest() bool {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if !rec.ended {
		rec.running.Add(1)
	}
	return !rec.ended
}

// stop ends the recording, closes the relays, waits for the handlers and returns all exchanges.
func (rec *recorder) stop() []Exchange {
	rec.mu.Lock()
	rec.ended = true
	for _, r := range rec.relays {
		r.close()
	}
	rec.mu.Unlock()
	rec.running.Wait()
	var all []Exchange
	for _, w := range rec.done {
		all = append(all, w.finish())
	}
	return all
}

// saveExchanges appends exchanges to file, with one write.
func saveExchanges(t testing.TB, file string, exchanges []Exchange) {
	t.Helper()
	var lines bytes.Buffer
	enc := json.NewEncoder(&lines)
	enc.SetEscapeHTML(false)
	for _, e := range exchanges {
		if err := enc.Encode(e); err != nil {
			t.Errorf("servetest: record: %v", err)
		}
	}
	if err := appendTo(file, lines.Bytes()); err != nil {
		t.Errorf("servetest: record: %v", err)
	}
}

func appendTo(file string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// A limitedBuffer stores the first max bytes that are written to it. It is safe for concurrent use,
// because an HTTP handler may read and write concurrently.
type limitedBuffer struct {
	max       int
	mu        sync.Mutex
	bytes     []byte // guarded by mu
	truncated bool   // guarded by mu
}

// Write stores the bytes that fit, and never fails.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := min(len(p), b.max-len(b.bytes))
	b.bytes = append(b.bytes, p[:n]...)
	b.truncated = b.truncated || n < len(p)
	return len(p), nil
}

// String returns all stored bytes.
func (b *limitedBuffer) String() string { return b.stringFrom(0) }

// stringFrom returns the stored bytes, starting at offset.
func (b *limitedBuffer) stringFrom(offset int) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.bytes[offset:])
}

// copyTo sets the body of m to the stored bytes.
func (b *limitedBuffer) copyTo(m *Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m.Truncated = b.truncated
	m.Base64 = !utf8.Valid(b.bytes)
	if m.Base64 {
		m.Body = base64.StdEncoding.EncodeToString(b.bytes)
	} else {
		m.Body = string(b.bytes)
	}
}

type teeBody struct {
	io.ReadCloser
	buffer *limitedBuffer
}

// Read implements io.Reader.
func (b teeBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.buffer.Write(p[:n])
	return n, err
}

// recordingWriter records a handler's response.
type recordingWriter struct {
	http.ResponseWriter
	recorder          *recorder
	exchange          Exchange
	isHead            bool
	request, response limitedBuffer
	relay             *relay // after Hijack
}

// Unwrap lets http.ResponseController reach the connection.
func (w *recordingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader records the status and the headers.
func (w *recordingWriter) WriteHeader(status int) {
	w.ResponseWriter.WriteHeader(status)
	isFinal := status >= 200 || status == http.StatusSwitchingProtocols
	if w.exchange.Response.Status == 0 && isFinal {
		w.exchange.Response.Status = status
		w.exchange.Response.Header = maps.Clone(w.Header())
	}
}

// Write records the body.
func (w *recordingWriter) Write(p []byte) (int, error) {
	if w.exchange.Response.Status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	n, err := w.ResponseWriter.Write(p)
	if !w.isHead {
		w.response.Write(p[:n])
	}
	return n, err
}

// FlushError records that the response is a stream.
func (w *recordingWriter) FlushError() error {
	if w.exchange.Response.Status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	w.exchange.Stream = true
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Hijack gives the handler a new connection, which is relayed to the client.
func (w *recordingWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	client, buffered, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	handlerEnd, relayEnd, err := connPair()
	if err != nil {
		client.Close()
		return nil, nil, err
	}
	w.relay = startRelay(client, buffered.Reader, relayEnd)
	w.recorder.mu.Lock()
	defer w.recorder.mu.Unlock()
	w.recorder.relays = append(w.recorder.relays, w.relay)
	w.exchange.Stream = true
	return handlerEnd, bufio.NewReadWriter(bufio.NewReader(handlerEnd), bufio.NewWriter(handlerEnd)), nil
}

// finish returns the complete exchange. Call it after the handler and the relay have ended.
func (w *recordingWriter) finish() Exchange {
	e := &w.exchange
	w.request.copyTo(&e.Request)
	if w.relay != nil {
		w.relay.parseResponse(e.Method, &e.Response)
		return *e
	}
	if e.Response.Status == 0 { // net/http sends 200 if the handler wrote nothing
		e.Response.Status, e.Response.Header = http.StatusOK, w.Header().Clone()
	}
	w.response.copyTo(&e.Response.Message)
	return *e
}

// relay copies bytes between the client and a hijacking handler, and stores the start of the response.
type relay struct {
	client, relayEnd net.Conn
	copies           sync.WaitGroup
	sent             limitedBuffer
}

// connPair returns the two ends of a TCP connection through loopback. The handler gets one, and the
// relay uses the other.
func connPair() (handlerEnd, relayEnd net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if relayEnd, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	if handlerEnd, err = l.Accept(); err != nil {
		relayEnd.Close()
		return nil, nil, err
	}
	return handlerEnd, relayEnd, nil
}

// startRelay copies in both directions until the handler closes its side. It also forwards the
// client's EOF.
func startRelay(client net.Conn, fromClient io.Reader, relayEnd net.Conn) *relay {
	r := &relay{client: client, relayEnd: relayEnd, sent: limitedBuffer{max: maxStreamBytes}}
	r.copies.Go(func() {
		io.Copy(relayEnd, fromClient)
		relayEnd.(*net.TCPConn).CloseWrite()
	})
	r.copies.Go(func() {
		io.Copy(io.MultiWriter(&r.sent, client), relayEnd)
		client.Close() // ends the other copy too
		relayEnd.Close()
	})
	return r
}

func (r *relay) close() {
	r.client.Close()
	r.relayEnd.Close()
	r.copies.Wait()
}

// parseResponse parses the relayed bytes as an HTTP/1.1 response. If they are not a valid response,
// the status stays 0 and the body holds all of the bytes.
func (r *relay) parseResponse(method string, response *Response) {
	raw := bufio.NewReader(bytes.NewReader(r.sent.bytes))
	resp, err := http.ReadResponse(raw, &http.Request{Method: method})
	if err != nil {
		r.sent.copyTo(&response.Message)
		return
	}
	defer resp.Body.Close()
	body := limitedBuffer{max: maxStreamBytes}
	io.Copy(&body, resp.Body) // a stream that was cut off ends with an error, which is expected
	response.Status, response.Header = resp.StatusCode, resp.Header
	body.copyTo(&response.Message)
	response.Truncated = r.sent.truncated
}
