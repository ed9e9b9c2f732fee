// This file keeps a second process, and the data of another program, out of a directory.

package journal

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"strings"
)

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
