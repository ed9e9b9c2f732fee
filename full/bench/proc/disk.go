package proc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dongne/full/bench/report"
)

const (
	rawFileBytes  = 16 << 20
	rawBlockBytes = 4 << 10
)

// DiskRates holds sorted measurements of the disk's raw sync rate, which is how many times per
// second a block of a preallocated file can be overwritten and synced.
type DiskRates []float64

// String formats the median and the range of the rates as a line for the report.
func (disk DiskRates) String() string {
	return fmt.Sprintf("the disk's rate: %s write + fdatasync/s %s",
		report.FormatCount(report.Median(disk)), report.FormatRange(disk, report.FormatCount))
}

// Measure measures the sync rate for the duration d with a temporary file in dir, and adds the
// result to the list.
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

// BytesWritten returns how many bytes the process and its running descendants have written to
// storage. The kernel counts a page when it becomes dirty.
func (p *Process) BytesWritten() (bytes float64, err error) {
	sums, err := p.sumProcFields("io", "write_bytes")
	return sums[0], err
}
