package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dongne/full/internal/subprocess"
	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
)

const (
	initTimeout   = 30 * time.Second // a JVM on a busy machine starts slowly
	initHintDelay = 5 * time.Second  // after this time without a reply to init, a hint is logged
	// maxConcurrentStarts limits how many nodes start at the same time. If a hundred Python or Ruby
	// processes started together, they would not reply to init within initTimeout.
	maxConcurrentStarts = 16
)

// flushHint describes the most common beginner's mistake. Most languages buffer output to a pipe,
// so the harness receives nothing unless the node flushes its output.
const flushHint = "Does it flush its output after each message? (Python: print(…, flush=True); Ruby: $stdout.sync = true; C: fflush(stdout); " +
	"Java: System.out.flush())"

// A node is the state of one member of the cluster, which outlasts restarts of its process. Its
// fields are guarded by cluster.mu.
type node struct {
	name       string
	pump       *pump
	proc       *process // nil while it is down
	muted      bool     // its output is ignored; see Config.Compat
	staleNext  bool     // its next request to seq-kv runs on the oldest allowed state
	log        *os.File
	unanswered unanswered
}

// resetDownNodes gives each node that is down an empty queue, and returns their names. From then on,
// messages to these nodes wait for their next process.
func (c *cluster) resetDownNodes() (down []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range c.Nodes {
		if n := c.nodes[name]; n.proc == nil {
			c.Network.Start(name)
			n.muted = false
			down = append(down, name)
		}
	}
	return down
}

// startAll concurrently starts the nodes that resetDownNodes returned, and waits until each has
// replied to init. Once a node has failed to start, startAll starts no more nodes.
func (c *cluster) startAll(names []string) error {
	var starting sync.WaitGroup
	var failed atomic.Bool
	errs := make([]error, len(names))
	semaphore := make(chan bool, maxConcurrentStarts)
	for i, name := range names {
		starting.Go(func() {
			semaphore <- true
			n := c.nodes[name]
			// A node releases the semaphore on its first output, rather than on its reply to init.
			// That avoids a deadlock, because the reply might depend on a message from a node that
			// has not started yet.
			release := sync.OnceFunc(func() {
				c.enableDelivery(n)
				<-semaphore
			})
			defer release()
			if failed.Load() {
				return
			}
			errs[i] = c.startNode(n, release)
			if errs[i] != nil {
				errs[i] = fmt.Errorf("%s failed to start: %w", name, errs[i])
				failed.Store(true)
			}
		})
	}
	starting.Wait()
	return summarizeErrors(errs)
}

// enableDelivery lets a starting node receive messages from services and other nodes. It is called
// on the node's first output, or after initHintDelay. Until then, init is the only message on the
// node's stdin.
//
// The delay protects nodes that use Maelstrom's official Go library, whose Node.Run handles each
// message in its own goroutine. Such a node could otherwise handle a second message before it has
// learned its ID from init.
func (c *cluster) enableDelivery(n *node) {
	c.mu.Lock()
	c.Network.Listen(n.name)
	c.mu.Unlock()
	wait.Wake(n.pump.wake)
}

// summarizeErrors returns the first non-nil error, with the number of failures. All nodes run the
// same program, so they usually fail for the same reason.
func summarizeErrors(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	switch len(errs) {
	case 0:
		return nil
	case 1:
		return errs[0]
	}
	return fmt.Errorf("%w\n(%d nodes failed to start)", errs[0], len(errs))
}

// startNode starts a node's process and waits for its reply to init. It calls onOutput for each
// line on the node's stdout.
func (c *cluster) startNode(n *node, onOutput func()) error {
	env, err := c.nodeEnv(n)
	if err != nil {
		return err
	}
	client := fmt.Sprintf("c%d", slices.Index(c.Nodes, n.name))
	replies := make(chan network.Message, 16)
	c.mu.Lock()
	c.Network.Open(client)
	c.initClients[client] = replies
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.Network.Close(client)
		delete(c.initClients, client)
	}()
	p, err := spawn(c.Program, c.Args, env, n.log, func(line []byte) {
		onOutput()
		c.handleLine(n, line)
	}, func(line []byte) {
		if c.Stderr != nil {
			c.Stderr(n.name + ": " + string(line))
		}
	})
	if errors.Is(err, syscall.ENOEXEC) || errors.Is(err, syscall.ENOENT) {
		return fmt.Errorf(
			"%w. A script's first line must name an installed interpreter (#!/usr/bin/env python3), "+
				"and a binary must be built for this machine", err)
	} else if err != nil {
		return err
	}
	c.sendInit(n, p, client)
	go c.watchExit(n, p)
	err = c.awaitInit(n, p, replies)
	if err != nil && p.viaShell {
		return fmt.Errorf("%w\nThe file was run by /bin/sh, "+
			"because it has no first line such as #!/usr/bin/env python3", err)
	} else if err != nil {
		return err
	}
	c.mu.Lock()
	c.Network.Started(n.name)
	c.mu.Unlock()
	wait.Wake(n.pump.wake)
	return nil
}

// sendInit writes the init message to the stdin of p, ahead of all other messages. It also records
// p as the node's current process.
func (c *cluster) sendInit(n *node, p *process, client string) {
	c.mu.Lock()
	defer c.mu.Unlock() // the lock keeps other writes out, and delays the reply until n.proc is set
	m := c.Network.SendDirect(c.now(), network.Init(client, n.name, c.Nodes))
	for _, callback := range []func(*network.Message){c.Sent, c.Taken} {
		if callback != nil {
			callback(&m)
		}
	}
	n.proc = p
	// The line fits into the pipe, so Write does not block. It fails only if the process has
	// exited, which awaitInit detects.
	p.stdin.Write(m.AppendLine(nil))
}

// nodeEnv returns a node's environment variables, which are inherited from the harness. If the run
// includes the kill fault, nodeEnv also creates a data directory that survives restarts, and passes
// its path in MAELSTROM_NODE_DIR. Other runs get no directory, because a node's disk writes would
// cost time and test nothing.
func (c *cluster) nodeEnv(n *node) ([]string, error) {
	if !slices.Contains(c.Interpreter.Kinds, "kill") {
		return os.Environ(), nil
	}
	dir := filepath.Join(c.dataDir, n.name)
	return append(os.Environ(), "MAELSTROM_NODE_DIR="+dir), os.MkdirAll(dir, 0o755)
}

// awaitInit waits for init_ok. It fails if the reply is wrong or late, the process exits, or the
// run stops.
func (c *cluster) awaitInit(n *node, p *process, replies <-chan network.Message) error {
	hintTimer, timeout := time.After(initHintDelay), time.After(initTimeout)
	for {
		select {
		case m := <-replies:
			if isReply, err := network.CheckInitReply(m.Body); isReply || err != nil {
				return err
			}
		case <-p.exited:
			reason := fmt.Sprintf("the process exited (%v) before it replied to init", p.cmd.ProcessState)
			return errors.New(strings.Join(append([]string{reason}, p.lastOutput()...), "\n"))
		case <-c.stop:
			return errors.New("the run is over")
		case <-hintTimer:
			unterminated := network.CheckUnterminated("the node", p.partial.openFor(newlineGrace))
			if unterminated != nil {
				return fmt.Errorf("no reply to init: %s\n%s", unterminated.Text, unterminated.Line)
			}
			c.enableDelivery(n) // the node may be waiting for a message from another node
			c.hintOnce.Do(func() {
				c.Log(fmt.Sprintf("%s has not replied to init yet. "+
					"The harness waits up to %v, in case the machine is busy. %s",
					n.name, initTimeout, flushHint))
			})
		case <-timeout:
			return fmt.Errorf("no reply to init within %v%s", initTimeout, p.diagnoseMissingInit(replies))
		}
	}
}

// diagnoseMissingInit stops a process that did not reply to init, and returns the likely reason as
// a suffix for the error message. It closes stdin first, so that the program exits and flushes any
// buffered reply.
func (p *process) diagnoseMissingInit(replies <-chan network.Message) string {
	p.requestExit()
	select {
	case <-p.exited:
	case <-time.After(exitTimeout):
	}
	p.kill()
	output := p.lastOutput()
	grace := newlineGrace // the exit may have come between a message and its newline
	if len(p.stdoutTail.lines()) == 0 {
		grace = 0 // the node has never ended a line, and may have flushed only at its exit
	}
	switch unterminated := network.CheckUnterminated("the node", p.partial.openFor(grace)); {
	case unterminated != nil:
		return ": " + unterminated.Text + "\n" + unterminated.Line
	case len(replies) > 0:
		return ": the reply arrived only after the node's stdin was closed. " + flushHint
	case len(output) > 0:
		return ". The node printed:\n" + strings.Join(output, "\n")
	}
	return ", and no other output. Does the node read stdin line by line and flush stdout? " +
		"A very busy machine can also cause this."
}

// watchExit waits for a process to exit, and records a finding unless the harness stopped it.
func (c *cluster) watchExit(n *node, p *process) {
	<-p.exited
	c.mu.Lock()
	if n.proc == p {
		c.markStopped(n)
	}
	c.mu.Unlock()
	if !p.exitExpected.Load() {
		defer c.countExit()
		c.addFinding(history.Finding{
			Node: n.name,
			Kind: history.Exited,
			Tail: p.lastOutput(),
			Exit: p.cmd.ProcessState.String(),
			Text: fmt.Sprintf(
				"%s exited unexpectedly: %v. A node must keep running until the harness stops it.",
				n.name, p.cmd.ProcessState),
		})
	}
}

// countExit counts a node that exited on its own. It ends the run if all nodes have now exited,
// unless the run includes the kill fault, which restarts nodes.
func (c *cluster) countExit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.exitCount++
	if c.exitCount == len(c.nodes) && !slices.Contains(c.Interpreter.Kinds, "kill") {
		close(c.allExited)
	}
}

// applyFault starts or ends a fault. Requests that get no reply during a fault are not evidence
// that a node is stuck. If f ends a kill, down lists the nodes to restart.
func (c *cluster) applyFault(f *interpreter.Fault, down []string) {
	// The fault counts as active until applyFault returns, even if f ends it. Afterward it is
	// active only if f started it.
	c.setFaultActive(f.Kind, true)
	defer c.setFaultActive(f.Kind, f.Begin)
	switch f.F {
	case "start-partition", "stop-partition", "start-store-partition", "stop-store-partition":
		c.swapCut(f.Kind, f.Cut)
	case "start-lost-reply", "stop-lost-reply":
		c.swapAckLoss(f.Probability)
	case "kill":
		for _, p := range c.detachProcesses(f.Nodes) {
			if err := p.kill(); err != nil {
				c.Log(err.Error())
			}
		}
	case "start":
		c.restartNodes(down)
	case "pause":
		c.signalNodes(f.Nodes, subprocess.Stop)
	case "resume":
		c.signalNodes(c.Nodes, subprocess.Continue)
	}
}

// swapCut replaces the cut of one kind of partition, and returns the previous cut.
func (c *cluster) swapCut(kind string, cut sim.Cut) sim.Cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.cuts[kind]
	c.cuts[kind] = cut
	c.Network.Block(c.cuts["partition"], c.cuts["store-partition"])
	return previous
}

// swapAckLoss replaces the probability of the fault lost-reply, and returns the previous one.
func (c *cluster) swapAckLoss(probability float64) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.Network.AckLoss
	c.Network.AckLoss = probability
	return previous
}

// restartNodes starts the nodes that are down, and records a finding if one fails to start.
func (c *cluster) restartNodes(down []string) {
	// A node may need a store to reply to init. The interpreter applies one fault at a time, so it
	// cannot end a store fault before that reply.
	suspended := c.swapCut("store-partition", nil)
	defer c.swapCut("store-partition", suspended)
	ackLoss := c.swapAckLoss(0)
	defer c.swapAckLoss(ackLoss)
	if err := c.startAll(down); err != nil {
		c.addFinding(history.Finding{
			Kind: history.NotAnswering,
			Node: strings.Join(down, ","),
			Text: "after a kill: " + err.Error(),
		})
	}
}

// detachProcesses marks the given nodes as stopped, so that nothing more is written to them. It
// returns their processes for the caller to kill.
func (c *cluster) detachProcesses(names []string) []*process {
	c.mu.Lock()
	defer c.mu.Unlock()
	var detached []*process
	for _, name := range names {
		if n := c.nodes[name]; n.proc != nil {
			n.proc.exitExpected.Store(true)
			detached = append(detached, n.proc)
			c.markStopped(n)
		}
	}
	return detached
}

// markStopped records that a node no longer has a process. The caller must hold c.mu.
func (c *cluster) markStopped(n *node) {
	n.proc = nil
	c.Network.Stop(n.name)
}

func (c *cluster) signalNodes(names []string, s syscall.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		if p := c.nodes[name].proc; p != nil {
			p.group.Signal(s)
		}
	}
}
