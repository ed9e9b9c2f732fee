//go:build system && unix

package cluster

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dongne/full/internal/testutil/testwait"
)

func TestChildrenOfExitedNodeAreKilled(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	ignore := func([]byte) {}
	// The shell opens the FIFO, starts a child that inherits it, and exits.
	p, err := spawn("/bin/sh", []string{"-c", `exec 3>"$0"; sleep 100000 & exit 3`, fifo},
		os.Environ(), io.Discard, ignore, ignore)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := os.ReadFile(fifo) // returns when no process has the FIFO open for writing
		ended <- err
	}()
	if err := testwait.Receive(t, "the end of the child", ended); err != nil {
		t.Error(err)
	}
	<-p.exited
}
