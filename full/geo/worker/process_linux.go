package worker

import (
	"os"
	"syscall"

	"dongne/full/geo/archive"
	"dongne/full/internal/memory"
)

// executable returns a path to the running program that stays valid if an upgrade replaces or
// removes its file.
func executable() (string, error) { return "/proc/self/exe", nil }

// limitProcess limits the memory of this process to budgetBytes, and the size of each file that it
// writes to the maximum size of an upload. See setrlimit(2).
func limitProcess(budgetBytes int64) error {
	// If the kernel runs out of memory and must kill a process, it should choose this one. See
	// proc_pid_oom_score_adj(5). The error is ignored, because some sandboxes do not have the file.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)

	overhead := memory.DataOverhead(os.DirFS("/"))
	if err := lowerLimit(syscall.RLIMIT_DATA, uint64(budgetBytes)+uint64(overhead)); err != nil {
		return err
	}
	return lowerLimit(syscall.RLIMIT_FSIZE, archive.MaxUploadBytes)
}

// lowerLimit sets a soft resource limit, unless it is already lower.
func lowerLimit(resource int, value uint64) error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(resource, &limit); err != nil {
		return err
	}
	limit.Cur = min(limit.Cur, value)
	return syscall.Setrlimit(resource, &limit)
}
