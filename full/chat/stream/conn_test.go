package stream

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	_ "dongne/full/internal/testsize" // fixes rapid's seed

	"pgregory.net/rapid"
)

// partialSock is a fake socket whose i-th write accepts at most limits[i] bytes. Later writes
// accept everything.
type partialSock struct {
	limits     []int
	written    []byte
	skip       int // bytes to lose from each write, to simulate a bug
	closeCalls int
}

func (s *partialSock) write(p []byte) (int, error) {
	n := len(p)
	if len(s.limits) > 0 {
		n = min(n, s.limits[0])
		s.limits = s.limits[1:]
	}
	s.written = append(s.written, p[min(s.skip, n):n]...)
	if n < len(p) {
		return n, errWouldBlock
	}
	return n, nil
}

func (s *partialSock) close(bool) { s.closeCalls++ }

// These are the steps of a connScript that are not deliveries.
const (
	stepWritable  = 0 // the socket becomes writable
	stepHeartbeat = -1
	stepUncork    = -2
)

// A connScript describes what happens to one connection. Each step is one of the constants above,
// or a positive number of bytes to deliver. writeLimits becomes partialSock.limits.
type connScript struct {
	steps       []int
	writeLimits []int
}

var connScripts = rapid.Custom(func(t *rapid.T) connScript {
	size := rapid.OneOf(rapid.IntRange(1, 50), rapid.IntRange(writeBufferBytes/3, writeBufferBytes*2))
	step := rapid.OneOf(size, rapid.IntRange(stepUncork, stepWritable))
	writeLimit := rapid.OneOf(rapid.IntRange(0, 20), size)
	return connScript{
		steps:       rapid.SliceOfN(step, 1, 30).Draw(t, "steps"),
		writeLimits: rapid.SliceOfN(writeLimit, 0, 40).Draw(t, "limits"),
	}
})

// checkConnScript runs a script on a socket that loses skip bytes of each write. The socket must
// receive exactly the response head, the argument of Uncork and all deliveries, in that order, and
// must then be closed once. Otherwise checkConnScript returns an error.
func checkConnScript(s connScript, skip int) error {
	h := &Hub{cfg: Config{QueueBytes: 1 << 30}}
	sock := &partialSock{limits: s.writeLimits, skip: skip}
	c := &Conn{hub: h, sock: sock, corked: true}
	c.enqueue([]byte("head,"))
	var want, heldBack []byte
	uncork := func(first string) {
		if c.corked {
			c.Uncork([]byte(first))
			want = append(append(want, "head,"+first...), heldBack...)
			heldBack = nil
		}
	}
	writable := func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.corked && !c.closed {
			c.writeQueued()
		}
	}
	rng := rand.New(rand.NewPCG(1, 1))
	var stats localCounters
	for _, step := range s.steps {
		switch step {
		case stepWritable:
			writable()
		case stepHeartbeat:
			if !c.corked && len(c.queue) == 0 {
				want = append(want, heartbeatFrame...)
			}
			c.sendHeartbeat()
		case stepUncork:
			uncork("first,")
		default:
			frames := make([]byte, step)
			for i := range frames {
				frames[i] = byte(rng.Uint32())
			}
			heldBack = append(heldBack, frames...)
			if !c.corked {
				want, heldBack = append(want, heldBack...), nil
			}
			c.deliver(frames, false, &stats)
		}
	}
	uncork("")
	want = append(want, "end"...)
	c.deliver([]byte("end"), true, &stats)
	sock.limits = nil
	writable()
	if !bytes.Equal(want, sock.written) {
		return fmt.Errorf("the socket's %d bytes differ from the expected %d bytes",
			len(sock.written), len(want))
	}
	if sock.closeCalls != 1 || len(h.closed.conns) != 1 || c.queuedBytes != 0 {
		return fmt.Errorf("closed %d times, reported closed %d times, %d bytes queued; want 1, 1, 0",
			sock.closeCalls, len(h.closed.conns), c.queuedBytes)
	}
	return nil
}

func TestPartialWritesPreserveStream(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := checkConnScript(connScripts.Draw(t, "script"), 0); err != nil {
			t.Fatal(err)
		}
	})
}

func TestByteLossIsCaught(t *testing.T) {
	if checkConnScript(connScript{steps: []int{5}}, 1) == nil {
		t.Error("a socket that loses bytes passes the check")
	}
}

// The replay (the frames that are passed to Uncork) does not count toward QueueBytes. Once it has
// been written, the stream must not get that many extra bytes of allowance.
func TestWrittenReplayDoesNotRaiseLagLimit(t *testing.T) {
	h := newHub(context.Background(), Config{QueueBytes: 100})
	sock := &partialSock{limits: []int{4 + 1000, 0}} // accepts the head and the replay, and is then full
	c := &Conn{hub: h, sock: sock, corked: true}
	c.enqueue([]byte("head"))
	c.Uncork(make([]byte, 1000))
	var stats localCounters
	c.deliver(make([]byte, 100), false, &stats)
	if c.closed || c.queuedBytes != 100 {
		t.Fatalf("closed %v, %d bytes queued; want open and 100", c.closed, c.queuedBytes)
	}
	c.deliver(make([]byte, 1), false, &stats)
	if !c.closed || h.Stats().Slow != 1 {
		t.Error("the stream was not closed as slow with 101 bytes queued and a limit of 100")
	}
}

// Publishers that are faster than the flusher block instead of growing the window, and continue
// after each flush.
func TestWindowIsBounded(t *testing.T) {
	h := newHub(context.Background(), Config{WindowBytes: 10})
	h.subs.subscribe(&Conn{}, "a")
	frame := []byte("12345")
	const publishers, rounds = 3, 50
	for range publishers {
		go func() {
			for range rounds {
				h.Publish([]Event{{"a", frame}})
			}
		}()
	}
	for total := 0; total < publishers*rounds*len(frame); {
		<-h.wake
		var w window
		h.mu.Lock()
		h.subs.takeWindow(&w)
		h.hasSpace.Broadcast()
		h.mu.Unlock()
		total += w.bytes
		if w.bytes > 10 {
			t.Fatalf("a window of %d bytes, want at most 10", w.bytes)
		}
	}
}
