//go:build system

package system

import (
	"path/filepath"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// TestGeneratedServiceOnPostgres follows "Several processes" in docs/your-service.md.
func TestGeneratedServiceOnPostgres(t *testing.T) {
	_, tool := newWorkspace(t)
	binary := filepath.Join(t.TempDir(), "reviews")
	tool.MustRun(t, "build", "-o", binary, "./reviews")
	database := postgrestest.Start(t)
	startProcess := func() *servetest.Process {
		p := newProcess(t, binary, "STORE="+database.URL())
		p.Start(t)
		return p
	}
	minji := func(p *servetest.Process) servetest.Client { return p.Client(t).As("minji") }
	create := func(p *servetest.Process, text string) *servetest.Reply {
		return minji(p).With("Idempotency-Key", text).Post("/items", `{"text":"`+text+`"}`)
	}

	first, second := startProcess(), startProcess()
	create(first, "one").Want(201)
	minji(second).Get("/items/1").Want(200).WantText(`"one"`)
	create(second, "one").Want(201).WantHeader("Idempotency-Replayed", "true")

	// The second process reconnects automatically, and a new process needs no local data.
	first.Kill()
	testcheck.NoError(t, database.Kill())
	testcheck.NoError(t, database.Restart(t.Context()))
	testwait.Eventually(t, "the second process accepts a write", func() bool {
		return create(second, "two").Status == 201
	})
	third := startProcess()
	minji(third).Get("/items/1").Want(200).WantText(`"one"`)
	minji(third).Get("/items/2").Want(200).WantText(`"two"`)
	minji(third).Get("/items/3").Want(404)
	second.End(t)
	third.End(t)
}
