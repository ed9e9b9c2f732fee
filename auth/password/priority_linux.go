package password

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// A worker's thread gets the process's niceness plus nicenessIncrement, up to maxNiceness. The
// worker then gets about a tenth of a contended CPU. That hardly delays other threads, but logins
// still finish under sustained load.
const (
	nicenessIncrement = 10
	maxNiceness       = 19
)

func onMainThread() bool { return syscall.Gettid() == os.Getpid() }

// lowerPriority lowers the priority of the calling thread. On Linux, PRIO_PROCESS with a thread ID
// affects only that thread; see setpriority(2).
func lowerPriority() error {
	thread := syscall.Gettid()
	priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, thread)
	niceness := 20 - priority // the system call returns 20 - niceness, so that it is positive
	if err == nil && niceness == maxNiceness {
		return errors.New("password: the process already has the lowest priority")
	}
	if err == nil {
		err = syscall.Setpriority(syscall.PRIO_PROCESS, thread, min(niceness+nicenessIncrement, maxNiceness))
	}
	if err != nil {
		return fmt.Errorf("password: lower the priority of a worker: %w", err)
	}
	return nil
}
