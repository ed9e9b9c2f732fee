// Package proc runs the servers of a benchmark as child processes, and reads their CPU, memory and
// disk use from /proc. It works only on Linux.
//
// [Build] compiles a service, [StartService] starts it as a [Server], and [Server.MeasureClients]
// measures it under load. [RunInWorker] runs a task in a separate process, so that its memory can
// be measured in isolation.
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
	stopTimeout    = 5 * time.Second // how long a process gets to exit after a signal
	pollInterval   = 10 * time.Millisecond
	maxOutputBytes = 4 << 10 // how much of a process's output is kept for error messages
	// ticksPerSecond is the unit of the CPU times in /proc (USER_HZ). It is the same on all Linux
	// architectures that Go supports.
	ticksPerSecond = 100
)

// A Process is a running child process in its own process group. Measurements include all members
// of that group. They also include descendants that have created their own groups, as PostgreSQL's
// child processes do.
type Process struct {
	cmd    *exec.Cmd
	output tailBuffer
	exited chan struct{}
}

// Start runs a program with env added to this process's environment. The kernel sends the program
// SIGTERM when this process exits, even after a crash.
func Start(env []string, name string, args ...string) (*Process, error) {
	p := &Process{cmd: exec.Command(name, args...), exited: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stdout, p.cmd.Stderr = &p.output, &p.output
	p.cmd.WaitDelay = time.Second // in case a descendant keeps the output pipe open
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

// FromPid returns a Process for a program that was not started by Start. Such a Process can only be
// measured, not stopped.
func FromPid(pid int) *Process { return &Process{cmd: &exec.Cmd{Process: &os.Process{Pid: pid}}} }

// Stop sends SIGTERM, waits up to stopTimeout for the process to exit, and then kills its group.
func (p *Process) Stop() {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
	}
	p.Kill()
}

// Terminate sends SIGTERM and waits until the process exits or ctx is canceled.
func (p *Process) Terminate(ctx context.Context) error {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Kill sends SIGKILL to the process group, and waits for its processes to exit.
func (p *Process) Kill() {
	syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // fails with ESRCH if the group is empty
	<-p.exited
	for deadline := time.Now().Add(stopTimeout); p.alive() && time.Now().Before(deadline); {
		time.Sleep(pollInterval) // killed processes do not exit immediately
	}
}

// alive reports whether the process or one of its descendants is running.
func (p *Process) alive() bool {
	return p.forEachProcess(func(string, []string) error { return nil }) == nil
}

// WaitUntil calls the ready function repeatedly until it returns nil. It fails if the process exits
// or ctx is canceled first.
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

// CPU returns the user and system time of the process and its running descendants, with a
// resolution of 10 ms.
func (p *Process) CPU() (time.Duration, error) {
	var ticks int
	err := p.forEachProcess(func(_ string, fields []string) error {
		var user, system int
		// Fields 11 and 12 are utime and stime.
		_, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
		ticks += user + system
		return err
	})
	return time.Duration(ticks) * time.Second / ticksPerSecond, err
}

// Memory is the memory use of a process and its descendants, in bytes. RSS counts a shared page
// once for each process, and PSS divides it among them.
type Memory struct{ RSS, PSS float64 }

// Memory returns the current memory use, from smaps_rollup.
func (p *Process) Memory() (Memory, error) {
	kib, err := p.sumProcFields("smaps_rollup", "Rss", "Pss")
	return Memory{RSS: kib[0] * 1024, PSS: kib[1] * 1024}, err
}

// sumProcFields reads /proc/<pid>/<file> for the process and its descendants, and returns the sum
// of each named field.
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

// PeakMemory returns the peak RSS of the process, without its descendants.
func (p *Process) PeakMemory() (bytes float64, err error) {
	return StatusBytes(strconv.Itoa(p.cmd.Process.Pid), "VmHWM")
}

// forEachProcess calls f for every member of the process group and every descendant. It fails if no
// process is running.
//
// The arguments of f are the process's directory in /proc, and the fields of its stat file that
// follow the command name. Field 0 is the state ("Z" for a zombie), 1 is the parent's ID, 2 is the
// process group, and 11 and 12 are utime and stime.
func (p *Process) forEachProcess(f func(dir string, fields []string) error) error {
	root := strconv.Itoa(p.cmd.Process.Pid)
	dirs, err := filepath.Glob("/proc/[0-9]*")
	stats, parents := map[string][]string{}, map[string]string{}
	for _, dir := range dirs {
		stat, err := os.ReadFile(filepath.Join(dir, "stat"))
		if err != nil {
			continue // the process has exited
		}
		// The command name is in parentheses, and may contain any character.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) >= 13 && fields[0] != "Z" {
			stats[dir] = fields
			parents[filepath.Base(dir)] = fields[1]
		}
	}
	isDescendant := func(pid string) bool {
		// The number of steps is limited, because a process ID that is reused during the scan could
		// make the parents form a cycle.
		for steps := 0; pid != root && pid != "" && steps < len(parents); steps++ {
			pid = parents[pid]
		}
		return pid == root
	}
	found := false
	for _, dir := range dirs {
		fields := stats[dir]
		// Skip a process that is neither in root's process group nor a descendant of root.
		if fields == nil || fields[2] != root && !isDescendant(filepath.Base(dir)) {
			continue
		}
		if err := f(dir, fields); err != nil {
			if _, statErr := os.Stat(dir); statErr != nil {
				continue // the process has exited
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

// FreeAddr reserves a loopback address for about a minute.
func FreeAddr() (string, error) {
	addrs, _, err := FreeAddrs(1)
	if err != nil {
		return "", err
	}
	return addrs[0], nil
}

// A tailBuffer is a writer that keeps the last maxOutputBytes bytes.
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
