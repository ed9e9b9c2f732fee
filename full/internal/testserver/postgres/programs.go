package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// Find returns the directory of PostgreSQL's programs, or an error that says how to install them.
// It prefers Debian's version 15, then its other versions, and then the server in PATH.
func Find() (string, error) {
	const debian = "/usr/lib/postgresql/"
	versions, _ := filepath.Glob(debian + "*/bin/postgres") // a valid pattern
	candidates := append([]string{debian + "15/bin/postgres"}, versions...)
	path, found := findProgram(append(candidates, "postgres")...)
	if !found {
		return "", errors.New("PostgreSQL is not installed (on Debian: apt-get install postgresql)")
	}
	path, err := filepath.EvalSymlinks(path)
	return filepath.Dir(path), err
}

// FindPooler returns the path of PgBouncer, or an error that says how to install it.
func FindPooler() (string, error) {
	path, found := findProgram("pgbouncer", "/usr/sbin/pgbouncer")
	if !found {
		return "", errors.New("PgBouncer is not installed (on Debian: apt-get install pgbouncer)")
	}
	return path, nil
}

// findProgram returns the path of the first candidate that exists.
func findProgram(candidates ...string) (path string, found bool) {
	for _, name := range candidates {
		if path, err := exec.LookPath(name); err == nil {
			return path, true
		}
	}
	return "", false
}

func (s *Server) program(name string) string { return filepath.Join(s.config.Bin, name) }

// Run runs a client program of the server's version, such as psql, pg_dump or pg_restore, and
// returns its standard output. Pass it a URL to connect to. If the program fails, the error contains
// its standard error.
func (s *Server) Run(ctx context.Context, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, s.program(program), args...)
	cmd.Env = []string{"LC_ALL=C", "HOME=" + s.dir} // ignores the user's PG variables and files
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, cmp.Or(ctx.Err(), err), bytes.TrimSpace(stderr.Bytes()))
	}
	return string(stdout), nil
}

// SQL runs statements in a database as Superuser, each in its own transaction, and stops at the
// first error. An empty database name means Database. It returns the rows, one per line, with "|"
// between the columns.
func (s *Server) SQL(ctx context.Context, database string, statements ...string) (string, error) {
	return s.SQLAt(ctx, s.AdminURL(database), statements...)
}

// SQLAt is like SQL, but connects to the given URL.
func (s *Server) SQLAt(ctx context.Context, url string, statements ...string) (string, error) {
	args := []string{"--no-psqlrc", "--no-password", "--quiet", "--no-align", "--tuples-only",
		"--set=ON_ERROR_STOP=1", "--dbname", url}
	for _, statement := range statements {
		args = append(args, "--command", statement)
	}
	rows, err := s.Run(ctx, "psql", args...)
	return strings.TrimSpace(rows), err
}
