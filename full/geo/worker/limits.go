package worker

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"dongne/full/geo/archive"
	"dongne/full/geo/dataset"
	"dongne/full/internal/memory"
	"dongne/full/internal/wait"
)

const (
	minReserveBytes = 24 << 20
	minBudgetBytes  = 16 << 20 // a child needs this much to start

	// pollInterval is how often the service checks the available memory during a job. It must be so
	// short that a child cannot allocate all of the reserved memory between two checks.
	pollInterval = 10 * time.Millisecond
)

// limits specifies how the memory that is available at the start of a job is divided.
type limits struct {
	reserveBytes  int64 // must stay free; the child is killed if less memory is available
	budgetBytes   int64 // for the child
	capacityBytes int64 // for the service's datasets, once the child has exited
}

// measureLimits returns this process's unused memory to the system, and then computes the limits.
func measureLimits() limits {
	LimitHeap()
	debug.FreeOSMemory()
	root := os.DirFS("/")
	return divideMemory(memory.Available(root), memory.Used(), heapLimit())
}

// divideMemory computes the limits. Its arguments are in bytes: available is the free memory that
// all processes share, used is the service's current usage, and perProcess is the most that a
// single process is allowed to use.
func divideMemory(available, used, perProcess int64) limits {
	if available == memory.Unlimited {
		return limits{budgetBytes: perProcess, capacityBytes: perProcess}
	}
	reserve := max(minReserveBytes, min(available/10, 1<<30))
	return limits{
		reserveBytes: reserve,
		// The available memory already excludes what the service uses. Subtract that amount again,
		// because the service's heap can double between two garbage collections.
		budgetBytes: max(0, min(available-reserve-used, perProcess)),
		// A quarter is left for requests and cached tiles.
		capacityBytes: min(available+used, perProcess) / 4 * 3,
	}
}

// heapLimit returns the number of bytes that RLIMIT_DATA leaves for the Go runtime.
func heapLimit() int64 {
	root := os.DirFS("/")
	limit := memory.DataLimit(root)
	if limit == memory.Unlimited {
		return limit
	}
	return max(0, limit-memory.DataOverhead(root))
}

// LimitHeap makes the garbage collector respect this process's RLIMIT_DATA, if one is set.
// RLIMIT_DATA also counts unused gaps in the heap, so LimitHeap sets the collector's limit to three
// quarters of it.
func LimitHeap() {
	if limit := heapLimit(); limit != memory.Unlimited {
		current := debug.SetMemoryLimit(-1) // a negative value only reads the limit
		debug.SetMemoryLimit(min(current, limit/4*3))
	}
}

// awaitLowMemory returns true when less than reserveBytes are available, or false when ctx is done.
//
// This check is needed although the child has its own limit, for two reasons. First, other
// processes can grow during the job. Second, Linux lets a Go program exceed RLIMIT_DATA by one
// allocation, because the Go runtime has reserved the addresses beforehand.
func awaitLowMemory(ctx context.Context, reserveBytes int64) bool {
	root := os.DirFS("/")
	for ctx.Err() == nil {
		if memory.Available(root) < reserveBytes {
			return true
		}
		wait.Sleep(ctx, pollInterval)
	}
	return false
}

// budgetError returns the error for a job that needs more than its budget.
func budgetError(budgetBytes int64) error {
	if budgetBytes == memory.Unlimited {
		return archive.ErrMemory
	}
	return fmt.Errorf("%w: it needs more than the %d MiB that are available",
		archive.ErrMemory, budgetBytes>>20)
}

// checkCapacity loads a dataset file as the service does, and fails if the service would need more
// than capacityBytes to serve datasets of that size. It measures the heap of the entire process.
//
// The service holds up to [archive.MaxLoaded] datasets while it loads one more, the result of a
// build. Loading also needs temporary memory of four times the file's size: one for the file, one
// for a copy of its sections, and two for the decoded points.
func checkCapacity(file []byte, capacityBytes int64) error {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	d, err := dataset.Decode(file)
	if err != nil {
		return err
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	runtime.KeepAlive(d)
	runtime.KeepAlive(file)

	loadedBytes := int64(after.HeapAlloc) - int64(before.HeapAlloc)
	neededBytes := (archive.MaxLoaded+1)*loadedBytes + 4*int64(len(file))
	if neededBytes > capacityBytes {
		return fmt.Errorf("build: %w: serving this dataset needs %d MiB, but %d MiB are available; "+
			"give geo more memory, or use fewer regions, simpler borders or fewer properties",
			archive.ErrMemory, neededBytes>>20, capacityBytes>>20)
	}
	return nil
}
