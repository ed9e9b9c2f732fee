package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
)

// A Dir is a directory of journals. They fail together, because a record in one can depend on a
// record in another. A Dir is safe for concurrent use.
type Dir struct {
	Path string

	log     *slog.Logger
	lock    io.Closer       // nil if there is none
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

// open returns a file for appending. It first syncs the file, because a killed process can leave
// records that are readable but not yet on disk.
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

// A failure is the reason why the journals of a Dir accept no more records.
type failure struct{ error }

// OutcomeUnknown marks the error for package serve. The next start may still find the record.
func (failure) OutcomeUnknown() {}

// fail stops all writes, and returns the first failure.
func (d *Dir) fail(cause error) error {
	d.cancel(failure{cause})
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
	d.fail(errors.New("the journals are closed"))
	for _, file := range d.files {
		file.Close() // Each write was synced, so an error here loses nothing.
	}
	if d.lock != nil {
		d.lock.Close()
	}
}

const maxSocketPathBytes = 100 // macOS allows 103, and Linux 107.

// LockDir creates a directory, and fails if it belongs to another process or program. Go has no
// portable file lock, so the owner listens on a socket in the directory until [Dir.Close].
func LockDir(path string, log *slog.Logger) (*Dir, error) {
	if err := RejectFullData(path); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(path, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	if IsLocked(path) {
		const advice = "stop it, or set DATA_DIR"
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; %s", path, advice)
	}

	socket, cleanUp := socketIn(path)
	defer cleanUp()
	os.Remove(socket) // A process that was killed leaves its socket behind.
	dir := NewDir(path, log)
	listener, err := net.Listen("unix", socket)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return dir, nil
	}
	go http.Serve(listener, http.NotFoundHandler()) // A full queue would look like no owner.
	dir.lock = listener
	return dir, nil
}

// IsLocked reports whether a running process has locked a directory.
func IsLocked(path string) bool {
	socket, cleanUp := socketIn(path)
	defer cleanUp()
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// socketIn returns a path of dir's socket, which is valid until cleanUp. If the direct path is too
// long for a socket, it leads through a temporary link.
func socketIn(dir string) (path string, cleanUp func()) {
	path = filepath.Join(dir, "lock")
	if len(path) <= maxSocketPathBytes {
		return path, func() {}
	}
	link := filepath.Join(os.TempDir(), rand.Text()[:12])
	target, _ := filepath.Abs(dir)
	os.Symlink(target, link) // If this fails, so does the use of the socket.
	return filepath.Join(link, "lock"), func() { os.Remove(link) }
}

// RejectFullData fails if dir or one of the given subdirectories has files of the larger services.
// This program would ignore them, and start empty.
func RejectFullData(dir string, subdirs ...string) error {
	type mark struct{ pattern, program string }
	marks := []mark{{"auth/store.json", "."}, {"gateway/0000000000*.log", "."}} // the gateway's
	for _, subdir := range append([]string{"."}, subdirs...) {
		for _, name := range []string{"store.json", "timeline.json", "*/0000000000*.log"} {
			marks = append(marks, mark{path.Join(subdir, name), ownProgram()})
		}
	}
	for _, mark := range marks {
		files, _ := fs.Glob(os.DirFS(dir), mark.pattern)
		if len(files) > 0 {
			absolute, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, absolute)
		}
	}
	return nil
}

// ownProgram returns the argument of "go run" for this program, such as ./chat.
func ownProgram() string {
	build, _ := debug.ReadBuildInfo()
	return "." + strings.TrimPrefix(build.Path, build.Main.Path)
}
