//go:build system

package stream

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/sse"
	"dongne/full/internal/testsize"
)

// clientEnv is the environment variable that makes the test binary act as the benchmarks' clients.
// Its value is the server's address, a space, and the number of streams. The clients run in a
// separate process, so that only the server is measured.
const clientEnv = "STREAM_TEST_CLIENT"

func TestMain(m *testing.M) {
	if args := os.Getenv(clientEnv); args != "" {
		addr, streams, _ := strings.Cut(args, " ")
		n, _ := strconv.Atoi(streams)
		if err := runClient(addr, n); err != nil {
			fmt.Fprintln(os.Stderr, "client:", err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// runClient opens n streams, reads their response heads, and then counts the newlines that it
// receives. It writes the running total to stdout as an 8-byte number. The first total is 0, which
// signals that all streams are open. Later totals follow about once per millisecond. The process
// exits when stdin is closed.
func runClient(addr string, n int) error {
	epoll, err := syscall.EpollCreate1(0)
	if err != nil {
		return err
	}
	for range n {
		fd, err := openStream(addr)
		if err != nil {
			return err
		}
		event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(fd)}
		if err := syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, fd, &event); err != nil {
			return err
		}
	}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	report := func(total int) { os.Stdout.Write(binary.LittleEndian.AppendUint64(nil, uint64(total))) }
	report(0)
	events, buf := make([]syscall.EpollEvent, 256), make([]byte, 256<<10)
	total, reported, reportedAt := 0, 0, time.Now()
	for {
		ready, _ := syscall.EpollWait(epoll, events, 1)
		for _, e := range events[:max(ready, 0)] {
			got, _ := syscall.Read(int(e.Fd), buf)
			if got <= 0 {
				return fmt.Errorf("stream %d ended", e.Fd)
			}
			total += bytes.Count(buf[:got], []byte{'\n'})
		}
		now := time.Now()
		reportIsDue := ready <= 0 || now.Sub(reportedAt) >= time.Millisecond
		if total > reported && reportIsDue {
			report(total)
			reported, reportedAt = total, now
		}
	}
}

// openStream opens a stream, reads its response head, and returns its file descriptor.
func openStream(addr string) (int, error) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	io.WriteString(nc, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	// Read one byte at a time, up to the "\r\n\r\n" that ends the head.
	nextByte := make([]byte, 1)
	for matched := 0; matched < 4; {
		if _, err := io.ReadFull(nc, nextByte); err != nil {
			return 0, err
		}
		if nextByte[0] == "\r\n"[matched%2] {
			matched++
		} else {
			matched = 0
		}
	}
	f, err := nc.(*net.TCPConn).File()
	if err != nil {
		return 0, err
	}
	return syscall.Dup(int(f.Fd()))
}

// A clientProcess is a child process that executes runClient.
type clientProcess struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	mu       sync.Mutex
	progress *sync.Cond
	lines    int   // guarded by mu
	err      error // guarded by mu
}

func startClients(b testing.TB, addr string, n int) *clientProcess {
	b.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d", clientEnv, addr, n))
	cmd.Stderr = os.Stderr
	stdin, _ := cmd.StdinPipe()
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	clients := &clientProcess{cmd: cmd, stdin: stdin}
	clients.progress = sync.NewCond(&clients.mu)
	totals := bufio.NewReader(stdout)
	var total [8]byte
	if _, err := io.ReadFull(totals, total[:]); err != nil {
		b.Fatalf("client process: %v", err)
	}
	go func() {
		for {
			_, err := io.ReadFull(totals, total[:])
			clients.mu.Lock()
			clients.err = err
			clients.lines = int(binary.LittleEndian.Uint64(total[:]))
			clients.mu.Unlock()
			clients.progress.Broadcast()
			if err != nil {
				return
			}
		}
	}()
	return clients
}

// wait blocks until the clients have read the given number of lines in total.
func (p *clientProcess) wait(lines int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.lines < lines && p.err == nil {
		p.progress.Wait()
	}
	return p.err
}

func (p *clientProcess) stop() {
	p.stdin.Close()
	p.cmd.Wait()
}

const (
	benchPublishers = 8
	benchStreams    = 1000
	linesPerEvent   = 4
)

// benchFrame is an event of 200 bytes and linesPerEvent lines. The "id" line and the "event" line
// have 15 bytes each, and "data: " with the two final newlines has 8.
var benchFrame = sse.Append(nil, "0123456789", "message", bytes.Repeat([]byte{'x'}, 200-15-15-8))

// fanOut calls publish from eight goroutines for about the duration d, and returns the deliveries
// per second. The publishers wait if they are more than maxLead events ahead of the clients.
func fanOut(b *testing.B, clients *clientProcess, d time.Duration, maxLead int, publish func(publisher int)) float64 {
	b.Helper()
	var mu sync.Mutex
	published := 0
	start := time.Now()
	var publishers sync.WaitGroup
	for i := range benchPublishers {
		publishers.Go(func() {
			for time.Since(start) < d {
				mu.Lock()
				published++
				mustBeRead := published - maxLead
				mu.Unlock()
				if err := clients.wait(mustBeRead * benchStreams * linesPerEvent); err != nil {
					b.Error(err)
					return
				}
				publish(i)
			}
		})
	}
	publishers.Wait()
	if err := clients.wait(published * benchStreams * linesPerEvent); err != nil {
		b.Error(err)
	}
	return float64(published*benchStreams) / time.Since(start).Seconds()
}

// BenchmarkFanOut measures deliveries per second with eight publishers, 200-byte frames, and 1,000
// streams that receive every event. It compares one shared topic, one topic per publisher, and the
// naive implementation. In the "waiting" variants, each publisher waits until all clients have read
// its previous event, so each window holds few events.
func BenchmarkFanOut(b *testing.B) {
	const d = 3 * time.Second
	const maxAhead = 1000
	sharedTopic := func(int) Topic { return "room" }
	ownTopic := func(publisher int) Topic { return Topic(strconv.Itoa(publisher)) }
	for b.Loop() {
		hub, naive := benchHub(b, d, maxAhead, sharedTopic), benchNaive(b, d, maxAhead)
		b.ReportMetric(hub, "deliveries/s")
		b.ReportMetric(benchHub(b, d, maxAhead, ownTopic), "deliveries-8-topics/s")
		b.ReportMetric(naive, "deliveries-naive/s")
		b.ReportMetric(hub/naive, "times-naive")
		b.ReportMetric(benchHub(b, d, benchPublishers, sharedTopic), "deliveries-waiting/s")
		b.ReportMetric(benchNaive(b, d, benchPublishers), "deliveries-naive-waiting/s")
	}
}

func benchHub(b *testing.B, d time.Duration, maxLead int, topic func(publisher int) Topic) float64 {
	h := New(context.Background(), Config{})
	defer h.Close()
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := h.Accept(w, r, nil)
		if err != nil {
			b.Error(err)
			return
		}
		for i := range benchPublishers {
			h.Subscribe(c, topic(i))
		}
		c.Uncork(nil)
	}))
	defer srv.Close()
	clients := startClients(b, srv.Listener.Addr().String(), benchStreams)
	defer clients.stop()
	before, cpuBefore := h.Stats(), testsize.CPUTime(b)
	rate := fanOut(b, clients, d, maxLead, func(i int) { h.Publish([]Event{{topic(i), benchFrame}}) })
	after := h.Stats()
	if after.Slow > 0 {
		b.Errorf("%d streams were closed as slow, want 0", after.Slow)
	}
	deliveries := after.Deliveries - before.Deliveries
	writes := after.Writes - before.Writes
	b.Logf("at most %d ahead: %.0f deliveries/s, %.4f writes per delivery, %d flushes, %v of CPU per write", maxLead, rate,
		float64(writes)/float64(deliveries), after.Flushes-before.Flushes,
		(testsize.CPUTime(b)-cpuBefore)/time.Duration(writes))
	return rate
}

// benchNaive measures the conventional design, with a goroutine and a channel for each stream, and
// a Flush for each message.
func benchNaive(b *testing.B, d time.Duration, maxLead int) float64 {
	var mu sync.Mutex
	var streams []chan []byte
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		frames := make(chan []byte, 256)
		mu.Lock()
		streams = append(streams, frames)
		mu.Unlock()
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("Transfer-Encoding", "identity") // disable chunking, because the client counts lines
		flusher := w.(http.Flusher)
		flusher.Flush()
		for f := range frames {
			w.Write(f)
			flusher.Flush()
		}
	}))
	defer srv.Close()
	clients := startClients(b, srv.Listener.Addr().String(), benchStreams)
	rate := fanOut(b, clients, d, maxLead, func(int) {
		mu.Lock()
		defer mu.Unlock()
		for _, s := range streams {
			s <- benchFrame
		}
	})
	clients.stop()
	for _, s := range streams {
		close(s)
	}
	b.Logf("at most %d ahead: %.0f deliveries/s with the naive implementation", maxLead, rate)
	return rate
}

// BenchmarkIdle measures the server's memory per idle stream in two ways: as heap plus stacks, and
// as resident set size. It opens 5,000 streams over 5,000 topics. Each stream has 1 subscription in
// the first run, and 50 in the second.
func BenchmarkIdle(b *testing.B) {
	for b.Loop() {
		inUse, rss := benchIdle(b, 1)
		b.ReportMetric(inUse/1024, "heap+stack-KiB/stream")
		b.ReportMetric(rss/1024, "rss-KiB/stream")
		inUse, rss = benchIdle(b, 50)
		b.ReportMetric(inUse/1024, "heap+stack-KiB/stream-50-topics")
		b.ReportMetric(rss/1024, "rss-KiB/stream-50-topics")
	}
}

// benchIdle opens idle streams with the given number of subscriptions each, and returns the memory
// per stream in bytes.
func benchIdle(b *testing.B, topics int) (inUse, rss float64) {
	const streams = 5000
	h := New(context.Background(), Config{})
	defer h.Close()
	var opened atomic.Int64
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := h.Accept(w, r, nil)
		if err != nil {
			b.Error(err)
			return
		}
		var subscribed []Topic
		for i := range topics {
			// Spread the subscriptions over as many topics as there are streams.
			number := (int(opened.Add(1))*7 + i) % streams
			subscribed = append(subscribed, Topic(fmt.Sprintf("room-%015d", number)))
		}
		h.Subscribe(c, subscribed...)
		c.Uncork(nil)
	}))
	defer srv.Close()
	inUseBefore, rssBefore := memory()
	clients := startClients(b, srv.Listener.Addr().String(), streams)
	defer clients.stop()
	inUseAfter, rssAfter := memory()
	if n := h.Stats().Streams; n != streams {
		b.Fatalf("%d streams open, want %d", n, streams)
	}
	return float64(inUseAfter-inUseBefore) / streams, float64(rssAfter-rssBefore) / streams
}

// memory returns the bytes that the Go runtime uses for the heap, stacks and their metadata, and
// the process's resident set size in bytes.
func memory() (inUse, rss int) {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	statm, _ := os.ReadFile("/proc/self/statm")
	fields := strings.Fields(string(statm))
	pages, _ := strconv.Atoi(fields[1])
	return int(m.HeapInuse + m.StackInuse + m.MSpanInuse + m.GCSys), pages * os.Getpagesize()
}
