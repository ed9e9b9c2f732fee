package proc

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	RunIfWorker(func(n int) (int, error) { return 2 * n, nil })
	os.Exit(m.Run())
}

func TestRunInWorkerReturnsResultOrError(t *testing.T) {
	if twice, err := RunInWorker[int](t.Context(), 21); err != nil || twice != 42 {
		t.Errorf("RunInWorker(21) = %d, %v; want 42", twice, err)
	}
	_, err := RunInWorker[int](t.Context(), "text")
	want := json.Unmarshal([]byte(`"text"`), new(int))
	if err == nil || !strings.Contains(err.Error(), want.Error()) {
		t.Errorf("RunInWorker with an invalid task: error %v, want the worker's error message", err)
	}
}

func TestStatusIsInBytes(t *testing.T) {
	rss, peak := must(StatusBytes("self", "VmRSS")), must(StatusBytes("self", "VmHWM"))
	if rss < 1<<20 || peak < rss/2 || peak > 1<<40 {
		t.Errorf("StatusBytes: VmRSS = %v, VmHWM = %v; want several MiB each", rss, peak)
	}
	if _, err := StatusBytes("self", "VmNone"); err == nil {
		t.Error("StatusBytes(VmNone) succeeded, want an error")
	}
}

func TestDiskBytesCountsBlocks(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "below", "file")
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	f := must(os.Create(file))
	defer f.Close()
	if _, err := f.Write(make([]byte, 10_000)); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil { // the blocks might not be allocated until the sync
		t.Fatal(err)
	}
	if err := f.Truncate(1 << 30); err != nil { // a sparse region uses no space
		t.Fatal(err)
	}
	if bytes, err := DiskBytes(dir); err != nil || bytes < 10_000 || bytes > 1<<20 {
		t.Errorf("DiskBytes = %v, %v; want between 10,000 bytes and 1 MiB", bytes, err)
	}
}
