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

	"dongne/internal/sim"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
)

// gathering is how long messages are held under the race detector, to be delivered together.
const gathering = 10 * time.Millisecond

// A world is one run. A single goroutine drives it in a loop: it waits until all other goroutines
// are blocked, collects the nodes' output, delivers the messages that are due, and sleeps until the
// next event.
type world struct {
	config
	players  interpreter.Config
	program  func(*maelstrom.Node)
	net      *network.Network
	services map[string]network.Service
	hosts    []*host
	luck     *rand.Rand

	begun    time.Time // in virtual time
	play     *interpreter.Interpreter
	woke     chan struct{}      // signaled when a node writes or exits
	starting *interpreter.Fault // a restart that is waiting for replies to init
	initBy   time.Duration
	findings []history.Finding
	forget   []func()
	elapsed  time.Duration
	progress atomic.Int64 // the virtual time, which inBubble watches
}

func newWorld(c config, program func(*maelstrom.Node)) (*world, error) {
	players, err := c.interpreter()
	if err != nil {
		return nil, err
	}
	w := &world{config: c, players: players, program: program,
		services: network.Services(sim.Stream(c.seed, "services"), false),
		net:      network.New(c.latency, c.spread, sim.Stream(c.seed, "network")), luck: sim.Stream(c.seed, "starts")}
	for i, name := range players.Nodes {
		w.hosts = append(w.hosts, &host{name: name, asker: fmt.Sprintf("c%d", i), log: &nodeLog{node: name}})
	}
	return w, nil
}

func (w *world) now() time.Duration { return time.Since(w.begun) }

// run is the main goroutine of the bubble. It returns an error if the run could not be completed.
func (w *world) run() error {
	w.begun, w.woke = time.Now(), make(chan struct{}, 1)
	defer w.end()
	for name := range w.services {
		w.net.Open(name)
	}
	for w.start(); w.rising(); w.settle() {
		w.rest(w.initBy)
	}
	if err := w.unready(); err != nil {
		return err
	}
	w.play = interpreter.New(w.players)
	w.play.Start(w.now())
	for w.step(); !w.play.Done(); w.step() {
		w.rest(w.play.Wake())
		w.settle()
	}
	return w.play.Err()
}

func (w *world) end() {
	w.elapsed = w.now()
	for _, h := range w.hosts {
		if h.life != nil {
			if unended := network.CheckUnterminated(h.name, h.life.unended()); unended != nil {
				w.find(*unended)
			}
			h.life.kill()
		}
	}
	synctest.Wait() // let the nodes' deferred calls finish
	for _, forget := range w.forget {
		forget()
	}
}

// step performs the interpreter's actions that are due.
func (w *world) step() {
	if f := w.starting; f != nil && !w.rising() {
		if err := w.unready(); err != nil {
			w.find(history.Finding{Kind: history.NotAnswering, Text: "after a kill: " + err.Error()})
		}
		w.starting = nil
		w.play.FaultDone(w.now(), f)
	}
	for actions := w.play.Step(w.now()); len(actions) > 0; actions = w.play.Step(w.now()) {
		for _, a := range actions {
			w.act(a)
		}
	}
}

func (w *world) act(a interpreter.Action) {
	switch {
	case a.Open != "":
		w.net.Open(a.Open)
	case a.Close != "":
		w.net.Close(a.Close)
	case a.Send != nil:
		w.send(*a.Send)
	case a.Fault != nil:
		if w.strike(a.Fault); w.starting == nil {
			w.play.FaultDone(w.now(), a.Fault)
		}
	}
}

// settle runs the nodes and services until they have no more work at the current instant.
func (w *world) settle() {
	for busy := true; busy; {
		synctest.Wait()
		select {
		case <-w.woke: // collect handles the cause of this wake-up
		default:
		}
		busy = w.collect()
		busy = w.deliver() || busy
	}
	w.progress.Store(int64(w.now()))
}

// rest sleeps until the given time, or until a message is due or a node writes.
func (w *world) rest(until time.Duration) {
	now := w.now()
	if w.starting != nil {
		until = min(until, w.initBy)
	}
	for _, h := range w.hosts {
		until = min(until, gathered(max(now, w.net.Due(now, h.name))))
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
	case <-w.woke:
	}
}

// gathered returns the delivery time of a message that is due at the given time.
func gathered(due time.Duration) time.Duration {
	if raceDetector && due < network.Never {
		return (due + gathering - 1).Truncate(gathering)
	}
	return due
}

// deliver delivers the messages that are due, and reports whether there were any. Each node gets at
// most one message, or all of its messages under the race detector.
func (w *world) deliver() (did bool) {
	now := w.now()
	for _, name := range slices.Sorted(maps.Keys(w.services)) {
		for m, ok := w.net.Take(now, name); ok; m, ok = w.net.Take(now, name) {
			did = true
			if reply, ok := network.Serve(w.services[name], m); ok {
				w.send(reply)
			}
		}
	}
	for _, h := range w.hosts {
		for more := gathered(now) == now; more; more = more && raceDetector {
			var m network.Message
			if m, more = w.net.Take(now, h.name); more {
				did = true
				h.life.hear(m.AppendLine(nil))
			}
		}
	}
	return did
}

// collect sends the lines that the nodes have written, in node order. It reports whether there were
// any.
func (w *world) collect() (did bool) {
	for _, h := range w.hosts {
		if h.life == nil {
			continue
		}
		if h.life.reads() { // init is already on its stdin, so other messages may follow
			w.net.Listen(h.name)
		}
		lines, ended, err := h.life.said()
		for _, line := range lines {
			did = true
			m, finding := network.Inspect(h.name, line, false, w.net)
			if finding != nil {
				w.find(*finding)
			}
			if finding == nil || m.By != "" {
				w.send(m)
			}
		}
		if ended {
			w.exited(h, err)
		}
	}
	return did
}

// send passes a message to the network. A message to a client is delivered immediately.
func (w *world) send(m network.Message) {
	m, err := w.net.Send(w.now(), m)
	if err != nil || !history.IsClient(m.Dest) {
		return // an error means that the client or node no longer exists
	}
	m, _ = w.net.Take(w.now(), m.Dest)
	for _, h := range w.hosts {
		if h.asker == m.Dest {
			w.initAnswered(h, m)
			return
		}
	}
	w.play.Receive(w.now(), m)
}

func (w *world) find(f history.Finding) {
	f.Time = w.now()
	w.findings = append(w.findings, f)
}

// result returns the record of the run.
func (w *world) result() *history.Run {
	r := w.play.Result(w.elapsed, w.net.Journal(), w.findings)
	r.Workload, r.Simulated, r.Settings = w.workload, true, w.settings()
	slices.SortStableFunc(r.Findings, func(a, b history.Finding) int { return cmp.Compare(a.Time, b.Time) })
	return r
}
