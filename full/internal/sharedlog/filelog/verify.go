package filelog

import (
	"crypto/rand"
	"io"
	"io/fs"
	"maps"
	"slices"
)

// Verify runs the recovery of a lazy [Open] on the files of one directory, given by name, and
// returns its result. It changes nothing and takes no lock.
func Verify(files map[string]*io.SectionReader) (Report, error) {
	l := &Log{files: dryRun(files), random: rand.Reader, grow: growBytes, lazy: true}
	return l.recoverState()
}

// IsFloor reports whether a file starts like a log's floor file.
func IsFloor(content io.ReaderAt) bool {
	magic := make([]byte, len(floorMagic))
	_, err := content.ReadAt(magic, 0)
	return err == nil && string(magic) == floorMagic
}

// dryRun is a fileSystem that ignores all changes.
type dryRun map[string]*io.SectionReader

func (d dryRun) open(name string, create bool) (file, error) {
	if d[name] == nil && !create {
		return nil, fs.ErrNotExist
	}
	return dryRunFile{d[name]}, nil
}

func (d dryRun) list() ([]string, error)      { return slices.Collect(maps.Keys(d)), nil }
func (dryRun) rename(_, _ string) error       { return nil }
func (dryRun) remove(string) error            { return nil }
func (dryRun) checkName(string, file) error   { return nil }
func (dryRun) syncDir() error                 { return nil }
func (dryRun) lock(string) (io.Closer, error) { return dryRunFile{}, nil }

type dryRunFile struct{ *io.SectionReader }

func (f dryRunFile) Size() (int64, error)                    { return f.SectionReader.Size(), nil }
func (dryRunFile) WriteAt(data []byte, _ int64) (int, error) { return len(data), nil }
func (dryRunFile) Truncate(int64) error                      { return nil }
func (dryRunFile) Sync() error                               { return nil }
func (dryRunFile) Close() error                              { return nil }
