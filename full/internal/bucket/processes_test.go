//go:build system

package bucket

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// TestIncrement is the child process of TestConditionalPutIsAtomicAcrossProcesses.
func TestIncrement(t *testing.T) {
	dir := os.Getenv("BUCKET_INCREMENT")
	if dir == "" {
		return
	}
	must(t, increment(t.Context(), mustOpen(t, "dir", dir, nil), "number", 20))
}

func TestConditionalPutIsAtomicAcrossProcesses(t *testing.T) {
	dir := t.TempDir()
	b := mustOpen(t, "dir", dir, nil)
	put(t, b, "number", "0", When{})
	var group sync.WaitGroup
	for range 3 {
		group.Go(func() {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestIncrement$")
			cmd.Env = append(os.Environ(), "BUCKET_INCREMENT="+dir)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("child process: %v: %s", err, out)
			}
		})
	}
	group.Wait()
	if data, _, err := b.Get(t.Context(), "number", 0, -1); string(data) != "60" || err != nil {
		t.Errorf("Get after 3 processes made 20 increments each = %s, %v; want 60", data, err)
	}
	if all := tempFiles(t, dir); len(all) > 0 {
		t.Errorf("temporary files = %v, want none", all)
	}
}
