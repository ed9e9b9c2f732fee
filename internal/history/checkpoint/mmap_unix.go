//go:build unix

package checkpoint

import (
	"os"
	"syscall"
)

// mapFile maps at least size bytes of a file for reading. The mapping is twice that long, so that a
// growing file rarely needs a new one. The part beyond the end of the file uses only address space.
func mapFile(f *os.File, size int) ([]byte, error) {
	return syscall.Mmap(int(f.Fd()), 0, 2*size, syscall.PROT_READ, syscall.MAP_SHARED)
}

func unmapFile(mapping []byte) error { return syscall.Munmap(mapping) }
