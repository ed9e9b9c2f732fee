// Package disk writes files and creates directories so that they survive a crash, and locks files
// against other processes. Start with [WriteFile] and [Lock].
//
// An atomic write fills a temporary file next to the target, syncs it, renames it and syncs the
// directory. After a crash, the target is either the old file or the complete new one. A crash can
// leave the temporary file behind. The next write overwrites that file, unless Options.Unique gave
// it a random name.
package disk

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// ErrLocked means that a file is locked by another process, or through another open file in this
// process.
var ErrLocked = errors.New("another process has it open")

// LockWithPID is like Lock, but also writes this process's ID into the file. If the file is already
// locked, it returns the result of LockedError.
func LockWithPID(path string) (*os.File, error) {
	f, err := Lock(path, 0o600)
	if errors.Is(err, ErrLocked) {
		return nil, LockedError(path)
	}
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(0); err == nil {
		fmt.Fprintln(f, os.Getpid()) // only for messages, so a full disk is not an error
	}
	return f, nil
}

// LockedError returns ErrLocked, with the process ID that LockWithPID has written to path, if any.
func LockedError(path string) error {
	holder, _ := os.ReadFile(path) // fails on Windows, where the file is locked
	if len(holder) == 0 {
		return ErrLocked
	}
	return fmt.Errorf("%w (process %s)", ErrLocked, bytes.TrimSpace(holder))
}

// IsFull reports whether an error means that the disk or the user's quota has no space left.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Options adjust an atomic write. With the zero value, the temporary file is the target's path
// plus ".tmp", and only its owner can read it.
type Options struct {
	// Suffix is the end of the temporary file's name. Cleanup code and backups recognize temporary
	// files by this suffix.
	Suffix string
	// Unique puts a hyphen and a random string before Suffix, so that concurrent writers of the
	// same target do not share a temporary file.
	Unique bool
	// Perm is the mode of the file, before the umask.
	Perm fs.FileMode
	// Rename is called instead of os.Rename, if it is set. For example, pass os.Link to make the
	// write fail with fs.ErrExist if the target exists.
	Rename func(temporary, path string) error
}

// WriteFile atomically replaces the file at path with data. See Write.
func WriteFile(path string, data []byte, o Options) error {
	return Write(path, o, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// Write atomically replaces the file at path. It calls the given function to write the new content
// to a temporary file, which is open for reading and writing. The temporary file is always removed.
//
// If Write fails, the old file is normally unchanged. The exception is a failure to sync the
// directory, because the file has already been replaced by then.
func Write(path string, o Options, write func(f *os.File) error) error {
	temporary := path
	if o.Unique {
		temporary += "-" + rand.Text()
	}
	temporary += cmp.Or(o.Suffix, ".tmp")
	f, err := os.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_TRUNC, cmp.Or(o.Perm, 0o600))
	if err != nil {
		return err
	}
	defer os.Remove(temporary) // fails harmlessly if the file was renamed
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err := cmp.Or(err, closeErr); err != nil {
		return err
	}
	if o.Rename == nil {
		o.Rename = os.Rename
	}
	if err := o.Rename(temporary, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the creation, renaming and removal of a directory's entries durable. It does
// nothing on Windows, which cannot sync a directory.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// MkdirAll is like os.MkdirAll, but also syncs the parent of each directory that it creates.
func MkdirAll(dir string, perm fs.FileMode) error {
	dir = filepath.Clean(dir)
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MkdirAll(parent, perm); err != nil {
			return err
		}
	}
	// Unlike os.Mkdir, this succeeds if another process has just created the directory.
	if err := os.MkdirAll(dir, perm); err != nil {
		return err
	}
	return SyncDir(parent)
}
