//go:build system

package service

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestRebuildWhileRunning truncates a history file under a running process. The request that finds
// the damage fails with 503, and the same process then serves the complete ledger again.
func TestRebuildWhileRunning(t *testing.T) {
	dir := t.TempDir()
	proc := startProcessWithEnv(t, []string{"DATA_DIR=" + dir})
	created := proc.bank.Post("/transfers", transferBody("cash", "a", 5), "Idempotency-Key", "k").Want(201)
	path := "/transfers/" + servetest.Decode[transferJSON](created).ID
	proc.End(t)
	proc.start()

	must(t, os.Truncate(filepath.Join(dir, "history", "shard-0", "records"), 0))
	proc.bank.Get(path).Want(503)
	proc.AwaitLog(t, "restarting to rebuild the history from the log")
	// The process logs "listening" at its first start and again after the restart. AwaitLog returns
	// each matching line only once, so skip the first line here.
	proc.AwaitLog(t, "listening")
	bank := servetest.NewClient(t, "http://"+proc.AwaitLog(t, "listening").Addr).As("bank")
	if got := bank.Get(path).Want(200).Body; got != created.Body {
		t.Errorf("after the rebuild, the transfer is\n%s\nwant\n%s", got, created.Body)
	}
	proc.End(t)
	proc.verify()
}

// TestOfflineCommandsCheckAllLogs damages the webhook log. The commands verify and export do not
// replay that log, but they must still report the damage.
func TestOfflineCommandsCheckAllLogs(t *testing.T) {
	dir := t.TempDir()
	proc := startProcessWithEnv(t, []string{"DATA_DIR=" + dir})
	proc.End(t)
	segment := filepath.Join(dir, "webhooks", "00000000000000000001.log")
	must(t, os.Truncate(segment, 0))
	for _, command := range []string{"verify", "export"} {
		result := proc.Run(t, command)
		if result.Stdout != "" || !strings.Contains(result.Stderr, "log damaged") {
			t.Errorf("pay %s = %+v, want only the error", command, result)
		}
	}
}
