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

// SelfExecutable is the path with which this program starts itself again.
const SelfExecutable = "/proc/self/exe"

// Progress is how far a crowd has come.
type Progress struct {
	Slowest int // texts that every stream has
	Total   int // texts of all streams together
	Time    time.Time
}

// StreamGroup is many streams, read by a process of their own: this program again.
type StreamGroup struct {
	cmd          *exec.Cmd
	stdin        io.WriteCloser
	checkResults chan CheckResult // closed with the process
	cancelKill   func() bool

	mu       sync.Mutex
	changed  *sync.Cond     // of mu
	progress Progress       // guarded by mu
	observer func(Progress) // guarded by mu; may be nil
	err      error          // guarded by mu; why nothing more will come
}

// OpenStreams starts a crowd and returns when every stream is open. The crowd ends with ctx.
func OpenStreams(ctx context.Context, s StreamConfig) (*StreamGroup, error) {
	c := &StreamGroup{cmd: exec.Command(SelfExecutable), checkResults: make(chan CheckResult)}
	c.changed = sync.NewCond(&c.mu)
	c.cmd.Env = append(os.Environ(), readerEnv+"=1")
	c.cmd.Stderr = os.Stderr
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	var err error
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	c.cancelKill = context.AfterFunc(ctx, func() { c.cmd.Process.Kill() })
	configJSON, _ := json.Marshal(s)
	c.stdin.Write(append(configJSON, '\n')) // a reader that is gone shows below
	lines := bufio.NewReader(stdout)
	firstLine, err := lines.ReadString('\n')
	if err != nil || firstLine != "ready\n" {
		c.stdin.Close()
		c.cmd.Wait()
		return nil, fmt.Errorf("open %d streams: %s (%v)", s.Count, strings.TrimSpace(firstLine), err)
	}
	go c.readReports(lines)
	return c, nil
}

// readReports takes what the process says until it ends.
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

func (c *StreamGroup) updateProgress(report string) {
	var numbers [3]int
	for i, field := range strings.Fields(report) {
		numbers[i], _ = strconv.Atoi(field) // written by reader.report
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress = Progress{numbers[0], numbers[1], time.Unix(0, int64(numbers[2]))}
	if c.observer != nil {
		c.observer(c.progress)
	}
	c.changed.Broadcast()
}

// Fail ends all waiting with err, now and later, unless something failed before.
func (c *StreamGroup) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
	c.changed.Broadcast()
}

// Wait returns when every stream has n texts, or none will any more.
func (c *StreamGroup) Wait(n int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.progress.Slowest < n && c.err == nil {
		c.changed.Wait()
	}
	return c.err
}

// Progress returns how far the crowd is.
func (c *StreamGroup) Progress() Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress
}

// Observe calls f with every step from now on. f must not call the crowd.
func (c *StreamGroup) Observe(f func(Progress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observer = f
}

// Check waits until every stream has n texts and nothing more comes, and fails unless texts 0 to n-1 came on every stream
// and nothing else did. It returns what came in any case.
func (c *StreamGroup) Check(n int) (CheckResult, error) {
	if err := c.Wait(n); err != nil {
		return CheckResult{}, err
	}
	fmt.Fprintln(c.stdin, "check", n)
	result, ok := <-c.checkResults
	switch {
	case !ok:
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

// Pid returns the id of the process that reads the streams.
func (c *StreamGroup) Pid() int { return c.cmd.Process.Pid }

// Close ends the streams.
func (c *StreamGroup) Close() {
	c.cancelKill()
	c.stdin.Close()
	c.cmd.Process.Kill()
	for range c.checkResults {
	}
	c.cmd.Wait()
}
