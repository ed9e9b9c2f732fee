// Package services tests real processes of chat, pay or the example market under faults. Start
// with Run.
//
// HTTP clients use the service and move between its nodes. Every connection passes through a relay
// that can close it, drop its bytes or delay them. Processes are killed with SIGKILL and paused
// with SIGSTOP, including the servers of a shared store; disks are never wiped. After all faults
// have ended, the harness compares the responses that clients received with every node's state.
//
// All workloads share the processes and relays (cluster.go, storage.go), the faults (plan.go,
// nemesis.go), the history (record.go) and the verdict (results.go). Each workload implements load
// to add its own clients and checks:
//
//   - chat: writers send, edit and delete messages, and mark them as read. After a timeout they retry
//     with the same idempotency key on another node, so each message must be in every history exactly
//     once. Readers follow their streams, which must match the histories.
//   - pay: clients transfer, hold, capture, void, refund and claim money, singly and in batches,
//     between a few accounts and across shards. They retry each request with its key until they get
//     a final response. Package books has the checks.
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

	"dongne/internal/testserver/dynamodb"
	"dongne/internal/testserver/etcd"
	"dongne/internal/testserver/postgres"
	"dongne/internal/wait"
	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
	"dongne/maelstrom/services/books"
)

// Limits of Options.
const (
	maxNodes   = 16
	maxClients = 256 // writers and readers
	maxShards  = 16
	maxRate    = 10_000
)

const (
	setupTimeout    = time.Minute // until every node knows what the clients need, and every reader follows a stream
	verifyTimeout   = time.Minute // for a service's own judgement of one node's data
	etcdServerCount = 3
)

// Where a service keeps its data.
const (
	fileStore     = "file"     // in files, each node its own
	etcdStore     = "etcd"     // in one etcd
	dynamoStore   = "dynamodb" // in one table of a DynamoDB
	postgresStore = "postgres" // in one PostgreSQL database
)

// A serviceSpec is a service that can be put to the test.
type serviceSpec struct {
	stores      []string // where it can keep its data; the first is the default
	newWorkload func(*run) workload
	peers       bool // whether nodes speak to each other
	shards      bool // whether it can spread what it keeps over several logs here
	verify      bool // whether the program, called with "verify", judges the data of a node that was stopped
	// programs are the services that it is made of, if it is several: one process each, called like the program.
	programs []string
}

// serviceSpecs are all that there are, by the name of the workload and of the program.
func serviceSpecs() map[string]serviceSpec {
	return map[string]serviceSpec{
		"chat": {stores: []string{fileStore, etcdStore, dynamoStore, postgresStore}, newWorkload: newChat, peers: true},
		"pay": {
			stores:      []string{etcdStore, fileStore, dynamoStore, postgresStore},
			newWorkload: newPay, shards: true, verify: true,
		},
		"market": {stores: []string{fileStore}, newWorkload: newTrade, peers: true, programs: tradePrograms},
	}
}

// A workload is what is particular to one service: who uses it, and what must be true in the end.
type workload interface {
	// env is what a node is told beside its address, folder and store.
	env(node string) []string
	// setUp makes the clients and what they need, before any fault; they may begin to read.
	setUp(ctx context.Context) error
	// runClients lets the clients at it until ctx ends, and returns when they have stopped.
	runClients(ctx context.Context)
	// awaitConvergence waits until all nodes say the same, once all has healed; for Recovery at most. It returns how long that took.
	awaitConvergence(ctx context.Context) time.Duration
	// fetchFinalState fetches what every node says in the end.
	fetchFinalState(ctx context.Context)
	// stop ends whatever the clients still do; also after an error.
	stop()
	// check says what is wrong with what the clients saw. It is a pure function of it.
	check(recovery time.Duration) checkResult
	// summarize describes what the clients did and what judge checks.
	summarize() Summary
}

// A checkResult is what a load makes of a run.
type checkResult struct {
	acknowledged int      // requests; of none of them nothing can be said
	violations   []string // the most telling first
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
	return Outcome{r.history(), r.results(), r.summary()}, nil
}

// A run is everything that is going on.
type run struct {
	Options
	cluster  *cluster
	record   *recorder
	nemesis  *nemesis
	connect  func(user string) *client
	workload workload

	recovery     time.Duration // from the end of faults until all agreed; Recovery if they did not
	verifyErrors []string      // what the service's own program says against the data that is left
}

// execute does everything that Run does except checking the result.
func execute(ctx context.Context, o Options) (*run, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if o.Dir == "" {
		return nil, errors.New("no directory is set for data and logs")
	}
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
		packages := []string{"dongne/" + o.Workload}
		if programs := serviceSpecs()[o.Workload].programs; programs != nil {
			o.Binary, packages = dir+string(filepath.Separator), packagesOf(programs)
		}
		o.Log("Building %s.", o.Workload)
		args := append([]string{"build", "-tags=wrongclock,cheaphash", "-o", o.Binary}, packages...)
		if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("cannot build %s; run this command in a clone of the repository, "+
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

// packagesOf are where programs are built from: the example is beside the services.
func packagesOf(programs []string) (packages []string) {
	for _, name := range programs {
		if name == "market" {
			name = "examples/market"
		}
		packages = append(packages, "dongne/"+name)
	}
	return packages
}

// runPhases runs clients and nemesis, heals, observes, and lets the nodes' data be verified once they have stopped.
func (r *run) runPhases(ctx context.Context) error {
	defer r.workload.stop()
	if err := r.workload.setUp(ctx); err != nil {
		return fmt.Errorf("cannot set up the clients: %w", err)
	}
	r.Log("Starting %s on %s for %v.",
		books.Count(r.Concurrency, "writer"), books.Count(len(r.cluster.names), "node"), r.TimeLimit)
	start := r.record.now()
	steps := planFaults(r.Seed, r.Nemesis, r.cluster.groups(), r.cluster.hasLink, r.Interval, r.TimeLimit)
	for i := range steps {
		steps[i].at += start
	}
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	var working sync.WaitGroup
	working.Go(func() { r.workload.runClients(limited) })
	r.nemesis.run(ctx, steps) // all of them, also where a busy machine takes longer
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
	if serviceSpecs()[r.Workload].verify && ctx.Err() == nil {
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
			r.verifyErrors = append(r.verifyErrors, fmt.Sprintf("`%s verify` failed on the data of %s (%v): %s",
				r.Workload, name, err, tail(out, maxTailLineBytes)))
		}
	}
}

// tail is the end of a text.
func tail(b []byte, maxBytes int) string {
	return strings.TrimSpace(string(b[max(0, len(b)-maxBytes):]))
}
