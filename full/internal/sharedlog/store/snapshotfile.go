package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
)

const (
	snapshotName = "snapshot"
	tempSuffix   = ".tmp" // marks files that are not completely written
)

// localSnapshot stores this process's newest snapshot of a shared log in a directory.
type localSnapshot struct{ dir string }

// uniqueTemp lets several processes write the same file without sharing a temporary one.
var uniqueTemp = disk.Options{Unique: true, Suffix: tempSuffix}

// openLocalSnapshot creates the directory, and removes the files that a crash left unfinished.
func openLocalSnapshot(dir string) (*localSnapshot, error) {
	if err := disk.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	leftovers, err := fs.Glob(os.DirFS(dir), "*"+tempSuffix)
	for _, name := range leftovers {
		err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
	}
	return &localSnapshot{dir}, err
}

// SaveSnapshot implements live.SnapshotStore.
func (s *localSnapshot) SaveSnapshot(ctx context.Context, slot uint64, data []byte) error {
	return s.SaveSnapshotParts(ctx, slot, data)
}

// SaveSnapshotParts implements live.PartsStore.
func (s *localSnapshot) SaveSnapshotParts(_ context.Context, slot uint64, parts ...[]byte) error {
	err := disk.Write(s.SnapshotFile(), uniqueTemp, func(f *os.File) error {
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

// SnapshotFile returns the path of the snapshot, for error messages.
func (s *localSnapshot) SnapshotFile() string { return filepath.Join(s.dir, snapshotName) }

// OpenSnapshot implements live.FileStore. The caller verifies the state.
func (s *localSnapshot) OpenSnapshot(context.Context) (sharedlog.SnapshotFile, error) {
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
