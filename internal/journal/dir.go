package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

// A Dir is a directory of journals. They fail together, because a record in one can depend on a
// record in another. A Dir is safe for concurrent use.
type Dir struct {
	Path string

	Syncs, WrittenBytes atomic.Int64 // of the batches so far, for metrics

	log     *slog.Logger
	lock    *os.File        // nil if there is none
	working context.Context // canceled by the first failure, which is its cause
	cancel  context.CancelCauseFunc

	mu        sync.Mutex
	files     map[string]*os.File // by path
	openBatch *batch              // nil once its write has started
	commitAll func()              // writes all batches so far, or waits for that
}

// NewDir returns a directory without locking it. Use [LockDir], unless something else ensures that
// no other process writes there.
func NewDir(path string, log *slog.Logger) *Dir {
	d := &Dir{Path: path, log: log, files: map[string]*os.File{}, commitAll: func() {}}
	d.working, d.cancel = context.WithCancelCause(context.Background())
	return d
}

// open returns a file for appending. It first rewrites the file's end, because a kill or a failed
// sync can leave records that are readable but not on disk.
func (d *Dir) open(path string) (*os.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.Err(); err != nil {
		return nil, err
	}
	if d.files[path] != nil {
		return nil, fmt.Errorf("%s is in use; choose another name", path)
	}
	if err := CreateFile(path, nil); err != nil {
		return nil, err
	}
	if err := RewriteEnd(path); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	d.files[path] = file
	return file, err
}

// IsOpen reports whether [Open] was called for the named journal.
func (d *Dir) IsOpen(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.files[filepath.Join(d.Path, name)] != nil
}

// ErrFailed is in every error after which a Dir accepts no more records. The next startup may still
// find the records that were not acknowledged.
var ErrFailed = errors.New("the journals have stopped")

// fail stops all writes, and returns the first failure.
func (d *Dir) fail(cause error) error {
	d.cancel(fmt.Errorf("%w: %w", ErrFailed, cause))
	return d.Err()
}

// Err returns the first failure of a journal, or nil if all are usable.
func (d *Dir) Err() error { return context.Cause(d.working) }

// Watch returns a copy of ctx that is canceled when a journal fails. Stop the program then, because
// only a new start can find out what is on disk.
func (d *Dir) Watch(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(ctx)
	context.AfterFunc(d.working, func() { cancel(d.Err()) })
	return ctx
}

// Close closes the journals, and then releases the lock. All later writes fail.
func (d *Dir) Close() {
	d.Sync() // No record that this could lose was acknowledged.
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail(errors.New("they are closed"))
	for _, file := range d.files {
		file.Close() // Each write was synced, so an error here loses nothing.
	}
	if d.lock != nil {
		d.lock.Close()
	}
}
