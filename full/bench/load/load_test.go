package load

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	RunReaderIfChild()
	os.Exit(m.Run())
}

// framedMessages returns the messages with the given numbers, framed as server-sent events.
func framedMessages(numbers ...int) []byte {
	var b []byte
	for _, n := range numbers {
		b = append(AppendMessage(append(b, "id: 7\ndata: "...), n), "\n\n"...)
	}
	return b
}

func TestMessageHasFixedLengthAndEndMarker(t *testing.T) {
	message := AppendMessage(nil, 123)
	if len(message) != MessageBytes || bytes.IndexByte(message, endMarker) != MessageBytes-1 {
		t.Errorf("AppendMessage(nil, 123) = %q, want %d bytes ending in the marker", message, MessageBytes)
	}
}

func TestCheckerAcceptsStreamSplitAtAnyByte(t *testing.T) {
	stream := framedMessages(1, 0, 2)
	for cut := range len(stream) {
		s := streamChecker{}
		s.consume(stream[:cut])
		s.consume(stream[cut:])
		if err := s.finish(3); err != nil {
			t.Fatalf("finish(3) for a stream split at byte %d = %v, want nil", cut, err)
		}
	}
}

func TestCheckerRejectsIncorrectStreams(t *testing.T) {
	damaged := framedMessages(0, 1, 2)
	damaged[len(damaged)-50] ^= 1 // flip a bit in the last message
	for name, stream := range map[string][]byte{
		"a duplicate": framedMessages(0, 1, 1, 2),
		"a duplicate instead of the last message": framedMessages(0, 1, 1),
		"a missing message":                       framedMessages(0, 2),
		"an unpublished message":                  framedMessages(0, 1, 3),
		"a corrupt message":                       damaged,
		"a marker without a message":              append(framedMessages(0, 1), endMarker),
	} {
		s := streamChecker{}
		s.consume(stream)
		if s.finish(3) == nil {
			t.Errorf("finish(3) after %s = nil, want an error", name)
		}
	}
}

// A streamServer accepts streams and passes their connections to the test, which writes to them.
type streamServer struct {
	addr  string
	conns chan net.Conn
}

func newStreamServer(t *testing.T) *streamServer {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	server := &streamServer{l.Addr().String(), make(chan net.Conn, 1000)}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			request := make([]byte, len("hello 000"))
			conn.Read(request)
			fmt.Fprint(conn, "welcome\n")
			server.conns <- conn
		}
	}()
	return server
}

// openTestStreams opens count streams, and returns the group and the server's side of each
// connection.
func openTestStreams(t *testing.T, count int) (*StreamGroup, []net.Conn) {
	server := newStreamServer(t)
	streams := must(OpenStreams(t.Context(), StreamConfig{
		Addr:    server.addr,
		Count:   count,
		Rooms:   []string{"a", "b"},
		Request: "hello {stream}",
		Ready:   "welcome\n",
	}))
	t.Cleanup(streams.Close)
	conns := make([]net.Conn, count)
	for i := range conns {
		conns[i] = <-server.conns
		t.Cleanup(func() { conns[i].Close() })
	}
	return streams, conns
}

func TestStreamGroupCountsEveryStream(t *testing.T) {
	streams, conns := openTestStreams(t, 120)
	for _, conn := range conns {
		conn.Write(framedMessages(0, 1, 2))
	}
	checked, err := streams.Check(3)
	// One in every 50 streams is sampled, so 3 of the 120 are.
	want := CheckResult{Total: 360, Slowest: 3, Fastest: 3, Sampled: 3}
	if got := fmt.Sprint(checked); err != nil || got != fmt.Sprint(want) {
		t.Errorf("Check(3) = %v, %v; want %v", got, err, want)
	}
	progress := streams.Progress()
	if progress.Slowest != 3 || progress.Total != 360 || progress.Time.IsZero() {
		t.Errorf("Progress() = %+v, want Slowest 3, Total 360 and a time", progress)
	}
}

func TestStreamGroupDetectsIncorrectDelivery(t *testing.T) {
	for name, test := range map[string]struct {
		messages   []int // sent on every stream
		finalStep  func(conns []net.Conn)
		checkCount int // the argument of Check
		want       string
	}{
		"an extra message on one stream": {
			messages:   []int{0, 1},
			finalStep:  func(conns []net.Conn) { conns[7].Write(framedMessages(1)) },
			checkCount: 2,
			want:       "the streams received 2 to 3",
		},
		"the wrong message": {
			messages:   []int{0, 0},
			finalStep:  func([]net.Conn) {},
			checkCount: 2,
			want:       "sampled streams are incorrect",
		},
		"a stream that ends": {
			messages:   []int{0, 1},
			finalStep:  func(conns []net.Conn) { conns[3].Close() },
			checkCount: 3, // the third message is never sent
			want:       "the server closed a stream",
		},
	} {
		t.Run(name, func(t *testing.T) {
			streams, conns := openTestStreams(t, 10)
			for _, conn := range conns {
				conn.Write(framedMessages(test.messages...))
			}
			if err := streams.Wait(2); err != nil {
				t.Fatal(err)
			}
			test.finalStep(conns)
			_, err := streams.Check(test.checkCount)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Check(%d): error %v, want one with %q", test.checkCount, err, test.want)
			}
		})
	}
}

func TestStreamGroupFailsWhenContextIsCanceled(t *testing.T) {
	server := newStreamServer(t)
	ctx, cancel := context.WithCancel(t.Context())
	streams := must(OpenStreams(ctx, StreamConfig{
		Addr: server.addr, Count: 2, Rooms: []string{"a"}, Request: "hello", Ready: "welcome\n",
	}))
	defer streams.Close()
	cancel()
	if streams.Wait(1) == nil {
		t.Error("Wait(1) after canceling the context = nil, want an error")
	}
}

func TestOpenStreamsErrorIncludesResponse(t *testing.T) {
	srv := httptest.NewServer(http.NotFoundHandler())
	defer srv.Close()
	_, err := OpenStreams(t.Context(), StreamConfig{
		Addr:    srv.Listener.Addr().String(),
		Count:   1,
		Rooms:   []string{"a"},
		Request: "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
		Ready:   "\r\n\r\n",
	})
	if err == nil || !strings.Contains(err.Error(), "404 Not Found") {
		t.Errorf("OpenStreams: error %v, want one that contains the response's status", err)
	}
}

func TestHTTPReusesConnection(t *testing.T) {
	clientAddrs := map[string]bool{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		clientAddrs[r.RemoteAddr] = true
		var body bytes.Buffer
		body.ReadFrom(r.Body)
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, "%s %s %s %s", r.Method, r.URL.Path, r.Header.Get("X-User"), body.Bytes())
	}))
	defer srv.Close()
	conn := must(DialHTTP(t.Context(), srv.Listener.Addr().String()))
	defer conn.Close()
	for range 3 {
		status, body, err := conn.Do("POST", "/rooms", "X-User: u1\r\n", []byte("hi"))
		if want := "POST /rooms u1 hi"; status != 201 || string(body) != want || err != nil {
			t.Fatalf("Do = %d, %q, %v; want 201, %q", status, body, err, want)
		}
	}
	if len(clientAddrs) != 1 {
		t.Errorf("%d connections were used, want 1", len(clientAddrs))
	}
}

func TestHTTPReadsChunksAndAHeader(t *testing.T) {
	want := strings.Repeat("0123456789", 10_000)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/chunks" {
			w.Header().Set("X-Mark", "yes")
			for i := 0; i < len(want); i += 30_000 {
				fmt.Fprint(w, want[i:min(len(want), i+30_000)])
				w.(http.Flusher).Flush()
			}
		}
	}))
	defer srv.Close()
	conn := must(DialHTTP(t.Context(), srv.Listener.Addr().String()))
	defer conn.Close()
	conn.WatchHeader = "x-mark"
	for range 2 {
		status, body, err := conn.Do("GET", "/chunks", "", nil)
		if status != 200 || string(body) != want || err != nil || conn.WatchedValue != "yes" {
			t.Fatalf("Do(/chunks) = %d, %d bytes, %v, X-Mark %q; want 200, %d bytes, X-Mark yes",
				status, len(body), err, conn.WatchedValue, len(want))
		}
		status, body, err = conn.Do("GET", "/empty", "", nil)
		if status != 200 || len(body) > 0 || err != nil || conn.WatchedValue != "" {
			t.Fatalf("Do(/empty) = %d, %q, %v, X-Mark %q; want 200 without a body or X-Mark",
				status, body, err, conn.WatchedValue)
		}
	}
}

func TestRepeatStopsAtTheFirstError(t *testing.T) {
	broken := errors.New("broken")
	latencies, err := Repeat(t.Context(), 1, For(time.Hour), func(_, i int) error {
		if i == 3 {
			return broken
		}
		return nil
	})
	if len(latencies) != 3 || err != broken {
		t.Errorf("Repeat = %d durations, %v; want 3, %v", len(latencies), err, broken)
	}
}

func TestMetricsSumsOverLabels(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, `# HELP a_total 9
a_total{x="1 2"} 3
a_total{x="2"} 4
b 1.5
a_total_more 100
`)
	}))
	defer srv.Close()
	addr := srv.Listener.Addr().String()
	if got, err := Metrics(t.Context(), addr, "b", "a_total"); err != nil || fmt.Sprint(got) != "[1.5 7]" {
		t.Errorf("Metrics(b, a_total) = %v, %v; want 1.5 and 7", got, err)
	}
	if _, err := Metrics(t.Context(), addr, "b", "c"); err == nil || !strings.Contains(err.Error(), `"c"`) {
		t.Errorf("Metrics(b, c): error %v, want one that names c", err)
	}
}

// must returns value, and panics if err is not nil. Use it for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
