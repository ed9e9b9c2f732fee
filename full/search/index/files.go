package index

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"dongne/full/internal/disk"
)

// createSegmentFile creates a segment file with the next number, calls write to fill it, and syncs
// it. The caller must hold diskMu.
func (x *Index) createSegmentFile(write func(io.Writer) error) (*os.File, error) {
	x.lastFileNumber++
	path := filepath.Join(x.dir, fmt.Sprintf("%08d%s", x.lastFileNumber, segmentSuffix))
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = disk.SyncDir(x.dir)
	}
	if err != nil {
		f.Close()
		os.Remove(path)
		return nil, err
	}
	return f, nil
}

// deleteUnusedFiles deletes the segment files that are neither in the manifest nor in use. It also
// advances lastFileNumber past all existing files. The caller must hold diskMu.
func (x *Index) deleteUnusedFiles() error {
	used := map[string]bool{}
	for _, entry := range x.savedSegments {
		used[entry.File] = true
	}
	for _, p := range *x.parts.Load() {
		used[p.storage.Load().file] = true
	}
	files, err := os.ReadDir(x.dir)
	for _, f := range files {
		var number uint64
		fmt.Sscanf(f.Name(), "%d", &number)
		x.lastFileNumber = max(x.lastFileNumber, number)
		if strings.HasSuffix(f.Name(), segmentSuffix) && !used[f.Name()] {
			err = errors.Join(err, os.Remove(filepath.Join(x.dir, f.Name())))
		}
	}
	return err
}

// tryDeleteUnusedFiles calls deleteUnusedFiles and only logs an error, because a later call will
// try again.
func (x *Index) tryDeleteUnusedFiles() {
	if err := x.deleteUnusedFiles(); err != nil {
		x.logger.Warn("cannot delete unused segments", "dir", x.dir, "error", err)
	}
}
