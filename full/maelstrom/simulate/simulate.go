// Package simulate runs a test in virtual time, for maelstrom sim. The built-in nodes, the
// services, the clients and the faults all run in one goroutine, on top of maelstrom/sim. The same
// seed always gives the same history.
//
// A [Schedule] records the random choices of a run, so that the run can be replayed and shrunk.
package simulate

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/sim"
)

// Kinds returns the kinds of faults that the simulator supports.
func Kinds() []string {
	return []string{
		"partition", "one-way", "kill", "pause", "loss", "duplicate", "reorder", "slow",
		"slow-disk", "clock", "stall", "lost-reply", "store-partition",
	}
}

// A world holds the state of one simulated run.
type world struct {
	*Schedule
	spec         node.Spec
	services     map[string]network.Service
	latency      sim.Latency // between nodes and services; clients have none
	interpConfig interpreter.Config

	sim    *sim.World
	net    *sim.Network
	interp *interpreter.Interpreter
	hosts  map[string]*host
	network.Clients
	forwardedFor    map[int64]string // the original client of each forwarded request, by message ID
	journal         history.Journal
	nextID          int64                 // ID of the next message
	networkFaults   map[string]*sim.Fault // the network faults in effect, by kind
	replyRand       *rand.Rand            // decides which replies of the services are lost or damaged
	stalled         bool                  // the services hold all requests until the stall ends
	stalledRequests []func()
	// replyLoss is the probability that a service applies a request but its reply is lost.
	replyLoss  float64
	storeFault *interpreter.Fault // the "reject" or "damage" fault in effect, or nil
	findings   []history.Finding
	wakeAt     time.Duration // when the next call of step is scheduled, or -1 if none is
	endedAt    time.Duration
	err        error

	disksFull  bool
	readyCalls int // calls of Ready in the current time slice
}

// timeSlice is how much virtual time passes between two checks for the end of the run.
const timeSlice = 50 * time.Millisecond

// newWorld prepares a run of the schedule, in which every node runs the given program. It fails if
// the schedule is invalid.
func newWorld(s *Schedule, spec node.Spec) (*world, error) {
	if err := s.validate(); err != nil {
		return nil, fmt.Errorf("schedule: %w", err)
	}
	interpConfig, err := s.Interpreter()
	return &world{
		Schedule:      s,
		spec:          spec,
		interpConfig:  interpConfig,
		latency:       s.latency(),
		sim:           sim.New(s.Seed),
		services:      network.Services(sim.Stream(s.Seed, "services"), s.Compat),
		hosts:         map[string]*host{},
		Clients:       network.Clients{},
		forwardedFor:  map[int64]string{},
		networkFaults: map[string]*sim.Fault{},
		wakeAt:        -1,
	}, err
}

// run simulates the run and checks its history. It fails if the nodes do not start, or violate
// Rules.Progress.
func (w *world) run() (Outcome, error) {
	w.net = sim.NewNetwork(w.sim, w.latency)
	w.replyRand = w.sim.Rand("replies")
	for _, name := range w.Nodes {
		h := &host{world: w, name: name, diskRand: w.sim.Rand("disk " + name)}
		w.hosts[name] = h
		w.net.Listen(name, h.receivePacket)
	}
	for name, s := range w.services {
		w.net.Listen(name, func(from string, data []byte) { w.serve(s, w.recordArrival(from, name, data)) })
	}
	for _, name := range w.Nodes { // start the nodes last, because they may send immediately
		w.hosts[name].start()
	}
	w.interp = interpreter.New(w.interpConfig)
	w.interp.Start(0)
	w.step()
	for !w.interp.Done() && w.err == nil {
		w.readyCalls = 0
		w.sim.Run(w.sim.Now() + timeSlice)
	}
	if err := cmp.Or(w.err, w.interp.Err()); err != nil {
		return Outcome{}, err
	}
	w.journal.Dropped = int(w.net.Dropped)
	run := w.interp.Result(w.endedAt, w.journal, w.findings)
	run.Workload, run.Simulated = w.Workload, true
	outcome := Outcome{
		Run:     run,
		Results: w.Judge(run),
		Script:  w.interp.RecordedScript(),
		Hash:    w.sim.Hash(),
	}
	if !w.Rules.Progress || outcome.Valid != check.True {
		return outcome, nil
	}
	return outcome, w.audit()
}

// audit returns an error if the internal state of a node is wrong at the end of the run.
func (w *world) audit() error {
	for _, name := range w.Nodes {
		auditor, ok := w.hosts[name].program.(node.Auditor)
		if !ok {
			continue
		}
		if err := auditor.Audit(); err != nil {
			return fmt.Errorf("%s has not recovered: %w", name, err)
		}
	}
	return nil
}

// step performs the interpreter's actions that are due, and schedules its own next call.
func (w *world) step() {
	now := w.sim.Now()
	for actions := w.interp.Step(now); len(actions) > 0; actions = w.interp.Step(now) {
		for _, a := range actions {
			w.performAction(a)
		}
	}
	if w.interp.Done() {
		if w.endedAt == 0 {
			w.endedAt = now
		}
		return
	}
	wake := w.interp.Wake()
	alreadyScheduled := w.wakeAt > now && w.wakeAt <= wake
	if wake < network.Never && !alreadyScheduled {
		w.wakeAt = wake
		w.sim.At(wake, func() {
			if w.wakeAt == wake {
				w.wakeAt = -1
				w.step()
			}
		})
	}
}

func (w *world) performAction(a interpreter.Action) {
	switch {
	case a.Open != "":
		w.Clients.Open(a.Open)
	case a.Close != "":
		w.Clients.Close(a.Close)
	case a.Send != nil:
		h, m := w.hosts[a.Send.Dest], *a.Send
		w.RecordRequest(&m)
		w.recordSent(&m)
		w.sim.Note("ask", m.Src, m.Dest, m.Body)
		w.sim.At(w.sim.Now(), func() {
			h.whenRunning(func() { h.receiveRequest(m) })
		})
	case a.Fault != nil:
		w.sim.Note("fault", a.Fault.F, "", a.Fault.Value)
		w.applyFault(a.Fault)
		w.interp.FaultDone(w.sim.Now(), a.Fault)
	}
}

// recordSent assigns an ID to a message, and adds it to the journal as sent.
func (w *world) recordSent(m *network.Message) {
	m.ID = w.nextID
	w.nextID++
	network.Record(&w.journal, w.sim.Now(), m, false)
}

// send sends a node's message, unless a faulty store intercepts it.
func (w *world) send(m network.Message) {
	w.recordSent(&m)
	w.transmit(w.intercept(m))
}

// transmit passes a message to the simulated network. The packet consists of the message's 8-byte
// ID followed by its body. A message to a client bypasses the network and arrives without latency.
func (w *world) transmit(m network.Message) {
	if !history.IsClient(m.Dest) {
		from := m.Src
		// By is the node that forwards a request in the name of the client in Src.
		if m.By != "" {
			from = m.By
			w.forwardedFor[m.ID] = m.Src
		}
		data := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(m.Body)), uint64(m.ID))
		w.net.Send(from, m.Dest, append(data, m.Body...))
		return
	}
	w.sim.At(w.sim.Now(), func() {
		if w.Clients.Presence(m.Dest) == network.Present {
			network.Record(&w.journal, w.sim.Now(), &m, true)
			w.sim.Note("answer", m.Src, m.Dest, m.Body)
			w.interp.Receive(w.sim.Now(), m)
			w.step()
		}
	})
}

// recordArrival decodes a message that transmit has encoded, and adds it to the journal as
// received.
func (w *world) recordArrival(from, to string, data []byte) network.Message {
	m := network.Message{ID: int64(binary.BigEndian.Uint64(data)), Src: from, Dest: to, Body: data[8:]}
	if client, ok := w.forwardedFor[m.ID]; ok {
		m.Src, m.By = client, from
	}
	network.Record(&w.journal, w.sim.Now(), &m, true)
	return m
}

// serve passes a request to a service and sends the reply. If the services are stalled, it holds
// the request until the stall ends.
func (w *world) serve(s network.Service, m network.Message) {
	if w.stalled {
		w.stalledRequests = append(w.stalledRequests, func() { w.serve(s, m) })
		return
	}
	reply, ok := network.Serve(s, m)
	if !ok {
		return
	}
	w.recordSent(&reply)
	if w.replyLoss > 0 && w.replyRand.Float64() < w.replyLoss {
		w.net.Dropped++
		w.sim.Note("drop", reply.Src, reply.Dest, nil)
		return
	}
	w.transmit(reply)
}

// Presence implements network.Directory.
func (w *world) Presence(name string) network.Presence {
	if w.hosts[name] != nil || w.services[name] != nil {
		return network.Present
	}
	return w.Clients.Presence(name)
}

// applyFault starts or ends a fault.
func (w *world) applyFault(f *interpreter.Fault) {
	switch f.F {
	case "kill":
		for _, name := range f.Nodes {
			w.hosts[name].kill()
		}
	case "start":
		for _, name := range w.Nodes {
			w.hosts[name].startIfDown()
		}
	case "pause":
		for _, name := range f.Nodes {
			w.hosts[name].paused = true
		}
	case "resume":
		for _, name := range w.Nodes {
			w.hosts[name].resume()
		}
	case "start-slow-disk", "stop-slow-disk":
		for _, h := range w.hosts {
			h.diskDelay = w.Disk
			if f.Begin {
				h.diskDelay = f.Delay
			}
		}
	case "start-full-disk", "stop-full-disk":
		w.disksFull = f.Begin
	case "start-clock":
		for _, name := range f.Nodes {
			w.hosts[name].setClock(f.Delay, faultyClockSpeed)
		}
	case "stop-clock":
		for _, name := range w.Nodes {
			w.hosts[name].setClock(0, 1)
		}
	case "start-reject", "start-damage":
		w.storeFault = f
	case "stop-reject", "stop-damage":
		w.repairStore()
	case "start-stall":
		w.stalled = true
	case "stop-stall":
		w.stalled = false
		requests := w.stalledRequests
		w.stalledRequests = nil
		for _, serve := range requests {
			serve()
		}
	case "start-lost-reply":
		w.replyLoss = f.Probability
	case "stop-lost-reply":
		w.replyLoss = 0
	default:
		w.applyNetworkFault(f)
	}
}

// applyNetworkFault starts or ends a network fault. A new fault replaces any earlier one of the
// same kind.
func (w *world) applyNetworkFault(f *interpreter.Fault) {
	if old := w.networkFaults[f.Kind]; old != nil {
		w.net.End(old)
		delete(w.networkFaults, f.Kind)
	}
	if !f.Begin {
		return
	}
	networkKinds := map[string]sim.Kind{
		"partition":       sim.Partition,
		"store-partition": sim.Partition,
		"one-way":         sim.Partition,
		"loss":            sim.Loss,
		"duplicate":       sim.Duplication,
		"reorder":         sim.Reordering,
		"slow":            sim.Slowness,
	}
	kind, known := networkKinds[f.Kind]
	if !known {
		panic(fmt.Sprintf("simulate: unknown fault %q", f.Kind))
	}
	fault := &sim.Fault{Kind: kind, Cut: f.Cut, Probability: f.Probability, Delay: f.Delay}
	w.networkFaults[f.Kind] = fault
	w.net.Begin(fault)
}
