// Package postgrestest starts PostgreSQL servers that stop when the test ends. It skips the test if
// a program is not installed. Tests that use it need the build tag system.
package postgrestest

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// Start starts a server with the default configuration.
func Start(t testing.TB) *postgres.Server {
	t.Helper()
	return StartWith(t, postgres.Config{})
}

// StartWith starts a server with the given configuration. It makes config.Dir accessible to the
// user that runs the server, so that directory can be inside t.TempDir even if the test runs as
// root.
func StartWith(t testing.TB, config postgres.Config) *postgres.Server {
	t.Helper()
	if _, err := postgres.Find(); err != nil && config.Bin == "" {
		t.Skip(err)
	}
	allowEntry(t, config.Dir)
	return start(t, func(ctx context.Context) (*postgres.Server, error) {
		return postgres.Start(ctx, config)
	})
}

// CurrentBin returns the Config.Bin of a current PostgreSQL version, from DONGNE_POSTGRES_CURRENT.
func CurrentBin(t testing.TB) string {
	t.Helper()
	bin := os.Getenv("DONGNE_POSTGRES_CURRENT")
	if bin == "" {
		t.Skip("set DONGNE_POSTGRES_CURRENT to the bin directory of a current PostgreSQL version")
	}
	return bin
}

// StartReplica starts a streaming replica of primary.
func StartReplica(t testing.TB, primary *postgres.Server) *postgres.Server {
	t.Helper()
	return start(t, primary.StartReplica)
}

// StartPooler starts PgBouncer in transaction mode in front of server.
func StartPooler(t testing.TB, server *postgres.Server, settings ...string) *postgres.Pooler {
	t.Helper()
	if _, err := postgres.FindPooler(); err != nil {
		t.Skip(err)
	}
	return start(t, func(ctx context.Context) (*postgres.Pooler, error) {
		return server.StartPooler(ctx, settings...)
	})
}

// SQL runs statements in the default database as the superuser, and returns the rows. It fails the
// test if a statement fails.
func SQL(t testing.TB, server *postgres.Server, statements ...string) string {
	t.Helper()
	rows, err := server.SQL(t.Context(), "", statements...)
	testcheck.NoError(t, err)
	return rows
}

func start[S interface{ Close() error }](t testing.TB, launch func(context.Context) (S, error)) S {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	server, err := launch(ctx)
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, server.Close()) })
	return server
}

// allowEntry lets other users enter dir and each of its parents under os.TempDir.
func allowEntry(t testing.TB, dir string) {
	t.Helper()
	prefix := filepath.Clean(os.TempDir()) + string(filepath.Separator)
	for ; strings.HasPrefix(dir, prefix); dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		testcheck.NoError(t, err)
		testcheck.NoError(t, os.Chmod(dir, info.Mode()|0o011))
	}
}
