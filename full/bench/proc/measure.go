package proc

import (
	"context"
	"math"
	"os"
	"sync/atomic"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/report"
	"dongne/full/internal/wait"
)

// The names of the figures that MeasureClients and MeasureSteadyState return, in addition to the
// percentiles from report.Latency.
const (
	Rate   = "operations per second"
	PerCPU = "operations per CPU second of the server"
	// DiskFlushes includes the flushes of all processes. It is 0 if the kernel does not count
	// flushes.
	DiskFlushes = "disk cache flushes per operation"
)

const (
	minResponses      = 2   // average responses per client that a meaningful rate needs
	maxDurationFactor = 10  // limits how far a measurement is extended to reach minResponses
	stableDivisor     = 200 // memory is stable when it changes by less than 1/stableDivisor
)

// usageReading is a reading of the counters of a server and of the machine.
type usageReading struct {
	time    time.Time
	cpu     time.Duration
	flushes int
}

func (s *Server) readUsage() (u usageReading, err error) {
	for server := s; server != nil; server = server.Database {
		cpu, err := server.CPU()
		if err != nil {
			return u, err
		}
		u.cpu += cpu
	}
	u.flushes, _ = DiskFlushCount(os.TempDir())
	u.time = time.Now()
	return u, nil
}

// figuresSince returns the figures for the operations between an earlier reading and u.
func (u usageReading) figuresSince(
	before usageReading, operations int64, latencies []time.Duration,
) report.Figures {
	n, seconds := float64(operations), u.time.Sub(before.time).Seconds()
	// Count at least one tick of CPU time, to avoid a division by zero.
	cpu := max(u.cpu-before.cpu, time.Second/ticksPerSecond).Seconds()
	f := report.Latency(latencies)
	f[Rate], f[PerCPU] = n/seconds, n/cpu
	f[DiskFlushes] = float64(u.flushes-before.flushes) / max(n, 1)
	return f
}

// MeasureClients runs clients that call step in a loop for the duration d (see load.Repeat). It
// measures the server from the first request to the last. Each client has its own connection.
func (s *Server) MeasureClients(ctx context.Context, clients int, d time.Duration,
	step func(conn *load.HTTP, client, i int) error) (report.Figures, error) {
	conns, err := load.DialAll(ctx, s.Addr, clients)
	if err != nil {
		return nil, err
	}
	defer conns.Close()
	before, err := s.readUsage()
	if err != nil {
		return nil, err
	}
	latencies, err := load.Repeat(ctx, clients, load.For(d), func(client, i int) error {
		return step(conns[client], client, i)
	})
	if err != nil {
		return nil, err
	}
	after, err := s.readUsage()
	return after.figuresSince(before, int64(len(latencies)), latencies), err
}

// MeasureSteadyState measures the server while clients call step in a loop, and counts only the
// time in which all clients are busy. It waits for a warm-up of d/4, and then measures for d. If
// there were too few responses by then, it extends the measurement. Each call of step
// counts as operationsPerStep operations.
func (s *Server) MeasureSteadyState(ctx context.Context, clients, operationsPerStep int, d time.Duration,
	step func(client, i int) error) (report.Figures, error) {
	var before, after usageReading
	var responses atomic.Int64
	var counted int64
	measure := func(ctx context.Context) (err error) {
		if err := wait.Sleep(ctx, d/4); err != nil {
			return err
		}
		if before, err = s.readUsage(); err != nil {
			return err
		}
		responses.Store(0)
		err = wait.Sleep(ctx, d)
		for err == nil && responses.Load() < int64(minResponses*clients) &&
			time.Since(before.time) < maxDurationFactor*d {
			err = wait.Sleep(ctx, d/10)
		}
		if err != nil {
			return err
		}
		after, err = s.readUsage()
		counted = responses.Load()
		return err
	}
	latencies, err := load.Repeat(ctx, clients, measure, func(client, i int) error {
		defer responses.Add(1)
		return step(client, i)
	})
	return after.figuresSince(before, counted*int64(operationsPerStep), latencies), err
}

// StableMemory returns the server's memory use once it stops changing. If the server has a pprof
// address, StableMemory triggers a garbage collection before each reading. Several readings are
// needed, because the Go runtime releases pages slowly. StableMemory takes at least one reading and
// at most maxReadings. It also stops when it has used a fraction (timeShare) of the time until
// ctx's deadline.
func (s *Server) StableMemory(
	ctx context.Context, interval time.Duration, maxReadings int, timeShare float64,
) (m Memory, err error) {
	start, maxSeconds := time.Now(), timeShare*report.TimeLeft(ctx).Seconds()
	for range maxReadings {
		if s.Debug != "" {
			if _, err := load.Get(ctx, s.Debug, "/debug/pprof/heap?gc=1"); err != nil {
				return m, err
			}
		}
		if err := wait.Sleep(ctx, interval); err != nil {
			return m, err
		}
		previousRSS := m.RSS
		m, err = s.Memory()
		isStable := math.Abs(m.RSS-previousRSS) < m.RSS/stableDivisor
		if err != nil || isStable || time.Since(start).Seconds() > maxSeconds {
			break
		}
	}
	return m, err
}
