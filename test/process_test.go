//go:build unix

// Package test checks the built programs together: their stored data, their recovery from faults,
// and the examples in the manual. The tests with the build tag system are slow, or need programs
// such as rsync and nginx; ".ci/run system" installs those and runs them.
package test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// timeout is the longest wait for anything. A test that passes never reaches it.
const timeout = 3 * time.Minute

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until condition is true. It stops the test if that takes too long.
func eventually(t testing.TB, description string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(timeout)
	for !condition() {
		if t.Failed() || time.Now().After(deadline) {
			t.Fatalf("gave up waiting until %s", description)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// receive returns the next value from c, or the zero value once c is closed.
func receive[T any](t testing.TB, description string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(timeout):
		t.Fatalf("gave up waiting for %s", description)
	}
	return value
}

// A Process is a program that a test starts, stops and starts again. It has its own process group,
// which is killed when the test ends. A test that fails logs the end of the output.
type Process struct {
	Binary string
	Args   []string
	Env    []string // added to the test's environment and PORT=0; the last value of a name wins
	Dir    string

	key  string       // of the latest Start
	addr atomic.Value // a string, which a test's proxy may read during a restart
	run  *execution   // the latest one
}

type execution struct {
	cmd            *exec.Cmd
	stdout, stderr output
	exited         chan struct{}  // closed once the output is complete
	awaited        map[string]int // how many lines AwaitLine has returned for each pattern
}

// An output collects what a process prints. It is safe for concurrent use.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(data []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(data)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) tail() string {
	text := o.String()
	return text[max(0, len(text)-4000):]
}

func (e *execution) hasExited() bool {
	select {
	case <-e.exited:
		return true
	default:
		return false
	}
}

func (e *execution) kill() {
	if !e.hasExited() {
		syscall.Kill(-e.cmd.Process.Pid, syscall.SIGKILL)
	}
	<-e.exited
}

// Launch starts the program, and returns immediately.
func (p *Process) Launch(t testing.TB) {
	t.Helper()
	e := &execution{
		cmd:     exec.Command(p.Binary, p.Args...),
		exited:  make(chan struct{}),
		awaited: map[string]int{},
	}
	e.cmd.Dir = p.Dir
	defaults := []string{"PORT=0", "SIGNUP=", "TRUSTED_PROXIES="} // not those of the test's shell
	e.cmd.Env = slices.Concat(e.cmd.Environ(), defaults, p.Env)
	e.cmd.Stdout, e.cmd.Stderr = &e.stdout, &e.stderr
	e.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	e.cmd.WaitDelay = 10 * time.Second // An orphan could keep the output open.
	must(t, e.cmd.Start())
	go func() {
		e.cmd.Wait()
		close(e.exited)
	}()
	p.run = e
	t.Cleanup(func() {
		e.kill()
		if t.Failed() {
			t.Logf("%.300s: %v\n%s%s", e.cmd, e.cmd.ProcessState, e.stdout.tail(), e.stderr.tail())
		}
	})
}

// Start starts a service or the gateway, and waits until it listens.
func (p *Process) Start(t testing.TB) {
	t.Helper()
	p.Launch(t)
	p.addr.Store(p.AwaitLine(t, `"msg":"listening","addr":"(.*?)"`)[1])
	key, _ := os.ReadFile(filepath.Join(p.DataDir(), "access-key")) // Not every program has one.
	p.key = strings.TrimSpace(string(key))
}

// Addr returns the host and the port, which change with each Start.
func (p *Process) Addr() string { return p.addr.Load().(string) }

func (p *Process) URL() string    { return "http://" + p.Addr() }
func (p *Process) Pid() int       { return p.run.cmd.Process.Pid }
func (p *Process) Stdout() string { return p.run.stdout.String() }
func (p *Process) Stderr() string { return p.run.stderr.String() }

// DataDir returns the path of the setting DATA_DIR, or of the program's default for it.
func (p *Process) DataDir() string {
	dir := ""
	for _, setting := range p.Env {
		if value, found := strings.CutPrefix(setting, "DATA_DIR="); found {
			dir = value
		}
	}
	dir = cmp.Or(dir, "data/"+filepath.Base(p.Binary))
	if filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(p.Dir, dir)
}

// Client returns a client that knows the program's access key.
func (p *Process) Client(t testing.TB) Client { return Client{URL: p.URL(), Key: p.key, t: t} }

// AwaitLine waits until the output matches a pattern, and returns the match and its groups. Another
// call with the same pattern waits for the next match. It stops the test if the process exits first.
func (p *Process) AwaitLine(t testing.TB, pattern string) []string {
	t.Helper()
	line, skipped := regexp.MustCompile("("+pattern+").*\n"), p.run.awaited[pattern]
	p.run.awaited[pattern]++
	var matches [][]string
	eventually(t, p.Binary+" prints "+pattern, func() bool {
		hasExited := p.run.hasExited()
		matches = line.FindAllStringSubmatch(p.Stdout()+p.Stderr(), skipped+1)
		if hasExited && len(matches) <= skipped {
			t.Fatalf("%s exited before it printed %s", p.Binary, pattern)
		}
		return len(matches) > skipped
	})
	return matches[skipped][1:]
}

// Signal sends a signal to the process, but not to its children.
func (p *Process) Signal(t testing.TB, signal os.Signal) {
	t.Helper()
	must(t, p.run.cmd.Process.Signal(signal))
}

// Wait returns the exit code, or -1 if a signal has killed the process.
func (p *Process) Wait(t testing.TB) int {
	t.Helper()
	receive(t, "the exit of "+p.Binary, p.run.exited)
	return p.run.cmd.ProcessState.ExitCode()
}

// End sends SIGTERM, and fails the test unless the exit code is 0.
func (p *Process) End(t testing.TB) {
	t.Helper()
	p.Signal(t, syscall.SIGTERM)
	if code := p.Wait(t); code != 0 {
		t.Errorf("%s exited with code %d after SIGTERM", p.Binary, code)
	}
}

// Kill sends SIGKILL to the process and its children, and waits for the process.
func (p *Process) Kill() { p.run.kill() }

// A Result is the outcome of Run.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Run runs the program to its end with args instead of p.Args. It is a separate process, so p may be
// running too. Only the timeout of go test applies, because it can be a slow build.
func (p *Process) Run(t testing.TB, args ...string) Result {
	t.Helper()
	command := &Process{Binary: p.Binary, Args: args, Env: p.Env, Dir: p.Dir}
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
