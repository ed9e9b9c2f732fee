package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"dongne/full/internal/history"
)

// syncEveryBytes limits how much is written to a history file between two syncs. The service's log
// might be on the same disk, and an append to that log should not have to wait until the disk has
// written an entire large file.
const syncEveryBytes = 4 << 20

// mappedFiles maps the history files of a directory into memory. The kernel loads their pages on
// demand, and can reclaim the pages at any time. Files are never written through a mapping, so a
// full disk causes an ordinary error instead of a memory fault.
type mappedFiles struct {
	dir string

	mu sync.Mutex
	// mappings holds each file's mappings, by name. A file that grows gets a new, larger
	// mapping, and keeps the older ones because readers might still use them.
	mappings map[string][][]byte
}

func newFiles(dir string) *mappedFiles {
	return &mappedFiles{dir: dir, mappings: map[string][][]byte{}}
}

// open returns the files that a manifest lists, with their contents.
func (fs *mappedFiles) open(m *manifest) ([]history.File, error) {
	var opened []history.File
	for _, listed := range m.files {
		content, err := fs.openFile(listed.Name(), listed.size)
		if err != nil {
			return nil, err
		}
		listed.Content = content
		opened = append(opened, listed.File)
	}
	return opened, nil
}

func (fs *mappedFiles) openFile(name string, size int) ([]byte, error) {
	f, err := os.Open(filepath.Join(fs.dir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() < int64(size) {
		return nil, fmt.Errorf("%w: %s has %d bytes, want %d", history.ErrDamaged, name, info.Size(), size)
	}
	return fs.content(name, f, size)
}

// content returns the first size bytes of an open file. It maps the file into memory, unless an
// existing mapping is long enough.
func (fs *mappedFiles) content(name string, f *os.File, size int) ([]byte, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	mappings := fs.mappings[name]
	if len(mappings) > 0 && len(mappings[len(mappings)-1]) >= size {
		return mappings[len(mappings)-1][:size:size], nil
	}
	mapping, err := mapFile(f, size)
	if err != nil {
		return nil, fmt.Errorf("map %s into memory: %w", f.Name(), err)
	}
	fs.mappings[name] = append(mappings, mapping)
	return mapping[:size:size], nil
}

// setReadAhead turns the kernel's read-ahead on or off for the named files. With read-ahead, the
// kernel also loads the neighboring pages when it has to read a page, which speeds up a scan. But
// if the history does not fit into memory, read-ahead makes a lookup several times slower, and
// evicts the pages that other lookups need.
func (fs *mappedFiles) setReadAhead(names []string, on bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, name := range names {
		for _, mapping := range fs.mappings[name] {
			adviseReadAhead(mapping, on)
		}
	}
}

// unmap releases the mappings of a file. The caller must make sure that they are no longer in use.
func (fs *mappedFiles) unmap(name string) error {
	fs.mu.Lock()
	mappings := fs.mappings[name]
	delete(fs.mappings, name)
	fs.mu.Unlock()
	var err error
	for _, mapping := range mappings {
		err = errors.Join(err, unmapFile(mapping))
	}
	return err
}

// remove unmaps and deletes files.
func (fs *mappedFiles) remove(names []string) error {
	var err error
	for _, name := range names {
		err = errors.Join(err, fs.unmap(name), os.RemoveAll(filepath.Join(fs.dir, name)))
	}
	return err
}

// removeAllExcept deletes all files in the directory except the lock file and the given files.
func (fs *mappedFiles) removeAllExcept(keep ...string) error {
	entries, err := os.ReadDir(fs.dir)
	if err != nil {
		return err
	}
	var others []string
	for _, entry := range entries {
		if entry.Name() != lockName && !slices.Contains(keep, entry.Name()) {
			others = append(others, entry.Name())
		}
	}
	return fs.remove(others)
}

// close releases all mappings. Do not call it concurrently with another method.
func (fs *mappedFiles) close() error {
	var err error
	for name := range fs.mappings {
		err = errors.Join(err, fs.unmap(name))
	}
	return err
}

// A writer is the history.Disk for one flush or merge.
type writer struct {
	ctx     context.Context
	files   *mappedFiles
	created []string
}

func (fs *mappedFiles) newWriter(ctx context.Context) *writer { return &writer{ctx: ctx, files: fs} }

// Write implements history.Disk.
func (w *writer) Write(name string, fill func(io.WriterAt) (int, error)) ([]byte, error) {
	path := filepath.Join(w.files.dir, name)
	w.files.mu.Lock()
	isNew := len(w.files.mappings[name]) == 0
	w.files.mu.Unlock()
	flags := os.O_RDWR
	if isNew {
		flags |= os.O_CREATE
		w.created = append(w.created, name)
	}
	f, err := os.OpenFile(path, flags, 0o600)
	if !isNew && errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s was deleted", history.ErrDamaged, name)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close() // the error can be ignored, because Sync reports failed writes
	size, err := fill(&syncingFile{ctx: w.ctx, file: f})
	if err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, err
	}
	content, err := w.files.content(name, f, size)
	w.files.setReadAhead([]string{name}, false)
	return content, err
}

// discard deletes the files that the writer has created, to free their space after a failure. If a
// file cannot be deleted now, the next Open deletes it.
func (w *writer) discard() { w.files.remove(w.created) }

// A syncingFile syncs its file whenever syncEveryBytes have been written. Its writes fail once its
// context is done.
type syncingFile struct {
	ctx      context.Context
	file     *os.File
	unsynced int
}

func (s *syncingFile) WriteAt(data []byte, offset int64) (int, error) {
	written := 0
	for chunk := range slices.Chunk(data, syncEveryBytes) {
		if err := s.ctx.Err(); err != nil {
			return written, err
		}
		n, err := s.file.WriteAt(chunk, offset+int64(written))
		written += n
		s.unsynced += n
		if err == nil && s.unsynced >= syncEveryBytes {
			s.unsynced = 0
			err = s.file.Sync()
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
