//go:build unix

package checkpoint

import (
	"os"
	"syscall"
)

// mapFile maps the first size bytes of a file for reading. The mapping is twice as long as
// requested, so that a growing file rarely needs a new mapping. The part beyond the end of the file
// uses only address space.
func mapFile(f *os.File, size int) ([]byte, error) {
	return syscall.Mmap(int(f.Fd()), 0, 2*size, syscall.PROT_READ, syscall.MAP_SHARED)
}

func unmapFile(mapping []byte) error { return syscall.Munmap(mapping) }
