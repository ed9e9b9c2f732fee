//go:build system

package service

import (
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

func TestRestoreGeneratesIDs(t *testing.T) {
	server := postgrestest.Start(t)
	shared := "STORE=" + server.URL() + "?password=" + server.Password + "&prefix="
	for prefix, from := range map[string]string{"a": "STORE=file", "b": shared + "source"} {
		source := startProcess(t, from)
		file := filepath.Join(t.TempDir(), "backup")
		(&servetest.Process{Binary: source.Binary, Env: source.Env}).MustRun(t, "backup", file)
		connect(t, source).wantNewID("olga", false)
		for _, to := range []string{"STORE=file", shared + prefix} {
			p := &servetest.Process{Binary: source.Binary, Env: []string{
				to, "DATA_DIR=" + t.TempDir(), "ISSUER=http://auth.test", "AUTH_KEY=" + clientSecret}}
			p.MustRun(t, "restore", file)
			p.Start(t)
			connect(t, p).wantNewID("olga", true)
			p.Kill()
			if !strings.Contains(p.Stdout(), "restored from a backup") {
				t.Errorf("the log does not say why IDs are generated:\n%s", p.Stdout())
			}
		}
	}
}

func TestMiniauthUsersReachSharedStoreOnlyByMove(t *testing.T) {
	server := postgrestest.Start(t)
	shared := server.URL() + "?password=" + server.Password + "&prefix="
	journal := "MINIAUTH_JOURNAL=" + writeMiniauthJournal(t, miniauthLine("olga", testPassword))
	p := startProcess(t, journal)
	p.End(t)

	direct := &servetest.Process{Binary: p.Binary, Env: []string{
		journal, "STORE=" + shared + "direct", "DATA_DIR=" + t.TempDir()}}
	if result := direct.Run(t); !strings.Contains(result.Stderr, "needs STORE=file") {
		t.Errorf("the import into a shared store returned %+v, want a rejection", result)
	}

	(&servetest.Process{Binary: p.Binary, Env: p.Env}).MustRun(t, "move", shared+"moved")
	p.Env = append(p.Env, "MINIAUTH_JOURNAL=", "STORE="+shared+"moved")
	p.Start(t)
	connect(t, p).logIn("olga")
}

// The store loses writes, either while auth runs or while it is stopped. The operator then discards
// auth's local state.
func TestLostWritesGenerateIDs(t *testing.T) {
	server := postgrestest.Start(t)
	for _, when := range []string{"running", "stopped"} {
		store := "STORE=" + server.URL() + "?password=" + server.Password + "&prefix=" + when
		p := startProcess(t, store)
		a := connect(t, p)
		dump := filepath.Join(t.TempDir(), "dump")
		_, err := server.Run(t.Context(), "pg_dump", "--format=custom", "--file", dump, server.URL())
		testcheck.NoError(t, err)
		a.wantNewID("olga", false)
		if when == "stopped" {
			p.End(t)
		}
		_, err = server.Run(t.Context(), "pg_restore", "--clean", "--single-transaction",
			"--dbname", server.URL(), dump)
		testcheck.NoError(t, err)
		if when == "stopped" {
			p.Launch(t)
		}
		testwait.Eventually(t, "auth records the loss", func() bool {
			return strings.Contains(p.Stdout(), "the store lost writes")
		})
		p.Kill()
		connect(t, startProcess(t, store)).wantNewID("olga", true)
	}
}
