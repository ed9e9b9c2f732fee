package services

import (
	"context"
	"path/filepath"

	"dongne/full/internal/testserver/postgres"
)

// postgresServer makes a single PostgreSQL server implement storeServers. Its methods ignore the
// server index.
type postgresServer struct {
	server *postgres.Server
	dump   string // the file to which Close writes the database
}

func (p postgresServer) Kill(int) error                           { return p.server.Kill() }
func (p postgresServer) Pause(int) error                          { return p.server.Pause() }
func (p postgresServer) Resume(int) error                         { return p.server.Resume() }
func (p postgresServer) Await(context.Context, int) error         { return p.server.Err() }
func (p postgresServer) Restart(ctx context.Context, _ int) error { return p.server.Restart(ctx) }

// Launch starts the server and waits until it is ready, although other stores do not wait here.
// Otherwise the next fault could send a signal before PostgreSQL has installed its signal handlers,
// and the signal would be lost. Waiting is safe, because the server needs no network link to become
// ready.
func (p postgresServer) Launch(int) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return p.server.Restart(ctx)
}

// Close saves the database for debugging, if the server is running, and then removes the server.
func (p postgresServer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if p.server.Resume() == nil {
		// A failed dump does not affect the verdict.
		p.server.Run(ctx, "pg_dump", "--file", p.dump, p.server.URL())
	}
	return p.server.Close()
}

// startPostgres starts the PostgreSQL server p1, and the relays through which the nodes reach it.
// The server's files are in a temporary directory, because the server can run as another user, who
// may have no access to the run's directory.
func (c *cluster) startPostgres(ctx context.Context) error {
	s := &storage{names: []string{"p1"}, down: make([]bool, 1)}
	c.storage = s // closed with the cluster, also after an error
	log, err := c.createLogFile("postgres")
	if err != nil {
		return err
	}
	s.log = log
	ctx, cancel := context.WithTimeout(ctx, 3*startTimeout) // initdb is slow on a busy machine
	defer cancel()
	s.postgres, err = postgres.Start(ctx, postgres.Config{
		// A clean shutdown waits for connections that have not logged in yet. A network fault can
		// block a login, so limit the time that a login may take.
		Settings: []string{"authentication_timeout=10s"},
		Output:   newOutput(log),
	})
	if err != nil {
		return err
	}
	s.servers = postgresServer{server: s.postgres, dump: filepath.Join(c.dir, "data", "p1.sql")}
	s.env = func(addr string) []string { return []string{"STORE=" + s.postgres.URLAt(addr)} }
	return c.relayOnlyServer(s.postgres.Addr())
}

// shutDown stops PostgreSQL cleanly. It returns a list with the server's name, or an empty list if
// the server was already down or could not be stopped.
func (s *storage) shutDown() []string {
	if s.down[0] || s.postgres.Stop() != nil {
		return []string{}
	}
	s.down[0] = true
	s.shutdownCount++
	return s.names
}
