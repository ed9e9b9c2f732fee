package subprocess

import "syscall"

// OwnGroup returns attributes that put a child into its own process group. The kernel kills the
// child when the thread that started it exits.
func OwnGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
