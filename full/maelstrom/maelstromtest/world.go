package maelstromtest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing/synctest"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/sim"
)

// raceBatchInterval is how long messages are held under the race detector, to be delivered together.
const raceBatchInterval = 10 * time.Millisecond

// A world holds the nodes, services and network of one run. A single goroutine drives it in a loop:
// it waits until all other goroutines are blocked, collects the nodes' output, delivers the
// messages that are due, and sleeps until the next event.
type world struct {
	config
	interpConfig interpreter.Config
	program      func(*maelstrom.Node)
	net          *network.Network
	services     map[string]network.Service
	hosts        []*host
	rng          *rand.Rand

	startTime      time.Time // in virtual time
	interp         *interpreter.Interpreter
	activity       chan struct{}      // signaled when a node writes or exits
	pendingRestart *interpreter.Fault // a restart that is waiting for replies to init
	initDeadline   time.Duration
	findings       []history.Finding
	unregister     []func()
	elapsed        time.Duration
	progress       atomic.Int64 // the virtual time, which runInBubble watches
}

func newWorld(c config, program func(*maelstrom.Node)) (*world, error) {
	interpConfig, err := c.interpreterConfig()
	if err != nil {
		return nil, err
	}
	w := &world{config: c, interpConfig: interpConfig, program: program,
		services: network.Services(sim.Stream(c.seed, "services"), false),
		net:      network.New(c.latency, c.distribution, sim.Stream(c.seed, "network")),
		rng:      sim.Stream(c.seed, "starts")}
	for i, name := range interpConfig.Nodes {
		w.hosts = append(w.hosts, &host{
			name:       name,
			initClient: fmt.Sprintf("c%d", i),
			log:        &nodeLog{node: name},
		})
	}
	return w, nil
}

func (w *world) now() time.Duration { return time.Since(w.startTime) }

// run is the main goroutine of the synctest bubble. It returns an error if the run could not be
// completed.
func (w *world) run() error {
	w.startTime, w.activity = time.Now(), make(chan struct{}, 1)
	defer w.shutDown()
	for name := range w.services {
		w.net.Open(name)
	}
	w.startNodes()
	for w.awaitingInit() {
		w.sleepUntil(w.initDeadline)
		w.runUntilIdle()
	}
	if err := w.checkAllStarted(); err != nil {
		return err
	}
	w.interp = interpreter.New(w.interpConfig)
	w.interp.Start(w.now())
	w.step()
	for !w.interp.Done() {
		w.sleepUntil(w.interp.Wake())
		w.runUntilIdle()
		w.step()
	}
	return w.interp.Err()
}

// shutDown kills all nodes, and records a finding for any message that still lacks its newline.
func (w *world) shutDown() {
	w.elapsed = w.now()
	for _, h := range w.hosts {
		if h.proc != nil {
			if unterminated := network.CheckUnterminated(h.name, h.proc.unterminated()); unterminated != nil {
				w.addFinding(*unterminated)
			}
			h.proc.kill()
		}
	}
	synctest.Wait() // let the nodes' deferred calls finish
	for _, unregister := range w.unregister {
		unregister()
	}
}

// step performs the interpreter's actions that are due.
func (w *world) step() {
	if f := w.pendingRestart; f != nil && !w.awaitingInit() {
		if err := w.checkAllStarted(); err != nil {
			w.addFinding(history.Finding{Kind: history.NotAnswering, Text: "after a kill: " + err.Error()})
		}
		w.pendingRestart = nil
		w.interp.FaultDone(w.now(), f)
	}
	for actions := w.interp.Step(w.now()); len(actions) > 0; actions = w.interp.Step(w.now()) {
		for _, a := range actions {
			w.performAction(a)
		}
	}
}

func (w *world) performAction(a interpreter.Action) {
	switch {
	case a.Open != "":
		w.net.Open(a.Open)
	case a.Close != "":
		w.net.Close(a.Close)
	case a.Send != nil:
		w.send(*a.Send)
	case a.Fault != nil:
		w.applyFault(a.Fault)
		if w.pendingRestart == nil {
			w.interp.FaultDone(w.now(), a.Fault)
		}
	}
}

// runUntilIdle runs the nodes and services until they have no more work at the current instant.
func (w *world) runUntilIdle() {
	for busy := true; busy; {
		synctest.Wait()
		select {
		case <-w.activity: // collectOutput reads the output that this signal announces
		default:
		}
		collected := w.collectOutput()
		delivered := w.deliverDue()
		busy = collected || delivered
	}
	w.progress.Store(int64(w.now()))
}

// sleepUntil sleeps until the given time, or until a message is due or a node writes.
func (w *world) sleepUntil(until time.Duration) {
	now := w.now()
	if w.pendingRestart != nil {
		until = min(until, w.initDeadline)
	}
	for _, h := range w.hosts {
		until = min(until, deliveryTime(max(now, w.net.Due(now, h.name))))
	}
	for name := range w.services {
		until = min(until, w.net.Due(now, name))
	}
	if until <= now {
		return
	}
	timer := time.NewTimer(until - now)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-w.activity:
	}
}

// deliveryTime returns the time at which a message is delivered, given the time at which it is due.
// The two are equal, except that under the race detector, delivery waits for the next multiple of
// raceBatchInterval.
func deliveryTime(due time.Duration) time.Duration {
	if raceDetector && due < network.Never {
		return (due + raceBatchInterval - 1).Truncate(raceBatchInterval)
	}
	return due
}

// deliverDue delivers the messages that are due, and reports whether there were any. Each node gets at
// most one message, or all of its messages under the race detector.
func (w *world) deliverDue() (delivered bool) {
	now := w.now()
	for _, name := range slices.Sorted(maps.Keys(w.services)) {
		for m, ok := w.net.Take(now, name); ok; m, ok = w.net.Take(now, name) {
			delivered = true
			if reply, ok := network.Serve(w.services[name], m); ok {
				w.send(reply)
			}
		}
	}
	if deliveryTime(now) != now {
		return delivered // the nodes' messages are held until the next batch
	}
	for _, h := range w.hosts {
		for m, ok := w.net.Take(now, h.name); ok; m, ok = w.net.Take(now, h.name) {
			delivered = true
			h.proc.writeStdin(m.AppendLine(nil))
			if !raceDetector {
				break
			}
		}
	}
	return delivered
}

// collectOutput sends the lines that the nodes have written, in node order. It reports whether there were
// any.
func (w *world) collectOutput() (collected bool) {
	for _, h := range w.hosts {
		if h.proc == nil {
			continue
		}
		// Once the node reads its stdin, the network can deliver messages to it. They cannot
		// overtake init, which is already waiting on stdin.
		if h.proc.isReading() {
			w.net.Listen(h.name)
		}
		lines, exited, err := h.proc.takeLines()
		for _, line := range lines {
			collected = true
			const compat = false // a node must not send under another endpoint's name
			m, finding := network.Inspect(h.name, line, compat, w.net)
			if finding != nil {
				w.addFinding(*finding)
			}
			// A client's request that the node has forwarded (m.By is set) gets a finding too. That
			// finding is only a note, so the request is still sent.
			if finding == nil || m.By != "" {
				w.send(m)
			}
		}
		if exited {
			w.handleExit(h, err)
		}
	}
	return collected
}

// send passes a message to the network. A message to a client is delivered immediately.
func (w *world) send(m network.Message) {
	m, err := w.net.Send(w.now(), m)
	if err != nil || !history.IsClient(m.Dest) {
		return // an error means that the client or node no longer exists
	}
	m, _ = w.net.Take(w.now(), m.Dest)
	for _, h := range w.hosts {
		if h.initClient == m.Dest {
			w.handleInitReply(h, m)
			return
		}
	}
	w.interp.Receive(w.now(), m)
}

func (w *world) addFinding(f history.Finding) {
	f.Time = w.now()
	w.findings = append(w.findings, f)
}

// result returns the record of the run.
func (w *world) result() *history.Run {
	r := w.interp.Result(w.elapsed, w.net.Journal(), w.findings)
	r.Workload, r.Simulated, r.Settings = w.workload, true, w.settings()
	slices.SortStableFunc(r.Findings, func(a, b history.Finding) int { return cmp.Compare(a.Time, b.Time) })
	return r
}
