package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/terminal"
	"dongne/full/internal/testutil/testcheck"
)

// TestCopyTruncateHole rotates the file of a program that keeps its write offset after the
// truncation, so that the file starts with NUL bytes.
func TestCopyTruncateHole(t *testing.T) {
	for _, size := range []int{100, 10_000, batchBytes + 1000} {
		m := newMachine(t)
		all := jsonLines("first", size)
		m.write("a.log", all)
		m.ingest("a.log")
		for _, name := range []string{"a.log-1", "a.log-2", "a.log-3"} {
			m.write("a.log", "before "+name+"\n")
			old := m.read("a.log")
			m.write(name, old)
			m.truncate("a.log")
			m.write("a.log", strings.Repeat("\x00", len(old))+"after "+name+"\n")
			all += "before " + name + "\nafter " + name + "\n"
			if output := m.ingest("a.log"); strings.Contains(output, "a.log") {
				t.Errorf("ingest printed %q, want no warning", output)
			}
			m.wantLines(all)
		}
	}
}

// TestImportKeepsOrder checks that batches are stored in the order of the input. The first request
// fails, so a second batch would overtake it if batches were sent concurrently.
func TestImportKeepsOrder(t *testing.T) {
	m := newMachine(t)
	text := jsonLines("a", 3*batchBytes)
	m.stdin, m.faults = text, []int{503}
	m.ingest("-")
	if strings.Join(m.bodies(), "") != text {
		t.Error("the stored batches are not in the order of the input")
	}
}

// TestSeveralBatchesInFlight resumes from a position file of release 0.3.0, which sent several
// batches concurrently.
func TestSeveralBatchesInFlight(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "a\nb\nc\n")
	m.ingest("a.log")
	paths, _ := filepath.Glob(filepath.Join(m.positionsDir, "*.json"))
	p, err := loadPosition(paths[0])
	testcheck.NoError(t, err)
	// Rewind the position, so that three batches are in flight. They end at the offsets 2, 4 and 6.
	p.Line, p.Sent, p.Cuts, p.Done = 1, 0, []int64{2, 4}, ""
	saved, _ := json.Marshal(p)
	testcheck.NoError(t, os.WriteFile(paths[0], saved, 0o600))
	m.write("a.log", "d\n")
	m.ingest("a.log")
	m.wantBodies("a\nb\nc\n", "a\n", "b\n", "c\n", "d\n")
}

func TestUnsupportedCompression(t *testing.T) {
	m := newMachine(t)
	m.write("a.log", "first\n")
	m.ingest("a.log")
	m.remove("a.log")
	m.write("a.log.1.xz", "\xfd7zXZ\x00\x00\x04\n")
	m.write("a.log", "second\n")
	wantOutput(t, m.ingest("a.log"), "a.log was replaced and the previous file cannot be found or read")
	code, output := m.run(func() {}, "a.log*")
	if code == terminal.ExitOK {
		t.Errorf("ingest of an xz file: exit code %d, want a failure", code)
	}
	wantOutput(t, output, "cannot read a.log.1.xz: only gzip compression is supported")
	m.wantBodies("first\n", "second\n")
}
