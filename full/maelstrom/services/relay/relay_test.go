package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A fixture is a relay whose connections are in-memory pipes, for use with synctest.
type fixture struct {
	t              *testing.T
	relay          *Relay
	stats          Stats
	servers        chan net.Conn // the server ends of the connections that the relay dialed
	dials          atomic.Int64
	unreachable    bool
	handleReturned chan struct{}
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, servers: make(chan net.Conn, 8), handleReturned: make(chan struct{}, 8)}
	f.relay = New(func(context.Context) (net.Conn, error) {
		f.dials.Add(1)
		if f.unreachable {
			return nil, errors.New("connection refused")
		}
		relayEnd, serverEnd := net.Pipe()
		f.servers <- serverEnd
		return relayEnd, nil
	}, &f.stats)
	return f
}

// connect opens a connection to the relay.
func (f *fixture) connect() net.Conn {
	clientEnd, relayEnd := net.Pipe()
	go func() { f.relay.Handle(relayEnd); f.handleReturned <- struct{}{} }()
	return clientEnd
}

func (f *fixture) write(c net.Conn, text string) {
	f.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		f.t.Fatalf("write %q: %v", text, err)
	}
}

func (f *fixture) wantRead(c net.Conn, want string) {
	f.t.Helper()
	b := make([]byte, len(want))
	if _, err := io.ReadFull(c, b); err != nil || string(b) != want {
		f.t.Fatalf("read %q, %v, want %q", b, err, want)
	}
}

func (f *fixture) wantClosed(c net.Conn) {
	f.t.Helper()
	if n, err := c.Read(make([]byte, 1)); err == nil {
		f.t.Fatalf("Read() returned %d bytes, want an error from a closed connection", n)
	}
}

func TestForwardsBothDirections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		client := f.connect()
		server := <-f.servers
		f.write(client, "question")
		f.wantRead(server, "question")
		f.write(server, "answer")
		f.wantRead(client, "answer")
		server.Close()
		f.wantClosed(client)
		<-f.handleReturned
	})
}

func TestUnreachableServerClosesClientConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.unreachable = true
		f.wantClosed(f.connect())
		<-f.handleReturned
	})
}

func TestCutAndHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		client := f.connect()
		server := <-f.servers
		f.relay.SetMode(Cut)
		f.wantClosed(client)
		f.wantClosed(server)
		f.wantClosed(f.connect())
		cut, refused, dials := f.stats.Cut.Load(), f.stats.Refused.Load(), f.dials.Load()
		if cut != 1 || refused != 1 || dials != 1 {
			t.Errorf("%d cut, %d refused, %d dialed, want 1 each", cut, refused, dials)
		}
		f.relay.SetMode(Open)
		client = f.connect()
		f.write(client, "again")
		f.wantRead(<-f.servers, "again")
		f.relay.Close()
		f.wantClosed(client)
		f.wantClosed(f.connect())
	})
}

func TestBlackholeDropsBytesAndThenClosesConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		used, idle := f.connect(), f.connect()
		servers := []net.Conn{<-f.servers, <-f.servers}
		f.relay.SetMode(Blackhole)
		f.write(used, "swallowed")
		late := f.connect()
		f.write(late, "too")
		synctest.Wait()
		if n := f.stats.DroppedBytes.Load(); n != int64(len("swallowed"+"too")) {
			t.Errorf("DroppedBytes = %d, want the size of both writes", n)
		}
		f.relay.SetMode(Open)
		f.wantClosed(used) // it lost bytes
		f.wantClosed(late)
		cut, refused, dials := f.stats.Cut.Load(), f.stats.Refused.Load(), f.dials.Load()
		if cut != 2 || refused != 1 || dials != 2 {
			t.Errorf("%d cut, %d refused, %d dialed, want 2, 1, 2", cut, refused, dials)
		}
		f.write(idle, "alive") // it lost no bytes, so it stays open
		// The order in which the relay dialed the two servers is unknown, so read from both. The
		// server of the closed connection reads nothing.
		got := make(chan string, 2)
		for _, server := range servers {
			go func() {
				b, _ := io.ReadAll(io.LimitReader(server, int64(len("alive"))))
				got <- string(b)
			}()
		}
		if all := <-got + <-got; all != "alive" {
			t.Errorf("after the blackhole the servers read %q, want %q", all, "alive")
		}
		f.relay.Close()
	})
}

// Requests reach the server, but responses are dropped. A connection that lost a response is closed
// when the fault ends.
func TestMuteDropsOnlyResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		client, idle := f.connect(), f.connect()
		server, other := <-f.servers, <-f.servers
		f.relay.SetMode(Mute)
		f.write(client, "question")
		// The order in which the relay dialed the two servers is unknown, so both wait for a
		// question and answer it.
		got := make(chan string, 2)
		for _, s := range []net.Conn{server, other} {
			go func() {
				b := make([]byte, len("question"))
				io.ReadFull(s, b)
				if string(b) == "question" {
					s.Write([]byte("answer"))
				}
				got <- string(b)
			}()
		}
		if received := <-got; received != "question" {
			t.Errorf("the server read %q, want \"question\"", received)
		}
		synctest.Wait()
		if n := f.stats.DroppedBytes.Load(); n != int64(len("answer")) {
			t.Errorf("DroppedBytes = %d, want the size of the response", n)
		}
		f.relay.SetMode(Open)
		f.wantClosed(client)
		f.write(idle, "question") // it lost no bytes, so it stays open
		if received := <-got; received != "question" {
			t.Errorf("the server of the idle connection read %q, want \"question\"", received)
		}
		f.wantRead(idle, "answer")
		f.relay.Close()
	})
}

func TestDelayKeepsByteOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		client := f.connect()
		server := <-f.servers
		f.relay.SetDelay(time.Second)
		start := time.Now()
		f.write(client, "late")
		f.wantRead(server, "late")
		if elapsed := time.Since(start); elapsed != time.Second {
			t.Errorf("the bytes arrived after %v, want 1s", elapsed)
		}
		f.write(client, "later")
		synctest.Wait()
		f.relay.SetDelay(0)
		f.write(client, ", in order")
		f.wantRead(server, "later, in order")
		if elapsed := time.Since(start); elapsed != 2*time.Second {
			t.Errorf("the bytes arrived after %v, "+
				"want 2s, because they must not overtake delayed ones",
				elapsed)
		}
		f.write(server, "at once")
		f.wantRead(client, "at once")
		if delayed := f.stats.DelayedBytes.Load(); delayed != int64(len("late"+"later")) {
			t.Errorf("DelayedBytes = %d, want the size of the two delayed writes", delayed)
		}
		f.relay.SetDelay(time.Hour)
		f.write(client, "never")
		synctest.Wait()
		f.relay.SetMode(Cut) // must not wait for the delayed bytes
		<-f.handleReturned
		if elapsed := time.Since(start); elapsed != 2*time.Second {
			t.Errorf("Handle returned after %v, want 2s, immediately after the cut", elapsed)
		}
	})
}

// This test uses real sockets. The server's port changes, but the relay's does not.
func TestAddressSurvivesServerRestart(t *testing.T) {
	var stats Stats
	targets := make(chan net.Listener, 1)
	r, err := Listen(func(ctx context.Context) (net.Conn, error) {
		target := <-targets
		return new(net.Dialer).DialContext(ctx, "tcp", target.Addr().String())
	}, &stats)
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{"first", "second"} {
		target, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		targets <- target
		client, err := net.Dial("tcp", r.Addr())
		if err != nil {
			t.Fatal(err)
		}
		server, err := target.Accept()
		if err != nil {
			t.Fatal(err)
		}
		f := &fixture{t: t}
		f.write(client, word)
		f.wantRead(server, word)
		target.Close()
		if word == "first" {
			server.Close()
			f.wantClosed(client)
			continue
		}
		r.Close()
		f.wantClosed(client)
		f.wantClosed(server)
	}
}
