// Package proc runs the servers of a benchmark as child processes, and reads their CPU, memory and
// disk use from /proc. It works only on Linux.
//
// [Build] compiles a service, [StartService] starts it as a [Server], and [Server.Drive] measures
// it under load. [Alone] runs a task in a separate process, so that its memory can be measured in
// isolation.
package proc

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	stopTimeout    = 5 * time.Second // that a process has to end by itself
	pollInterval   = 10 * time.Millisecond
	maxOutputBytes = 4 << 10 // bytes of a process's output, for the error message
	clockTicks     = 100     // per second in /proc/<pid>/stat: USER_HZ, the same on every Linux architecture that Go knows
)

// Process is a running child process with its descendants: they share a process group of its own, or are its children's
// children, as PostgreSQL's, which each make a group.
type Process struct {
	cmd    *exec.Cmd
	output tailBuffer
	exited chan struct{}
}

// Start runs a program with env added to this process's environment. It ends when this process does, whatever ends it.
func Start(env []string, name string, args ...string) (*Process, error) {
	p := &Process{cmd: exec.Command(name, args...), exited: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stdout, p.cmd.Stderr = &p.output, &p.output
	p.cmd.WaitDelay = time.Second // for output that a descendant holds open
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// FromPid returns a process that was started in another way, for measuring only.
func FromPid(pid int) *Process { return &Process{cmd: &exec.Cmd{Process: &os.Process{Pid: pid}}} }

// Stop ends the process and its descendants: politely, then by force.
func (p *Process) Stop() {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
	}
	p.Kill()
}

// Terminate ends the process politely, however long that takes it.
func (p *Process) Terminate(ctx context.Context) error {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Kill ends the process and its group at once, as kill -9 does.
func (p *Process) Kill() {
	syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // an empty group answers ESRCH
	<-p.exited
	for deadline := time.Now().Add(stopTimeout); p.alive() && time.Now().Before(deadline); {
		time.Sleep(pollInterval) // a killed process dies in its own time
	}
}

// alive reports whether the process or a descendant runs.
func (p *Process) alive() bool {
	return p.forEachProcess(func(string, []string) error { return nil }) == nil
}

// WaitUntil calls ready until it succeeds, and fails when the process or ctx ends first.
func (p *Process) WaitUntil(ctx context.Context, ready func() error) error {
	for {
		err := ready()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return fmt.Errorf("%s did not become ready: %w (%v)", p.cmd.Path, err, ctx.Err())
		case <-p.exited:
			return fmt.Errorf("%s exited: %v: %s", p.cmd.Path, p.cmd.ProcessState, p.output.String())
		}
	}
}

// CPU is the user and system time of the process and its living descendants, in steps of 10 ms.
func (p *Process) CPU() (time.Duration, error) {
	var ticks int
	err := p.forEachProcess(func(_ string, fields []string) error {
		var user, system int
		_, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
		ticks += user + system
		return err
	})
	return time.Duration(ticks) * time.Second / clockTicks, err
}

// Memory is what a process and its descendants hold, in bytes. RSS counts a page shared by two of them twice, PSS once.
type Memory struct{ RSS, PSS float64 }

// Memory reads smaps_rollup.
func (p *Process) Memory() (Memory, error) {
	kib, err := p.sumProcFields("smaps_rollup", "Rss", "Pss")
	return Memory{RSS: kib[0] * 1024, PSS: kib[1] * 1024}, err
}

// sumProcFields adds up named numbers of a file in /proc over the process and its descendants.
func (p *Process) sumProcFields(file string, names ...string) ([]float64, error) {
	sums := make([]float64, len(names))
	err := p.forEachProcess(func(dir string, _ []string) error {
		text, err := os.ReadFile(filepath.Join(dir, file))
		for i, name := range names {
			n, _ := parseProcField(text, name) // a process that is exiting has no memory left
			sums[i] += n
		}
		return err
	})
	return sums, err
}

// parseProcField returns the number in the line "name: number" of a file in /proc.
func parseProcField(text []byte, name string) (n float64, err error) {
	_, after, _ := strings.Cut(string(text), "\n"+name+":")
	_, err = fmt.Sscan(after, &n)
	return n, err
}

// PeakMemory is the most memory that the process itself has held so far.
func (p *Process) PeakMemory() (bytes float64, err error) {
	return StatusBytes(strconv.Itoa(p.cmd.Process.Pid), "VmHWM")
}

// forEachProcess calls f for every process of the group and every descendant: its folder in /proc, and the fields of its stat file
// from the state on.
func (p *Process) forEachProcess(f func(dir string, fields []string) error) error {
	root := strconv.Itoa(p.cmd.Process.Pid)
	dirs, err := filepath.Glob("/proc/[0-9]*")
	stats, parents := map[string][]string{}, map[string]string{}
	for _, dir := range dirs {
		stat, err := os.ReadFile(filepath.Join(dir, "stat"))
		if err != nil {
			continue // it ended meanwhile
		}
		// The name before the state is in parentheses and may hold anything.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) >= 13 && fields[0] != "Z" {
			stats[dir], parents[filepath.Base(dir)] = fields, fields[1]
		}
	}
	isDescendant := func(pid string) bool {
		for steps := 0; pid != root && pid != "" && steps < len(parents); steps++ { // read over a time, it may hold a circle
			pid = parents[pid]
		}
		return pid == root
	}
	found := false
	for _, dir := range dirs {
		fields := stats[dir]
		if fields == nil || fields[2] != root && !isDescendant(filepath.Base(dir)) {
			continue
		}
		if err := f(dir, fields); err != nil {
			if _, statErr := os.Stat(dir); statErr != nil {
				continue // it ended meanwhile
			}
			return fmt.Errorf("%s: %w", dir, err)
		}
		found = true
	}
	if !found && err == nil {
		err = fmt.Errorf("%s has exited: %s", p.cmd.Path, p.output.String())
	}
	return err
}

// FreeAddr returns a loopback address whose port was free a moment ago.
func FreeAddr() (string, error) {
	addrs, _, err := FreeAddrs(1)
	if err != nil {
		return "", err
	}
	return addrs[0], nil
}

// tailBuffer keeps the end of what is written to it.
type tailBuffer struct {
	mu  sync.Mutex
	buf []byte // guarded by mu
}

func (t *tailBuffer) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	t.buf = t.buf[max(0, len(t.buf)-maxOutputBytes):]
	return len(p), nil
}

func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}
