package main

import (
	"context"
	"path/filepath"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
)

// service is a running logs service.
type service struct {
	*proc.Server
	// conn is the connection for queries. It is opened on first use, because the service closes a
	// connection that sends no request for a while.
	conn *load.HTTP
}

// dongneSystem returns the logs service as a system.
func dongneSystem(program string) system {
	return system{name: dongneName,
		open: func(ctx context.Context, dir string, d *dataset) (*loadedSystem, ingestCost, error) {
			s, err := startService(ctx, program, filepath.Join(dir, "data"))
			if err != nil {
				return nil, ingestCost{}, err
			}
			cost, err := s.ingestAndCompact(ctx, d)
			if err != nil {
				s.close()
				return nil, cost, err
			}
			return &loadedSystem{
				query:         s.query,
				close:         s.close,
				cpu:           s.CPU,
				addFinalCosts: s.addFinalCosts,
			}, cost, nil
		}}
}

// startService starts the logs service with its data in dir, which need not exist.
func startService(ctx context.Context, program, dir string, env ...string) (*service, error) {
	env = append([]string{"INGEST_KEYS=", "STORAGE=", "RETENTION=", "RETENTION_BYTES="}, env...)
	server, err := proc.Launch(ctx, dir, env, program)
	return &service{Server: server}, err
}

func (s *service) close() {
	if s.conn != nil {
		s.conn.Close()
	}
	s.Stop()
}

// connect opens the connection for queries, unless it is already open.
func (s *service) connect(ctx context.Context) (err error) {
	if s.conn == nil {
		s.conn, err = load.DialHTTP(ctx, s.Addr)
	}
	return err
}

func (s *service) query(ctx context.Context, q *querySpec) (time.Duration, error) {
	if err := s.connect(ctx); err != nil {
		return 0, err
	}
	start := time.Now()
	body, err := s.conn.Get(q.path)
	elapsed := time.Since(start)
	if err != nil {
		return 0, err
	}
	return elapsed, q.check(body)
}

// addFinalCosts records the disk use and the peak memory. It is called after the queries, by which
// time the service has deleted its obsolete files.
func (s *service) addFinalCosts(cost *ingestCost) (err error) {
	cost.disk, err = proc.DiskBytes(s.Dir)
	if err == nil {
		cost.peakMemory, err = s.PeakMemory()
	}
	return err
}
