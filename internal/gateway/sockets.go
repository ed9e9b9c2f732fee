package gateway

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

const socketDirPattern = ".sockets-*"

// makeSocketDir creates a directory for the services' sockets, with the mode 0700. Any other user of
// the machine could connect to a TCP port, and act as the administrator. It prefers dataDir, but a
// socket's path has only about 100 bytes, and some file systems have no sockets.
func makeSocketDir(dataDir string, names []string) (string, error) {
	leftovers, _ := fs.Glob(os.DirFS(dataDir), socketDirPattern) // from killed gateways
	for _, name := range leftovers {
		os.RemoveAll(filepath.Join(dataDir, name))
	}

	var failures []error
	for _, parent := range []string{dataDir, os.TempDir()} {
		parent, _ = filepath.Abs(parent) // If this fails, "" stands for the temporary directory.
		dir, err := os.MkdirTemp(parent, socketDirPattern)
		if err == nil {
			err = trySockets(dir, names)
		}
		if err == nil {
			return dir, nil
		}
		os.Remove(dir)
		failures = append(failures, err)
	}
	return "", fmt.Errorf("cannot create sockets in DATA_DIR or TMPDIR; set TMPDIR to a short path: %w",
		errors.Join(failures...))
}

func trySockets(dir string, names []string) error {
	for _, name := range names {
		listener, err := net.Listen("unix", filepath.Join(dir, name))
		if err != nil {
			return err
		}
		listener.Close()
	}
	return nil
}

// dial connects to the socket of the service that is the URL's host.
func (g *Gateway) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	service, _, _ := net.SplitHostPort(addr)
	return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(g.socketDir, service))
}
