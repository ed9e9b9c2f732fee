package main

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/proc"
	"dongne/full/internal/wait"
)

const (
	victoriaName    = "VictoriaLogs"
	victoriaModule  = "github.com/VictoriaMetrics/VictoriaLogs"
	victoriaVersion = "v1.52.2"

	mergePollInterval = 500 * time.Millisecond // long enough for a requested merge to start
)

// buildVictoria builds VictoriaLogs and returns it as a system. VictoriaLogs acknowledges lines
// before they are on disk, which favors it.
func buildVictoria(ctx context.Context, dir string) system {
	program, err := proc.Install(ctx, dir, victoriaModule+"/app/victoria-logs", victoriaVersion)
	if err != nil {
		return system{name: victoriaName, skipReason: "skipped: " + err.Error()}
	}
	return system{name: victoriaName + " " + victoriaVersion,
		open: func(ctx context.Context, dir string, d *dataset) (*loadedSystem, ingestCost, error) {
			addr, err := proc.FreeAddr()
			if err != nil {
				return nil, ingestCost{}, err
			}
			server, err := proc.Serve(ctx, addr, nil, program,
				"-storageDataPath="+dir, "-httpListenAddr="+addr,
				"-retentionPeriod=100y", "-inmemoryDataFlushInterval=1s")
			if err != nil {
				return nil, ingestCost{}, err
			}
			server.Dir = dir
			s := &service{Server: server}
			cost, err := s.loadVictoria(ctx, d)
			if err != nil {
				s.close()
				return nil, cost, err
			}
			return &loadedSystem{query: s.queryVictoria, close: s.close, cpu: s.CPU,
				addFinalCosts: s.addFinalCosts}, cost, nil
		}}
}

// postVictoria sends a batch to the endpoint for JSON lines, with one stream for each service.
func postVictoria(b batch, _ context.Context, conn *load.HTTP) error {
	_, err := conn.Post("/insert/jsonline?_stream_fields=service&_time_field=time&_msg_field=msg",
		"Content-Type: application/stream+json\r\n", b.body)
	return err
}

// loadVictoria sends all lines, and waits until they are merged.
func (s *service) loadVictoria(ctx context.Context, d *dataset) (ingestCost, error) {
	post := postVictoria
	if d.usesLokiPush {
		post = pushTo("/insert/loki/api/v1/push?_msg_field=msg")
	}
	_, cost, err := s.ingest(ctx, d, post)
	if err != nil {
		return cost, err
	}
	for _, path := range []string{"/internal/force_flush", "/internal/force_merge"} {
		if _, err := s.conn.Get(path); err != nil {
			return cost, err
		}
	}
	for merging := true; merging; {
		if err := wait.Sleep(ctx, mergePollInterval); err != nil {
			return cost, err
		}
		metrics, err := s.conn.Get("/metrics")
		if err != nil {
			return cost, err
		}
		merging = !bytes.Contains(metrics, []byte("\nvl_active_force_merges 0\n"))
	}
	cpu, err := s.CPU()
	cost.cpuWithMerges = cpu.Seconds()
	return cost, err
}

func (s *service) queryVictoria(_ context.Context, q *querySpec) (time.Duration, error) {
	start := time.Now()
	body, err := s.conn.Get("/select/logsql/query?query=" + url.QueryEscape(q.logsql))
	elapsed := time.Since(start)
	if err != nil {
		return 0, err
	}
	if got := bytes.Count(body, []byte("\n")); got != q.expected.rows() {
		return 0, fmt.Errorf("got %d rows, want %d: %.200s", got, q.expected.rows(), body)
	}
	// VictoriaLogs returns a count as a quoted number.
	want, isCount := q.expected.(*matchCount)
	if isCount && !bytes.Contains(body, fmt.Appendf(nil, `"%d"`, want.count)) {
		return 0, fmt.Errorf("got %s, want %d", body, want.count)
	}
	if p, ok := q.expected.(*panel); ok {
		return elapsed, p.checkVictoria(body)
	}
	return elapsed, nil
}
