//go:build system

package postgres_test

import (
	"os"
	"strings"
	"testing"

	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
	"dongne/full/internal/testutil/testcert"
	"dongne/full/internal/testutil/testcheck"
)

func wantRows(t *testing.T, server *postgres.Server, url, query, want string) {
	t.Helper()
	got, err := server.SQLAt(t.Context(), url, query)
	if err != nil || got != want {
		t.Fatalf("%s returned %q, %v; want %q", query, got, err, want)
	}
}

func wantError(t *testing.T, server *postgres.Server, url, query, want string) {
	t.Helper()
	_, err := server.SQLAt(t.Context(), url, query)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%s returned the error %v, want %q", query, err, want)
	}
}

func TestServer(t *testing.T) {
	t.Parallel()
	certs := testcert.New(t)
	dir := t.TempDir()
	server := postgrestest.StartWith(t, postgres.Config{
		Dir:      dir,
		Settings: []string{"shared_buffers=8MB"},
		TLS:      &postgres.TLS{Cert: certs.ServerCert, Key: certs.ServerKey},
	})
	url := server.URL()
	wantRows(t, server, url+"?sslmode=verify-full&sslrootcert="+certs.CA, "SHOW shared_buffers", "8MB")
	wantRows(t, server, url, "SHOW is_superuser", "off")
	wantError(t, server, strings.Replace(url, server.Password, "wrong", 1), "SELECT 1", "password")
	wantRows(t, server, url, "CREATE TABLE kept AS SELECT 1; CREATE UNLOGGED TABLE lost AS SELECT 1", "")

	// An unlogged table survives a clean shutdown, and is emptied by crash recovery.
	const count = "SELECT (SELECT count(*) FROM kept), (SELECT count(*) FROM lost)"
	testcheck.NoError(t, server.Stop())
	testcheck.NoError(t, server.Restart(t.Context()))
	wantRows(t, server, url, count, "1|1")
	testcheck.NoError(t, server.Kill())
	testcheck.NoError(t, server.Restart(t.Context()))
	wantRows(t, server, url, count, "1|0")

	pooler := postgrestest.StartPooler(t, server)
	wantRows(t, server, pooler.URL(), count, "1|0")
	testcheck.NoError(t, pooler.Restart(t.Context()))
	wantRows(t, server, pooler.URL(), count, "1|0")

	testcheck.NoError(t, pooler.Close())
	testcheck.NoError(t, server.Close())
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("after Close, the directory contains %v (error %v)", left, err)
	}
}

func TestPromotedReplicaLacksLaterCommits(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	primary := postgrestest.StartWith(t, postgres.Config{Bin: postgrestest.CurrentBin(t)})
	replica := postgrestest.StartReplica(t, primary)
	wantRows(t, primary, primary.URL(), "CREATE TABLE numbers AS SELECT 1 AS n", "")
	testcheck.NoError(t, replica.CatchUp(ctx, primary))
	wantError(t, replica, replica.URL(), "INSERT INTO numbers VALUES (2)", "read-only")

	testcheck.NoError(t, replica.Stop())
	wantRows(t, primary, primary.URL(), "INSERT INTO numbers VALUES (3)", "")
	testcheck.NoError(t, primary.Kill())
	testcheck.NoError(t, replica.Restart(ctx))
	testcheck.NoError(t, replica.Promote(ctx))
	wantRows(t, replica, replica.URL(), "INSERT INTO numbers VALUES (4)", "")
	wantRows(t, replica, replica.URL(), "SELECT n FROM numbers ORDER BY n", "1\n4")
}
