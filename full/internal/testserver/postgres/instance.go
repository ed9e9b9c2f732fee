package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/testserver/daemon"
)

// instance is what a Server and a Pooler have in common: a process with its own directory and port.
type instance struct {
	process daemon.Process
	dir     string
	addr    string
	ready   func(context.Context) bool
}

// prepare chooses the user that will run the given program, and creates the instance's directory
// inside the directory parent.
func (in *instance) prepare(program, parent string, output io.Writer) error {
	owner, err := daemon.UnprivilegedUser()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(parent, "dongne-"+filepath.Base(program)+"-")
	if err != nil {
		return err
	}
	in.dir, err = filepath.Abs(dir)
	if err != nil {
		return errors.Join(err, os.Remove(dir))
	}
	in.process = daemon.Process{
		Path: program, Env: []string{"LC_ALL=C"}, Dir: in.dir, User: owner, Output: output,
	}
	if err := in.chown(in.dir); err != nil {
		return errors.Join(err, os.Remove(dir))
	}
	return nil
}

func (in *instance) chown(path string) error {
	if in.process.User == nil {
		return nil
	}
	return os.Lchown(path, in.process.User.UID, in.process.User.GID)
}

// writeFile writes a file that only the process's user can read, and returns its path.
func (in *instance) writeFile(name string, data []byte) (string, error) {
	// Another user may own the directory and could have put symbolic links in it. An os.Root does
	// not follow links that lead out of the directory.
	root, err := os.OpenRoot(in.dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	if err := root.WriteFile(name, data, 0o600); err != nil {
		return "", err
	}
	path := filepath.Join(in.dir, name)
	return path, in.chown(path)
}

// runAsOwner runs a program to completion, as the process's user.
func (in *instance) runAsOwner(ctx context.Context, program string, args ...string) error {
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = in.dir, in.process.Env
	cmd.Stdout, cmd.Stderr = &output, &output
	runtime.LockOSThread() // Linux kills the child when the thread that started it exits
	defer runtime.UnlockOSThread()
	_, err := subprocess.StartAs(cmd, in.process.User)
	if errors.Is(err, os.ErrPermission) && in.process.User != nil {
		return fmt.Errorf("%w; the user nobody must be able to run it and to enter %s", err, in.dir)
	}
	if err != nil {
		return err
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(program), err, bytes.TrimSpace(output.Bytes()))
	}
	return nil
}

// startOnFreePort reserves a port, passes it to configure, and starts the process.
func (in *instance) startOnFreePort(ctx context.Context, configure func(port string) error) error {
	addrs, err := subprocess.ReserveAddrs(1)
	if err != nil {
		return err
	}
	in.addr = addrs[0]
	if err := configure(in.port()); err != nil {
		return err
	}
	return in.launch(ctx)
}

// launch starts the process and waits until it is ready.
func (in *instance) launch(ctx context.Context) error {
	if err := in.process.Launch(); err != nil {
		return err
	}
	return daemon.Poll(ctx, func() (bool, error) { return in.ready(ctx), in.process.Err() })
}

func (in *instance) port() string {
	_, port, _ := net.SplitHostPort(in.addr) // the address is from a listener
	return port
}

// Addr returns the address, as host:port. It stays the same after a restart.
func (in *instance) Addr() string { return in.addr }

// Pid returns the ID of the main process, or 0 if it is not running.
func (in *instance) Pid() int { return in.process.Pid() }

// Err returns nil while the server is running. If it has exited, the error has its last output.
func (in *instance) Err() error { return in.process.Err() }

// Kill crashes the server and waits until it has exited. PostgreSQL's processes exit without writing
// anything, and the next start recovers from the write-ahead log. The signal is SIGQUIT, because
// SIGKILL would not reach the server's child processes, which each have their own process group.
func (in *instance) Kill() error { return in.process.Stop(syscall.SIGQUIT) }

// Restart starts the server again with the same data and port, and returns when it accepts
// connections. A server that is still running is killed first.
func (in *instance) Restart(ctx context.Context) error {
	if err := in.Kill(); err != nil {
		return err
	}
	return daemon.Poll(ctx, func() (bool, error) {
		err := in.launch(ctx)
		// An outgoing connection may hold the port for a while, so try again.
		if errors.Is(err, daemon.ErrPortTaken) {
			return false, nil
		}
		return true, err
	})
}

// Close kills the server and deletes its directory.
func (in *instance) Close() error {
	return errors.Join(in.Kill(), os.RemoveAll(in.dir))
}
