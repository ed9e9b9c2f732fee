package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"dongne/internal/sharedlog"
)

const (
	snapshotName = "snapshot"
	unfinished   = ".tmp" // ends the names of files that are not yet whole
)

// files keeps the newest snapshot of a log in a directory.
type files struct{ dir string }

func openFiles(dir string) (*files, error) {
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	left, err := filepath.Glob(filepath.Join(escape(dir), "*"+unfinished))
	if err != nil {
		return nil, err
	}
	for _, path := range left { // by a process that ended while it wrote
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	return &files{dir}, nil
}

// escape makes a path match itself alone.
func escape(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

// SaveSnapshot implements live.SnapshotStore.
func (s *files) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	return s.SaveSnapshotParts(ctx, slot, data)
}

// SaveSnapshotParts implements live.PartsStore.
func (s *files) SaveSnapshotParts(_ context.Context, slot uint64, parts ...[]byte) error {
	if err := writeFile(s.dir, snapshotName, os.Rename, all(parts...)); err != nil {
		if isDiskFull(err) {
			err = fmt.Errorf("%w: %w", sharedlog.ErrFull, err)
		}
		return fmt.Errorf("store: save a snapshot of slot %d: %w", slot, err)
	}
	return nil
}

// SnapshotFile names the file, should it be damaged.
func (s *files) SnapshotFile() string { return filepath.Join(s.dir, snapshotName) }

// OpenSnapshot implements live.FileStore. The caller verifies the state.
func (s *files) OpenSnapshot(context.Context) (sharedlog.SnapshotFile, error) {
	file, err := os.Open(s.SnapshotFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("store: %w: no snapshot in %s", sharedlog.ErrAbsent, s.dir)
	}
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	return snapshotFile{file}, nil
}

type snapshotFile struct{ *os.File }

// Size implements sharedlog.SnapshotFile.
func (f snapshotFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// writeFile writes a whole file beside its name, and when it is on the disk gives it the name by place: os.Rename
// replaces what has the name, os.Link fails with os.ErrExist.
func writeFile(dir, name string, place func(from, to string) error, write func(*os.File) error) error {
	f, err := os.CreateTemp(dir, name+"-*"+unfinished)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // gone already when it was renamed
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := place(f.Name(), filepath.Join(dir, name)); err != nil {
		return err
	}
	return syncDir(dir)
}

// all writes these parts of a file.
func all(parts ...[]byte) func(*os.File) error {
	return func(f *os.File) error {
		for _, part := range parts {
			if _, err := f.Write(part); err != nil {
				return err
			}
		}
		return nil
	}
}

// makeDir makes a directory, durably, with what leads to it.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := makeDir(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return syncDir(parent)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
