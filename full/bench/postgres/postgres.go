// Package postgres starts a temporary PostgreSQL server with the settings that the benchmarks use.
package postgres

import (
	"context"
	"os"

	"dongne/full/bench/proc"
	"dongne/full/internal/testserver/postgres"
)

// settings make every commit durable, and keep checkpoints out of a measurement.
var settings = []string{
	"fsync=on", "synchronous_commit=on", "full_page_writes=on", "wal_sync_method=fdatasync",
	"shared_buffers=512MB", "wal_buffers=64MB", "max_wal_size=16GB", "min_wal_size=2GB",
	"checkpoint_timeout=1h", "max_connections=100", "jit=off", "dynamic_shared_memory_type=posix",
}

// Find returns the directory of PostgreSQL's executables. If PostgreSQL is not installed, it
// returns an installation hint in skipReason.
func Find() (bin, skipReason string) {
	bin, err := postgres.Find()
	if err != nil {
		return "", "skipped: run apt-get install postgresql-15"
	}
	return bin, ""
}

// Start starts a server with its data under dir, or under os.TempDir if dir is empty. The server's
// Addr is the superuser's connection URL.
func Start(ctx context.Context, bin, dir string) (*proc.Server, error) {
	if dir != "" {
		if err := os.Chmod(dir, 0o711); err != nil { // the server might run as another user
			return nil, err
		}
	}
	server, err := postgres.Start(ctx, postgres.Config{Bin: bin, Dir: dir, Settings: settings})
	if err != nil {
		return nil, err
	}
	return &proc.Server{
		Process:  proc.FromPid(server.Pid()),
		Addr:     server.AdminURL(""),
		Shutdown: func() { server.Close() },
	}, nil
}
