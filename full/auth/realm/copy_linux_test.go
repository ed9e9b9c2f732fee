package realm

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// BenchmarkCopy reports how long the snapshot of BenchmarkLargeSnapshot blocks writes if it uses a
// Copy, and the CPU time of that pause.
func BenchmarkCopy(b *testing.B) {
	s := benchState(b, largeUsers, 1)
	runtime.GC()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var cpu, total, longest time.Duration
	b.ReportAllocs()
	for b.Loop() {
		c := NewCopy(s.RowCounts())
		start, startCPU := time.Now(), threadCPU(b)
		c.Capture(s)
		pause := time.Since(start)
		cpu += threadCPU(b) - startCPU
		total += pause
		longest = max(longest, pause)
		c.Encode()
	}
	b.ReportMetric(total.Seconds()/float64(b.N), "pause-s")
	b.ReportMetric(cpu.Seconds()/float64(b.N), "pause-cpu-s")
	b.ReportMetric(longest.Seconds(), "max-pause-s")
}

func threadCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_THREAD, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
