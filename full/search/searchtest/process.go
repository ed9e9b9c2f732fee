package searchtest

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/disk"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A Process is a search server whose URL stays the same across restarts.
type Process struct {
	servetest.Process
	URL, Dir string
}

// NewProcess returns a process with its own data directory. It is not started.
func NewProcess(t testing.TB) *Process {
	t.Helper()
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.NoError(t, err)
	t.Cleanup(func() { relay.Close() })
	p := &Process{URL: "http://" + relay.Addr().String(), Dir: t.TempDir()}
	p.Binary = servetest.Program(t, "..") // relative to the tests in search/service
	p.Env = []string{"DEMO=true", "PATIENCE=10", "DATA_DIR=" + p.Dir}
	go p.relay(relay)
	return p
}

// relay forwards connections to the process's current port.
func (p *Process) relay(from net.Listener) {
	for {
		in, err := from.Accept()
		if err != nil {
			return
		}
		go func() {
			defer in.Close()
			out, err := net.Dial("tcp", strings.TrimPrefix(p.Process.URL(), "http://"))
			if err != nil {
				return
			}
			defer out.Close()
			go func() { io.Copy(out, in); out.Close() }()
			io.Copy(in, out)
		}()
	}
}

// Damage flips bits in the documents section of the largest segment of a stopped process. If
// alsoIndex is set, it damages the rest of the file too. It returns the file's path. The process
// removes that file when it notices the damage.
func (p *Process) Damage(t testing.TB, alsoIndex bool) (file string) {
	t.Helper()
	files, err := disk.Glob(p.Dir, "shards/*/*.segment")
	if err != nil || len(files) == 0 {
		t.Fatalf("there is no segment to damage: %v", err)
	}
	var largest []byte
	for _, name := range files {
		data, err := os.ReadFile(name)
		testcheck.NoError(t, err)
		if len(data) > len(largest) {
			file, largest = name, data
		}
	}
	end := len(largest)
	if !alsoIndex {
		// The documents are at the start of the file. Their length is in the footer, 12 bytes
		// before the end.
		end = int(binary.LittleEndian.Uint64(largest[end-12:]))
	}
	const strideBytes = 500
	for at := 0; at < end; at += strideBytes {
		largest[at] ^= 4
	}
	testcheck.NoError(t, os.WriteFile(file, largest, 0o600))
	return file
}
