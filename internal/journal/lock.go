// This file keeps a second process, and the data of another program, out of a directory.

package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"
)

// maxLockWait is for a process that is still exiting, such as the service of a killed gateway.
const maxLockWait = 2 * time.Second

// LockDir creates a directory, and locks it until [Dir.Close] or the process's exit. It fails if it
// cannot, or if the directory belongs to another program. The argument ownJournals is the name of
// this program's journal, or a pattern for fs.Glob.
func LockDir(path, ownJournals string, log *slog.Logger) (*Dir, error) {
	if other := findOtherData(path, ownJournals); other != "" {
		return nil, fmt.Errorf("DATA_DIR: %s has no data of this program, but has another program's "+
			"file %s; choose this program's directory, or an empty one", path, other)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	opened, err := os.Open(path) // Unlike a lock file, the directory cannot be deleted as stale.
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	if err := lock(opened); err != nil {
		opened.Close()
		return nil, fmt.Errorf("DATA_DIR: cannot lock %s: %w", path, err)
	}
	dir := NewDir(path, log)
	dir.lock = opened
	return dir, nil
}

func lock(file *os.File) error {
	for deadline := time.Now().Add(maxLockWait); time.Now().Before(deadline); {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
	return errors.New("another process is using it; stop that process, or choose another directory")
}

// dataFile matches the names of journals and stores, such as 00000000000000000001.log.
var dataFile = regexp.MustCompile(`^((.*\.)?journal|\d{20}\.log|(store|timeline)\.json)$`)

// findOtherData returns a journal or store in dir or in two levels of its subdirectories, but only
// if dir lacks this program's journals. The program would start empty, and look like it had lost them.
func findOtherData(dir, ownJournals string) string {
	if len(findFiles(dir, ownJournals)) > 0 {
		return ""
	}
	for _, name := range findFiles(dir, "*", "*/*", "*/*/*") {
		if dataFile.MatchString(filepath.Base(name)) && FileSize(filepath.Join(dir, name)) > 0 {
			return name
		}
	}
	return ""
}

// findFiles returns the names in dir that match a pattern, except for directories.
func findFiles(dir string, patterns ...string) (names []string) {
	files := os.DirFS(dir)
	for _, pattern := range patterns {
		matches, _ := fs.Glob(files, pattern) // It skips a directory that it cannot read.
		names = append(names, matches...)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := fs.Stat(files, name)
		return err == nil && info.IsDir()
	})
}
