package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A planted bug is found, made smaller, and replayed: as a schedule, and by the Go test, which fails as long as the bug is there.
func TestShrink(t *testing.T) {
	t.Parallel()
	h := program(t)
	store := h.want(t, exitInvalid, []string{"INVALID", "The least that shows it", " partition: ", "a client asks ", "final read"},
		"sim", "-w", "broadcast", "--seeds", "1-4", "--mutant", "broadcast-four-tries", "--nemesis", "partition", "--shrink")
	smallest := filepath.Join(store, "latest", smallestDir)
	h.want(t, exitInvalid, []string{"INVALID", "final read", " lacks "}, "sim", "--schedule", filepath.Join(smallest, "schedule.json"))

	tree, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{
		filepath.Join(tree, "found", "found_test.go"): filepath.Join(smallest, "found_test.go")}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(file, overlay, 0o644); err != nil {
		t.Fatal(err)
	}
	found := filepath.Join(t.TempDir(), "found")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", file, "-o", found, "./found").CombinedOutput(); err != nil {
		t.Fatalf("go test -c: %v\n%s", err, out)
	}
	out, err := exec.Command(found).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "--- FAIL: TestFound") || !strings.Contains(string(out), " lacks ") {
		t.Errorf("the test it wrote: %v\n%s", err, out)
	}
}

// What processes did in a test run their cores do again.
func TestReplayProcesses(t *testing.T) {
	t.Parallel()
	h := program(t)
	for _, workload := range []string{"broadcast", "g-counter"} {
		o := h.run(t.TempDir(), "test", "-w", workload, "--node-count", "3", "--time-limit", "1", "--rate", "50", "--recovery", "1",
			"--nemesis", "kill", "--nemesis-interval", "0.3", "--record")
		if o.err != nil { // its verdict does not matter here
			t.Fatal(o.err)
		}
		files, err := filepath.Glob(filepath.Join(o.store, "latest", "recordings", "*.jsonl"))
		if err != nil || len(files) < 4 {
			t.Fatalf("recordings %q, %v; want one of each process", files, err)
		}
		h.want(t, exitValid, []string{" calls, the same outputs"}, append([]string{"node", "replay"}, files...)...)
	}
}
