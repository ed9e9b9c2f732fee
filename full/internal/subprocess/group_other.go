//go:build unix && !linux

package subprocess

import "syscall"

// OwnGroup returns attributes that put a child into its own process group. Only Linux can also kill
// the child when its parent exits.
func OwnGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
