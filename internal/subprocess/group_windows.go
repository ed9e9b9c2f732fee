package subprocess

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Windows has no such signals.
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

// A Group is a process with all that it starts, which Windows calls a job.
type Group struct {
	process *os.Process
	job     uintptr
}

// OwnGroup lets a terminal's Ctrl-C reach the parent alone.
func OwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// StartAs is Start. It fails unless user is nil, because Windows has no numeric user IDs.
func StartAs(cmd *exec.Cmd, user *User) (Group, error) {
	if user != nil {
		return Group{}, errors.ErrUnsupported
	}
	cmd.SysProcAttr = OwnGroup()
	if err := cmd.Start(); err != nil {
		return Group{}, err
	}
	job, _, _ := createJob.Call(0, 0) // without one, or for a process that has ended already, there is only the process
	cmd.Process.WithHandle(func(process uintptr) { assignToJob.Call(job, process) })
	return Group{cmd.Process, job}, nil
}

// Signal ends every process of the group, whatever the signal: Windows has no other. Stop and Continue are not supported.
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
