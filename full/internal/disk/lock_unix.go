//go:build unix

package disk

import (
	"io/fs"
	"os"
	"syscall"
)

// Lock opens or creates the file at path and locks it. The lock lasts until the file is closed or
// the process exits. Lock does not wait: if the file is already locked, it returns ErrLocked.
func Lock(path string, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, perm)
	if err != nil {
		return nil, err
	}
	if err := TryLockFile(f); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// TryLockFile locks an open file exclusively, until the file is closed. It returns ErrLocked if the
// file is already locked. It is not available on Windows.
func TryLockFile(f *os.File) error { return flock(f, syscall.LOCK_EX|syscall.LOCK_NB) }

// TryLockShared is like TryLockFile, but any number of shared locks can be held at the same time.
func TryLockShared(f *os.File) error { return flock(f, syscall.LOCK_SH|syscall.LOCK_NB) }

// LockFile is like TryLockFile, but waits for the lock. It is not available on Windows.
func LockFile(f *os.File) error { return flock(f, syscall.LOCK_EX) }

func flock(f *os.File, how int) error {
	for {
		switch err := syscall.Flock(int(f.Fd()), how); err {
		case nil:
			return nil
		case syscall.EINTR:
			continue
		case syscall.EWOULDBLOCK:
			return ErrLocked
		default:
			return &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
		}
	}
}
