package filelog

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dongne/full/internal/disk"
)

// fileSystem has the operations that a log performs on its directory. Names are relative to that
// directory. Only synced changes are certain to survive a crash. A file's Sync makes its content
// durable, and syncDir makes its name durable.
type fileSystem interface {
	// open opens a file for reading and writing. If create is set, it creates or truncates the
	// file.
	open(name string, create bool) (file, error)
	rename(from, to string) error
	remove(name string) error
	list() ([]string, error)
	// checkName fails unless name still refers to the open file f.
	checkName(name string, f file) error
	syncDir() error
	// lock acquires a lock that is released when the process exits. If another process holds the
	// lock, the error names that process.
	lock(name string) (io.Closer, error)
}

// file has the operations that a log performs on an open file.
type file interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Truncate(size int64) error
	// Sync makes the file's content and size durable.
	Sync() error
}

// directory is the real fileSystem.
type directory struct{ path string }

// openDir returns the directory at path, and creates it durably if it does not exist.
func openDir(path string) (directory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return directory{}, err
	}
	return directory{path}, disk.MkdirAll(path, 0o700)
}

func (d directory) open(name string, create bool) (file, error) {
	flags := os.O_RDWR
	if create {
		flags |= os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(filepath.Join(d.path, name), flags, 0o600)
	if err != nil {
		return nil, err
	}
	return diskFile{f}, nil
}

func (d directory) rename(from, to string) error {
	return os.Rename(filepath.Join(d.path, from), filepath.Join(d.path, to))
}

func (d directory) remove(name string) error { return os.Remove(filepath.Join(d.path, name)) }

func (d directory) list() ([]string, error) {
	f, err := os.Open(d.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(0)
}

func (d directory) checkName(name string, f file) error {
	path := filepath.Join(d.path, name)
	if f.(diskFile).hasPath(path) { // This is only a shortcut.
		return nil
	}
	opened, err := f.(diskFile).Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(path)
	if os.SameFile(opened, named) {
		return nil
	}
	cause := cmp.Or(err, fmt.Errorf("%s was replaced", path))
	return fmt.Errorf("the file changed while in use: %v; check it, and start again", cause)
}

func (d directory) syncDir() error { return disk.SyncDir(d.path) }

func (d directory) lock(name string) (io.Closer, error) {
	f, err := disk.LockWithPID(filepath.Join(d.path, name))
	if err != nil {
		return nil, err // returning f would wrap a nil pointer in a non-nil interface
	}
	return f, nil
}

type diskFile struct{ *os.File }

func (f diskFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
