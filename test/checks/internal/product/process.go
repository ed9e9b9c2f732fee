package product

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A Process is a program that a test starts, stops and starts again. It has its own process group,
// which is killed when the test ends. A test that fails logs the end of the output.
type Process struct {
	Binary string
	Args   []string
	Env    []string // the whole environment, or nil for the test's own
	Dir    string

	run *execution // the latest one
}

type execution struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed once the output is complete

	mu     sync.Mutex
	output strings.Builder // guarded by mu; has both the standard output and the errors
}

func (e *execution) Write(data []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.output.Write(data)
}

func (e *execution) text() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.output.String()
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

// Launch starts the program, and returns immediately. It stops the test if the program is missing.
func (p *Process) Launch(t testing.TB) {
	t.Helper()
	e := &execution{cmd: exec.Command(p.Binary, p.Args...), exited: make(chan struct{})}
	e.cmd.Dir, e.cmd.Env = p.Dir, p.Env
	e.cmd.Stdout, e.cmd.Stderr = e, e
	e.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	e.cmd.WaitDelay = 10 * time.Second // An orphan could keep the output open.
	Must(t, e.cmd.Start())
	go func() {
		e.cmd.Wait()
		close(e.exited)
	}()
	p.run = e
	t.Cleanup(func() {
		e.kill()
		if t.Failed() {
			text := e.text()
			t.Logf("%.300s: %v\n%s", e.cmd, e.cmd.ProcessState, text[max(0, len(text)-4000):])
		}
	})
}

// AwaitLine waits until a line of the output matches a pattern, and returns the match and its
// groups. It stops the test if the process exits first.
func (p *Process) AwaitLine(t testing.TB, pattern string) []string {
	t.Helper()
	line := regexp.MustCompile("(?m)(" + pattern + ").*\n")
	var match []string
	Eventually(t, p.Binary+" prints "+pattern, func() bool {
		hasExited := p.run.hasExited()
		match = line.FindStringSubmatch(p.run.text())
		if hasExited && match == nil {
			t.Fatalf("%s exited before it printed %s", p.Binary, pattern)
		}
		return match != nil
	})
	return match[1:]
}

// Stop sends SIGTERM, and fails the test unless the process exits with code 0.
func (p *Process) Stop(t testing.TB) {
	t.Helper()
	Must(t, p.run.cmd.Process.Signal(syscall.SIGTERM))
	Eventually(t, p.Binary+" exits", p.run.hasExited)
	if state := p.run.cmd.ProcessState; !state.Success() {
		t.Errorf("%s after SIGTERM: %v, want exit code 0", p.Binary, state)
	}
}

// Kill sends SIGKILL to the process and its children, and waits for the process.
func (p *Process) Kill() { p.run.kill() }

// Pid returns the process ID.
func (p *Process) Pid() int { return p.run.cmd.Process.Pid }

// Run runs a program to its end, with env added to the test's environment, and returns its output.
// It stops the test unless the exit code is 0.
func Run(t testing.TB, dir string, env []string, program string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = dir
	command.Env = append(command.Environ(), env...)
	var errorOutput strings.Builder
	command.Stderr = &errorOutput
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", command, err, output, &errorOutput)
	}
	return string(output) + errorOutput.String()
}

// ChildPids returns the IDs of a process's children. It finds them only on Linux.
func ChildPids(parent int) (pids []int) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, path := range threads {
		children, _ := os.ReadFile(path) // The thread may have exited.
		for child := range strings.FieldsSeq(string(children)) {
			if pid, err := strconv.Atoi(child); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}
