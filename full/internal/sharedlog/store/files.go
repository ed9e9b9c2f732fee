package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog/filelog"
)

var fileKind = &kind{
	engine: fileEngine,
	title:  "files",
	usage:  fileEngine,
	open:   func(s *Store, _ string) (backend, error) { return fileBackend{s}, nil },
}

// fileBackend stores logs in the data directory, for one process at a time. It needs no marker
// other than the directory's.
type fileBackend struct{ store *Store }

func (fileBackend) check(_ context.Context, dir *Directory) (location, error) {
	return location{found: dir.InFiles()}, nil
}

func (fileBackend) mark(context.Context, *Directory, location) (string, error) { return "", nil }

func (f fileBackend) openLog(_ context.Context, name string, trim Option) (Log, string, error) {
	options := filelog.Options{Lazy: trim == 0, ReadOnly: f.store.Offline}
	log, report, err := filelog.Open(filepath.Join(f.store.dir, name), options)
	if err != nil {
		return nil, "", err
	}
	return log, report.String(), nil
}

func (f fileBackend) setting(_ context.Context, name, value string) (string, error) {
	path := filepath.Join(f.store.dir, settingsName, name)
	if err := disk.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		// Unlike a rename, a link fails if another process has created the file first.
		err := disk.WriteFile(path, []byte(value), disk.Options{Unique: true, Rename: os.Link})
		if err != nil && !errors.Is(err, os.ErrExist) {
			return "", err
		}
	}
	data, err := os.ReadFile(path)
	return string(data), err
}
