// Package postgres runs real PostgreSQL servers on the loopback interface, for tests, the harness
// and the benchmarks. [Start] creates and starts a server, which can be stopped, crashed and
// restarted. [Server.StartReplica] adds a streaming replica, and [Server.StartPooler] adds PgBouncer.
//
// PostgreSQL and PgBouncer refuse to run as root, so a root process starts them as the user
// "nobody".
package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"dongne/full/internal/testserver/daemon"
)

const (
	// User is an ordinary role without special privileges. It owns Database.
	User = "dongne"
	// Database is the empty database that every new server has.
	Database = "dongne"
	// Superuser is the administrator's role.
	Superuser = "postgres"
)

// defaultSettings make a server small and quick. Without fsync, a commit survives a crash of the
// server but not of the machine.
var defaultSettings = []string{
	"listen_addresses=127.0.0.1",
	"unix_socket_directories=",
	"fsync=off",
	"shared_buffers=16MB",
	"dynamic_shared_memory_type=mmap", // leaves nothing in /dev/shm if the parent is killed
	"wal_keep_size=256MB",             // lets a stopped replica catch up
	"wal_retrieve_retry_interval=100ms",
}

// Config configures a server. The zero value is valid.
type Config struct {
	// Bin is the directory of PostgreSQL's programs. The default is the result of Find.
	Bin string
	// Dir is where the server's own directory is created. The default is os.TempDir. If this process
	// is root, other users must be able to enter Dir.
	Dir string
	// Settings override the defaults. Each has the form "name=value".
	Settings []string
	// TLS, if set, makes the server offer TLS. It still accepts unencrypted connections.
	TLS *TLS
	// Output receives the server's log. If it is nil, the log is discarded.
	Output io.Writer
}

// TLS holds the paths of a server's PEM files.
type TLS struct{ Cert, Key string }

// Server is a PostgreSQL server. All connections authenticate with SCRAM-SHA-256.
type Server struct {
	instance
	// Password is the password of both User and Superuser. It is random, because other users of
	// this machine can connect to the server.
	Password string

	config Config
}

// Start creates a server and returns when it accepts connections. ctx limits only the start.
func Start(ctx context.Context, config Config) (*Server, error) {
	if config.Bin == "" {
		bin, err := Find()
		if err != nil {
			return nil, err
		}
		config.Bin = bin
	}
	s := &Server{Password: rand.Text(), config: config}
	if err := s.create(ctx, s.initData); err != nil {
		return nil, err
	}
	_, err := s.SQL(ctx, "postgres",
		fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", User, s.Password),
		fmt.Sprintf("CREATE DATABASE %s OWNER %s", Database, User))
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// create makes the server's directory, calls fillData to create the data directory in it, and
// starts the server. If it fails, it leaves nothing behind.
func (s *Server) create(ctx context.Context, fillData func(context.Context) error) (err error) {
	if err := s.prepare(s.program("postgres"), s.config.Dir, s.config.Output); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start PostgreSQL: %w", err), s.Close())
		}
	}()
	if err := fillData(ctx); err != nil {
		return err
	}
	tlsSettings, err := s.installTLS()
	if err != nil {
		return err
	}
	s.ready = s.acceptsConnections
	return s.startOnFreePort(ctx, func(port string) error {
		s.process.Args = []string{"-D", s.DataDir(), "-p", port}
		for _, settings := range [][]string{defaultSettings, tlsSettings, s.config.Settings} {
			for _, setting := range settings {
				s.process.Args = append(s.process.Args, "-c", setting)
			}
		}
		return nil
	})
}

func (s *Server) initData(ctx context.Context) error {
	passwordFile, err := s.writeFile("password", []byte(s.Password))
	if err != nil {
		return err
	}
	return s.runAsOwner(ctx, s.program("initdb"), "--pgdata", s.DataDir(), "--username", Superuser,
		"--auth=scram-sha-256", "--pwfile", passwordFile, "--no-locale", "--encoding=UTF8", "--no-sync")
}

// installTLS copies the TLS files into the server's directory, because PostgreSQL requires that the
// key file belongs to the user that runs the server. It returns the settings that select the
// copies.
func (s *Server) installTLS() ([]string, error) {
	if s.config.TLS == nil {
		return nil, nil
	}
	settings := []string{"ssl=on"}
	files := map[string]string{"ssl_cert_file": s.config.TLS.Cert, "ssl_key_file": s.config.TLS.Key}
	for setting, source := range files {
		pem, err := os.ReadFile(source)
		if err != nil {
			return nil, err
		}
		path, err := s.writeFile(setting, pem)
		if err != nil {
			return nil, err
		}
		settings = append(settings, setting+"="+path)
	}
	return settings, nil
}

// acceptsConnections reads the server's state from postmaster.pid, as pg_ctl does. The file's lines
// are listed in PostgreSQL's src/include/utils/pidfile.h.
func (s *Server) acceptsConnections(context.Context) bool {
	const pidLine, statusLine = 0, 7
	text, _ := os.ReadFile(filepath.Join(s.DataDir(), "postmaster.pid")) // missing at first
	lines := strings.Split(string(text), "\n")
	return len(lines) > statusLine &&
		lines[pidLine] == strconv.Itoa(s.Pid()) &&
		strings.TrimSpace(lines[statusLine]) == "ready"
}

// DataDir returns the server's data directory.
func (s *Server) DataDir() string { return filepath.Join(s.dir, "data") }

// URL returns the URL with which User connects to Database. It has no query.
func (s *Server) URL() string { return s.URLAt(s.addr) }

// URLAt returns the URL with which User connects to Database at another address, such as the
// address of a relay in front of the server.
func (s *Server) URLAt(addr string) string { return s.buildURL(User, addr, Database) }

// AdminURL returns the URL with which Superuser connects to a database. An empty name means
// Database.
func (s *Server) AdminURL(database string) string {
	return s.buildURL(Superuser, s.addr, cmp.Or(database, Database))
}

func (s *Server) buildURL(user, addr, database string) string {
	login := url.UserPassword(user, s.Password)
	return (&url.URL{Scheme: "postgres", User: login, Host: addr, Path: "/" + database}).String()
}

// CreateDatabase creates another database that User owns, and returns User's URL for it.
func (s *Server) CreateDatabase(ctx context.Context, name string) (string, error) {
	quoted := `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	_, err := s.SQL(ctx, "postgres", "CREATE DATABASE "+quoted+" OWNER "+User)
	return s.buildURL(User, s.addr, name), err
}

// Stop shuts the server down cleanly, in PostgreSQL's fast mode, and waits until it has exited.
// Like Kill, it does nothing if the server is not running.
func (s *Server) Stop() error { return s.process.Stop(syscall.SIGINT) }

// Pause stops the server's main process with SIGSTOP, so that new connections hang. Open
// connections continue to work, because each has its own process. Those processes are not paused,
// because a paused one would be left behind if the main process were killed.
func (s *Server) Pause() error { return s.process.Pause() }

// Resume continues a paused server.
func (s *Server) Resume() error { return s.process.Resume() }

// StartReplica copies the server and starts the copy as an asynchronous streaming replica, which is
// read-only until it is promoted. It has the same configuration and password.
func (s *Server) StartReplica(ctx context.Context) (*Server, error) {
	replica := &Server{Password: s.Password, config: s.config}
	err := replica.create(ctx, func(ctx context.Context) error {
		return replica.runAsOwner(ctx, s.program("pg_basebackup"), "--pgdata", replica.DataDir(),
			"--dbname", s.AdminURL(""), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	})
	if err != nil {
		return nil, err
	}
	return replica, nil
}

// CatchUp waits until the replica s has applied everything that primary has committed so far.
func (s *Server) CatchUp(ctx context.Context, primary *Server) error {
	position, err := primary.SQL(ctx, "", "SELECT pg_current_wal_flush_lsn()")
	if err != nil {
		return err
	}
	return daemon.Poll(ctx, func() (bool, error) {
		applied, err := s.SQL(ctx, "", "SELECT pg_last_wal_replay_lsn() >= '"+position+"'")
		return applied == "t", err
	})
}

// Promote turns a running replica into a primary, and returns when it accepts writes.
func (s *Server) Promote(ctx context.Context) error {
	if _, err := s.SQL(ctx, "", "SELECT pg_promote(wait => false)"); err != nil {
		return err
	}
	return daemon.Poll(ctx, func() (bool, error) {
		recovering, err := s.SQL(ctx, "", "SELECT pg_is_in_recovery()")
		return recovering == "f", err
	})
}
