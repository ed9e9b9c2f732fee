// Package services tests real processes of chat, pay or the example market under faults. Start
// with Run.
//
// HTTP clients use the service and move between its nodes. Every connection passes through a relay
// that can close it, drop its bytes or delay them. Processes are killed with SIGKILL and paused
// with SIGSTOP, including the servers of a shared store; disks are never wiped. After all faults
// have ended, the harness compares the responses that clients received with every node's state.
//
// All workloads share the processes and relays (cluster.go, storage.go), the faults (plan.go,
// nemesis.go), the history (record.go) and the verdict (results.go). Each workload adds its own
// clients and checks, by implementing the interface named workload:
//
//   - chat: writers send, edit and delete messages, and mark them as read. After a timeout they retry
//     with the same idempotency key on another node, so each message must be in every history exactly
//     once. Readers follow their streams, which must match the histories.
//   - pay: clients transfer, hold, capture, void, refund and claim money, singly and in batches,
//     between a few accounts and across shards. They retry each request with its key until they get
//     a final response. Package paycheck has the checks.
//   - market: traders create listings and compete to buy them, while an operator disables, enables
//     and deletes sellers. At the end, auth, market, pay and search must agree about each listing.
package services

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/testserver/dynamodb"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/units"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

// Limits of Options.
const (
	maxNodes   = 16
	maxClients = 256 // writers and readers
	maxShards  = 16
	maxRate    = 10_000
)

const (
	setupTimeout    = time.Minute // for creating the clients' rooms or accounts, and opening their streams
	verifyTimeout   = time.Minute // for the service's verify command on one node
	etcdServerCount = 3
)

// Stores in which a service can keep its data.
const (
	fileStore     = "file"     // each node has its own files
	etcdStore     = "etcd"     // one shared etcd cluster
	dynamoStore   = "dynamodb" // one shared DynamoDB table
	postgresStore = "postgres" // one shared PostgreSQL database
)

// A serviceSpec describes a service that the harness can test.
type serviceSpec struct {
	stores      []string // the supported stores; the first is the default
	newWorkload func(*run) workload
	hasPeers    bool // the nodes connect to each other
	hasShards   bool // the workload supports more than one shard
	hasVerify   bool // the binary has a command "verify", which checks a stopped node's data
	// programs lists the binaries of a workload that consists of several services. Each runs as one
	// node with the name of its binary.
	programs []string
}

// serviceSpecs returns the specifications by workload name. If a workload tests a single service,
// its name is also the name of that service's binary.
func serviceSpecs() map[string]serviceSpec {
	return map[string]serviceSpec{
		"chat": {
			stores:      []string{fileStore, etcdStore, dynamoStore, postgresStore},
			newWorkload: newChat,
			hasPeers:    true,
		},
		"pay": {
			stores:      []string{etcdStore, fileStore, dynamoStore, postgresStore},
			newWorkload: newPay,
			hasShards:   true,
			hasVerify:   true,
		},
		"market": {
			stores:      []string{fileStore},
			newWorkload: newTrade,
			hasPeers:    true,
			programs:    tradePrograms,
		},
	}
}

// A workload has the clients and the checks of one service. A run calls setUp, runClients,
// awaitConvergence, fetchFinalState and stop in that order, and then check and summarize.
type workload interface {
	// env returns a node's environment variables, other than its address, data directory and store.
	env(node string) []string
	// setUp creates the clients and their initial data before the first fault. It may start
	// readers.
	setUp(ctx context.Context) error
	// runClients runs the clients until ctx is done, and returns when they have stopped.
	runClients(ctx context.Context)
	// awaitConvergence waits until all nodes agree after the last fault, for at most
	// Options.Recovery. It returns how long it waited.
	awaitConvergence(ctx context.Context) time.Duration
	// fetchFinalState fetches the final state of every node.
	fetchFinalState(ctx context.Context)
	// stop stops any clients that are still running. It is also called after an error.
	stop()
	// check finds the violations in the clients' observations. It performs no I/O.
	check(recovery time.Duration) checkResult
	// summarize describes what the clients did, and lists the properties that were checked.
	summarize() Summary
}

// A checkResult is the result of a workload's checks.
type checkResult struct {
	acknowledged int      // acknowledged requests; a run without any proves nothing
	violations   []string // the most informative ones first
	fields       edn.Map  // counts, for the report
}

// An Outcome is a finished run and its verdict.
type Outcome struct {
	History *history.Run
	Results check.Results
	Summary Summary
}

// Run starts the nodes, runs the clients and the faults, waits for the nodes to recover, and checks
// the result. It returns an error if the run could not be completed, and so has no verdict.
func Run(ctx context.Context, o Options) (Outcome, error) {
	r, err := execute(ctx, o)
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{History: r.history(), Results: r.results(), Summary: r.summary()}, nil
}

// A run holds the state of one test.
type run struct {
	Options
	cluster  *cluster
	record   *recorder
	nemesis  *nemesis
	connect  func(user string) *client
	workload workload

	recovery     time.Duration // from the last fault until the nodes agreed or the wait timed out
	verifyErrors []string      // failures of the service's verify command
}

// execute does everything that Run does except checking the result.
func execute(ctx context.Context, o Options) (*run, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if o.Dir == "" {
		return nil, errors.New("no directory is set for data and logs")
	}
	// Fail before building anything if the store's server is not installed.
	finders := map[string]func() (string, error){
		etcdStore: etcd.Find, dynamoStore: dynamodb.Find, postgresStore: postgres.Find,
	}
	if find := finders[o.Store]; find != nil {
		if _, err := find(); err != nil {
			return nil, err
		}
	}
	if o.Binary == "" {
		dir, err := os.MkdirTemp("", o.Workload)
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		o.Binary = filepath.Join(dir, o.Workload)
		packages := []string{"dongne/full/" + o.Workload}
		if programs := serviceSpecs()[o.Workload].programs; programs != nil {
			o.Binary = dir + string(filepath.Separator)
			packages = packagesOf(programs)
		}
		o.Log("Building %s.", o.Workload)
		args := append([]string{"build", "-tags=wrongclock,cheaphash", "-o", o.Binary}, packages...)
		if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("cannot build %s; run this command in the directory full of a clone, "+
				"or pass a built service with --bin: %w\n%s", strings.Join(packages, " "), err, out)
		}
	}
	r := &run{Options: o, record: newRecorder()}
	c, err := newCluster(ctx, &r.Options, r.record.addFinding)
	defer c.close()
	if err != nil {
		return nil, err
	}
	r.cluster = c
	r.connect = func(user string) *client { return newClient(c, user) }
	r.nemesis = &nemesis{cluster: c, record: r.record, log: o.Log, faults: map[string]int{}}
	r.workload = serviceSpecs()[o.Workload].newWorkload(r)
	for _, name := range c.names {
		c.nodes[name].env = append(c.env(name), r.workload.env(name)...)
		if err := c.start(ctx, name); err != nil {
			return nil, err
		}
	}
	if err := r.runPhases(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// packagesOf returns the import paths of the named programs.
func packagesOf(programs []string) (packages []string) {
	for _, name := range programs {
		if name == "market" {
			name = "examples/market"
		}
		packages = append(packages, "dongne/full/"+name)
	}
	return packages
}

// runPhases runs the clients and the nemesis, heals all faults, and fetches the final state. It
// then stops the nodes and verifies their data.
func (r *run) runPhases(ctx context.Context) error {
	defer r.workload.stop()
	if err := r.workload.setUp(ctx); err != nil {
		return fmt.Errorf("cannot set up the clients: %w", err)
	}
	r.Log("Starting %s on %s for %v.",
		units.Count(r.Concurrency, "writer"), units.Count(len(r.cluster.names), "node"), r.TimeLimit)
	start := r.record.now()
	steps := planFaults(r.Seed, r.Nemesis, r.cluster.groups(), r.cluster.hasLink, r.Interval, r.TimeLimit)
	for i := range steps {
		steps[i].at += start
	}
	clientCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var working sync.WaitGroup
	working.Go(func() { r.workload.runClients(clientCtx) })
	r.nemesis.run(ctx, steps) // runs every step, even if a busy machine exceeds the time limit
	wait.Sleep(ctx, start+r.TimeLimit-r.record.now())
	cancel()
	working.Wait()
	r.nemesis.heal(ctx, r.Nemesis)
	r.Log("The writers have stopped and no fault is active. Waiting for the nodes to agree.")
	r.recovery = r.workload.awaitConvergence(ctx)
	switch {
	case ctx.Err() != nil:
	case r.recovery >= r.Recovery:
		r.Log("Stopped waiting after %v (--recovery).", r.Recovery)
	default:
		r.Log("The nodes agreed after %.1f s.", r.recovery.Seconds())
	}
	r.workload.fetchFinalState(ctx)
	r.workload.stop()
	r.cluster.stop()
	if serviceSpecs()[r.Workload].hasVerify && ctx.Err() == nil {
		r.verify(ctx)
	}
	return ctx.Err()
}

// verify runs the service's own verify command on the data of each stopped node.
func (r *run) verify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout*time.Duration(len(r.cluster.names)))
	defer cancel()
	for _, name := range r.cluster.names {
		n := r.cluster.nodes[name]
		cmd := exec.CommandContext(ctx, n.binary, "verify")
		cmd.Env = n.env
		out, err := cmd.CombinedOutput()
		fmt.Fprintf(n.out, "verify:\n%s", out)
		n.out.Close()
		if err != nil {
			r.verifyErrors = append(r.verifyErrors,
				fmt.Sprintf("`%s verify` failed on the data of %s (%v): %s",
					r.Workload, name, err, tail(out, maxTailLineBytes)))
		}
	}
}

// tail returns the last maxBytes bytes of b, without surrounding white space.
func tail(b []byte, maxBytes int) string {
	return strings.TrimSpace(string(b[max(0, len(b)-maxBytes):]))
}
