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

	"dongne/internal/sim"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
)

const (
	maxFindings      = 10 // of one kind, of one node
	progressInterval = 200 * time.Millisecond
	maxBatchBytes    = 256 << 10 // written to a node at once
)

// Config is what a run needs.
type Config struct {
	Program     string   // path of the node program
	Args        []string // of every node
	Nodes       []string
	Services    map[string]network.Service // endpoints beside the nodes
	Network     *network.Network
	Interpreter interpreter.Config
	Dir         string          // node-logs/ is written below
	Compat      bool            // mute a node after a bad line, as upstream does
	Interrupt   <-chan struct{} // when it is closed the run ends early, with the answers to what is outstanding; nil: never
	StuckAfter  time.Duration   // a node is stuck that clients ask in vain for so long; 0: 10 s

	Log         func(line string)                            // a new phase, a finding
	Fault       func(at time.Duration, f *interpreter.Fault) // one is carried out
	Progress    func(Status)                                 // nil: not wanted
	Stderr      func(line string)                            // nil: only into the files
	Sent, Taken func(*network.Message)                       // nil: not wanted
}

// A Status is how far a run is.
type Status struct {
	interpreter.Progress
	Faults  int           // begun so far
	Dropped int           // messages
	Lag     time.Duration // by which a message was delivered late, at worst, since the last status
}

// cluster is one run.
type cluster struct {
	Config
	startTime  time.Time
	dir        string // of the nodes' own data
	inbox      chan network.Message
	stop       chan struct{}
	allExited  chan struct{} // closed when no node is left
	pumps      sync.WaitGroup
	background sync.WaitGroup // nodes that are being started, faults that are being carried out
	hintOnce   sync.Once      // why a node may not answer init

	mu           sync.Mutex
	nodes        map[string]*node                // never changes after the start; the nodes do
	activeFaults map[string]bool                 // kinds of faults that go on; guarded by mu
	cuts         map[string]sim.Cut              // the current partition of each kind; guarded by mu
	exitCount    int                             // processes that ended by themselves; guarded by mu
	services     map[string]*pump                // never changes
	initClients  map[string]chan network.Message // clients of call; guarded by mu
	clientNodes  map[string]*node                // whom each client asks; guarded by mu
	findings     map[findingKey]*findingGroup    // guarded by mu
}

type findingKey struct {
	node string
	kind history.Kind
}

type findingGroup struct {
	first []history.Finding
	more  int
}

func (c *cluster) now() time.Duration { return time.Since(c.startTime) }

// errInterrupted is a run that was interrupted before there was anything to be judged.
var errInterrupted = errors.New("interrupted before the first operation")

// Run carries out a run; when ctx ends it ends at once. The error says why there is none to be judged, as when a node does not start.
// What was recorded until then is returned too, if there is anything.
func Run(ctx context.Context, config Config) (*history.Run, error) {
	dir, err := os.MkdirTemp("", "maelstrom-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	c := &cluster{Config: config, startTime: time.Now(), dir: dir, inbox: make(chan network.Message, 1024),
		stop: make(chan struct{}), allExited: make(chan struct{}), nodes: map[string]*node{}, activeFaults: map[string]bool{}, services: map[string]*pump{},
		initClients: map[string]chan network.Message{}, clientNodes: map[string]*node{}, findings: map[findingKey]*findingGroup{},
		cuts: map[string]sim.Cut{}}
	err = c.open()
	if err == nil {
		err = c.startNodes(ctx)
	}
	c.StuckAfter = cmp.Or(c.StuckAfter, defaultStuckAfter)
	if c.Interpreter.FirstClient = len(c.Nodes); !c.Compat { // upstream asks once
		c.Interpreter.ShouldRetry = c.shouldRetry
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

// open makes the endpoints, the files and the pumps.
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

// startNodes starts all nodes, unless somebody loses patience.
func (c *cluster) startNodes(ctx context.Context) error {
	started := make(chan error, 1)
	c.background.Go(func() { started <- c.startAll(c.Nodes) })
	select {
	case err := <-started:
		return err
	case <-c.Interrupt:
		return errInterrupted
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// close ends everything, and waits for it. Nodes have shutdownGrace from the end of their input, or what ctx leaves of it: many write their
// last lines then, or what they have measured.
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

// result puts together what was recorded.
func (c *cluster) result(interp *interpreter.Interpreter, elapsed time.Duration) *history.Run {
	c.mu.Lock()
	defer c.mu.Unlock()
	var found []history.Finding
	for _, f := range c.findings {
		found = append(found, f.first...)
		found[len(found)-1].More = f.more
	}
	r := interp.Result(elapsed, c.Network.Journal(), found)
	r.Started, r.Lag = c.startTime.Add(elapsed-r.Elapsed), c.Network.Late()
	r.Lag.Timeout = c.Interpreter.Timeout
	slices.SortFunc(r.Findings, func(a, b history.Finding) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), strings.Compare(a.Node, b.Node))
	})
	return r
}

// runInterpreter drives the interpreter until it is done.
func (c *cluster) runInterpreter(ctx context.Context, interp *interpreter.Interpreter) error {
	interp.Start(c.now())
	faultDone, interrupt := make(chan *interpreter.Fault, 1), c.Interrupt
	timer := time.NewTimer(0)
	defer timer.Stop()
	status, reportAt := Status{}, c.now()
	for {
		for _, a := range interp.Step(c.now()) {
			c.performAction(a, faultDone)
			if a.Fault == nil {
				continue
			}
			if c.Fault(interp.Progress(c.now()).Elapsed, a.Fault); a.Fault.Begin {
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
			c.Network.Overslept(c.now() - wake)
			c.mu.Unlock()
		case <-interrupt:
			if interrupt = nil; !interp.Interrupt() {
				return errInterrupted
			}
			c.Log("Interrupted: waiting for outstanding replies. Press Ctrl-C again to stop immediately.")
		case <-c.allExited:
			if c.Log("All nodes have exited, so the run stops."); interp.Progress(c.now()).Invoked == 0 {
				return errors.New("all nodes exited before the first operation")
			}
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// drainInbox takes what has come for clients.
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

// reportProgress tells how far the run is.
func (c *cluster) reportProgress(status Status, interp *interpreter.Interpreter) {
	c.mu.Lock()
	status.Dropped, status.Lag = c.Network.Journal().Dropped, c.Network.Lag()
	c.mu.Unlock()
	status.Progress = interp.Progress(c.now())
	c.Progress(status)
}

// performAction carries out one action; a fault says on done when it is there.
func (c *cluster) performAction(a interpreter.Action, done chan<- *interpreter.Fault) {
	switch {
	case a.Note != "":
		c.Log(a.Note)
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
			panic("cluster: " + err.Error()) // a client's request to a node
		}
	case a.Fault != nil:
		c.background.Go(func() {
			c.applyFault(a.Fault)
			done <- a.Fault
		})
	}
}

func (c *cluster) addFinding(f history.Finding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.Time = cmp.Or(f.Time, c.now())
	key := findingKey{f.Node, f.Kind}
	if c.findings[key] == nil {
		c.findings[key] = &findingGroup{}
	}
	group := c.findings[key]
	if len(group.first) == maxFindings {
		group.more++
		return
	}
	if group.first = append(group.first, f); len(group.first) > 1 {
		return
	}
	if f.Kind.Legal() {
		c.Log("Note: " + f.Text)
	} else {
		c.Log("! " + f.Text)
	}
}
