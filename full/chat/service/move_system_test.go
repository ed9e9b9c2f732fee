//go:build system

package service

import (
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
)

// TestMoveCommand moves chat's data from files to PostgreSQL and back with "chat move". It also
// restores a backup of the PostgreSQL store into files.
func TestMoveCommand(t *testing.T) {
	shared := postgrestest.Start(t).URL()
	dir := t.TempDir()
	newChat := func(dir, store string) *servetest.Process {
		env := []string{"DEMO=true", "DATA_DIR=" + dir, "STORE=" + store}
		return &servetest.Process{Binary: servetest.Program(t, ".."), Env: env}
	}
	start := func(p *servetest.Process) userClient {
		p.Start(t)
		return userClient{p.Client(t).As("minji")}
	}
	wantOutput := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("the command printed %q, want %q", got, want)
		}
	}

	inFiles := newChat(dir, "file")
	minji := start(inFiles)
	id := minji.createRoom("group", "junho")
	first := minji.post(id, "one", "Idempotency-Key", "k")
	position := list[messageJSON](minji, "/rooms/"+id+"/messages?since=-").Position
	minji.deleteMessage(minji.post(id, "secret"))
	inFiles.End(t)
	wantOutput(inFiles.MustRun(t, "move", shared), "verified")

	moved := newChat(dir, shared)
	minji = start(moved)
	minji.post(id, "two")
	minji.stream(position).awaitMessage("two")
	wantOutput(moved.Run(t, "erase").Stderr, "chat move file")
	backup := filepath.Join(t.TempDir(), "backup")
	result := moved.Run(t, "backup", backup)
	wantOutput(result.Stdout+result.Stderr, "1 room, 3 messages")
	moved.End(t)
	wantOutput(moved.MustRun(t, "move", "file"), "verified")
	result = inFiles.Run(t, "erase")
	wantOutput(result.Stdout, "message texts erased: 1")
	wantOutput(result.Stderr, "may still contain erased messages")

	restored := newChat(t.TempDir(), "file")
	restored.MustRun(t, "restore", backup)
	for _, p := range []*servetest.Process{inFiles, restored} {
		minji = start(p)
		if retried := minji.post(id, "one", "Idempotency-Key", "k"); retried.ID != first.ID {
			t.Errorf("a retry returned %+v, want %+v", retried, first)
		}
		minji.wantTexts(id, "one two")
		minji.stream(position).awaitMessage("two")
	}
}
