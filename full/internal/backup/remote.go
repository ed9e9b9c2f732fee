package backup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"

	"dongne/full/internal/terminal"
)

// countCommand is an internal command of the services. The gateway does not contain the services'
// code, so it counts a service's data by running that service's executable with this command. The
// child process reads the items from standard input, as a tar stream whose entries are named
// <kind>/<slot>/<name>. It writes the summary to standard output.
const countCommand = "backup-count"

// countedServices are the services that support countCommand. The gateway does not try the command
// on any other executable, because an executable that ignores its arguments would start serving
// requests.
var countedServices = []string{"auth", "chat", "geo", "logs", "pay", "search"}

// remoteCounter is a Counter in another process.
type remoteCounter struct {
	process        *exec.Cmd
	input          io.WriteCloser
	buffer         *bufio.Writer
	items          *tar.Writer
	stdout, stderr bytes.Buffer
}

func startCounter(ctx context.Context, find FindExecutable, service string) (Counter, error) {
	executable, release, err := find(ctx, service)
	if err != nil {
		return nil, err
	}
	defer release() // once the process has started, its executable can be deleted
	r := &remoteCounter{process: exec.CommandContext(ctx, executable, countCommand)}
	r.process.Stdout, r.process.Stderr = &r.stdout, &r.stderr
	r.input, err = r.process.StdinPipe()
	if err == nil {
		err = r.process.Start()
	}
	if err != nil {
		return nil, err
	}
	r.buffer = bufio.NewWriterSize(r.input, 1<<16)
	r.items = tar.NewWriter(r.buffer)
	return r, nil
}

func (r *remoteCounter) Add(item Item) error {
	name := fmt.Sprintf("%s/%d/%s", item.Kind, item.Slot, item.Name)
	if err := r.items.WriteHeader(&tar.Header{Name: name, Size: item.Size}); err != nil {
		return err
	}
	_, err := io.Copy(r.items, item.Body)
	return err
}

func (r *remoteCounter) Summary() (string, error) {
	sendErr := errors.Join(r.items.Close(), r.buffer.Flush(), r.input.Close())
	if err := r.process.Wait(); err != nil {
		message, _, _ := strings.Cut(r.stderr.String(), "\n")
		return "", fmt.Errorf("%s (%w)", message, err)
	}
	return strings.TrimSpace(r.stdout.String()), sendErr
}

// serveCounter returns the implementation of countCommand.
func serveCounter(counter Counter) terminal.Func {
	return withExitCode(func(_ context.Context, c *terminal.Command, _ []string) error {
		guarded := newGuardedCounter(counter)
		readErr := readItems(c.Stdin, guarded)
		summary, err := guarded.Summary()
		if err := cmp.Or(readErr, err); err != nil {
			return err
		}
		_, err = fmt.Fprintln(c.Stdout, summary)
		return err
	})
}

func readItems(input io.Reader, counter Counter) error {
	items := tar.NewReader(bufio.NewReaderSize(input, 1<<16))
	for {
		header, err := items.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		kind, rest, _ := strings.Cut(header.Name, "/")
		number, name, _ := strings.Cut(rest, "/")
		slot, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return fmt.Errorf("invalid item %q", header.Name)
		}
		err = counter.Add(Item{Kind: Kind(kind), Name: name, Slot: slot, Size: header.Size, Body: items})
		if err != nil {
			return err
		}
	}
}
