package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dongne/full/internal/disk"
)

const (
	// maxProcesses limits how many processes can use one data directory at the same time.
	maxProcesses = 64
	// abandonedAfter is how long the checkpoint of an additional process is kept after its last
	// change, in case another process starts and can use it.
	abandonedAfter = 24 * time.Hour
)

// numberedPath returns the path of the checkpoint directory with the given number. Processes that
// share a data directory each need their own checkpoint directory. Numbers start at 1. The
// directories are called NAME, NAME.2, NAME.3 and so on.
func (d *Dir) numberedPath(number int) string {
	path := filepath.Join(d.config.DataDir, DirName, d.config.Name)
	if number > 1 {
		path += fmt.Sprintf(".%d", number)
	}
	return path
}

// chooseDirectory sets d.path to the first directory that no other process is using, and locks it.
func (d *Dir) chooseDirectory() error {
	root := filepath.Join(d.config.DataDir, DirName)
	for number := 1; number <= maxProcesses; number++ {
		d.path = d.numberedPath(number)
		err := d.lockDirectory()
		if errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w; make this user the owner of the data directory, "+
				"or delete %s if another user created it", err, root)
		}
		if !errors.Is(err, disk.ErrLocked) {
			return err
		}
	}
	return fmt.Errorf("%d other processes are using %s; give each its own directory", maxProcesses, root)
}

// lockDirectory creates and locks the directory, unless this Dir already holds the lock. It returns
// an error if the Dir has failed or is closed.
func (d *Dir) lockDirectory() error {
	if d.fileLock != nil || d.Err() != nil {
		return d.Err()
	}
	if err := disk.MarkCache(filepath.Dir(d.path)); err != nil {
		return err
	}
	if err := disk.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	var err error
	d.fileLock, err = disk.Lock(filepath.Join(d.path, lockName), 0o600)
	return err
}

// clearAbandoned deletes the checkpoints that additional processes have left behind, for example
// after a restart in which the old and the new process overlapped. They waste space, because each
// of them is a copy of the entire history.
func (d *Dir) clearAbandoned() {
	for number := 2; number <= maxProcesses; number++ {
		path := d.numberedPath(number)
		info, err := os.Stat(path)
		if err != nil || time.Since(info.ModTime()) < abandonedAfter {
			continue
		}
		lock, err := disk.Lock(filepath.Join(path, lockName), 0o600)
		if err != nil {
			continue // usually because another process holds the lock
		}
		// Keep the lock file, because a process that is starting might already have opened that
		// file.
		if err := errors.Join(newFiles(path).removeAllExcept(), lock.Close()); err != nil {
			d.config.Logger.Warn("cannot delete an unused checkpoint", "dir", path, "error", err)
		}
	}
}
