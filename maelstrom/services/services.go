// Package services puts real processes of a service to the test: real HTTP clients that move between them, a relay on every
// way to one of them that cuts, starves and delays, kill -9 and SIGSTOP. The servers of an etcd in which they keep their
// data are hit like the service's own nodes; disks are never wiped. When all has healed it compares what clients were
// promised with what every node says.
//
// What a run has in common, whatever the service, is here: processes and relays (cluster.go, storage.go), faults (plan.go,
// nemesis.go), the record, and the verdict (results.go). A service adds its clients and its checks: it is a load.
//
// chat: writers post messages with a text and an idempotency key each, and try again with the same key on another node when
// they get no answer, so each text must end up in every history exactly once. They also edit, delete, and note what they
// have read. Readers follow their streams and must see the same as the histories say; where the rooms are kept in a shared
// log, in the same order.
//
// pay: clients move money between a few accounts, one of them hot, and hold, capture, void, refund, claim, in ones and in
// batches; with several shards much of that goes between them, and some is taken back on its way. Each request is repeated
// with its key, on any node, until there is an answer that is final; some at once, some long after. What must be true of the
// answers is in package books.
//
// market: the example in examples/market, with the four services that it asks. Traders offer things and buy those of others, several of them the
// same one. In the end the market, pay and search must say the same of each.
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

	"dongne/internal/dynamodb"
	"dongne/internal/etcd"
	"dongne/internal/wait"
	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
)

// Limits of Options.
const (
	nodesMax   = 16
	clientsMax = 256 // writers and readers
	shardsMax  = 16
	rateMax    = 10_000
)

const (
	setupMax   = time.Minute // until every node knows what the clients need, and every reader follows a stream
	verifyMax  = time.Minute // for a service's own judgement of one node's data
	storeNodes = 3
)

// Where a service keeps its data.
const (
	fileStore  = "file"     // in files, each node its own
	etcdStore  = "etcd"     // in one etcd
	tableStore = "dynamodb" // in one table of a DynamoDB
)

// A subject is a service that can be put to the test.
type subject struct {
	stores []string // where it can keep its data; the first is the default
	load   func(*run) load
	peers  bool // whether nodes speak to each other
	shards bool // whether it can spread what it keeps over several logs here
	verify bool // whether the program, called with "verify", judges the data of a node that was stopped
	// programs are the services that it is made of, if it is several: one process each, called like the program.
	programs []string
}

// subjects are all that there are, by the name of the workload and of the program.
func subjects() map[string]subject {
	return map[string]subject{
		"chat":   {stores: []string{fileStore, etcdStore, tableStore}, load: newChat, peers: true},
		"pay":    {stores: []string{etcdStore, fileStore, tableStore}, load: newPay, shards: true, verify: true},
		"market": {stores: []string{fileStore}, load: newTrade, peers: true, programs: tradePrograms},
	}
}

// A load is what is particular to one service: who uses it, and what must be true in the end.
type load interface {
	// env is what a node is told beside its address, folder and store.
	env(node string) []string
	// setUp makes the clients and what they need, before any fault; they may begin to read.
	setUp(ctx context.Context) error
	// work lets the clients at it until ctx ends, and returns when they have stopped.
	work(ctx context.Context)
	// settle waits until all nodes say the same, once all has healed; for Recovery at most. It returns how long that took.
	settle(ctx context.Context) time.Duration
	// observe fetches what every node says in the end.
	observe(ctx context.Context)
	// stop ends whatever the clients still do; also after an error.
	stop()
	// judge says what is wrong with what the clients saw. It is a pure function of it.
	judge(recovery time.Duration) judgement
}

// A judgement is what a load makes of a run.
type judgement struct {
	acknowledged int      // requests; of none of them nothing can be said
	wrong        []string // the most telling first
	fields       edn.Map  // counts, for the report
}

// Run starts the nodes, lets clients and nemesis loose on them, waits until all has healed, and judges. The error says why
// there is nothing to judge.
func Run(ctx context.Context, o Options) (*history.Run, check.Results, error) {
	r, err := perform(ctx, o)
	if err != nil {
		return nil, check.Results{}, err
	}
	return r.history(), r.results(), nil
}

// A run is everything that is going on.
type run struct {
	Options
	cluster *cluster
	record  *recorder
	nemesis *nemesis
	connect func(user string) *client
	load    load

	recovery time.Duration // from the end of faults until all agreed; Recovery if they did not
	verified []string      // what the service's own program says against the data that is left
}

// perform is Run without the judgement.
func perform(ctx context.Context, o Options) (*run, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if o.Dir == "" {
		return nil, errors.New("services: no folder for data and logs")
	}
	if find := map[string]func() (string, error){etcdStore: etcd.Find, tableStore: dynamodb.Find}[o.Store]; find != nil {
		if _, err := find(); err != nil {
			return nil, fmt.Errorf("services: %w", err)
		}
	}
	if o.Binary == "" {
		folder, err := os.MkdirTemp("", o.Workload)
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(folder)
		o.Binary = filepath.Join(folder, o.Workload)
		packages := []string{"dongne/" + o.Workload}
		if programs := subjects()[o.Workload].programs; programs != nil {
			o.Binary, packages = folder+string(filepath.Separator), packagesOf(programs)
		}
		o.Log("building %s", o.Workload)
		if out, err := exec.CommandContext(ctx, "go", append([]string{"build", "-tags=wrongclock", "-o", o.Binary}, packages...)...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("services: go build %s, which its checkout alone can do (elsewhere name a built one): %w\n%s", strings.Join(packages, " "), err, out)
		}
	}
	r := &run{Options: o, record: newRecorder()}
	c, err := newCluster(ctx, &r.Options, r.record.finding)
	defer c.close()
	if err != nil {
		return nil, fmt.Errorf("services: %w", err)
	}
	r.cluster = c
	r.connect = func(user string) *client { return newClient(c, user) }
	r.nemesis = &nemesis{cluster: c, record: r.record, log: o.Log, faults: map[string]int{}}
	r.load = subjects()[o.Workload].load(r)
	for _, name := range c.names {
		c.nodes[name].env = append(c.env(name), r.load.env(name)...)
		if err := c.start(ctx, name); err != nil {
			return nil, fmt.Errorf("services: %w", err)
		}
	}
	if err := r.perform(ctx); err != nil {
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

// perform runs clients and nemesis, heals, observes, and lets the nodes' data be verified once they have stopped.
func (r *run) perform(ctx context.Context) error {
	defer r.load.stop()
	if err := r.load.setUp(ctx); err != nil {
		return fmt.Errorf("services: set up: %w", err)
	}
	r.Log("%d clients on %d nodes for %v", r.Concurrency, len(r.cluster.names), r.TimeLimit)
	start := r.record.now()
	steps := plan(r.Seed, r.Nemesis, r.cluster.groups(), r.cluster.linked, r.Interval, r.TimeLimit)
	for i := range steps {
		steps[i].at += start
	}
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	var working sync.WaitGroup
	working.Go(func() { r.load.work(limited) })
	r.nemesis.run(ctx, steps) // all of them, also where a busy machine takes longer
	wait.Sleep(ctx, start+r.TimeLimit-r.record.now())
	cancel()
	working.Wait()
	r.nemesis.heal(ctx, r.Nemesis)
	r.Log("all healed, waiting for the nodes to agree")
	r.recovery = r.load.settle(ctx)
	r.Log("after %v", r.recovery.Round(time.Millisecond))
	r.load.observe(ctx)
	r.load.stop()
	r.cluster.stop()
	if subjects()[r.Workload].verify && ctx.Err() == nil {
		r.verify(ctx)
	}
	return ctx.Err()
}

// verify lets the service's own program judge what each node left.
func (r *run) verify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, verifyMax*time.Duration(len(r.cluster.names)))
	defer cancel()
	for _, name := range r.cluster.names {
		n := r.cluster.nodes[name]
		cmd := exec.CommandContext(ctx, n.binary, "verify")
		cmd.Env = n.env
		out, err := cmd.CombinedOutput()
		fmt.Fprintf(n.out, "verify:\n%s", out)
		n.out.Close()
		if err != nil {
			r.verified = append(r.verified, fmt.Sprintf("%s verify, of what %s left: %v: %s", r.Workload, name, err, tail(out, tailLineMax)))
		}
	}
}

// tail is the end of a text.
func tail(b []byte, most int) string {
	return strings.TrimSpace(string(b[max(0, len(b)-most):]))
}
