package checkpoint

import (
	"syscall"

	"dongne/full/internal/history"
)

// adviseReadAhead turns read-ahead on or off for a mapping; see madvise(2).
func adviseReadAhead(mapping []byte, on bool) {
	advice := syscall.MADV_RANDOM
	if on {
		advice = syscall.MADV_NORMAL
	}
	syscall.Madvise(mapping, advice) // a failure affects only the speed
}

// Prefetch asks the kernel to load an extent, and does not wait for the disk. Call it for many
// extents before you read the first one, so that the disk reads them concurrently.
func Prefetch(e history.Extent) {
	if e.Offset >= len(e.Content) {
		return
	}
	start := e.Offset - e.Offset%syscall.Getpagesize()
	end := min(e.Offset+e.Size, len(e.Content))
	syscall.Madvise(e.Content[start:end], syscall.MADV_WILLNEED) // a failure affects only the speed
}
