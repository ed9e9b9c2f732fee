// Package subprocess starts and stops child processes, each in its own process group, and makes
// them exit with their parent. Start with [Exec].
package subprocess

import (
	"io"
	"os/exec"
	"syscall"
	"time"
)

// outputWait limits how long the output of a process is read after it has exited. Without a limit,
// a descendant that holds the pipe open would block Wait forever. On a busy machine, the last lines
// may take seconds to arrive.
const outputWait = 10 * time.Second

// A Process is one run of a program.
type Process struct {
	Group
	cmd  *exec.Cmd
	logs []io.Closer
}

// Exec starts the program at path with the environment env. It gets its own process group, so that
// Ctrl-C in a terminal reaches only the parent.
//
// Even a killed parent leaves no orphan, if the child calls [WatchParent]. On Linux, the kernel also
// kills any child when the thread that called Exec exits. The caller must therefore keep that thread
// alive with runtime.LockOSThread while the process runs.
func Exec(path string, env []string, stdout, stderr io.WriteCloser) (*Process, error) {
	cmd := exec.Command(path)
	cmd.Env = env
	cmd.Env = append(cmd.Environ(), watchVariable+"=true")
	// cmd holds the other end of the pipe, and closes it after the child has exited.
	if _, err := cmd.StdinPipe(); err != nil {
		return nil, err
	}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = outputWait
	group, err := Start(cmd)
	if err != nil {
		return nil, err
	}
	return &Process{group, cmd, []io.Closer{stdout, stderr}}, nil
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Wait waits until the process has exited and its output has been copied. It returns nil if the
// exit code is 0. Call it only once.
func (p *Process) Wait() error {
	err := p.cmd.Wait()
	for _, l := range p.logs {
		l.Close() // ignore the error, because Write has already reported any failure
	}
	return err
}

// Terminate sends SIGTERM to the process.
func (p *Process) Terminate() error { return p.cmd.Process.Signal(syscall.SIGTERM) }

// Kill sends SIGKILL to the process and the rest of its group.
func (p *Process) Kill() error { return p.Signal(syscall.SIGKILL) }

// User identifies a Unix user and its primary group.
type User struct{ UID, GID int }

// Start starts a command in its own process group. As with [Exec], the caller must stay locked to
// its thread until the process has exited.
func Start(cmd *exec.Cmd) (Group, error) { return StartAs(cmd, nil) }
