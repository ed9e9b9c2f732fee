package node_test

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"dongne/internal/testsize"
	"dongne/pay/ledger"
)

var startTransfers = flag.Int("transfers", 100_000, "number of transfers that BenchmarkStart writes")

// BenchmarkStart opens a large ledger from its checkpoint, and reports the CPU time and memory.
func BenchmarkStart(b *testing.B) {
	const accounts, batchSize = 1000, 1000
	c := openNode(b, config(b.TempDir(), 1))
	for i := range accounts {
		c.openAccount(fmt.Sprint("a", i), ledger.Settings{Overdraft: true})
	}
	for done := 0; done < *startTransfers; done += batchSize {
		batch := make([]ledger.Request, batchSize)
		for i := range batch {
			batch[i] = withKey(moveRequest(fmt.Sprint("a", i), fmt.Sprint("a", (i+1)%accounts), 1), "move", done+i)
		}
		if _, errs := c.Batch(b.Context(), batch); errs[0] != nil {
			b.Fatal(errs[0])
		}
	}
	c.stop()
	for b.Loop() {
		b.StopTimer()
		c.Node = nil
		debug.FreeOSMemory()
		// This resets the peak memory counter VmHWM, which peakMemoryMiB reads; see proc(5).
		if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
			b.Fatal(err)
		}
		before := testsize.CPUTime(b)
		b.StartTimer()
		c.start()
		b.StopTimer()
		b.ReportMetric((testsize.CPUTime(b) - before).Seconds(), "cpu-s")
		b.ReportMetric(peakMemoryMiB(b), "peak-MiB")
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		b.ReportMetric(float64(m.HeapAlloc>>20), "state-MiB")
		c.stop()
		b.StartTimer()
	}
}

// peakMemoryMiB returns this process's peak resident memory.
func peakMemoryMiB(b *testing.B) float64 {
	text, err := os.ReadFile("/proc/self/status")
	must(b, err)
	_, after, _ := strings.Cut(string(text), "VmHWM:")
	var kib float64
	if _, err := fmt.Sscan(after, &kib); err != nil {
		b.Fatal(err)
	}
	return kib / 1024
}
