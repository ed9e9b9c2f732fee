//go:build unix

package cluster

import (
	"os"
	"strings"
	"testing"
	"time"
)

// Data that is already in the pipe is read after the deadline, and the read ends even though a
// child still has the pipe open.
func TestDrainingReaderReadsPastDeadline(t *testing.T) {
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
	readLines(&drainingReader{File: r}, func(line []byte, _ bool) { got = append(got, string(line)) })
	if strings.Join(got, " ") != "one two" {
		t.Errorf("readLines() gave %q, want one and two", got)
	}
}

// Windows cannot execute scripts directly.
func TestCheckExtension(t *testing.T) {
	if err := checkExtension(`node.EXE`); err != nil {
		t.Error(err)
	}
	if err := checkExtension(`node.py`); err == nil || !strings.Contains(err.Error(), "paths of the interpreter") {
		t.Errorf("checkExtension(node.py) = %v, want advice to pass the interpreter", err)
	}
}
