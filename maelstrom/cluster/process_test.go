//go:build unix

package cluster

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A node that ends leaves no process behind that it had started.
func TestChildren(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	ignore := func([]byte) {}
	p, err := spawn("/bin/sh", []string{"-c", `exec 3>"$0"; sleep 100000 & exit 3`, fifo}, os.Environ(), io.Discard, ignore, ignore)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := os.ReadFile(fifo) // until nobody holds its other end
		ended <- err
	}()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the child still runs")
		p.group.Signal(syscall.SIGKILL)
	}
	<-p.ended
}

// What was in the pipe is read though the deadline is over, and a child that holds it open keeps nobody.
func TestLastWords(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	if _, err := w.WriteString("one\ntwo"); err != nil {
		t.Fatal(err)
	}
	r.SetReadDeadline(time.Now().Add(-time.Second))
	var got []string
	readLines(&lastWords{File: r}, func(line []byte, _ bool) { got = append(got, string(line)) })
	if strings.Join(got, " ") != "one two" {
		t.Errorf("lines %q", got)
	}
}

// Windows runs no scripts.
func TestCheckExtension(t *testing.T) {
	if err := checkExtension(`node.EXE`); err != nil {
		t.Error(err)
	}
	if err := checkExtension(`node.py`); err == nil || !strings.Contains(err.Error(), "give the interpreter") {
		t.Errorf("of a script: %v", err)
	}
}
