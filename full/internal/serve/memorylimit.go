package serve

import (
	"runtime/debug"

	"dongne/full/internal/memory"
)

// memoryHeadroom is the fraction of the container's memory that is reserved for uses that the Go
// runtime does not count, such as the executable, the page cache and other processes.
const memoryHeadroom = 0.1

// setMemoryLimit sets the Go runtime's soft memory limit to the container's limit minus
// memoryHeadroom, and returns the new limit in bytes. It does nothing and returns 0 if the
// container has no limit, or if gomemlimit (the value of GOMEMLIMIT) is not empty.
func setMemoryLimit(containerBytes int64, gomemlimit string) int64 {
	if containerBytes == memory.Unlimited || gomemlimit != "" {
		return 0
	}
	limit := int64(float64(containerBytes) * (1 - memoryHeadroom))
	debug.SetMemoryLimit(limit)
	return limit
}

// memoryLimit returns the limit in bytes that the profiler compares memory use with. That is the
// container's limit, or else the Go runtime's, or 0 if there is neither.
func memoryLimit(containerBytes int64) int64 {
	if containerBytes < memory.Unlimited {
		return containerBytes
	}
	limit := debug.SetMemoryLimit(-1) // a negative value only reads the limit
	if limit < memory.Unlimited {
		return limit
	}
	return 0
}
