package e2e

import (
	"path/filepath"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestStoreBeforeInit checks that a node is allowed to call the storage services before it replies
// to init. The example node does so to write the first version of its database.
func TestStoreBeforeInit(t *testing.T) {
	t.Parallel()
	requireProgram(t, "python3", "python3")
	bin := filepath.Join(examples, "python/txn_versions.py")
	options := []string{"--node-count", "2", "--time-limit", "3", "--rate", "20"}
	var runs []harnessRun
	for _, workload := range []string{"txn-list-append", "txn-rw-register"} {
		runs = append(runs, harnessRun{
			name:       workload,
			bin:        bin,
			args:       append([]string{"-w", workload}, options...),
			wantOutput: []string{"VALID"},
		})
	}
	runAll(t, servetest.Program(t, "dongne/full/maelstrom"), t.TempDir(), runs...)
}
