package store

import (
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// The journal's snapshot holds no lines, so none are lost if it is damaged.
func TestDamagedSnapshotLosesNoLines(t *testing.T) {
	dir := servetest.Stored(t, "../testdata/aa7bca6.tar.gz")
	testcheck.NoError(t, os.Truncate(filepath.Join(dir, "journal", "00000000000000000002.snapshot"), 130))
	testcheck.NoError(t, os.Rename(filepath.Join(dir, "lines"), filepath.Join(dir, "splits")))
	if lines := open(t, dir, nil).Stats().Lines; lines != 7 {
		t.Errorf("Stats().Lines = %d, want 7", lines)
	}
}
