package subprocess

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Stop and Continue are placeholders, because Windows has no such signals.
const (
	Stop     syscall.Signal = -1
	Continue syscall.Signal = -2
)

var (
	kernel       = syscall.NewLazyDLL("kernel32.dll")
	createJob    = kernel.NewProc("CreateJobObjectW")
	assignToJob  = kernel.NewProc("AssignProcessToJobObject")
	terminateJob = kernel.NewProc("TerminateJobObject")
)

// A Group is a process and all of its descendants, which Windows calls a job.
type Group struct {
	process *os.Process
	job     uintptr
}

// OwnGroup returns attributes that put a child into its own process group, so that Ctrl-C in a
// terminal reaches only the parent.
func OwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// StartAs starts a command in its own process group. It fails unless user is nil, because Windows
// has no numeric user IDs.
func StartAs(cmd *exec.Cmd, user *User) (Group, error) {
	if user != nil {
		return Group{}, errors.ErrUnsupported
	}
	cmd.SysProcAttr = OwnGroup()
	if err := cmd.Start(); err != nil {
		return Group{}, err
	}
	// If creating or assigning the job fails, the group contains only the process itself.
	job, _, _ := createJob.Call(0, 0)
	cmd.Process.WithHandle(func(process uintptr) { assignToJob.Call(job, process) })
	return Group{cmd.Process, job}, nil
}

// Signal terminates every process in the group, because that is the only signal that Windows has.
// It fails for Stop and Continue.
func (g Group) Signal(s syscall.Signal) error {
	if s == Stop || s == Continue {
		return errors.ErrUnsupported
	}
	terminateJob.Call(g.job, 1)
	if err := g.process.Kill(); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
