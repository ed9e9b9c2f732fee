package stream

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"
)

// newMemoryFile returns an unnamed file in memory with the given content; see memfd_create(2). It
// returns nil if the system cannot create one.
func newMemoryFile(content []byte) *os.File {
	const closeOnExec = 1 // MFD_CLOEXEC
	// Package syscall lacks the number of this system call on amd64.
	memfdCreate, ok := map[string]uintptr{"amd64": 319, "arm64": 279}[runtime.GOARCH]
	if !ok {
		return nil
	}
	var emptyName byte
	fd, _, errno := syscall.Syscall(memfdCreate, uintptr(unsafe.Pointer(&emptyName)), closeOnExec, 0)
	if errno != 0 {
		return nil
	}
	file := os.NewFile(fd, "frames")
	if _, err := file.Write(content); err != nil {
		file.Close()
		return nil
	}
	return file
}

// sendFile sends as many of a file's first size bytes as the socket accepts, and returns their
// number. It ignores errors, because the caller passes the rest to write, which reports them.
//
// The socket refers to the file's pages instead of copying them, even after the file is closed.
// The file must therefore never be modified.
func (s *fdSock) sendFile(file *os.File, size int) int {
	var offset int64 // the kernel advances it by the number of bytes sent
	syscall.Sendfile(s.fd, int(file.Fd()), &offset, size)
	return int(offset)
}
