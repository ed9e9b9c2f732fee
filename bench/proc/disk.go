package proc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dongne/bench/report"
)

const (
	rawFileBytes  = 16 << 20
	rawBlockBytes = 4 << 10
)

// DiskRates is the disk's own rate in several measurements, sorted: how often per second a block of an
// allocated file can be overwritten and synced.
type DiskRates []float64

// String returns the line that reports the rate.
func (disk DiskRates) String() string {
	return fmt.Sprintf("the disk's rate: %s write + fdatasync/s %s",
		report.FormatCount(report.Median(disk)), report.FormatRange(disk, report.FormatCount))
}

// Measure adds a measurement of length d in dir.
func (disk *DiskRates) Measure(ctx context.Context, dir string, d time.Duration) error {
	f, err := os.Create(filepath.Join(dir, "raw"))
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if _, err := f.Write(make([]byte, rawFileBytes)); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	block := make([]byte, rawBlockBytes)
	start, n := time.Now(), 0
	for ; time.Since(start) < d && ctx.Err() == nil; n++ {
		if _, err := f.WriteAt(block, int64(n*rawBlockBytes%rawFileBytes)); err != nil {
			return err
		}
		if err := syscall.Fdatasync(int(f.Fd())); err != nil {
			return err
		}
	}
	*disk = append(*disk, float64(n)/time.Since(start).Seconds())
	slices.Sort(*disk)
	return ctx.Err()
}

// BytesWritten is how many bytes the process and its living descendants have sent towards the disk, in pages that they made dirty.
func (p *Process) BytesWritten() (bytes float64, err error) {
	sums, err := p.sumProcFields("io", "write_bytes")
	return sums[0], err
}
