//go:build unix

package testsize

import (
	"syscall"
	"testing"
	"time"
)

// CPUTime returns the CPU time that this process has used. Unlike wall time, it hardly depends on
// what else the machine runs.
func CPUTime(t testing.TB) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// ReportCPU reports the CPU time per iteration of a benchmark. start is the result of CPUTime at
// the beginning of the benchmark:
//
//	defer testsize.ReportCPU(b, testsize.CPUTime(b))
func ReportCPU(b *testing.B, start time.Duration) {
	b.ReportMetric(float64(CPUTime(b)-start)/float64(b.N), "cpu-ns/op")
}
