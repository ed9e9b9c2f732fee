//go:build unix

package serve

import (
	"syscall"
	"time"
)

// processCPU returns the CPU time that the process has used, or 0 if it cannot be read.
func processCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
