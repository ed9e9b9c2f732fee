//go:build !linux

package checkpoint

// adviseReadAhead does nothing, because package syscall has Madvise only on Linux.
func adviseReadAhead([]byte, bool) {}
