package password

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// A worker's thread is nicer than its process by this much. It then gets about a tenth of a processor that both want: little enough
// not to be felt, and enough that a log-in ends when something else is busy for long. No thread is nicer than maxNiceness.
const (
	nicenessIncrement = 10
	maxNiceness       = 19
)

func onMainThread() bool { return syscall.Gettid() == os.Getpid() }

// lowerPriority lowers the priority of the calling thread: on Linux, in spite of the constant's name, the id of a thread
// means that thread alone (setpriority(2)).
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
