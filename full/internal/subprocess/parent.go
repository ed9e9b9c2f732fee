package subprocess

import (
	"io"
	"io/fs"
	"os"
)

// watchVariable tells a child of Exec that its standard input is a pipe whose other end only the
// parent holds. The kernel closes that end when the parent exits for any reason, and the child then
// reads the end of the file; see pipe(7).
const watchVariable = "DONGNE_WATCH_STDIN"

// WatchParent returns a channel that is closed when the process that started this one with [Exec]
// has exited. If this process was started in another way, the channel is nil and standard input is
// not read. Call it once, before you start any process.
func WatchParent() <-chan struct{} {
	isWatched := os.Getenv(watchVariable) != ""
	os.Unsetenv(watchVariable) // the children of this process have other inputs
	// A program that does not call WatchParent passes the variable on, usually without the pipe.
	info, err := os.Stdin.Stat()
	if !isWatched || err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return nil
	}
	exited := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(exited)
	}()
	return exited
}
