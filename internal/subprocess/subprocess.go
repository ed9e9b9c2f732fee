// Package subprocess starts and stops child processes, each in its own process group. On Linux, a
// child does not outlive its parent. Start with [Exec].
package subprocess

import (
	"io"
	"os/exec"
	"syscall"
	"time"
)

// outputWait is how long the output of an ended process is still read: a
// process of its own that holds the pipe open must not hold its parent up for
// ever. On a busy machine the last lines may take seconds.
const outputWait = 10 * time.Second

// A Process is one run of a program.
type Process struct {
	Group
	cmd  *exec.Cmd
	logs []io.Closer
}

// Exec starts the program at path with the environment env, in a process group
// of its own so that a terminal's Ctrl-C reaches the parent alone. On Linux
// the kernel kills it when the thread that called Exec ends, which is how even
// a parent that was killed leaves no orphan; the caller keeps that thread
// locked for as long as the process lives.
func Exec(path string, env []string, stdout, stderr io.WriteCloser) (*Process, error) {
	cmd := exec.Command(path)
	cmd.Env = env
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = outputWait
	group, err := Start(cmd)
	if err != nil {
		return nil, err
	}
	return &Process{group, cmd, []io.Closer{stdout, stderr}}, nil
}

// Pid returns the number of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Wait returns when the process has ended and its output was passed on; the
// error says how, nil meaning exit code 0. It is called once.
func (p *Process) Wait() error {
	err := p.cmd.Wait()
	for _, l := range p.logs {
		l.Close() // a failing output has failed its writes before
	}
	return err
}

// Terminate asks the process to end (SIGTERM).
func (p *Process) Terminate() error { return p.cmd.Process.Signal(syscall.SIGTERM) }

// Kill ends the process and all of its group (SIGKILL).
func (p *Process) Kill() error { return p.Signal(syscall.SIGKILL) }

// User identifies a Unix user and its primary group.
type User struct{ UID, GID int }

// Start starts a command in its own process group. See [OwnGroup].
func Start(cmd *exec.Cmd) (Group, error) { return StartAs(cmd, nil) }
