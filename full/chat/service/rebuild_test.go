//go:build system

package service

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A process whose history files are truncated while it runs closes its streams, rebuilds the files
// and serves all messages again.
func TestRebuildWhileRunning(t *testing.T) {
	dir := t.TempDir()
	p := servetest.Process{Binary: servetest.Program(t, ".."), Env: []string{"DEMO=true", "DATA_DIR=" + dir}}
	minji := func() userClient { return userClient{p.Client(t).As("minji")} }
	p.Start(t)
	id := minji().createRoom("group", "junho")
	minji().post(id, "saved")
	p.End(t)

	p.Start(t)
	minji().post(id, "unsaved")
	stream := minji().Stream("/stream")
	testcheck.NoError(t, os.Truncate(filepath.Join(dir, "history", "chat", "commands"), 0))
	minji().Get("/rooms/"+id+"/messages").WantProblem(http.StatusServiceUnavailable, "closing")
	stream.Rest()

	p.AwaitLog(t, "restarting to rebuild the history from the log")
	p.AwaitLog(t, "listening") // skip the line from the start before the damage
	p.Addr = p.AwaitLog(t, "listening").Addr
	minji().wantTexts(id, "saved unsaved")
}
