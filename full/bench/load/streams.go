package load

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// SelfExecutable is the path that this program uses to start another copy of itself.
const SelfExecutable = "/proc/self/exe"

// Progress counts the messages that the streams of a StreamGroup have received.
type Progress struct {
	Slowest int // messages on the stream that has received the fewest
	Total   int // messages on all streams
	Time    time.Time
}

// A StreamGroup is a set of client streams. A child process, which runs this same program, opens
// and reads them (see reader.go).
type StreamGroup struct {
	cmd          *exec.Cmd
	stdin        io.WriteCloser
	checkResults chan CheckResult // closed when the child process exits
	cancelKill   func() bool

	mu       sync.Mutex
	changed  *sync.Cond     // uses mu; signals a change of progress or err
	progress Progress       // guarded by mu
	observer func(Progress) // guarded by mu; may be nil
	err      error          // guarded by mu; the first failure
}

// OpenStreams starts the child process and returns when every stream is open. The process is killed
// when ctx is canceled.
func OpenStreams(ctx context.Context, config StreamConfig) (*StreamGroup, error) {
	group := &StreamGroup{cmd: exec.Command(SelfExecutable), checkResults: make(chan CheckResult)}
	group.changed = sync.NewCond(&group.mu)
	group.cmd.Env = append(os.Environ(), readerEnv+"=1")
	group.cmd.Stderr = os.Stderr
	group.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	var err error
	group.stdin, err = group.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := group.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := group.cmd.Start(); err != nil {
		return nil, err
	}
	group.cancelKill = context.AfterFunc(ctx, func() { group.cmd.Process.Kill() })
	configJSON, _ := json.Marshal(config)
	group.stdin.Write(append(configJSON, '\n')) // if this fails, the read below fails too
	lines := bufio.NewReader(stdout)
	firstLine, err := lines.ReadString('\n')
	if err != nil || firstLine != "ready\n" {
		group.stdin.Close()
		group.cmd.Wait()
		return nil, fmt.Errorf("open %d streams: %s (%v)", config.Count, strings.TrimSpace(firstLine), err)
	}
	go group.readReports(lines)
	return group, nil
}

// readReports handles the child process's output lines until the process exits.
func (c *StreamGroup) readReports(lines *bufio.Reader) {
	defer close(c.checkResults)
	for {
		line, err := lines.ReadString('\n')
		kind, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch {
		case err != nil:
			c.Fail(fmt.Errorf("the process that reads the streams has exited: %w", err))
			return
		case kind == "at":
			c.updateProgress(rest)
		case kind == "checked":
			var result CheckResult
			if err := json.Unmarshal([]byte(rest), &result); err != nil {
				c.Fail(err)
				return
			}
			c.checkResults <- result
		default:
			c.Fail(fmt.Errorf("read streams: %s", rest))
		}
	}
}

// updateProgress parses a report of the form "<slowest> <total> <unix ns>", and wakes the waiters.
func (c *StreamGroup) updateProgress(report string) {
	var numbers [3]int
	for i, field := range strings.Fields(report) {
		numbers[i], _ = strconv.Atoi(field) // written by reader.reportProgress
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress = Progress{Slowest: numbers[0], Total: numbers[1], Time: time.Unix(0, int64(numbers[2]))}
	if c.observer != nil {
		c.observer(c.progress)
	}
	c.changed.Broadcast()
}

// Fail makes all current and future calls of Wait return err. Only the first failure is recorded.
func (c *StreamGroup) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
	c.changed.Broadcast()
}

// Wait blocks until every stream has received n messages. It returns an error if the group has
// failed.
func (c *StreamGroup) Wait(n int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.progress.Slowest < n && c.err == nil {
		c.changed.Wait()
	}
	return c.err
}

// Progress returns the latest message counts.
func (c *StreamGroup) Progress() Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress
}

// Observe registers f to be called on every progress report. f must not call the group's methods,
// because the group's lock is held during the call.
func (c *StreamGroup) Observe(f func(Progress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observer = f
}

// Check waits until every stream has received n messages and the streams are idle. It returns an
// error unless every stream received exactly the messages 0 to n-1. If the counts or the messages
// are wrong, the CheckResult is valid despite the error.
func (c *StreamGroup) Check(n int) (CheckResult, error) {
	if err := c.Wait(n); err != nil {
		return CheckResult{}, err
	}
	fmt.Fprintln(c.stdin, "check", n)
	result, ok := <-c.checkResults
	switch {
	case !ok:
		// The child process has exited, so Wait returns the error that was recorded for it.
		return result, c.Wait(n + 1)
	case result.Slowest != n || result.Fastest != n:
		return result, fmt.Errorf("%d messages were published, but the streams received %d to %d", n,
			result.Slowest, result.Fastest)
	case len(result.Errors) > 0:
		return result, fmt.Errorf("%d of %d sampled streams are incorrect: %s", len(result.Errors),
			result.Sampled, result.Errors[0])
	}
	return result, nil
}

// Close kills the child process, which closes the streams.
func (c *StreamGroup) Close() {
	c.cancelKill()
	c.stdin.Close()
	c.cmd.Process.Kill()
	for range c.checkResults {
	}
	c.cmd.Wait()
}
