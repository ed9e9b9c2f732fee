//go:build unix

package cluster

import (
	"os"
	"strings"
	"testing"
	"time"
)

// What was in the pipe is read though the deadline is over, and a child that holds it open keeps nobody.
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
		t.Errorf("lines %q", got)
	}
}

// Windows runs no scripts.
func TestCheckExtension(t *testing.T) {
	if err := checkExtension(`node.EXE`); err != nil {
		t.Error(err)
	}
	if err := checkExtension(`node.py`); err == nil || !strings.Contains(err.Error(), "paths of the interpreter") {
		t.Errorf("of a script: %v", err)
	}
}
