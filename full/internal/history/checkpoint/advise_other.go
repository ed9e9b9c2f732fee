//go:build !linux

package checkpoint

import "dongne/full/internal/history"

// adviseReadAhead does nothing, because package syscall has Madvise only on Linux.
func adviseReadAhead([]byte, bool) {}

// Prefetch does nothing, for the same reason.
func Prefetch(history.Extent) {}
