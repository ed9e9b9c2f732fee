package edge

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testutil/testnet"
	"dongne/full/internal/testutil/testwait"
)

// testServer is a real HTTP server behind a Listener. Its handler responds to a rejected request
// with the RequestError's code, and echoes any other request as JSON. It records the requests that it
// receives.
type testServer struct {
	network testnet.Network
	addr    string
	server  http.Server

	mu       sync.Mutex
	received []message // guarded by mu
	bodyErrs []error   // guarded by mu
}

func (srv *testServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if refusal := RejectionReason(r); refusal != nil {
		if refusal.Status == http.StatusMethodNotAllowed {
			w.Header().Set("Allow", Allow)
		}
		http.Error(w, refusal.Code, refusal.Status)
		return
	}
	body, err := io.ReadAll(r.Body)
	m := message{r.Method, r.RequestURI, r.Host, string(body)}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if err != nil {
		srv.bodyErrs = append(srv.bodyErrs, err)
		http.Error(w, "body-unreadable", http.StatusBadRequest)
		return
	}
	srv.received = append(srv.received, m)
	json.NewEncoder(w).Encode(m)
}

func (srv *testServer) recorded() (received []message, bodyErrs []error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.received, srv.bodyErrs
}

// newTestServer returns a server that has not started, so that a test can configure it.
func newTestServer() *testServer {
	srv := &testServer{}
	srv.server.Handler, srv.server.DisableGeneralOptionsHandler = srv, true
	return srv
}

// start runs the server until the test ends. It creates an in-memory listener, and serves on
// wrap(listener).
func (srv *testServer) start(t *testing.T, wrap func(net.Listener) net.Listener) *testServer {
	inner := srv.network.Listen()
	srv.addr = inner.Addr().String()
	go srv.server.Serve(wrap(inner))
	t.Cleanup(func() { srv.server.Close() })
	return srv
}

// dial connects to the server and sends data.
func (srv *testServer) dial(t testing.TB, data string) net.Conn {
	conn, err := srv.network.Dial(t.Context(), "tcp", srv.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	io.WriteString(conn, data)
	return conn
}

// readAll returns what arrives until the server closes the connection.
func readAll(t testing.TB, conn net.Conn) string {
	t.Helper()
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testwait.Timeout))
	response, err := io.ReadAll(conn)
	if err != nil {
		t.Fatalf("read until EOF: got %q, then %v", response, err)
	}
	return string(response)
}

// readResponses reads until the connection closes. It returns the status codes, and the last
// response and its body.
func readResponses(t testing.TB, conn net.Conn) (codes []int, last *http.Response, body string) {
	t.Helper()
	responses := readAll(t, conn)
	in := bufio.NewReader(strings.NewReader(responses))
	for {
		if _, err := in.Peek(1); err != nil {
			return codes, last, body
		}
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatalf("parse responses %q: %v", responses, err)
		}
		if response.StatusCode == http.StatusContinue {
			continue
		}
		text, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatalf("read a body in %q: %v", responses, err)
		}
		codes = append(codes, response.StatusCode)
		last, body = response, string(text)
	}
}

const (
	firstRequest = "POST /before HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nhi"
	lastRequest  = "GET /after HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
)

// The test sends each request of the corpus on one connection, between two valid requests. The
// first request is always served. If the corpus request is invalid, the server rejects it and
// closes the connection, so the last request never reaches the handler.
func TestCorpusThroughServer(t *testing.T) {
	statusOfCode := map[string]int{}
	for _, r := range refusals {
		statusOfCode[r.Code] = r.Status
	}
	for _, r := range loadCorpus(t) {
		srv := newTestServer().start(t, Listener)
		codes, last, body := readResponses(t, srv.dial(t, firstRequest+r.bytes+lastRequest))
		received, bodyErrs := srv.recorded()
		if len(received) == 0 || received[0] != (message{"POST", "/before", "a", "hi"}) {
			t.Errorf("%q: the handler received %v, want the preceding request first and unchanged",
				r.bytes, received)
		}
		want := []int{200, statusOfCode[r.code]}
		closesConnection := strings.Contains(r.bytes, "HTTP/1.0") && !strings.Contains(r.bytes, "keep-alive")
		switch {
		case r.code == "ok" && closesConnection:
			want = []int{200, 200} // HTTP/1.0 closes the connection before the last request
		case r.code == "ok":
			want = []int{200, 200, 200}
		case r.inBody:
			want = []int{200, 400}
		}
		if diff := cmp.Diff(want, codes); diff != "" {
			t.Errorf("%q: statuses mismatch (-want +got):\n%s", r.bytes, diff)
			continue
		}
		if r.code == "ok" {
			if len(received) != len(want) || len(bodyErrs) > 0 {
				t.Errorf("%q: %d requests reached the handler, want %d; body errors = %v, want none",
					r.bytes, len(received), len(want), bodyErrs)
			}
			continue
		}
		hasWrongCode := !r.inBody && body != r.code+"\n"
		if len(received) != 1 || hasWrongCode || !last.Close {
			t.Errorf("%q: %d requests reached the handler, last body %q, Close = %v; "+
				"want 1, the refusal code and true",
				r.bytes, len(received), body, last.Close)
		}
		if r.inBody != (len(bodyErrs) == 1) {
			t.Errorf("%q: body errors = %v, want one if and only if the defect is in the body",
				r.bytes, bodyErrs)
		}
		if last.StatusCode == 405 && last.Header.Get("Allow") != Allow {
			t.Errorf("%q: Allow = %q, want the constant Allow", r.bytes, last.Header.Get("Allow"))
		}
	}
}

// A head that is larger than net/http's read buffer is passed on. If a head exceeds maxHeadBytes,
// the scanner rejects it before net/http does.
func TestLargeHeadsPassUpToTheLimit(t *testing.T) {
	srv := newTestServer().start(t, Listener)
	head := func(n int) string {
		return "GET /large HTTP/1.1\r\nHost: a\r\nX: " + strings.Repeat("x", n) + "\r\n\r\n"
	}
	codes, _, _ := readResponses(t, srv.dial(t, firstRequest+head(5000)+head(60_000)+lastRequest))
	if diff := cmp.Diff([]int{200, 200, 200, 200}, codes); diff != "" {
		t.Errorf("below the limit: statuses mismatch (-want +got):\n%s", diff)
	}
	codes, _, body := readResponses(t, srv.dial(t, firstRequest+head(maxHeadBytes)+lastRequest))
	if diff := cmp.Diff([]int{200, 431}, codes); diff != "" || body != "head-too-large\n" {
		t.Errorf("over the limit: last body %q, statuses mismatch (-want +got):\n%s", body, diff)
	}
}

// After a rejection, the connection still accepts data for lingerTime. If the server closed the
// connection immediately, the client would get a reset, and could lose the response.
func TestRejectedConnectionLingers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := newTestServer().start(t, Listener)
		conn := srv.dial(t, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +100000\r\n\r\n")
		time.Sleep(lingerTime / 2)
		if _, err := conn.Write(make([]byte, 100_000)); err != nil {
			t.Errorf("Write while the connection lingers = %v, want nil", err)
		}
		time.Sleep(lingerTime)
		if _, err := conn.Write([]byte("more")); err == nil {
			t.Error("Write after lingerTime succeeded, want an error")
		}
		if response := readAll(t, conn); !strings.HasPrefix(response, "HTTP/1.1 400 ") {
			t.Errorf("the response is %q, want a 400", response)
		}
	})
}

// pieceConn is a net.Conn whose Read returns the bytes of the field rest in pieces. The function
// cut receives the number of remaining bytes, and returns the length of the next piece.
type pieceConn struct {
	net.Conn
	rest string
	cut  func(int) int
}

func (c *pieceConn) Read(p []byte) (int, error) {
	if c.rest == "" {
		return 0, io.EOF
	}
	n := copy(p, c.rest[:c.cut(len(c.rest))])
	c.rest = c.rest[n:]
	return n, nil
}

func newScannedConn(conn net.Conn) *Conn { return &Conn{Conn: conn, shared: newListenerState()} }

// Accepted bytes are passed on unchanged, no matter how they are split when they arrive, and no
// matter how large the reader's buffer is. After a rejection, the reader gets the bytes that were
// already passed on, followed by the scanner's substitute.
func TestReadPassesBytesUnchanged(t *testing.T) {
	all := loadCorpus(t)
	rapid.Check(t, func(t *rapid.T) {
		var stream string
		for range rapid.IntRange(1, 4).Draw(t, "requests") {
			stream += all[rapid.IntRange(0, len(all)-1).Draw(t, "request")].bytes
		}
		_, passed, code := scanAll(stream, inOnePiece)
		want := stream[:passed]
		if code != "" {
			s := scanner{}
			s.scan([]byte(stream))
			want = string(s.substitute([]byte(want)))
		}
		arrivalSizes := rapid.SliceOfN(rapid.IntRange(1, 60), 1, -1).Draw(t, "incoming")
		readSizes := rapid.SliceOfN(rapid.IntRange(1, 60), 1, -1).Draw(t, "reading")
		i := 0
		cut := func(n int) int { i++; return min(n, arrivalSizes[i%len(arrivalSizes)]) }
		conn := newScannedConn(&pieceConn{rest: stream, cut: cut})
		var got strings.Builder
		for j := 0; got.Len() < len(want); j++ {
			p := make([]byte, readSizes[j%len(readSizes)])
			n, err := conn.Read(p)
			got.Write(p[:n])
			if n == 0 || err != nil {
				break
			}
		}
		if diff := cmp.Diff(want, got.String()); diff != "" {
			t.Fatalf("read of %q mismatch (-want +got):\n%s", stream, diff)
		}
	})
}

// Generated valid requests are sent in random pieces, and must reach the handler unchanged.
func TestGoodRequestsReachTheHandler(t *testing.T) {
	srv := newTestServer().start(t, Listener)
	outerT := t
	rapid.Check(t, func(t *rapid.T) {
		var stream string
		var want []message
		for range rapid.IntRange(1, 4).Draw(t, "requests") {
			raw, m := genValidRequest(t)
			stream, want = stream+raw, append(want, m)
		}
		conn := srv.dial(outerT, "")
		sizes := rapid.SliceOfN(rapid.IntRange(1, 500), 1, -1).Draw(t, "pieces")
		go func() {
			for i, rest := 0, stream; rest != ""; i++ {
				n := min(sizes[i%len(sizes)], len(rest))
				if _, err := io.WriteString(conn, rest[:n]); err != nil {
					return // the reader reports the failure
				}
				rest = rest[n:]
			}
		}()
		in := bufio.NewReader(conn)
		for _, m := range want {
			response, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatalf("read the response to %q: %v", stream, err)
			}
			var got message
			if err := json.NewDecoder(response.Body).Decode(&got); err != nil {
				t.Fatalf("decode the response to %q with status %d: %v", stream, response.StatusCode, err)
			}
			io.Copy(io.Discard, response.Body)
			if diff := cmp.Diff(m, got); diff != "" {
				t.Fatalf("%q: handler's message mismatch (-want +got):\n%s", stream, diff)
			}
		}
	})
}

// genValidRequest generates a valid request, and the message that the handler must see.
func genValidRequest(t *rapid.T) (string, message) {
	methods := []string{"GET", "POST", "PUT", "DELETE", "PATCH", "A", "LONG_METHOD-X"}
	m := message{
		Method: rapid.SampledFrom(methods).Draw(t, "method"),
		Host:   rapid.StringMatching(`[a-z0-9-]{1,9}(\.[a-z0-9_]{1,9}){0,3}(:[1-9][0-9]{0,3})?`).Draw(t, "host"),
		Body:   rapid.StringN(0, 300, 6000).Draw(t, "body"),
	}
	const target = `(/[a-z0-9._~!$&'()*+,;=:@-]{0,9}(%[0-9a-f]{2})?){1,3}(\?[a-z=&%/?]{0,9})?`
	m.Target = rapid.StringMatching(target).Draw(t, "target")
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\n", m.Method, m.Target)
	field := rapid.StringMatching(`X-[a-zA-Z0-9!#$%&'*+.^_|~-]{1,20}:[ \t]{0,2}[ -~]{0,40}`)
	for _, line := range rapid.SliceOfN(field, 0, 6).Draw(t, "fields") {
		b.WriteString(line + "\r\n")
	}
	fmt.Fprintf(&b, "host: %s\r\n", m.Host)
	if !rapid.Bool().Draw(t, "chunked") {
		fmt.Fprintf(&b, "Content-Length: %d\r\n\r\n%s", len(m.Body), m.Body)
		return b.String(), m
	}
	b.WriteString("Transfer-Encoding: chunked\r\n\r\n")
	for rest := m.Body; rest != ""; {
		n := rapid.IntRange(1, len(rest)).Draw(t, "chunk")
		extension := rapid.SampledFrom([]string{"", ";a", "; b = \"c\""}).Draw(t, "extension")
		fmt.Fprintf(&b, "%x%s\r\n%s\r\n", n, extension, rest[:n])
		rest = rest[n:]
	}
	b.WriteString("0\r\n" + rapid.SampledFrom([]string{"", "X-Sum: 1\r\n"}).Draw(t, "trailer") + "\r\n")
	return b.String(), m
}

// The head of a pipelined request arrives in pieces while the handler of the previous request is
// running. The head must not be lost, and its arrival must not cancel the previous request.
func TestPipelinedHeadArrivesWhileHandlerRuns(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	var ctxErr error
	srv := newTestServer()
	srv.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			entered <- struct{}{}
			<-release
			ctxErr = r.Context().Err()
		}
		srv.ServeHTTP(w, r)
	})
	srv.start(t, Listener)
	// The second request consists of "GE" and rest. Its response must contain want.
	for _, c := range []struct{ rest, want string }{
		{"T /next HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "/next"},
		{"T /next HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n", "duplicate-host"},
		{"\x00", "bad-method"},
	} {
		conn := srv.dial(t, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
		<-entered
		io.WriteString(conn, "GE")
		io.WriteString(conn, c.rest[:1])
		release <- struct{}{}
		io.WriteString(conn, c.rest[1:])
		codes, _, body := readResponses(t, conn)
		if len(codes) != 2 || !strings.Contains(body, c.want) || ctxErr != nil {
			t.Errorf("%q: statuses %v, last body %q; want two statuses and %q. "+
				"The first request's ctx.Err() = %v, want nil",
				c.rest, codes, body, c.want, ctxErr)
		}
	}
}

// The server's timeouts work through the scanner: ReadHeaderTimeout for each head on a connection,
// ReadTimeout for bodies, and IdleTimeout between requests.
func TestServerTimeoutsStillApply(t *testing.T) {
	shortReadTimeouts := func(s *http.Server) {
		s.ReadHeaderTimeout = 50 * time.Millisecond
		s.ReadTimeout = 100 * time.Millisecond
		s.IdleTimeout = time.Hour
	}
	shortIdleTimeout := func(s *http.Server) { s.IdleTimeout = 50 * time.Millisecond }
	for _, c := range []struct {
		name   string // where the client stops sending
		config func(*http.Server)
		stream string
		want   []int // the statuses of the responses before the server closes the connection
	}{
		{"head", shortReadTimeouts, "GET / HTTP/1.1\r\nHost:", []int{400}},
		{"method", shortReadTimeouts, "GE", []int{400}},
		{"second head", shortReadTimeouts, "GET / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost:", []int{200, 400}},
		{"second target", shortReadTimeouts, "GET / HTTP/1.1\r\nHost: a\r\n\r\nGET ", []int{200, 400}},
		{"body", shortReadTimeouts, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhell", []int{400}},
		{"chunk size", shortReadTimeouts, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5", []int{400}},
		{"trailer", shortReadTimeouts,
			"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX: y\r\n", []int{400}},
		{"idle", shortIdleTimeout, "GET / HTTP/1.1\r\nHost: a\r\n\r\n", []int{200}},
		{"idle in the method", shortIdleTimeout, "GET / HTTP/1.1\r\nHost: a\r\n\r\nGET", []int{200}},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // net/http may wait before it closes a connection
			srv := newTestServer()
			c.config(&srv.server)
			codes, _, _ := readResponses(t, srv.start(t, Listener).dial(t, c.stream))
			if diff := cmp.Diff(c.want, codes); diff != "" {
				t.Errorf("%s: statuses mismatch (-want +got):\n%s", c.name, diff)
			}
		})
	}
}

const upgradeHead = "GET /ws HTTP/1.1\r\nHost: a\r\n" +
	"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: eA==\r\n\r\n"

// startEchoUpgrader starts a server whose handler switches to an echo protocol.
func startEchoUpgrader(t *testing.T) *testServer {
	srv := newTestServer()
	srv.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _, err := http.NewResponseController(Upgradable(w)).Hijack()
		if err == nil {
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n\r\n")
			io.Copy(conn, conn)
		}
	})
	return srv.start(t, Listener)
}

func TestUpgradedConnectionsAreOpaque(t *testing.T) {
	conn := startEchoUpgrader(t).dial(t, upgradeHead)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.StatusCode != 101 {
		t.Fatalf("ReadResponse = %v, %v; want status 101", response, err)
	}
	// The scanner would reject both parts of this data if it were still scanning.
	const frames = "\x81\x85\x00\r\nnot HTTP\n\n" + "GET / HTTP/1.1\r\nHost : x\r\n\r\n"
	io.WriteString(conn, frames)
	conn.(interface{ CloseWrite() error }).CloseWrite()
	if got := readAll(t, conn); got != frames {
		t.Errorf("the server echoed %q, want %q", got, frames)
	}
}

// If a client sends data before the 101 response, the gateway would parse that data as HTTP, and
// the service would parse it as WebSocket frames. The connection must close before either does.
func TestEarlyDataAbortsUpgrade(t *testing.T) {
	for _, early := range []string{"GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n", "\x81\x85", "G", "GET /par"} {
		response := readAll(t, startEchoUpgrader(t).dial(t, upgradeHead+early))
		if response != "" {
			t.Errorf("with the early data %q, the response is %q; want a closed connection", early, response)
		}
	}
}

func TestOpaqueNeedsAWholeRequest(t *testing.T) {
	for stream, want := range map[string]error{
		upgradeHead: nil,
		"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n": errEarlyData,
		upgradeHead + "x": errEarlyData,
		upgradeHead + "G": errEarlyData,
	} {
		conn := newScannedConn(&pieceConn{rest: stream, cut: inOnePiece})
		if _, err := conn.Read(make([]byte, 4096)); err != nil {
			t.Fatal(err)
		}
		if err := conn.Opaque(); !errors.Is(err, want) {
			t.Errorf("Opaque() after %q = %v, want %v", stream, err, want)
		}
	}
}

func TestShutdownClosesIdleConnectionsImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := newTestServer().start(t, Listener)
		conn := srv.dial(t, firstRequest)
		synctest.Wait()
		startTime := time.Now()
		err := srv.server.Shutdown(t.Context())
		codes, _, _ := readResponses(t, conn)
		if err != nil || len(codes) != 1 || time.Since(startTime) > 0 {
			t.Errorf("Shutdown = %v after %v, with the statuses %v; want nil after 0s, and one response",
				err, time.Since(startTime), codes)
		}
	})
}

func TestRefusedOfUnscannedRequests(t *testing.T) {
	for _, c := range []struct {
		method string
		header http.Header
		want   *RequestError
	}{
		{"GET", http.Header{}, nil},
		{"TRACE", http.Header{}, methodNotAllowed},
		{"CONNECT", http.Header{}, methodNotAllowed},
		{"GET", http.Header{"Authorization": {"a"}}, nil},
		{"GET", http.Header{"Authorization": {"a", "a"}}, duplicateAuth},
		{"GET", http.Header{refusedField: {obsFold.Detail}}, obsFold},
		{"GET", http.Header{refusedField: {"forged"}}, reservedField},
	} {
		r := &http.Request{ProtoMajor: 2, Method: c.method, RequestURI: "/", Host: "a", Header: c.header}
		if got := RejectionReason(r); got != c.want {
			t.Errorf("RejectionReason(%s %v) = %v, want %v", c.method, c.header, got, c.want)
		}
	}
}

// repeatConn returns the same bytes from every Read.
type repeatConn struct {
	net.Conn
	bytes []byte
}

func (c *repeatConn) Read(p []byte) (int, error) { return copy(p, c.bytes), nil }

// typicalHead is a browser's request head of 500 bytes.
var typicalHead = func() []byte {
	head := "GET /chat/rooms/r_01J9Z0/messages?after=41&limit=50 HTTP/1.1\r\nHost: dongne.example\r\n" +
		"User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0\r\n" +
		"Accept: application/json\r\nAccept-Language: ko-KR,ko;q=0.8,en-US;q=0.5\r\nAccept-Encoding: gzip, deflate, br\r\n" +
		"Connection: keep-alive\r\nSec-Fetch-Mode: cors\r\nSec-Fetch-Site: same-origin\r\nCookie: session="
	return []byte(head + strings.Repeat("s", 500-len(head)-4) + "\r\n\r\n")
}()

func TestCommonRequestsDoNotAllocate(t *testing.T) {
	conn := newScannedConn(&repeatConn{bytes: typicalHead})
	p := make([]byte, 4096)
	if n := testing.AllocsPerRun(1000, func() { conn.Read(p) }); n > 0 {
		t.Errorf("Read of a 500-byte head allocates %v times, want 0", n)
	}
}

func BenchmarkRead500(b *testing.B) {
	conn := newScannedConn(&repeatConn{bytes: typicalHead})
	p := make([]byte, 4096)
	b.SetBytes(int64(len(typicalHead)))
	b.ReportAllocs()
	for b.Loop() {
		conn.Read(p)
	}
}
