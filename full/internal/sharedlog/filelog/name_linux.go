package filelog

import (
	"runtime"
	"syscall"
	"unsafe"
)

// hasPath reports whether an absolute path certainly refers to f. Unlike os.Stat, it requests no
// timestamps. Reading those makes every write update the inode, which slows down Sync; see
// https://www.kernel.org/doc/html/latest/filesystems/multigrain-ts.html.
func (f diskFile) hasPath(path string) bool {
	opened, ok := f.readID("")
	named, _ := f.readID(path)
	return ok && opened == named
}

// readID returns the inode and the device of an absolute path, or of f if path is empty. It fails
// if the call in statx(2) does, or if its number on this architecture is unknown.
func (f diskFile) readID(path string) (id [2]uint64, ok bool) {
	const atEmptyPath, statxIno = 0x1000, 0x100
	number := map[string]uintptr{"amd64": 332, "arm64": 291}[runtime.GOARCH]
	name, err := syscall.BytePtrFromString(path)
	if number == 0 || err != nil {
		return id, false
	}
	var result [32]uint64 // a struct statx, with stx_ino at byte 32 and stx_dev_* at byte 136
	_, _, errno := syscall.Syscall6(number, f.Fd(), uintptr(unsafe.Pointer(name)),
		atEmptyPath, statxIno, uintptr(unsafe.Pointer(&result)), 0)
	return [2]uint64{result[32/8], result[136/8]}, errno == 0
}
