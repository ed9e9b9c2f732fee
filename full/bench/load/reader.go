package load

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	readerEnv         = "DONGNE_BENCH_READER" // set in the child process of a StreamGroup
	readBufferBytes   = 256 << 10
	maxHandshakeBytes = 16 << 10 // limit for the response before a stream's first message
	concurrentOpens   = 16       // how many streams are being opened at the same time
	idleTimeout       = 100 * time.Millisecond
	sampleInterval    = 50 // one in this many streams has its content verified
)

// A StreamConfig describes the streams that OpenStreams opens.
type StreamConfig struct {
	Addr  string   // host:port
	Count int      // number of streams
	Rooms []string // stream i is in Rooms[i%len(Rooms)]
	// Request is the request that opens a stream. {stream} is replaced by the stream's number, and
	// {room} by its room's name.
	Request string
	// Ready is the text that ends the server's handshake. A stream counts as open once this text
	// has arrived.
	Ready string
}

func (config *StreamConfig) request(i int) string {
	room := config.Rooms[i%len(config.Rooms)]
	replacer := strings.NewReplacer("{stream}", strconv.Itoa(i), "{room}", room)
	return replacer.Replace(config.Request)
}

// A CheckResult summarizes the messages that a StreamGroup has received.
type CheckResult struct {
	// Total counts the messages on all streams. Slowest and Fastest count the messages on the
	// stream that has received the fewest and the most.
	Total, Slowest, Fastest int
	Sampled                 int // number of streams whose content was verified
	Errors                  []string
}

// RunReaderIfChild runs the stream reader and exits, if OpenStreams started this process. Otherwise
// it returns. Call it at the start of main and of TestMain.
func RunReaderIfChild() {
	if os.Getenv(readerEnv) == "" {
		return
	}
	if err := runReader(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stdout, "failed", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// A reader counts the messages on all streams. It uses one thread, one epoll instance and one
// buffer, and works the same way for every server.
type reader struct {
	fds     []int
	counts  []int                  // messages by file descriptor; -1 if the descriptor is not a stream
	samples map[int]*streamChecker // by file descriptor; only for the streams that are verified
	total   int                    // messages on all streams
	slowest int                    // messages on the slowest stream, as last reported
}

// runReader is the child process's main loop. It reads commands from its input and prints reports
// to its output, one per line:
//
//   - The first input line is a StreamConfig in JSON. runReader opens those streams and prints
//     "ready".
//   - Whenever the slowest stream advances, it prints "at <slowest> <total> <unix ns>". These are
//     the number of messages on that stream, the number on all streams, and the current time.
//   - After the command "check <n>", it waits until the streams have been idle for idleTimeout, and
//     prints "checked" and a CheckResult in JSON.
//
// It returns when the input is closed.
func runReader(in io.Reader, out io.Writer) error {
	commands := bufio.NewReader(in)
	line, err := commands.ReadBytes('\n')
	if err != nil {
		return err
	}
	var config StreamConfig
	if err := json.Unmarshal(line, &config); err != nil {
		return err
	}
	r := reader{samples: map[int]*streamChecker{}}
	if err := r.openAll(&config); err != nil {
		return err
	}
	fmt.Fprintln(out, "ready")
	checks := make(chan int)
	go func() {
		defer close(checks)
		for {
			line, err := commands.ReadString('\n')
			if err != nil {
				return
			}
			n, _ := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(line, "check ")))
			checks <- n
		}
	}()
	return r.loop(checks, out)
}

func (r *reader) openAll(config *StreamConfig) error {
	addr, err := netip.ParseAddrPort(config.Addr)
	if err != nil {
		return err
	}
	r.fds = make([]int, config.Count)
	err = RunConcurrently(concurrentOpens, func(opener int) (err error) {
		for i := opener; i < config.Count && err == nil; i += concurrentOpens {
			r.fds[i], err = openStream(addr, config.request(i), config.Ready)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.counts = slices.Repeat([]int{-1}, slices.Max(r.fds)+1)
	for i, fd := range r.fds {
		r.counts[fd] = 0
		if i%sampleInterval == 0 {
			r.samples[fd] = &streamChecker{}
		}
	}
	return nil
}

// openStream connects, sends the request, and reads until the ready text has arrived. It returns
// the socket's file descriptor.
func openStream(addr netip.AddrPort, request, ready string) (int, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("socket: %w", err)
	}
	sockAddr := &syscall.SockaddrInet4{Port: int(addr.Port()), Addr: addr.Addr().As4()}
	if err := syscall.Connect(fd, sockAddr); err != nil {
		return 0, fmt.Errorf("connect: %w", err)
	}
	if _, err := syscall.Write(fd, []byte(request)); err != nil {
		return 0, fmt.Errorf("write: %w", err)
	}
	var handshake []byte
	buf := make([]byte, 4096)
	for !bytes.Contains(handshake, []byte(ready)) {
		n, err := syscall.Read(fd, buf)
		if err != nil || n <= 0 || len(handshake)+n > maxHandshakeBytes {
			return 0, fmt.Errorf("the stream did not open (%v): %q", err, handshake)
		}
		handshake = append(handshake, buf[:n]...)
	}
	if bytes.HasPrefix(handshake, []byte("HTTP/")) && !bytes.HasPrefix(handshake, []byte("HTTP/1.1 200 ")) {
		return 0, fmt.Errorf("the server rejected the stream: %q", handshake)
	}
	return fd, nil
}

// loop reads all streams until the checks channel is closed. A value n on that channel requests a
// check that the streams have received n messages. The check runs only when the streams are idle.
func (r *reader) loop(checks <-chan int, out io.Writer) error {
	runtime.LockOSThread()
	epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	for _, fd := range r.fds {
		event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(fd)}
		if err := syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, fd, &event); err != nil {
			return err
		}
	}
	events, buf := make([]syscall.EpollEvent, len(r.fds)), make([]byte, readBufferBytes)
	for {
		n, err := syscall.EpollWait(epoll, events, int(idleTimeout.Milliseconds()))
		if err != nil && err != syscall.EINTR {
			return fmt.Errorf("epoll: %w", err)
		}
		for _, e := range events[:max(n, 0)] {
			if err := r.readStream(int(e.Fd), buf); err != nil {
				return err
			}
		}
		if n > 0 {
			r.reportProgress(out)
			continue
		}
		select {
		case n, ok := <-checks:
			if !ok {
				return nil
			}
			result, _ := json.Marshal(r.check(n))
			fmt.Fprintf(out, "checked %s\n", result)
		default:
		}
	}
}

// readStream reads once from a stream, and counts the messages by their end markers.
func (r *reader) readStream(fd int, buf []byte) error {
	n, err := syscall.Read(fd, buf)
	if err == syscall.EINTR {
		return nil
	}
	if err != nil || n <= 0 {
		return fmt.Errorf("the server closed a stream after %d messages (%v)", r.counts[fd], err)
	}
	messages := bytes.Count(buf[:n], []byte{endMarker})
	r.counts[fd] += messages
	r.total += messages
	if s := r.samples[fd]; s != nil {
		s.consume(buf[:n])
	}
	return nil
}

// reportProgress prints an "at" line if the slowest stream has advanced.
func (r *reader) reportProgress(out io.Writer) {
	slowest := r.total
	for _, fd := range r.fds {
		slowest = min(slowest, r.counts[fd])
	}
	if slowest > r.slowest {
		r.slowest = slowest
		fmt.Fprintln(out, "at", slowest, r.total, time.Now().UnixNano())
	}
}

// check counts the received messages, and verifies that each sampled stream received exactly the
// messages 0 to n-1.
func (r *reader) check(n int) CheckResult {
	c := CheckResult{Total: r.total, Slowest: r.total, Sampled: len(r.samples)}
	for _, fd := range r.fds {
		c.Slowest = min(c.Slowest, r.counts[fd])
		c.Fastest = max(c.Fastest, r.counts[fd])
	}
	for _, fd := range r.fds {
		if s := r.samples[fd]; s != nil {
			if err := s.finish(n); err != nil {
				c.Errors = append(c.Errors, err.Error())
			}
		}
	}
	return c
}
