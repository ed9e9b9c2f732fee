package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dongne/internal/disk"
	"dongne/internal/sharedlog"
)

const (
	snapshotName = "snapshot"
	unfinished   = ".tmp" // ends the names of files that are not yet whole
)

// files keeps the newest snapshot of a log in a directory.
type files struct{ dir string }

// unique lets several processes write the same file without sharing a temporary one.
var unique = disk.Options{Unique: true, Suffix: unfinished}

// openFiles creates the directory, and removes the files that a crash left unfinished.
func openFiles(dir string) (*files, error) {
	if err := disk.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	left, err := fs.Glob(os.DirFS(dir), "*"+unfinished)
	for _, name := range left {
		err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
	}
	return &files{dir}, err
}

// SaveSnapshot implements live.SnapshotStore.
func (s *files) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	return s.SaveSnapshotParts(ctx, slot, data)
}

// SaveSnapshotParts implements live.PartsStore.
func (s *files) SaveSnapshotParts(_ context.Context, slot uint64, parts ...[]byte) error {
	err := disk.Write(s.SnapshotFile(), unique, func(f *os.File) error {
		for _, part := range parts {
			if _, err := f.Write(part); err != nil {
				return err
			}
		}
		return nil
	})
	if disk.IsFull(err) {
		err = fmt.Errorf("%w: %w", sharedlog.ErrFull, err)
	}
	if err != nil {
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
