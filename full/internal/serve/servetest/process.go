package servetest

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/testutil/testwait"
)

const (
	maxOutputBytes = 64 << 20 // how much of stdout, and of stderr, is captured
	maxLoggedBytes = 8 << 10  // how much of each is logged if the test fails
)

// A Process is a program that a test starts, stops and starts again. It runs in its own process
// group, which is killed when the test ends. If the test fails, the end of the output is logged.
// URL and Client are safe for concurrent use; call the other methods from one goroutine at a time.
type Process struct {
	Binary string
	Args   []string
	Env    []string  // added to the test's environment and PORT=0; the last value of a name wins
	Dir    string    // the working directory; by default the test's
	Stdin  io.Reader // optional
	Addr   string    // host:port, set by Start

	addrMu sync.Mutex
	run    *run // the most recent execution
}

// A run is one execution of a Process.
type run struct {
	cmd            *exec.Cmd
	group          subprocess.Group
	stdout, stderr limitedBuffer
	exited         chan struct{}  // closed once the process has exited and its output is captured
	awaited        map[string]int // how many lines awaitLine has returned for each description
}

func (r *run) hasExited() bool {
	select {
	case <-r.exited:
		return true
	default:
		return false
	}
}

func (r *run) kill() {
	if !r.hasExited() {
		r.group.Signal(syscall.SIGKILL) // fails only if it has just exited
	}
	<-r.exited
}

// Launch starts the program and returns immediately.
func (p *Process) Launch(t testing.TB) {
	t.Helper()
	r := &run{
		cmd:     exec.Command(p.Binary, p.Args...),
		exited:  make(chan struct{}),
		awaited: map[string]int{},
	}
	r.stdout.max, r.stderr.max = maxOutputBytes, maxOutputBytes
	r.cmd.Dir = p.Dir
	r.cmd.Env = slices.Concat(r.cmd.Environ(), []string{"PORT=0"}, p.Env)
	r.cmd.Stdin, r.cmd.Stdout, r.cmd.Stderr = p.Stdin, &r.stdout, &r.stderr
	r.cmd.WaitDelay = 10 * time.Second // an orphaned child might keep the output pipes open
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread that started it exits
		defer runtime.UnlockOSThread()
		defer close(r.exited)
		var err error
		r.group, err = subprocess.Start(r.cmd)
		started <- err
		r.cmd.Wait() // ProcessState has the result
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	p.run = r
	t.Cleanup(func() {
		r.kill()
		output := tail(&r.stdout) + tail(&r.stderr)
		if t.Failed() && (output != "" || r.cmd.ProcessState.ExitCode() != 0) {
			t.Logf("%v: %v\n%s", r.cmd, r.cmd.ProcessState, output)
		}
	})
}

func tail(output *limitedBuffer) string {
	text := output.String()
	return text[max(0, len(text)-maxLoggedBytes):]
}

// Start starts a service or the gateway, waits until it listens, and sets Addr.
func (p *Process) Start(t testing.TB) {
	t.Helper()
	p.Launch(t)
	var line LogLine
	p.awaitLine(t, "the address", func(text string) bool {
		line = parseLogLine(text)
		// A gateway also relays its children's log lines, which have the child's name in Service.
		// Skip those.
		return line.Msg == "listening" && (line.Service == "" || line.Service == "gateway")
	})
	p.addrMu.Lock()
	defer p.addrMu.Unlock()
	p.Addr = line.Addr
}

// URL returns the address of the latest Start as a URL.
func (p *Process) URL() string {
	p.addrMu.Lock()
	defer p.addrMu.Unlock()
	return "http://" + p.Addr
}

// Client returns a client for URL. Call it again after a restart, which changes the port.
func (p *Process) Client(t testing.TB) Client { return NewClient(t, p.URL()) }

// Pid returns the process ID.
func (p *Process) Pid() int { return p.run.cmd.Process.Pid }

// Stdout returns the standard output since the latest start.
func (p *Process) Stdout() string { return p.run.stdout.String() }

// Stderr returns the standard error output since the latest start.
func (p *Process) Stderr() string { return p.run.stderr.String() }

// AwaitLine waits for a line of either output that matches a regular expression, and returns the
// match and its groups. Another call with the same pattern waits for the next such line. It stops
// the test if the process exits first.
func (p *Process) AwaitLine(t testing.TB, pattern string) []string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	return re.FindStringSubmatch(p.awaitLine(t, pattern, re.MatchString))
}

// A LogLine holds the common attributes of a JSON log line.
type LogLine struct {
	Service, Level, Msg, Child, Addr string
	Pid                              int
}

func parseLogLine(text string) (line LogLine) {
	json.Unmarshal([]byte(text), &line) // other output leaves it empty
	return line
}

// AwaitLog is like AwaitLine for a JSON log line with the given message. The line must also have the
// given string attributes, which are pairs of name and value.
func (p *Process) AwaitLog(t testing.TB, msg string, attributes ...string) LogLine {
	t.Helper()
	attributes = append([]string{"msg", msg}, attributes...)
	return parseLogLine(p.awaitLine(t, fmt.Sprintf("%q", attributes), func(text string) bool {
		var line map[string]any
		json.Unmarshal([]byte(text), &line) // other output leaves it empty
		for pair := range slices.Chunk(attributes, 2) {
			if line[pair[0]] != pair[1] {
				return false
			}
		}
		return true
	}))
}

// awaitLine waits for a line of output for which matches returns true, and returns that line. It
// skips the lines that earlier calls with the same description have returned.
func (p *Process) awaitLine(t testing.TB, description string, matches func(string) bool) (found string) {
	t.Helper()
	r := p.run
	skip := r.awaited[description]
	r.awaited[description]++
	offsets := map[*limitedBuffer]int{}
	testwait.Eventually(t, p.Binary+" prints "+description, func() bool {
		exited := r.hasExited()
		for _, output := range []*limitedBuffer{&r.stdout, &r.stderr} {
			for line := range strings.Lines(output.stringFrom(offsets[output])) {
				text, complete := strings.CutSuffix(line, "\n")
				if !complete {
					break
				}
				offsets[output] += len(line)
				if !matches(text) {
					continue
				}
				if skip == 0 {
					found = text
					return true
				}
				skip--
			}
		}
		if exited {
			t.Fatalf("%s exited before it printed %s", p.Binary, description)
		}
		return false
	})
	return found
}

// Signal sends a signal to the process, but not to its children.
func (p *Process) Signal(t testing.TB, signal os.Signal) {
	t.Helper()
	if err := p.run.cmd.Process.Signal(signal); err != nil {
		t.Fatalf("signal %s: %v", p.Binary, err)
	}
}

// Wait waits until the process exits, and returns its exit code, or -1 if a signal killed it.
func (p *Process) Wait(t testing.TB) int {
	t.Helper()
	testwait.Receive(t, "the exit of "+p.Binary, p.run.exited)
	return p.run.cmd.ProcessState.ExitCode()
}

// End sends SIGTERM and waits for the process. It fails the test unless the exit code is 0.
func (p *Process) End(t testing.TB) {
	t.Helper()
	p.Signal(t, syscall.SIGTERM)
	if code := p.Wait(t); code != 0 {
		t.Errorf("%s exited with code %d after SIGTERM", p.Binary, code)
	}
}

// Kill sends SIGKILL to the process group and waits for the process. It does nothing if the
// process is not running.
func (p *Process) Kill() {
	if p.run != nil {
		p.run.kill()
	}
}

// A Result is the outcome of Run.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Run runs the program to completion with args instead of p.Args. It starts a separate process, so
// p is allowed to be running at the same time. Only the timeout of go test applies, because the
// command might be a slow one, such as a build.
func (p *Process) Run(t testing.TB, args ...string) Result {
	t.Helper()
	command := &Process{Binary: p.Binary, Args: args, Env: p.Env, Dir: p.Dir, Stdin: p.Stdin}
	command.Launch(t)
	<-command.run.exited
	return Result{command.Wait(t), command.Stdout(), command.Stderr()}
}

// MustRun is like Run, but stops the test unless the exit code is 0. It returns the standard output.
func (p *Process) MustRun(t testing.TB, args ...string) string {
	t.Helper()
	result := p.Run(t, args...)
	if result.Code != 0 {
		t.Fatalf("%s %q exited with code %d", p.Binary, args, result.Code)
	}
	return result.Stdout
}
