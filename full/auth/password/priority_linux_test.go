package password

import (
	"os"
	"syscall"
	"testing"
)

// With a lower priority, a login would starve next to busy processes.
func TestWorkersKeepProcessPriority(t *testing.T) {
	want := must(syscall.Getpriority(syscall.PRIO_PROCESS, os.Getpid()))
	w := newWorkers(t, must(New(Config{Rounds: 1})), 1, 0)
	got, err := submit(t.Context(), w, "", func() (int, error) {
		return syscall.Getpriority(syscall.PRIO_PROCESS, syscall.Gettid())
	})
	if got != want || err != nil {
		t.Errorf("Getpriority(worker) = %d, %v; want %d", got, err, want)
	}
}
