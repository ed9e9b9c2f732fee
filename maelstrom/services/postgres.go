package services

import (
	"context"
	"path/filepath"

	"dongne/internal/testserver/postgres"
)

// postgresServer adapts a PostgreSQL server to the interface servers.
type postgresServer struct {
	server *postgres.Server
	dump   string // the file to which Close writes the database
}

func (p postgresServer) Kill(int) error                           { return p.server.Kill() }
func (p postgresServer) Pause(int) error                          { return p.server.Pause() }
func (p postgresServer) Resume(int) error                         { return p.server.Resume() }
func (p postgresServer) Await(context.Context, int) error         { return p.server.Err() }
func (p postgresServer) Restart(ctx context.Context, _ int) error { return p.server.Restart(ctx) }

// Launch waits until the server is ready, which no partition can prevent. A signal that arrives
// before PostgreSQL has installed its handlers could be lost.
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
		p.server.Run(ctx, "pg_dump", "--file", p.dump, p.server.URL()) // the verdict does not need it
	}
	return p.server.Close()
}

// startPostgres starts the PostgreSQL server p1, and the relays through which the nodes reach it.
// Its files are in a temporary directory, because its user may be unable to enter the run's.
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
		// A shutdown waits this long for a connection that a fault keeps from sending anything.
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

// shutDown stops PostgreSQL cleanly, and returns its name if it was running.
func (s *storage) shutDown() []string {
	if s.down[0] || s.postgres.Stop() != nil {
		return []string{}
	}
	s.down[0] = true
	s.shutdownCount++
	return s.names
}
