package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"dongne/bench/load"
	"dongne/bench/proc"
)

const profileTime = 20 * time.Second // of taking the lines

// service is a running logs service.
type service struct {
	*proc.Server
	conn *load.HTTP // for questions; nil until the first, since the service closes one that says nothing
}

// ours is the logs service with its data in a folder; profiles is another, for what it does meanwhile.
func ours(program, profiles string) system {
	return system{name: oursName, open: func(ctx context.Context, dir string, d *dataset) (*store, loaded, error) {
		s, err := start(ctx, program, filepath.Join(dir, "data"))
		if err != nil {
			return nil, loaded{}, err
		}
		profiled := load.StartCPUProfile(ctx, profiles, "logs-ingest", s.Debug, profileTime)
		l, err := s.load(ctx, d)
		if err == nil {
			err = <-profiled
		}
		if err != nil {
			s.close()
			return nil, l, err
		}
		return &store{ask: s.ask, close: s.close, cpu: s.CPU, end: s.end, spent: s.spent}, l, nil
	}}
}

// start starts the service with dir, which need not be there, for its data.
func start(ctx context.Context, program, dir string, env ...string) (*service, error) {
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

// connect makes the connection for questions, unless it is there.
func (s *service) connect(ctx context.Context) (err error) {
	if s.conn == nil {
		s.conn, err = load.DialHTTP(ctx, s.Addr)
	}
	return err
}

func (s *service) ask(ctx context.Context, q *question) (time.Duration, error) {
	if err := s.connect(ctx); err != nil {
		return 0, err
	}
	begin := time.Now()
	answer, err := s.conn.Get(q.path)
	took := time.Since(begin)
	if err != nil {
		return 0, err
	}
	return took, q.check(answer)
}

// spent is how much time the service has spent on requests like a question's, and how many there were.
func (s *service) spent(ctx context.Context, q *question) (seconds, count float64, err error) {
	route, _, _ := strings.Cut(q.path, "?")
	text, err := load.Get(ctx, s.Addr, "/metrics")
	for line := range strings.Lines(string(text)) {
		series, number, _ := strings.Cut(line, "} ")
		if !strings.Contains(series, route+`"`) {
			continue
		}
		var n float64
		fmt.Sscan(number, &n)
		switch {
		case strings.HasPrefix(series, "http_request_duration_seconds_sum"):
			seconds += n
		case strings.HasPrefix(series, "http_request_duration_seconds_count"):
			count += n
		}
	}
	return seconds, count, err
}

// end adds the most memory that was held, and the disk: what the service needs no longer was deleted meanwhile.
func (s *service) end(l *loaded) (err error) {
	if l.disk, err = proc.DiskBytes(s.Dir); err == nil {
		l.peak, err = s.PeakMemory()
	}
	return err
}
