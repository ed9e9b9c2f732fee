//go:build unix

package subprocess

import (
	"os/exec"
	"syscall"
)

// Stop and Continue pause and resume a process. Windows does not support them.
const (
	Stop     = syscall.SIGSTOP
	Continue = syscall.SIGCONT
)

// A Group is a process and all of its descendants.
type Group struct{ id int }

// StartAs is like Start, but runs the command as the given user, which only root can do. A nil user
// means the current one.
func StartAs(cmd *exec.Cmd, user *User) (Group, error) {
	cmd.SysProcAttr = OwnGroup()
	if user != nil {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(user.UID), Gid: uint32(user.GID)}
	}
	if err := cmd.Start(); err != nil {
		return Group{}, err
	}
	return Group{cmd.Process.Pid}, nil
}

// Signal sends s to every process in the group.
func (g Group) Signal(s syscall.Signal) error { return syscall.Kill(-g.id, s) }
