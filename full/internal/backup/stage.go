package backup

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog/store"
)

// The staging directory is a subdirectory of the restore's target directory, and is named
// store.RestoringName. No service starts while the staging directory exists. It contains:
//
//	LOCK     held with flock by the running restore
//	id       random; stays the same when an interrupted restore is run again
//	moved    the names that were, or were about to be, moved into the target; separated by zero bytes
//	files/   the archive's files
//	keys/    the archive's keys, a directory for each log (keys.go)
const (
	idName    = "id"
	movedName = "moved"
)

// stage is the staging directory of a restore.
type stage struct {
	target, dir   string
	id            string
	lock          *os.File
	createdTarget bool
	resumed       bool // an earlier attempt was interrupted
}

// openStage creates the staging directory, or reuses the one that an interrupted restore left
// behind. Unless the restore replaces data, it fails if the target has any that did not come from
// that interrupted restore.
func openStage(target string, replaces bool) (*stage, error) {
	s := &stage{target: target, dir: filepath.Join(target, store.RestoringName)}
	if err := s.checkEmpty(); err != nil && !replaces {
		return nil, err
	}
	_, err := os.Stat(target)
	s.createdTarget = errors.Is(err, fs.ErrNotExist)
	_, err = os.Stat(s.dir)
	s.resumed = err == nil
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(target)), 0o755); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	s.lock, err = disk.Lock(filepath.Join(s.dir, lockName), 0o600)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("DATA_DIR: another restore into %s is running", target)
	}
	if err != nil {
		return nil, err
	}
	if err := s.reset(); err != nil {
		s.lock.Close()
		return nil, err
	}
	return s, nil
}

func (s *stage) files() string { return filepath.Join(s.dir, filesDir) }

func (s *stage) keys() string { return filepath.Join(s.dir, keysDir) }

// reset empties the staging directory, and reads or creates the ID.
func (s *stage) reset() error {
	for _, dir := range []string{s.files(), s.keys()} {
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
			return err
		}
	}
	id, _ := os.ReadFile(filepath.Join(s.dir, idName)) // the first attempt has none
	s.id = string(id)
	if s.id != "" {
		return nil
	}
	s.id = rand.Text()
	return os.WriteFile(filepath.Join(s.dir, idName), []byte(s.id), 0o600)
}

// movedNames returns the names of the entries that an interrupted restore has moved into the
// target.
func (s *stage) movedNames() []string {
	list, _ := os.ReadFile(filepath.Join(s.dir, movedName)) // absent until the first move
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 })
}

// oldNames returns the entries that the target had before the restore, including caches.
func (s *stage) oldNames() (names []string, err error) {
	entries, err := os.ReadDir(s.target)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	allowed := append(s.movedNames(), store.RestoringName, lostFound)
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), store.ReplacedPrefix) && !slices.Contains(allowed, entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

func (s *stage) checkEmpty() error {
	names, err := s.oldNames()
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(s.target, name, cacheTag)); err != nil {
			return fmt.Errorf("DATA_DIR: %s is not empty (it contains %s), and a restore never overwrites "+
				"data; stop the services, and add -repair to see what needs restoring", s.target, name)
		}
	}
	return err
}

// moveIn moves the entries of a staged directory into the target, durably.
func (s *stage) moveIn(from string) error {
	if err := s.checkEmpty(); err != nil {
		return err
	}
	if err := store.ChownToOwnerOf(s.target, from); err != nil {
		return err
	}
	for _, name := range s.movedNames() {
		if err := os.RemoveAll(filepath.Join(s.target, name)); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	err = os.WriteFile(filepath.Join(s.dir, movedName), []byte(strings.Join(names, "\x00")), 0o600)
	if err != nil {
		return err
	}
	syscall.Sync()
	for _, name := range names {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(s.target, name)); err != nil {
			return err
		}
	}
	syscall.Sync()
	return nil
}

// finish removes the staging directory, which lets the services start. It renames the directory
// before deleting it, so that a crash cannot leave a staging directory that has lost its ID or its
// list of moved names.
func (s *stage) finish() error {
	// The ".done" directory can exist already. If an earlier restore was killed in this function,
	// it left that directory behind, and a later backup included it.
	done := s.dir + ".done"
	if err := errors.Join(s.reset(), os.RemoveAll(done)); err != nil {
		return err
	}
	if err := os.Rename(s.dir, done); err != nil {
		return err
	}
	defer syscall.Sync()
	return os.RemoveAll(done)
}

// abandon ends a restore that was rejected before it wrote anything outside the staging directory.
func (s *stage) abandon() error {
	if s.resumed {
		return s.reset() // an interrupted attempt is still incomplete, so the directory must stay
	}
	if err := os.RemoveAll(s.dir); err != nil || !s.createdTarget {
		return err
	}
	return os.Remove(s.target)
}
