// Package cluster runs a test with real processes, for maelstrom test. It starts the node program
// once for each node, and delivers the nodes' messages through the simulated network. It also
// injects the faults that the interpreter schedules, and records violations of the protocol.
//
// Start with [Run].
package cluster

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
)

const (
	maxFindings      = 10 // findings kept per node and kind; further ones are only counted
	progressInterval = 200 * time.Millisecond
	maxBatchBytes    = 256 << 10 // the approximate limit of one write to a node's stdin
)

// Config holds the settings of a run.
type Config struct {
	Program     string   // path of the node program
	Args        []string // command-line arguments of every node
	Nodes       []string
	Services    map[string]network.Service // built-in services such as lin-kv, by endpoint name
	Network     *network.Network
	Interpreter interpreter.Config
	Dir         string          // the directory in which node-logs/ is created
	Compat      bool            // ignore a node's output after its first protocol violation, as upstream does
	Interrupt   <-chan struct{} // closing it ends the run once pending requests complete; may be nil
	// StuckAfter is how long requests must go unanswered for a node to count as stuck. The default
	// is 10 s.
	StuckAfter time.Duration

	Log      func(line string)                            // called for each new phase and finding
	Fault    func(at time.Duration, f *interpreter.Fault) // called when a fault starts or ends
	Progress func(Status)                                 // called periodically; may be nil
	// Stderr is called for each line of a node's stderr. It may be nil.
	Stderr func(line string)
	// Sent is called when a message is sent, and Taken when it is delivered. Either may be nil.
	Sent, Taken func(*network.Message)
}

// A Status describes the progress of a run.
type Status struct {
	interpreter.Progress
	Faults  int           // number of faults started so far
	Dropped int           // number of messages dropped so far
	Lag     time.Duration // the longest delivery delay that the harness caused since the last status
}

// A cluster holds the state of one run.
type cluster struct {
	Config
	startTime  time.Time
	dataDir    string // the parent of the nodes' data directories
	inbox      chan network.Message
	stop       chan struct{}
	allExited  chan struct{} // closed when all nodes have exited and none will be restarted
	pumps      sync.WaitGroup
	background sync.WaitGroup // goroutines that start nodes or inject faults
	hintOnce   sync.Once      // logs the hint about a missing init reply only once

	mu sync.Mutex
	// The map of nodes is constant after open, but the nodes in it are guarded by mu.
	nodes        map[string]*node
	activeFaults map[string]bool    // the kinds of faults that are in effect; guarded by mu
	cuts         map[string]sim.Cut // the current cut, by kind of partition; guarded by mu
	exitCount    int                // processes that exited on their own; guarded by mu
	services     map[string]*pump   // constant after open
	// initClients has the reply channel of each client that sends init. It is guarded by mu.
	initClients map[string]chan network.Message
	clientNodes map[string]*node             // the node that each client sends to; guarded by mu
	findings    map[findingKey]*findingGroup // guarded by mu
}

type findingKey struct {
	node string
	kind history.Kind
}

// A findingGroup holds the first maxFindings findings of one node and kind, and counts the rest.
type findingGroup struct {
	findings []history.Finding
	omitted  int
}

func (c *cluster) now() time.Duration { return time.Since(c.startTime) }

// errInterrupted reports an interrupt that came before there was any history to check.
var errInterrupted = errors.New("interrupted before the first operation")

// Run runs a test and returns its record. It stops immediately if ctx is canceled. It returns an
// error if the run cannot be checked, for example because a node fails to start. In that case, it
// also returns the partial record, if there is one.
func Run(ctx context.Context, config Config) (*history.Run, error) {
	dir, err := os.MkdirTemp("", "maelstrom-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	c := &cluster{
		Config:       config,
		startTime:    time.Now(),
		dataDir:      dir,
		inbox:        make(chan network.Message, 1024),
		stop:         make(chan struct{}),
		allExited:    make(chan struct{}),
		nodes:        map[string]*node{},
		activeFaults: map[string]bool{},
		services:     map[string]*pump{},
		initClients:  map[string]chan network.Message{},
		clientNodes:  map[string]*node{},
		findings:     map[findingKey]*findingGroup{},
		cuts:         map[string]sim.Cut{},
	}
	err = c.open()
	if err == nil {
		err = c.startNodes(ctx)
	}
	c.StuckAfter = cmp.Or(c.StuckAfter, defaultStuckAfter)
	// Clients are numbered. Each node gets its init from a client of its own, and those clients
	// have the first numbers, so the workload's clients come after them.
	c.Interpreter.FirstClient = len(c.Nodes)
	if !c.Compat { // upstream Maelstrom does none of this
		c.Interpreter.ShouldRetry = c.shouldRetry
		c.Interpreter.HealAtTimeLimit = true
		c.Interpreter.ProvokeStaleReads = true
	}
	interp := interpreter.New(c.Interpreter)
	if err == nil {
		err = c.runInterpreter(ctx, interp)
	}
	elapsed := c.now()
	if err == nil {
		c.reportSilentNodes(interp.History())
	}
	err = errors.Join(err, c.close(ctx))
	return c.result(interp, elapsed), err
}

// open creates the log files and the services' endpoints, and starts the pumps.
func (c *cluster) open() error {
	if err := os.MkdirAll(filepath.Join(c.Dir, "node-logs"), 0o755); err != nil {
		return err
	}
	for _, name := range c.Nodes {
		log, err := os.Create(filepath.Join(c.Dir, "node-logs", name+".log"))
		if err != nil {
			return err
		}
		n := &node{name: name, log: log}
		n.pump = &pump{name: name, wake: make(chan struct{}, 1), node: n}
		c.nodes[name] = n
	}
	for name, s := range c.Services {
		c.Network.Open(name)
		c.services[name] = &pump{name: name, wake: make(chan struct{}, 1), service: s}
	}
	for _, p := range c.services {
		c.startPump(p)
	}
	for _, n := range c.nodes {
		c.startPump(n.pump)
	}
	return nil
}

// startNodes starts all nodes. It returns early if the run is interrupted or ctx is canceled.
func (c *cluster) startNodes(ctx context.Context) error {
	started := make(chan error, 1)
	c.background.Go(func() { started <- c.startAll(c.resetDownNodes()) })
	select {
	case err := <-started:
		return err
	case <-c.Interrupt:
		return errInterrupted
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// close stops all nodes and goroutines, and waits for them. It closes each node's stdin and then
// waits up to shutdownGrace, because many programs print final output or statistics when their
// stdin is closed. It kills the nodes that are still running after that time, or when ctx is done.
func (c *cluster) close(ctx context.Context) error {
	close(c.stop)
	c.background.Wait() // a node may be starting
	c.mu.Lock()
	var running []*process
	for _, n := range c.nodes {
		if n.proc != nil {
			running = append(running, n.proc)
		}
	}
	c.mu.Unlock()
	graceCtx, cancel := context.WithTimeout(ctx, shutdownGrace)
	defer cancel()
	for _, p := range running {
		p.requestExit()
	}
	var errs error
	for _, p := range running {
		select {
		case <-p.exited:
		case <-graceCtx.Done():
			errs = errors.Join(errs, p.kill())
		}
	}
	c.pumps.Wait()
	for _, n := range c.nodes {
		errs = errors.Join(errs, n.log.Close())
	}
	return errs
}

// result assembles the record of the run.
func (c *cluster) result(interp *interpreter.Interpreter, elapsed time.Duration) *history.Run {
	c.mu.Lock()
	defer c.mu.Unlock()
	var found []history.Finding
	for _, f := range c.findings {
		found = append(found, f.findings...)
		found[len(found)-1].More = f.omitted
	}
	r := interp.Result(elapsed, c.Network.Journal(), found)
	r.Started = c.startTime.Add(elapsed - r.Elapsed) // the start of the main phase
	r.Lag = c.Network.LagStats()
	r.Lag.Timeout = c.Interpreter.Timeout
	kinds := c.Interpreter.Kinds
	if slices.Contains(kinds, "store-partition") || slices.Contains(kinds, "lost-reply") {
		r.StoreLosses = &c.Network.StoreLosses
	}
	slices.SortFunc(r.Findings, func(a, b history.Finding) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), strings.Compare(a.Node, b.Node))
	})
	return r
}

// runInterpreter drives the interpreter until the run is done, is canceled, or has no nodes left.
func (c *cluster) runInterpreter(ctx context.Context, interp *interpreter.Interpreter) error {
	interp.Start(c.now())
	faultDone := make(chan *interpreter.Fault, 1)
	interrupt := c.Interrupt
	timer := time.NewTimer(0)
	defer timer.Stop()
	var status Status
	reportAt := c.now()
	for {
		for _, a := range interp.Step(c.now()) {
			c.performAction(a, faultDone)
			if a.Fault == nil {
				continue
			}
			c.Fault(interp.Progress(c.now()).Elapsed, a.Fault)
			if a.Fault.Begin {
				status.Faults++
			}
		}
		if interp.Done() {
			return c.annotateSetupError(interp.Err())
		}
		wake := interp.Wake()
		if c.Progress != nil {
			if c.now() >= reportAt {
				c.reportProgress(status, interp)
				reportAt = c.now() + progressInterval
			}
			wake = min(wake, reportAt)
		}
		timer.Reset(wake - c.now())
		select {
		case m := <-c.inbox:
			c.drainInbox(m, interp)
		case f := <-faultDone:
			interp.FaultDone(c.now(), f)
		case <-timer.C:
			c.mu.Lock()
			c.Network.RecordLag(c.now() - wake)
			c.mu.Unlock()
		case <-interrupt:
			interrupt = nil // a closed channel would be selected forever
			if !interp.Interrupt() {
				return errInterrupted
			}
			c.Log("Interrupted: waiting for outstanding replies. Press Ctrl-C again to stop immediately.")
		case <-c.allExited:
			c.Log("All nodes have exited, so the run stops.")
			if interp.Progress(c.now()).Invoked == 0 {
				return errors.New("all nodes exited before the first operation")
			}
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// drainInbox passes m, and all other replies that are waiting in the inbox, to the interpreter.
func (c *cluster) drainInbox(m network.Message, interp *interpreter.Interpreter) {
	for {
		interp.Receive(c.now(), m)
		select {
		case m = <-c.inbox:
		default:
			return
		}
	}
}

// reportProgress adds the network's and the interpreter's counts to the status, and passes it to
// the Progress callback.
func (c *cluster) reportProgress(status Status, interp *interpreter.Interpreter) {
	c.mu.Lock()
	status.Dropped, status.Lag = c.Network.Journal().Dropped, c.Network.Lag()
	c.mu.Unlock()
	status.Progress = interp.Progress(c.now())
	c.Progress(status)
}

// performAction performs one action of the interpreter. If the action is a fault, a new goroutine
// applies the fault and then sends it to done.
func (c *cluster) performAction(a interpreter.Action, done chan<- *interpreter.Fault) {
	switch {
	case a.Note != "":
		c.Log(a.Note)
	case a.StaleReads:
		c.mu.Lock()
		for _, n := range c.nodes {
			n.staleNext = true
		}
		c.mu.Unlock()
	case a.Open != "":
		c.mu.Lock()
		c.Network.Open(a.Open)
		c.mu.Unlock()
	case a.Close != "":
		c.mu.Lock()
		c.Network.Close(a.Close)
		c.mu.Unlock()
	case a.Send != nil:
		c.recordRequest(a.Send)
		if err := c.send(*a.Send); err != nil {
			panic("cluster: " + err.Error()) // a client and its node are always in the network
		}
	case a.Fault != nil:
		var down []string
		if a.Fault.F == "start" {
			down = c.resetDownNodes() // in the goroutine, this could discard the next request
		}
		c.background.Go(func() {
			c.applyFault(a.Fault, down)
			done <- a.Fault
		})
	}
}

// addFinding records a finding. It logs only the first finding of each node and kind.
func (c *cluster) addFinding(f history.Finding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.Time = cmp.Or(f.Time, c.now())
	key := findingKey{f.Node, f.Kind}
	if c.findings[key] == nil {
		c.findings[key] = &findingGroup{}
	}
	group := c.findings[key]
	if len(group.findings) == maxFindings {
		group.omitted++
		return
	}
	group.findings = append(group.findings, f)
	if len(group.findings) > 1 {
		return
	}
	if f.Kind.Legal() {
		c.Log("Note: " + f.Text)
	} else {
		c.Log("! " + f.Text)
	}
}
