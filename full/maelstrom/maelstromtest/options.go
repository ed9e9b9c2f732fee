package maelstromtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/elle"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/workload"
)

const (
	maxNodes     = 1000
	stallTimeout = 30 * time.Second // how long to wait, in real time, for virtual time to advance
)

// faultKinds lists the supported faults.
var faultKinds = []string{"partition", "kill", "pause"}

// config holds the settings of a run.
type config struct {
	workload            string
	nodes, concurrency  int // a concurrency of 0 selects the default
	rate                float64
	timeLimit, recovery time.Duration
	latency             time.Duration
	distribution        network.Distribution
	faults              []string
	interval            time.Duration
	topology            string
	availability        float64
	staleness           time.Duration // negative if reads may be arbitrarily stale
	models              []string      // consistency models; strict-serializable if empty
	seed                uint64
	reportDir           string
	stallTimeout        time.Duration
}

// An Option configures a run. By default, a run has 5 nodes, one client per node, and no faults.
// Clients start 20 operations per second for 20 seconds, and message latencies are exponentially
// distributed with a mean of 10 ms.
type Option func(*config)

// Nodes sets the number of nodes, from 1 to 1000. They are named n0, n1 and so on.
func Nodes(n int) Option { return func(c *config) { c.nodes = n } }

// Clients sets the number of concurrent clients. Each client sends all its requests to one node.
// The default is one client per node, or two for [LinKV].
func Clients(n int) Option { return func(c *config) { c.concurrency = n } }

// Rate sets the total number of operations per second, across all clients.
func Rate(perSecond float64) Option { return func(c *config) { c.rate = perSecond } }

// TimeLimit sets how long clients send requests, in virtual time.
func TimeLimit(d time.Duration) Option { return func(c *config) { c.timeLimit = d } }

// Latency sets a constant latency for messages between nodes, in whole milliseconds. It must be at
// least 1 ms.
func Latency(d time.Duration) Option {
	return func(c *config) { c.latency, c.distribution = d, network.Constant }
}

// Faults selects the faults to inject repeatedly: any of "partition", "kill" and "pause".
func Faults(kinds ...string) Option { return func(c *config) { c.faults = kinds } }

// FaultInterval sets the mean duration of a fault. The gap before the next fault of the same kind
// has the same mean duration. The default is 2 seconds.
func FaultInterval(d time.Duration) Option { return func(c *config) { c.interval = d } }

// Recovery sets the time between the end of all faults and the final reads. The default is 10
// seconds.
func Recovery(d time.Duration) Option { return func(c *config) { c.recovery = d } }

// Topology sets the topology that is sent to broadcast nodes: "grid" (the default), "line", "tree",
// "tree3", "tree4" or "total".
func Topology(name string) Option { return func(c *config) { c.topology = name } }

// Availability sets the minimum fraction of operations that must succeed, from 0 to 1.
func Availability(fraction float64) Option { return func(c *config) { c.availability = fraction } }

// Staleness requires every read of a counter to include the adds that were acknowledged at least d
// earlier. By default, only the final reads must be complete.
func Staleness(d time.Duration) Option { return func(c *config) { c.staleness = max(0, d) } }

// Consistency sets the consistency models that transactions must satisfy, such as "read-committed".
// The default is "strict-serializable".
func Consistency(models ...string) Option { return func(c *config) { c.models = models } }

// Seed sets the random seed for the operations, faults and latencies. The default is 1.
func Seed(seed uint64) Option { return func(c *config) { c.seed = seed } }

// Store writes the report of every run to dir, where "maelstrom serve --store" can show it. By
// default, only failed runs get a report, which is written to the subdirectory "maelstrom" of
// [os.TempDir].
func Store(dir string) Option { return func(c *config) { c.reportDir = dir } }

// configure applies the options to the defaults. Its error lists every invalid option.
func configure(load Workload, options []Option) (config, error) {
	c := config{
		workload:     string(load),
		nodes:        5,
		rate:         20,
		timeLimit:    20 * time.Second,
		recovery:     10 * time.Second,
		latency:      10 * time.Millisecond,
		distribution: network.Exponential,
		interval:     2 * time.Second,
		topology:     "grid",
		staleness:    -1,
		seed:         1,
		stallTimeout: stallTimeout,
	}
	for _, set := range options {
		set(&c)
	}
	if c.concurrency == 0 {
		c.concurrency = c.nodes
		if load == LinKV {
			c.concurrency = 2 * c.nodes // half of the clients only read
		}
	}
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	require(c.nodes >= 1 && c.nodes <= maxNodes, "Nodes(%d): must be between 1 and %d", c.nodes, maxNodes)
	require(c.concurrency >= 1, "Clients(%d): must be at least 1", c.concurrency)
	require(c.rate >= 0, "Rate(%v): must not be negative", c.rate)
	require(c.timeLimit > 0, "TimeLimit(%v): must be greater than 0", c.timeLimit)
	require(c.latency >= time.Millisecond,
		"Latency(%v): must be at least 1ms, or nodes could exchange messages forever while no time passes", c.latency)
	require(c.interval > 0, "FaultInterval(%v): must be greater than 0", c.interval)
	require(c.recovery >= 0, "Recovery(%v): must not be negative", c.recovery)
	require(c.availability >= 0 && c.availability <= 1, "Availability(%v): must be between 0 and 1",
		c.availability)
	for _, kind := range c.faults {
		require(slices.Contains(faultKinds, kind), "Faults(%q): must be one of %s",
			kind, strings.Join(faultKinds, ", "))
	}
	_, err := elle.Forbidden(c.models...)
	return c, errors.Join(append(errs, err)...)
}

func (c *config) nodeNames() []string {
	var all []string
	for i := range c.nodes {
		all = append(all, fmt.Sprintf("n%d", i))
	}
	return all
}

// interpreterConfig returns the configuration of the interpreter, which schedules operations and faults.
// It fails if the workload or the topology is invalid.
func (c *config) interpreterConfig() (interpreter.Config, error) {
	nodes := c.nodeNames()
	topology, err := workload.Topology(c.topology, nodes)
	if err != nil {
		return interpreter.Config{}, err
	}
	load, err := workload.New(c.workload, workload.Options{
		Topology:    topology,
		Nodes:       c.nodes,
		Concurrency: c.concurrency,
		Rate:        c.rate,
	})
	return interpreter.Config{
		Workload:    load,
		Nodes:       nodes,
		Concurrency: c.concurrency,
		Rate:        c.rate,
		TimeLimit:   c.timeLimit,
		Timeout:     workload.Timeout(c.workload, c.latency),
		Recovery:    c.recovery,
		Kinds:       c.faults,
		Interval:    c.interval,
		FirstClient: c.nodes,
		Rand:        sim.Stream(c.seed, "clients"),
		Faults:      sim.Stream(c.seed, "nemesis"),
	}, err
}

// settings returns the settings to show in the report.
func (c *config) settings() []history.Setting {
	faults := "none"
	if len(c.faults) > 0 {
		faults = fmt.Sprintf("%s, every %v", strings.Join(c.faults, ", "), c.interval)
	}
	return []history.Setting{
		{Name: "workload", Value: c.workload},
		{Name: "nodes", Value: fmt.Sprint(c.nodes)},
		{Name: "clients", Value: fmt.Sprint(c.concurrency)},
		{Name: "rate", Value: fmt.Sprintf("%v operations/s", c.rate)},
		{Name: "time limit", Value: c.timeLimit.String()},
		{Name: "latency", Value: fmt.Sprintf("%v, %s", c.latency, c.distribution)},
		{Name: "faults", Value: faults},
		{Name: "seed", Value: fmt.Sprint(c.seed)},
	}
}
