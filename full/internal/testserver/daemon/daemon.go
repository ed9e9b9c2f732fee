// Package daemon runs a server program in the background, for tests and for the harness. The
// program can be killed, started again, paused and resumed. On Linux it does not outlive this
// process.
package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/wait"
)

const (
	pollInterval = 20 * time.Millisecond
	outputWait   = time.Second // how long to wait for the remaining output after a process exits
	maxTailBytes = 4 << 10
)

// ErrPortTaken means that the program exited because another program listens on its port.
var ErrPortTaken = errors.New("the port is already in use")

// Process is a program and its current run, if any. Its methods may be called concurrently.
type Process struct {
	Path   string
	Args   []string
	Env    []string         // variables in addition to PATH
	Dir    string           // the working directory; empty means the current one
	User   *subprocess.User // nil means the current user
	Output io.Writer        // receives stdout and stderr; nil discards them

	mu  sync.Mutex
	run *run // nil before Launch; guarded by mu
}

// A run is one execution of the program. It is the writer for the process's output.
type run struct {
	cmd    *exec.Cmd
	group  subprocess.Group
	output io.Writer
	exited chan struct{}
	tail   []byte // the end of the output; complete once exited is closed
}

func (r *run) Write(p []byte) (int, error) {
	r.tail = append(r.tail, p...)
	r.tail = r.tail[max(0, len(r.tail)-maxTailBytes):]
	if r.output == nil {
		return len(p), nil
	}
	return r.output.Write(p)
}

// Launch starts the program and returns without waiting for it to be ready. If the program is
// already running, it is killed first. The program inherits only PATH, so that the machine's other
// environment variables cannot affect it.
func (p *Process) Launch() error {
	if err := p.Kill(); err != nil {
		return err
	}
	r := &run{cmd: exec.Command(p.Path, p.Args...), output: p.Output, exited: make(chan struct{})}
	r.cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, p.Env...)
	r.cmd.Dir = p.Dir
	r.cmd.Stdout, r.cmd.Stderr, r.cmd.WaitDelay = r, r, outputWait
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread that started it exits
		defer runtime.UnlockOSThread()
		var err error
		r.group, err = subprocess.StartAs(r.cmd, p.User)
		started <- err
		r.cmd.Wait() // Err reports how it exited
		close(r.exited)
	}()
	if err := <-started; err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.run = r
	return nil
}

// running returns the current run, or an error that explains why the program is not running.
func (p *Process) running() (*run, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := filepath.Base(p.Path)
	if p.run == nil {
		return nil, fmt.Errorf("%s was not started", name)
	}
	select {
	case <-p.run.exited:
	default:
		return p.run, nil
	}
	if bytes.Contains(bytes.ToLower(p.run.tail), []byte("address already in use")) {
		return nil, fmt.Errorf("%s: %w", name, ErrPortTaken)
	}
	return nil, fmt.Errorf("%s exited (%v): %s", name, p.run.cmd.ProcessState, bytes.TrimSpace(p.run.tail))
}

// Err returns nil while the program is running. If the program has exited, the error contains its
// last output.
func (p *Process) Err() error {
	_, err := p.running()
	return err
}

// Pid returns the process ID, or 0 if the program is not running.
func (p *Process) Pid() int {
	r, err := p.running()
	if err != nil {
		return 0
	}
	return r.cmd.Process.Pid
}

// Kill sends SIGKILL and waits for the exit. It does nothing if the program is not running.
func (p *Process) Kill() error { return p.Stop(syscall.SIGKILL) }

// Stop sends a signal and waits for the exit. It does nothing if the program is not running.
func (p *Process) Stop(signal syscall.Signal) error {
	r, err := p.running()
	if err != nil {
		return nil
	}
	if err := r.group.Signal(signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("stop %s: %w", p.Path, err)
	}
	r.group.Signal(subprocess.Continue) // a paused program cannot handle the signal
	<-r.exited
	return nil
}

// Pause sends SIGSTOP and waits until it has taken effect. Connections stay open, but requests get
// no response.
func (p *Process) Pause() error {
	r, err := p.running()
	if err != nil {
		return err
	}
	if err := r.group.Signal(subprocess.Stop); err != nil {
		return err
	}
	return Poll(context.Background(), func() (bool, error) { return r.stopped(), p.Err() })
}

// Resume continues a paused program.
func (p *Process) Resume() error {
	r, err := p.running()
	if err != nil {
		return err
	}
	return r.group.Signal(subprocess.Continue)
}

// stopped reports whether all threads have stopped. It always returns true on a system without
// /proc.
func (r *run) stopped() bool {
	// Glob fails only for an invalid pattern.
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", r.cmd.Process.Pid))
	for _, path := range threads {
		stat, err := os.ReadFile(path)
		// The thread's state follows the command name, which is in parentheses and may itself
		// contain parentheses. The state T means stopped.
		state := stat[bytes.LastIndexByte(stat, ')')+1:]
		if err == nil && !bytes.HasPrefix(state, []byte(" T")) {
			return false
		}
	}
	return true
}

// Poll calls done until it returns true or an error, or until ctx ends.
func Poll(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := wait.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// Post sends request as JSON, and decodes the JSON reply into response if that is not nil. If the
// status is not 200, Post returns an error that contains the body.
func Post(
	ctx context.Context, client *http.Client, url string, header http.Header, request, response any,
) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	maps.Copy(r.Header, header)
	reply, err := client.Do(r)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	body, err = io.ReadAll(reply.Body)
	if err != nil {
		return err
	}
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s", url, reply.Status, body)
	}
	return json.Unmarshal(body, &response)
}
