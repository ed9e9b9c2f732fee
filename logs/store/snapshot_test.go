package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/internal/bucket"
	"dongne/internal/serve/servetest"
)

// The snapshot of the journal has no lines, so the store opens without it.
func TestDamagedSnapshot(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/aa7bca6.tar.gz")
	if err := os.Truncate(filepath.Join(dir, "journal", "00000000000000000002.snapshot"), 130); err != nil {
		t.Fatal(err)
	}
	splits, err := bucket.Open("dir", filepath.Join(dir, "lines"), os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(t.Context(), Options{Dir: dir, Bucket: splits})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var metrics strings.Builder
	s.Metrics(&metrics)
	if !strings.Contains(metrics.String(), "\nlogs_lines 7\n") {
		t.Errorf("want logs_lines 7 in\n%s", &metrics)
	}
}
