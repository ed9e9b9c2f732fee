//go:build system

package service

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/postgres/postgrestest"
)

func TestMiniauthUsersReachSharedStoreOnlyByMove(t *testing.T) {
	server := postgrestest.Start(t)
	shared := server.URL() + "?password=" + server.Password + "&prefix="
	journal := "MINIAUTH_JOURNAL=" + writeMiniauthJournal(t, miniauthLine("olga", testPassword))
	p := startProcess(t, journal)
	p.End(t)

	direct := &servetest.Process{Binary: p.Binary, Env: []string{
		servetest.AuthKey, journal, "STORE=" + shared + "direct", "DATA_DIR=" + t.TempDir()}}
	if result := direct.Run(t); !strings.Contains(result.Stderr, "needs STORE=file") {
		t.Errorf("the import into a shared store returned %+v, want a rejection", result)
	}

	(&servetest.Process{Binary: p.Binary, Env: p.Env}).MustRun(t, "move", shared+"moved")
	p.Env = append(p.Env, "MINIAUTH_JOURNAL=", "STORE="+shared+"moved")
	p.Start(t)
	connect(t, p).logIn("olga")
}
