package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// poolerConfig is a format string for the configuration file (see pgbouncer(5)). Its arguments are
// the server's port, the pooler's port, the path of the user list, and further settings. With
// server_round_robin, consecutive transactions of a client use different server connections, so a
// client that depends on session state fails in tests.
const poolerConfig = `[databases]
* = host=127.0.0.1 port=%s

[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = scram-sha-256
auth_file = %s
pool_mode = transaction
server_round_robin = 1
server_login_retry = 1
%s
`

// Pooler is a PgBouncer in transaction mode.
type Pooler struct {
	instance
	server *Server
}

// StartPooler starts PgBouncer in front of all databases of the server, and returns when User can
// connect through it. Each setting has the form "name=value" and overrides a default.
func (s *Server) StartPooler(ctx context.Context, settings ...string) (*Pooler, error) {
	program, err := FindPooler()
	if err != nil {
		return nil, err
	}
	p := &Pooler{server: s}
	if err := p.prepare(program, s.config.Dir, s.config.Output); err != nil {
		return nil, err
	}
	if err := p.start(ctx, settings); err != nil {
		return nil, errors.Join(fmt.Errorf("start PgBouncer: %w", err), p.Close())
	}
	return p, nil
}

func (p *Pooler) start(ctx context.Context, settings []string) error {
	users, err := p.writeFile("users.txt", fmt.Appendf(nil, "%q %q\n", User, p.server.Password))
	if err != nil {
		return err
	}
	p.ready = func(ctx context.Context) bool {
		_, err := p.server.SQLAt(ctx, p.URL(), "SELECT 1")
		return err == nil
	}
	return p.startOnFreePort(ctx, func(port string) error {
		config := fmt.Appendf(nil, poolerConfig, p.server.port(), port, users, strings.Join(settings, "\n"))
		path, err := p.writeFile("pgbouncer.ini", config)
		p.process.Args = []string{path}
		return err
	})
}

// URL returns the URL with which User connects to Database through the pooler. It has no query.
func (p *Pooler) URL() string { return p.server.URLAt(p.addr) }
