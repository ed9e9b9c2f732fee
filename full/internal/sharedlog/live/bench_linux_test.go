package live_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/live"
)

const commandBytes = 256

// counter is a minimal machine that counts commands.
type counter struct {
	command  []byte
	prepared []sharedlog.Prepared[int]
	results  []int
	n        int
}

func (m *counter) Prepare(_ sharedlog.Position, requests []struct{}) []sharedlog.Prepared[int] {
	m.prepared = m.prepared[:0]
	commands := [][]byte{m.command}
	for range requests {
		m.prepared = append(m.prepared, sharedlog.Prepared[int]{Commands: commands})
	}
	return m.prepared
}

func (m *counter) Apply(b *sharedlog.Batch) []int {
	m.results = m.results[:0]
	for range b.Commands {
		m.n++
		m.results = append(m.results, m.n)
	}
	return m.results
}

func (m *counter) Abandon()                 {}
func (m *counter) Snapshot() ([]byte, bool) { return nil, false }
func (m *counter) Restore([]byte) error     { return nil }

// BenchmarkAppend measures durable appends of 256 bytes with several numbers of callers. For
// comparison, each run also measures a plain loop of pwrite and fdatasync. Each write in that loop
// is as large as the average slot.
//
//	go test -run '^$' -bench Append -benchtime 2s ./internal/sharedlog/live
func BenchmarkAppend(b *testing.B) {
	for _, callers := range []int{1, 16, 64} {
		b.Run(fmt.Sprintf("callers=%d", callers), func(b *testing.B) {
			dir := benchDir(b)
			engine, _, err := filelog.Open(dir, filelog.Options{})
			must(b, err)
			defer engine.Close()
			machine := &counter{command: bytes.Repeat([]byte("x"), commandBytes)}
			log, err := live.Open(b.Context(), engine, machine, live.Options{})
			must(b, err)
			b.ReportAllocs()
			b.ResetTimer()
			var wg sync.WaitGroup
			var next atomic.Int64
			for range callers {
				wg.Go(func() {
					for next.Add(1) <= int64(b.N) {
						if _, err := log.Propose(context.Background(), struct{}{}); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			wg.Wait()
			b.StopTimer()
			log.Close()
			slots := engine.Tail()
			rate := float64(b.N) / b.Elapsed().Seconds()
			perSlot := float64(b.N) / float64(slots)
			// Each command also has 2 bytes for its length, and the batch and record headers have
			// 96 bytes.
			raw := rawSyncsPerSecond(b, dir, int(perSlot*(commandBytes+2))+96)
			b.ReportMetric(rate, "appends/s")
			b.ReportMetric(perSlot, "appends/slot")
			b.ReportMetric(raw, "raw-fdatasync/s")
			b.ReportMetric(rate/raw, "appends/fdatasync")
			b.ReportMetric(float64(slots)/b.Elapsed().Seconds()/raw, "slots/fdatasync")
		})
	}
}

// benchDir creates a directory inside the working directory, because a temporary directory may be
// in memory.
func benchDir(b *testing.B) string {
	dir, err := os.MkdirTemp(".", "bench-")
	must(b, err)
	b.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// rawSyncsPerSecond measures the rate of sequential writes of size bytes to a zeroed file, each
// followed by an fdatasync.
func rawSyncsPerSecond(b *testing.B, dir string, size int) float64 {
	f, err := os.Create(filepath.Join(dir, "raw"))
	must(b, err)
	defer f.Close()
	const fileBytes = 32 << 20
	if _, err := f.Write(make([]byte, fileBytes)); err != nil {
		b.Fatal(err)
	}
	must(b, f.Sync())
	data := bytes.Repeat([]byte("y"), size)
	n, start := 0, time.Now()
	for ; time.Since(start) < time.Second; n++ {
		if _, err := f.WriteAt(data, int64(n*size)%(fileBytes-int64(size))); err != nil {
			b.Fatal(err)
		}
		must(b, syscall.Fdatasync(int(f.Fd())))
	}
	return float64(n) / time.Since(start).Seconds()
}
