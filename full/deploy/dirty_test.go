//go:build system

package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// A build with uncommitted changes could not be reproduced from its version.
func TestUncommittedChangesAreRejected(t *testing.T) {
	t.Chdir(t.TempDir())
	if _, err := commandOutput(t.Context(), nil, "git", "init", "-q"); err != nil {
		t.Fatal(err)
	}
	testcheck.NoError(t, os.WriteFile("new", nil, 0o600))
	err := run(t.Context(), nil, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "pass -dirty:\n?? new") {
		t.Errorf("run with an untracked file: error %v, want one that names the file and -dirty", err)
	}
}
