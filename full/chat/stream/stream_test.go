package stream

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testwait"

	gocmp "github.com/google/go-cmp/cmp"
)

// manualClock is a fake clock that moves only when advance is called.
type manualClock struct {
	mu         sync.Mutex
	timerAdded *sync.Cond
	now        time.Time
	timers     map[chan time.Time]time.Time
}

func newManualClock() *manualClock {
	m := &manualClock{now: time.Unix(1e9, 0), timers: map[chan time.Time]time.Time{}}
	m.timerAdded = sync.NewCond(&m.mu)
	return m
}

func (m *manualClock) Now() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now
}

func (m *manualClock) At(t time.Time) <-chan time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := make(chan time.Time, 1)
	if t.After(m.now) {
		m.timers[c] = t
	} else {
		c <- m.now
	}
	m.timerAdded.Broadcast()
	return c
}

// advance moves the clock forward by d, and fires the timers that are then due. If no timer would
// fire, it first waits until the hub has set one that will.
func (m *manualClock) advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	to := m.now.Add(d)
	for {
		for c, t := range m.timers {
			if !t.After(to) {
				m.now = to
				delete(m.timers, c)
				c <- to
			}
		}
		if m.now.Equal(to) {
			return
		}
		m.timerAdded.Wait()
	}
}

// A fixture is a hub with a real HTTP server.
type fixture struct {
	*testing.T
	hub    *Hub
	srv    *httptest.Server
	cancel context.CancelFunc
	opened chan *Conn
	closed chan *Conn // receives each stream that onClose is called for
	failed chan error // receives the errors of Accept
}

// forEachSocketType runs a test with the system's poller, and again with the portable sockets.
func forEachSocketType(t *testing.T, test func(t *testing.T, cfg Config)) {
	t.Run("poller", func(t *testing.T) { test(t, Config{}) })
	t.Run("portable", func(t *testing.T) { test(t, Config{portable: true}) })
}

// newFixture starts a hub that is closed when the test ends. With a manual clock, heartbeats are
// off unless cfg sets them.
func newFixture(t *testing.T, cfg Config) *fixture {
	if cfg.clock != nil {
		cfg.Heartbeat = cmp.Or(cfg.Heartbeat, 1000*time.Hour)
	}
	ctx, cancel := context.WithCancel(context.Background())
	fx := &fixture{
		T:      t,
		hub:    New(ctx, cfg),
		cancel: cancel,
		opened: make(chan *Conn, 100),
		closed: make(chan *Conn, 100),
		failed: make(chan error, 100),
	}
	fx.srv = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("X-Test", "yes")
		c, err := fx.hub.Accept(w, req, func(c *Conn) { fx.closed <- c })
		if err != nil {
			fx.failed <- err
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fx.opened <- c
	}))
	fx.srv.Config.ErrorLog = log.New(io.Discard, "", 0) // hide warnings about writes to hijacked connections
	fx.srv.Start()
	t.Cleanup(func() {
		fx.srv.Close()
		fx.hub.Close()
	})
	return fx
}

// A testClient is the client side of a stream.
type testClient struct {
	*fixture
	net.Conn
	buf *bufio.Reader
}

// dial connects to the server and sends a raw HTTP request.
func (fx *fixture) dial(request string) *testClient {
	fx.Helper()
	nc, err := net.Dial("tcp", fx.srv.Listener.Addr().String())
	if err != nil {
		fx.Fatal(err)
	}
	fx.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(testwait.Timeout))
	if _, err := io.WriteString(nc, request); err != nil {
		fx.Fatal(err)
	}
	return &testClient{fx, nc, bufio.NewReader(nc)}
}

const request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"

// open opens a stream that is subscribed and still corked.
func (fx *fixture) open(topics ...Topic) (*Conn, *testClient) {
	fx.Helper()
	client := fx.dial(request)
	select {
	case c := <-fx.opened:
		fx.hub.Subscribe(c, topics...)
		return c, client
	case err := <-fx.failed:
		fx.Fatalf("Accept: %v", err)
	case <-time.After(testwait.Timeout):
		fx.Fatal("timed out waiting for Accept")
	}
	return nil, nil
}

// start opens a stream, uncorks it, and reads the head.
func (fx *fixture) start(topics ...Topic) (*Conn, *testClient) {
	fx.Helper()
	c, client := fx.open(topics...)
	c.Uncork(nil)
	client.readHead()
	return c, client
}

// publish publishes events, given as pairs of a topic and a text.
func (fx *fixture) publish(pairs ...string) {
	var events []Event
	for i := 0; i < len(pairs); i += 2 {
		events = append(events, Event{Topic(pairs[i]), data(pairs[i+1])})
	}
	fx.hub.Publish(events)
}

func data(text string) []byte { return sse.Append(nil, "", "", []byte(text)) }

// wantClosed waits for the next call of onClose, and checks that it is for c.
func (fx *fixture) wantClosed(c *Conn) {
	fx.Helper()
	if testwait.Receive(fx, "onClose", fx.closed) != c {
		fx.Fatal("onClose was called for the wrong stream")
	}
}

// readHead reads the response head.
func (c *testClient) readHead() *http.Response {
	c.Helper()
	res, err := http.ReadResponse(c.buf, nil)
	if err != nil {
		c.Fatalf("read head: %v", err)
	}
	return res
}

// wantEvents checks that the next events on the stream have the given texts as their data.
func (c *testClient) wantEvents(texts ...string) {
	c.Helper()
	var want string
	for _, t := range texts {
		want += string(data(t))
	}
	c.wantBytes(want)
}

func (c *testClient) wantBytes(want string) {
	c.Helper()
	got := make([]byte, len(want))
	n, err := io.ReadFull(c.buf, got)
	if err != nil {
		c.Fatalf("read %d bytes, %.200q, then %v; want %d, %.200q", n, got[:n], err, len(want), want)
	}
	if string(got) != want {
		c.Fatalf("stream mismatch (-want +got)\n%s", gocmp.Diff(want, string(got)))
	}
}

// wantEOF expects a clean end of the stream.
func (c *testClient) wantEOF() {
	c.Helper()
	if rest, err := io.ReadAll(c.buf); err != nil || len(rest) > 0 {
		c.Fatalf("read %q, %v; want a clean end", rest, err)
	}
}

func TestResponseHead(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		fx := newFixture(t, cfg)
		c, client := fx.open()
		c.Uncork(sse.AppendRetry(nil, time.Second))
		res := client.readHead()
		res.Header.Del("Date")
		want := http.Header{
			"Content-Type": {"text/event-stream"}, "Cache-Control": {"no-store, no-transform"},
			"X-Accel-Buffering": {"no"}, "X-Test": {"yes"},
		}
		if diff := gocmp.Diff(want, res.Header); diff != "" || res.StatusCode != 200 || !res.Close {
			t.Errorf("%s, close %v, headers (-want +got)\n%s", res.Status, res.Close, diff)
		}
		client.wantBytes("retry: 1000\n\n")
	})
}

// The client receives the response head, the replay (the frames passed to Uncork), the events since
// Accept, and then live events. A second Uncork does nothing.
func TestUncorkWritesReplayBeforeQueuedEvents(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		fx := newFixture(t, cfg)
		c, client := fx.open("a")
		_, other := fx.start("a")
		fx.publish("a", "1", "a", "2")
		// Once the other stream has the events, the same flush has reached the corked stream or is
		// about to.
		other.wantEvents("1", "2")
		c.Uncork(data("replayed"))
		c.Uncork(data("again"))
		client.readHead()
		client.wantEvents("replayed", "1", "2")
		fx.publish("a", "3")
		client.wantEvents("3")
	})
}

func TestCorkedStreamIsBounded(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.QueueBytes = 100
		fx := newFixture(t, cfg)
		c, client := fx.open("a")
		fx.publish("a", strings.Repeat("x", 100))
		fx.wantClosed(c)
		c.Uncork(data("late"))
		if n, err := io.Copy(io.Discard, client.buf); n > 0 {
			t.Errorf("read %d bytes (error %v) from a stream that was closed while corked, want 0", n, err)
		}
		if s := fx.hub.Stats(); s.Slow != 1 || s.Streams != 0 || s.Topics != 0 {
			t.Errorf("Stats() = %+v, want one slow stream and none open", s)
		}
	})
}

// The frames that are passed to Uncork may be larger than QueueBytes.
func TestReplayIsNotLag(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.QueueBytes = 1000
		fx := newFixture(t, cfg)
		c, client := fx.open("a")
		replay := strings.Repeat("x", 16<<20) // more than the kernel buffers
		c.Uncork(data(replay))
		fx.publish("a", "live")
		// Flushes happen in order, so "live" has been flushed once another stream gets a later
		// event.
		_, other := fx.start("b")
		fx.publish("b", "flushed")
		other.wantEvents("flushed")
		client.readHead()
		client.wantEvents(replay, "live")
	})
}

// The first event after a pause is flushed immediately. Later events are flushed together, with one
// write call per stream.
func TestEventsInOneWindowShareAWrite(t *testing.T) {
	clock := newManualClock()
	fx := newFixture(t, Config{clock: clock, Window: time.Second})
	_, one := fx.start("a")
	_, two := fx.start("a", "b")
	fx.publish("a", "first")
	one.wantEvents("first")
	two.wantEvents("first")
	// A portable socket can count a write after the flush has ended and the client has read it.
	testwait.Eventually(t, "both heads and the first flush are counted", func() bool {
		stats := fx.hub.Stats()
		return stats.Flushes > 0 && stats.Writes == 4
	})
	before := fx.hub.Stats()
	for range 50 {
		fx.publish("a", "a")
		fx.publish("b", "b")
	}
	clock.advance(time.Second)
	for range 50 {
		one.wantEvents("a")
		two.wantEvents("a", "b")
	}
	fx.publish("a", "last")
	clock.advance(time.Second)
	one.wantEvents("last")
	two.wantEvents("last")
	// A flush is counted only after it has ended. The streams have received "last", so at least the
	// flush before that one has been counted.
	after := fx.hub.Stats()
	if n := after.Flushes - before.Flushes; n < 1 || n > 3 {
		t.Errorf("%d flushes, want 1 to 3", n)
	}
	fx.hub.Close()
	after = fx.hub.Stats()
	if n := after.Writes - before.Writes; n != 4 {
		t.Errorf("%d write calls for two windows and two streams, want 4", n)
	}
	// In the loop, one stream got 50 events and the other got 100. Both then got "last".
	if n := after.Deliveries - before.Deliveries; n != 152 {
		t.Errorf("%d deliveries, want 152", n)
	}
}

// A subscription that starts or ends in the middle of a window receives only the events published
// while it existed.
func TestSubscriptionChangesWithinWindow(t *testing.T) {
	clock := newManualClock()
	fx := newFixture(t, Config{clock: clock, Window: time.Second})
	c, client := fx.start("a")
	fx.publish("a", "0")
	client.wantEvents("0")
	fx.publish("b", "before", "a", "1")
	fx.hub.Subscribe(c, "b", "b")
	fx.publish("b", "2")
	fx.hub.Send(c, data("3"))
	fx.hub.Unsubscribe(c, "a", "none")
	fx.publish("a", "after", "b", "4")
	c.End(data("5"))
	fx.publish("b", "after the end")
	fx.hub.Subscribe(c, "a")
	fx.hub.Send(c, data("after the end"))
	clock.advance(time.Second)
	client.wantEvents("1", "2", "3", "4", "5")
	client.wantEOF()
	fx.wantClosed(c)
}

// A window that reaches WindowBytes is flushed before its time is up. The next publisher waits for
// that flush, but not for a stalled reader.
func TestFullWindowIsFlushedEarly(t *testing.T) {
	clock := newManualClock()
	fx := newFixture(t, Config{clock: clock, Window: time.Hour, WindowBytes: 10, QueueBytes: 64 << 20})
	stalled, _ := fx.start("a")
	_, client := fx.start("a")
	fx.publish("a", "0")
	client.wantEvents("0")
	big := strings.Repeat("x", 256<<10)
	for range 80 { // more than the kernel buffers
		fx.publish("a", big)
		client.wantEvents(big)
	}
	stalled.mu.Lock()
	queued := stalled.queuedBytes
	stalled.mu.Unlock()
	if queued == 0 {
		t.Error("0 bytes are queued for the stalled reader, want a backlog")
	}
}

// A reader that lags too far receives a prefix of its stream and is disconnected. Other streams are
// not affected.
func TestSlowReaderIsDisconnected(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.QueueBytes = 256 << 10
		fx := newFixture(t, cfg)
		slow, stalledClient := fx.start("a")
		_, healthy := fx.start("a")
		var want strings.Builder
		frame := strings.Repeat("y", 100_000)
		for i := 0; fx.hub.Stats().Slow == 0; i++ {
			if i > 1000 {
				t.Fatal("the stalled reader is still connected after 100 MB, want it closed as slow")
			}
			text := fmt.Sprint(i, frame)
			fx.publish("a", text)
			healthy.wantEvents(text)
			want.Write(data(text))
		}
		fx.wantClosed(slow)
		got, err := io.ReadAll(stalledClient.buf)
		if err == nil {
			t.Error("reading the slow stream ended with a clean EOF, want an error")
		}
		if !strings.HasPrefix(want.String(), string(got)) {
			t.Error("the slow stream's data is not a prefix of the published events")
		}
		fx.publish("a", "on")
		healthy.wantEvents("on")
	})
}

// For every kind of disconnect, onClose is called once and the stream's subscriptions are removed.
func TestDisconnectRemovesStream(t *testing.T) {
	for name, leave := range map[string]func(c *testClient){
		"close":      func(c *testClient) { c.Conn.Close() },
		"half-close": func(c *testClient) { c.Conn.(*net.TCPConn).CloseWrite() },
		"reset": func(c *testClient) {
			c.Conn.(*net.TCPConn).SetLinger(0)
			c.Conn.Close()
		},
		"too much input": func(c *testClient) { c.Write(make([]byte, maxClientBytes+1)) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachSocketType(t, func(t *testing.T, cfg Config) {
				fx := newFixture(t, cfg)
				corked, leaver := fx.open("a")
				leave(leaver)
				fx.wantClosed(corked)
				c, leaver := fx.start("a", "b")
				_, remaining := fx.start("a")
				leave(leaver)
				fx.wantClosed(c)
				fx.publish("a", "after", "b", "nobody")
				fx.hub.Send(c, data("nobody"))
				c.End(nil)
				fx.hub.Subscribe(c, "c")
				fx.hub.Unsubscribe(c, "a")
				remaining.wantEvents("after")
				if s := fx.hub.Stats(); s.Streams != 1 || s.Topics != 1 || s.Slow != 0 {
					t.Errorf("Stats() = %+v, want one stream and one topic", s)
				}
				fx.hub.Close()
				if n := len(fx.closed); n != 1 {
					t.Errorf("onClose called %d times, want once, for the stream that stayed", n)
				}
			})
		})
	}
}

func TestClientInputIsDiscarded(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		fx := newFixture(t, cfg)
		_, client := fx.start("a")
		client.Write(make([]byte, maxClientBytes))
		fx.publish("a", "1")
		client.wantEvents("1")
	})
}

// At shutdown, every stream receives its pending events and Config.ShutdownFrame. A corked stream
// receives them once it is uncorked. New streams are rejected.
func TestShutdownDeliversPendingEvents(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.ShutdownFrame = sse.Append(nil, "", "bye", nil)
		cfg.Drain = testwait.Timeout
		fx := newFixture(t, cfg)
		c, live := fx.start("a")
		corked, corkedClient := fx.open("a")
		ended, endedClient := fx.open("a")
		ended.End(data("ended before"))
		fx.publish("a", "1")
		fx.cancel()
		live.wantEvents("1")
		live.wantBytes(string(cfg.ShutdownFrame))
		live.wantEOF()
		fx.wantClosed(c)
		fx.publish("a", "nobody")
		fx.hub.Send(corked, data("nobody"))
		fx.dial(request)
		if err := <-fx.failed; !errors.Is(err, ErrClosed) {
			t.Errorf("Accept = %v, want ErrClosed", err)
		}
		corked.Uncork(nil)
		corkedClient.readHead()
		corkedClient.wantEvents("1")
		corkedClient.wantBytes(string(cfg.ShutdownFrame))
		corkedClient.wantEOF()
		fx.wantClosed(corked)
		ended.Uncork(nil)
		endedClient.readHead()
		endedClient.wantEvents("ended before")
		endedClient.wantEOF()
		fx.hub.Close()
		fx.hub.Close()
		if s := fx.hub.Stats(); s.Streams != 0 || s.Topics != 0 {
			t.Errorf("Stats() = %+v, want nothing open", s)
		}
	})
}

// Neither a stalled reader nor a handler that never calls Uncork delays shutdown by more than
// Drain.
func TestShutdownIsBounded(t *testing.T) {
	for _, portable := range []bool{false, true} {
		clock := newManualClock()
		fx := newFixture(t, Config{clock: clock, portable: portable, Drain: time.Minute, QueueBytes: 64 << 20})
		stalled, _ := fx.start("a")
		fx.publish("a", strings.Repeat("z", 16<<20))
		corked, _ := fx.open("a")
		fx.cancel()
		clock.advance(time.Minute)
		fx.hub.Close()
		got := []*Conn{<-fx.closed, <-fx.closed}
		if !slices.Contains(got, stalled) || !slices.Contains(got, corked) {
			t.Errorf("onClose was called for %p and %p, want %p and %p", got[0], got[1], stalled, corked)
		}
	}
}

// The hub can shut down after Accept has reserved a slot, but before Accept has attached the
// connection. The hub then waits no longer than Config.Drain before it closes the stream.
func TestShutdownDuringAccept(t *testing.T) {
	clock := newManualClock()
	ctx, cancel := context.WithCancel(context.Background())
	h := New(ctx, Config{clock: clock, Heartbeat: 1000 * time.Hour})
	c := &Conn{hub: h, corked: true, onClose: func(*Conn) {
		t.Error("onClose was called for a stream that Accept rejected")
	}}
	c.enqueue([]byte("head"))
	if err := h.reserveSlot(c); err != nil {
		t.Fatal(err)
	}
	cancel()
	clock.advance(h.cfg.Drain)
	for closed := false; !closed; runtime.Gosched() {
		c.mu.Lock()
		closed = c.closed
		c.mu.Unlock()
	}
	serverEnd, clientEnd := net.Pipe()
	if err := c.open(serverEnd); !errors.Is(err, ErrClosed) {
		t.Errorf("open = %v, want ErrClosed", err)
	}
	h.releaseSlot(c)
	h.Close()
	if _, err := clientEnd.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("Read on the rejected connection = %v, want EOF", err)
	}
}

// Chat publishes presence updates from onClose. If onClose runs during shutdown, Publish must not
// block, because no further flush will make space in the window.
func TestOnCloseMayPublish(t *testing.T) {
	hub := New(context.Background(), Config{WindowBytes: 1})
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		c, err := hub.Accept(w, req, func(*Conn) {
			for range 10 {
				hub.Publish([]Event{{"a", data("offline")}})
			}
		})
		if err != nil {
			t.Error(err)
			return
		}
		hub.Subscribe(c, "a")
		c.Uncork(nil)
	}))
	defer srv.Close()
	for range 3 {
		res, err := http.Get(srv.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
	}
	hub.Close()
}

func TestStreamLimit(t *testing.T) {
	forEachSocketType(t, func(t *testing.T, cfg Config) {
		cfg.MaxStreams = 2
		fx := newFixture(t, cfg)
		c, first := fx.start("a")
		fx.start("a")
		rejected := fx.dial(request)
		if err := <-fx.failed; !errors.Is(err, ErrFull) {
			t.Fatalf("Accept = %v, want ErrFull", err)
		}
		if res := rejected.readHead(); res.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("the rejected request got %s, want 503", res.Status)
		}
		first.Close()
		fx.wantClosed(c)
		_, third := fx.start("a")
		fx.publish("a", "1")
		third.wantEvents("1")
		if s := fx.hub.Stats(); s.Streams != 2 {
			t.Errorf("Stats() = %+v, want 2 open", s)
		}
	})
}

func TestAcceptRejectsInvalidRequests(t *testing.T) {
	fx := newFixture(t, Config{})
	post := fx.dial("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
	if res := post.readHead(); res.StatusCode != 503 {
		t.Errorf("POST returned %s, want 503", res.Status)
	}
	if err := <-fx.failed; !errors.Is(err, ErrMethod) {
		t.Errorf("Accept(POST) = %v, want ErrMethod", err)
	}
	// The second request is in the same packet, so net/http has read it.
	pipelined := fx.dial(request + request)
	if err := <-fx.failed; !errors.Is(err, ErrPipelined) {
		t.Errorf("Accept(pipelined) = %v, want ErrPipelined", err)
	}
	if n, _ := io.Copy(io.Discard, pipelined.buf); n > 0 {
		t.Errorf("read %d bytes in response to pipelined requests, want none", n)
	}
	_, err := fx.hub.Accept(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), nil)
	if !errors.Is(err, http.ErrNotSupported) {
		t.Errorf("Accept(not a connection) = %v, want ErrNotSupported", err)
	}
	if s := fx.hub.Stats(); s.Streams != 0 {
		t.Errorf("%d streams are open after the rejections, want 0", s.Streams)
	}
}

// Accept works over TLS, and with a ResponseWriter that a middleware has wrapped, provided that the
// wrapper has an Unwrap method.
func TestAcceptWithWrappedWriterAndTLS(t *testing.T) {
	hub := New(context.Background(), Config{})
	defer hub.Close()
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		c, err := hub.Accept(unwrapper{w}, req, nil)
		if err != nil {
			t.Error(err)
			return
		}
		c.Uncork(data("1"))
		c.End(data("2"))
	}))
	defer srv.Close()
	res, err := srv.Client().Get(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if got, err := io.ReadAll(res.Body); err != nil || string(got) != string(data("1"))+string(data("2")) {
		t.Errorf("read %q, %v; want the events 1 and 2", got, err)
	}
}

// unwrapper hides the Hijack method of a ResponseWriter.
type unwrapper struct{ http.ResponseWriter }

func (u unwrapper) Unwrap() http.ResponseWriter { return u.ResponseWriter }

// Each idle stream receives one heartbeat per period, and a corked stream receives none.
func TestHeartbeat(t *testing.T) { forEachSocketType(t, testHeartbeat) }

func testHeartbeat(t *testing.T, cfg Config) {
	clock := newManualClock()
	cfg.clock, cfg.Heartbeat = clock, heartbeatGroups*time.Second
	fx := newFixture(t, cfg)
	var conns []*Conn
	var clients []*testClient
	for range 3 {
		conn, client := fx.start("a")
		conns = append(conns, conn)
		clients = append(clients, client)
	}
	hasQueuedData := func(c *Conn) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.queue) > 0
	}
	corked, corkedClient := fx.open("a")
	for range 2 * heartbeatGroups {
		// A portable socket writes in the background, and gets no heartbeat until it has finished.
		testwait.Eventually(t, "the queues are empty", func() bool {
			return !slices.ContainsFunc(conns, hasQueuedData)
		})
		clock.advance(time.Second)
	}
	clock.advance(time.Second) // returns once the earlier heartbeats are written or queued
	for _, c := range clients {
		c.wantBytes(":\n\n:\n\n")
	}
	fx.publish("a", "1")
	for _, c := range clients {
		c.wantEvents("1")
	}
	corked.Uncork(nil)
	corkedClient.readHead()
	corkedClient.wantEvents("1")
}
