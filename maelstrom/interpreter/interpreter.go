// Package interpreter is the pure state machine that directs a run. It schedules the clients'
// requests and the faults, reads the replies, and records the history. Package cluster drives it
// with real processes and the wall clock, and package simulate drives it in virtual time. Start
// with [Interpreter].
//
// It follows Jepsen's interpreter and Maelstrom's schedule (src/maelstrom/core.clj). Each worker
// runs one operation at a time, and operations start at random intervals. If the workload has final
// operations, the nemesis (the fault injector) then ends all faults. After a recovery period, each
// worker runs its final operation.
package interpreter

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/raw"
	"dongne/maelstrom/workload"
)

// Config is what an Interpreter starts from.
type Config struct {
	Workload       workload.Workload
	Nodes          []string
	Concurrency    int             // workers; worker i talks to node i modulo their number
	Rate           float64         // operations per second over all workers; 0: none
	TimeLimit      time.Duration   // of the main phase
	Timeout        time.Duration   // of a request
	Recovery       time.Duration   // from the healing of everything to the last operations
	Kinds          []string        // of faults; empty: no nemesis
	Interval       time.Duration   // mean time between two operations of the nemesis
	FirstClient    int             // the number of the first client that is opened
	Rand           *rand.Rand      // draws operations
	Faults         *rand.Rand      // draws faults
	Compat         bool            // draw also partitions that cut nothing
	Script         *Script         // what is done in the main phase, instead of what is drawn; nil: none
	ScriptedFaults []ScriptedFault // the faults, instead of random ones; operations are still random
	// Clients start no operations for IdleFor, from IdleAt into the main phase.
	IdleAt, IdleFor time.Duration
	// FinalWrites adds writes on every node, and a second recovery, before the final operations.
	FinalWrites bool
	// ShouldRetry says whether a node that let a worker's last request time out is to be asked once more; nil: never. So one sees whether
	// it is late or has stopped.
	ShouldRetry func(node string) bool
}

// An Action is something to be done by the driver; exactly one member is set.
type Action struct {
	Open, Close string // a client's endpoint
	Send        *network.Message
	Fault       *Fault // carry it out, and say so with FaultDone; others may come before
	Note        string // a line for people: a new phase
}

// phase is where a run stands.
type phase uint8

const (
	phaseSetup       phase = iota // clients prepare the nodes
	phaseMain                     // operations and faults
	phaseDrain                    // of the main phase: what is outstanding ends
	phaseHealing                  // the nemesis ends all faults
	phaseRecovery                 // nothing but time
	phaseFinalWrites              // Config.FinalWrites
	phaseFinal                    // last operations
	phaseDone
)

// An Interpreter is one run. It is not safe for concurrent use.
type Interpreter struct {
	Config
	phase           phase
	mainStart       time.Duration // when the main phase began
	nextOpAt        time.Duration // of the next operation
	phaseEnd        time.Duration // end of the recovery, or at the latest of the last phase
	retryUntil      time.Duration // until then Again is asked
	nemesis         *nemesis
	finalRand       *rand.Rand   // draws the last operations
	remainingOps    []ScriptedOp // of the script, still to be done
	injectedFaults  []ScriptedFault
	interrupted     bool    // Interrupt was called
	faultInProgress bool    // a fault is being carried out: as in Jepsen one at a time
	queuedFaults    []Fault // others
	workers         []*worker
	nextClient      int
	ops             []history.Op
	actions         []Action

	invoked   int
	completed [history.Info + 1]int // by history.Type
	err       error
	findings  []history.Finding
}

// worker is a thread of operations, with its client.
type worker struct {
	number       int
	process      int
	node         string
	client       string // "" while it has none
	msgID        int64
	timedOutIDs  []int64 // requests of the client that were not answered in time
	busy         bool
	invocation   workload.Invocation
	replyShape   workload.Shape // of the reply
	final        bool
	deadline     time.Duration // the reply's
	nextFinishAt time.Duration // when Workload.Finish is called again
	finished     bool          // it has nothing left to do
	writes       finalWrites
}

func (w *worker) identity() workload.Worker {
	return workload.Worker{Number: w.number, Process: w.process}
}

// newOp returns a history entry for the worker's current operation.
func (w *worker) newOp(t history.Type, value json.RawMessage) history.Op {
	return history.Op{Type: t, Process: w.process, F: w.invocation.F, Value: value, Final: w.final, Node: w.node}
}

// New returns a run that has not begun.
func New(c Config) *Interpreter {
	p := &Interpreter{Config: c, nextClient: c.FirstClient, finalRand: rand.New(rand.NewPCG(c.Rand.Uint64(), c.Rand.Uint64()))}
	p.nemesis = newNemesis(c.Kinds, c.Nodes, c.Interval, c.Faults, c.Compat)
	if c.ScriptedFaults != nil {
		p.nemesis.useScript(c.ScriptedFaults)
	}
	if c.Script != nil {
		p.nemesis.useScript(c.Script.Faults)
		p.remainingOps = slices.Clone(c.Script.Ops)
	}
	for i := range c.Concurrency {
		p.workers = append(p.workers, &worker{number: i, process: i, node: c.Nodes[i%len(c.Nodes)]})
	}
	return p
}

// setupTimeout is long, as without an answer there is no run.
const setupTimeout = 15 * time.Second

// Start begins with the preparation of the nodes.
func (p *Interpreter) Start(now time.Duration) {
	if p.Workload.Setup != nil {
		for _, node := range p.Nodes {
			w := &worker{number: -1, node: node}
			p.workers = append(p.workers, w)
			p.sendRequest(now, w, workload.Exchange{Request: p.Workload.Setup})
			w.deadline = now + setupTimeout
		}
	}
	p.advance(now)
}

// Done says that the run is over.
func (p *Interpreter) Done() bool { return p.phase == phaseDone }

// Interrupt ends the run as soon as what is outstanding is answered, or has timed out. There are no last operations. It returns false if
// there was no operation yet.
func (p *Interpreter) Interrupt() bool {
	if p.phase == phaseSetup {
		return false
	}
	if p.phase != phaseDone {
		p.phase, p.retryUntil, p.interrupted = phaseDrain, 0, true
	}
	return true
}

// A SetupError is a node that did not take what Setup sent.
type SetupError struct{ Node, Reason string }

func (e *SetupError) Error() string { return e.Node + " " + e.Reason }

// Err is why the run could not begin: a *SetupError.
func (p *Interpreter) Err() error { return p.err }

// Step returns what is to be done now.
func (p *Interpreter) Step(now time.Duration) []Action {
	for _, w := range p.workers {
		if w.busy && w.deadline <= now {
			p.handleTimeout(now, w)
		}
	}
	p.advance(now)
	actions := p.actions
	p.actions = nil
	return actions
}

// advance does what the phase wants, and moves on to the next when it is over.
func (p *Interpreter) advance(now time.Duration) {
	switch {
	case p.phase == phaseSetup && !p.anyBusy():
		p.workers = p.workers[:p.Concurrency]
		p.mainStart, p.nextOpAt, p.phase = now, now, phaseMain
		for _, plan := range p.nemesis.plans {
			plan.nextAt += now
		}
	case p.phase == phaseMain && now >= p.mainStart+p.TimeLimit:
		p.phase, p.retryUntil = phaseDrain, now+finalRetryPeriod
	case p.phase == phaseDrain && !p.anyBusy() && !p.faultInProgress:
		if p.Workload.Final.F == "" || p.interrupted {
			p.finishRun()
			return
		}
		p.phase = phaseHealing
		for _, f := range p.nemesis.stopAllFaults() {
			p.injectFault(now, f)
		}
	case p.phase == phaseHealing && !p.faultInProgress:
		p.announce("Waiting for recovery...")
		p.phaseEnd, p.phase = now+p.Recovery, phaseRecovery
	case p.phase == phaseRecovery && now >= p.phaseEnd && p.FinalWrites:
		p.FinalWrites = false
		p.phase = phaseFinalWrites
	case p.phase == phaseFinalWrites:
		if p.sendFinalWrites(now) {
			return
		}
		p.phaseEnd, p.phase = now+p.Recovery, phaseRecovery
	case p.phase == phaseRecovery && now >= p.phaseEnd:
		p.phase, p.phaseEnd, p.retryUntil = phaseFinal, now+maxFinalDuration, now+finalRetryPeriod
		for _, w := range p.workers {
			w.finished = p.Script != nil && !slices.Contains(p.Script.Last, w.number)
			if !w.finished && p.Workload.Finish == nil {
				w.finished = true
				p.invoke(now, w, p.Workload.Final, true)
			}
		}
	default:
		switch p.phase {
		case phaseMain:
			p.runMainPhase(now)
		case phaseFinal:
			p.runFinalPhase(now)
		}
		return
	}
	p.advance(now)
}

// maxFinalDuration is how long the last phase takes at the most, but for its last replies.
const maxFinalDuration = 10 * time.Second

// finalRetryPeriod is for how long last requests that time out are made again, if Config.Again wants it.
const finalRetryPeriod = 20 * time.Second

// runFinalPhase lets the workers do what they still have to, and ends the run when they are done.
func (p *Interpreter) runFinalPhase(now time.Duration) {
	workRemains := p.anyBusy()
	for _, w := range p.workers {
		w.finished = w.finished || now >= p.phaseEnd
		for !w.busy && !w.finished && w.nextFinishAt <= now {
			inv, pause, more := p.Workload.Finish(p.finalRand, w.identity())
			switch {
			case !more:
				w.finished = true
			case inv.F == "":
				w.nextFinishAt = now + pause
			default:
				p.invoke(now, w, inv, true)
			}
		}
		workRemains = workRemains || w.busy || !w.finished
	}
	if !workRemains {
		p.finishRun()
	}
}

func (p *Interpreter) finishRun() {
	p.phase = phaseDone
	for _, w := range p.workers {
		p.closeClient(w)
	}
}

// runMainPhase invokes the operations, and strikes the blows, that are due in the main phase.
func (p *Interpreter) runMainPhase(now time.Duration) {
	for plan := p.nemesis.earliestPlan(); plan != nil && plan.nextAt <= now && !p.faultInProgress; plan = p.nemesis.earliestPlan() {
		p.injectFault(now, p.nemesis.nextFault(plan))
	}
	if p.Script != nil {
		p.invokeScriptedOps(now)
		return
	}
	if idleFrom := p.mainStart + p.IdleAt; now >= idleFrom {
		p.nextOpAt = max(p.nextOpAt, idleFrom+p.IdleFor)
	}
	for p.Rate > 0 && p.nextOpAt <= now {
		free := p.freeWorkers()
		if len(free) == 0 {
			p.nextOpAt = now // as soon as somebody is free
			return
		}
		w := free[p.Rand.IntN(len(free))]
		p.invoke(now, w, p.Workload.Next(p.Rand, w.identity()), false)
		p.nextOpAt += time.Duration(p.Rand.Float64() * 2 / p.Rate * float64(time.Second))
	}
}

// Wake returns when Step must be called at the latest.
func (p *Interpreter) Wake() time.Duration {
	wake := network.Never
	for _, w := range p.workers {
		if w.busy {
			wake = min(wake, w.deadline)
		}
	}
	switch p.phase {
	case phaseMain:
		wake = min(wake, p.mainStart+p.TimeLimit)
		if p.Script != nil {
			wake = min(wake, p.nextScriptedOpAt())
		} else if p.Rate > 0 && p.anyFree() {
			wake = min(wake, p.nextOpAt)
		}
		if plan := p.nemesis.earliestPlan(); plan != nil && !p.faultInProgress {
			wake = min(wake, plan.nextAt)
		}
	case phaseRecovery:
		wake = min(wake, p.phaseEnd)
	case phaseFinal:
		for _, w := range p.workers {
			if !w.busy && !w.finished {
				wake = min(wake, w.nextFinishAt, p.phaseEnd)
			}
		}
	}
	return wake
}

func (p *Interpreter) freeWorkers() []*worker {
	var free []*worker
	for _, w := range p.workers {
		if !w.busy {
			free = append(free, w)
		}
	}
	return free
}

func (p *Interpreter) anyBusy() bool {
	return slices.ContainsFunc(p.workers, func(w *worker) bool { return w.busy })
}

func (p *Interpreter) anyFree() bool {
	return slices.ContainsFunc(p.workers, func(w *worker) bool { return !w.busy })
}

func (p *Interpreter) announce(line string) { p.actions = append(p.actions, Action{Note: line}) }

// invoke lets a worker begin an operation.
func (p *Interpreter) invoke(now time.Duration, w *worker, inv workload.Invocation, final bool) {
	w.invocation, w.final = inv, final
	p.record(now, w.newOp(history.Invoke, inv.Value))
	if p.Workload.Talk == nil {
		p.sendRequest(now, w, p.Workload.Request(inv))
	} else if err := p.continueOp(now, w, nil); err != nil {
		panic("interpreter: " + err.Error()) // nothing was said yet
	}
}

// continueOp continues an operation of a workload with Talk. The error says what is wrong with what the client has heard.
func (p *Interpreter) continueOp(now time.Duration, w *worker, reply json.RawMessage) error {
	next, value, err := p.Workload.Talk(w.identity(), w.invocation, reply)
	op := w.newOp(history.OK, value)
	switch {
	case err != nil:
		return err
	case next != nil:
		p.sendRequest(now, w, *next)
		return nil
	case value == nil:
		op = w.newOp(history.Info, w.invocation.Value)
	}
	p.complete(now, w, op)
	return nil
}

// sendRequest sends the worker's next message, from a new client if it has none.
func (p *Interpreter) sendRequest(now time.Duration, w *worker, exchange workload.Exchange) {
	if w.client == "" {
		w.client, w.msgID, w.timedOutIDs = fmt.Sprintf("c%d", p.nextClient), 0, nil
		p.nextClient++
		p.actions = append(p.actions, Action{Open: w.client})
	}
	w.msgID++
	w.busy, w.deadline, w.replyShape = true, now+p.Timeout, exchange.Reply
	p.actions = append(p.actions,
		Action{Send: &network.Message{Src: w.client, Dest: w.node, Body: encodeWithMsgID(exchange.Request, w.msgID)}})
}

// encodeWithMsgID encodes a body with its msg_id.
func encodeWithMsgID(body any, id int64) json.RawMessage {
	b := raw.Append(nil, body)
	return append(strconv.AppendInt(append(b[:len(b)-1], `,"msg_id":`...), id, 10), '}')
}

func (p *Interpreter) closeClient(w *worker) {
	if w.client != "" {
		p.actions = append(p.actions, Action{Close: w.client})
		w.client = ""
	}
}

// Receive takes what a client was sent. The reply to anything but its outstanding request is discarded.
func (p *Interpreter) Receive(now time.Duration, m network.Message) {
	for _, w := range p.workers {
		if w.client != m.Dest {
			continue
		}
		head, members, err := network.ParseBody(m.Body)
		if !w.busy || head.InReplyTo == nil || *head.InReplyTo != w.msgID {
			switch {
			case err != nil || head.InReplyTo == nil:
				p.reportBadReply(now, w, fmt.Sprintf("a reply has no valid \"in_reply_to\": %.200s", m.Body), m.Body)
			case *head.InReplyTo < 1 || *head.InReplyTo > w.msgID:
				p.reportBadReply(now, w,
					fmt.Sprintf("a reply refers to a request that was never sent: \"in_reply_to\" is %s, "+
						"but the client's latest \"msg_id\" is %d", members["in_reply_to"], w.msgID), m.Body)
			case slices.Contains(w.timedOutIDs, *head.InReplyTo):
				w.timedOutIDs = slices.DeleteFunc(w.timedOutIDs, func(id int64) bool { return id == *head.InReplyTo })
				p.findings = append(p.findings, history.Finding{Time: now, Node: w.node, Kind: history.LateReply, Line: fmt.Sprintf("%.1000s", m.Body),
					Text: fmt.Sprintf("%s replied to client %s after the request had timed out.", w.node, w.client)})
			}
			return
		}
		p.handleReply(now, w, head, m.Body, members, err)
	}
}

func (p *Interpreter) handleReply(now time.Duration, w *worker, head network.Head, body json.RawMessage, members map[string]json.RawMessage, err error) {
	w.busy = false
	if w.number < 0 {
		p.handleSetupReply(w, head, body)
		return
	}
	if err == nil && head.Type == "error" {
		p.handleErrorReply(now, w, members)
		return
	}
	op := w.newOp(history.OK, nil)
	if err == nil {
		op.Value, err = w.replyShape.Read(w.invocation, head, body, members)
	}
	if err == nil && p.Workload.Talk != nil {
		if err = p.continueOp(now, w, op.Value); err == nil {
			return
		}
	}
	if err != nil {
		op.Type, op.Value, op.Exception = history.Info, w.invocation.Value, err.Error()
		op.Error.Text = "indeterminate: " + err.Error()
		p.reportBadReply(now, w, err.Error(), body)
	}
	p.complete(now, w, op)
}

func (p *Interpreter) reportBadReply(now time.Duration, w *worker, text string, body json.RawMessage) {
	p.findings = append(p.findings, history.Finding{Time: now, Node: w.node, Kind: history.BadReply, Text: text, Line: fmt.Sprintf("%.1000s", body)})
}

func (p *Interpreter) handleSetupReply(w *worker, head network.Head, body json.RawMessage) {
	p.closeClient(w)
	if want := p.setupType() + "_ok"; head.Type != want {
		p.err = &SetupError{w.node, fmt.Sprintf("replied with %.200s instead of %s", body, want)}
		p.finishRun()
	}
}

func (p *Interpreter) setupType() string {
	head, _ := network.ParseHead(raw.Marshal(p.Workload.Setup))
	return head.Type
}

// handleErrorReply takes an error body.
func (p *Interpreter) handleErrorReply(now time.Duration, w *worker, members map[string]json.RawMessage) {
	code, ok := raw.Integer(members["code"])
	if !ok && string(members["code"]) != "null" {
		op := w.newOp(history.Info, w.invocation.Value)
		op.Exception = "an error without an integer code"
		p.reportBadReply(now, w, "an error reply needs an integer \"code\" (see maelstrom doc errors)", members["code"])
		p.complete(now, w, op)
		return
	}
	text, _ := raw.Text(members["text"]) // it is optional
	reason := history.Error{Name: history.ErrorName(int(code)), Text: text}
	if _, named := history.ErrorCode(reason.Name); named {
		code = 0
	}
	p.completeWithError(now, w, reason, code)
}

// handleTimeout ends an operation that was not answered in time.
func (p *Interpreter) handleTimeout(now time.Duration, w *worker) {
	w.busy, w.timedOutIDs = false, append(w.timedOutIDs, w.msgID)
	if w.number < 0 {
		p.err = &SetupError{w.node, fmt.Sprintf(
			"did not reply to %[1]q within %[2]v. A node must reply with %[1]s_ok even if it ignores the message",
			p.setupType(), setupTimeout)}
		p.finishRun()
		return
	}
	p.completeWithError(now, w, history.Error{Name: history.TimedOut}, 0)
	p.maybeRetry(now, w)
}

// maybeRetry lets a worker ask once more if that was its last request, and the workload itself does not go on.
func (p *Interpreter) maybeRetry(now time.Duration, w *worker) {
	inv := p.Workload.Final
	hasFinalOp := inv.F != ""
	wasLastRequest := p.phase == phaseDrain && !hasFinalOp || p.phase == phaseFinal && p.Workload.Finish == nil
	if !wasLastRequest || now >= p.retryUntil || p.ShouldRetry == nil || !p.ShouldRetry(w.node) {
		return
	}
	if !hasFinalOp {
		inv = p.Workload.Next(p.Rand, w.identity())
	}
	p.invoke(now, w, inv, hasFinalOp)
}

// completeWithError completes an operation that did not end well: as failed, if it did not happen or did not change anything.
func (p *Interpreter) completeWithError(now time.Duration, w *worker, reason history.Error, customCode int64) {
	op := w.newOp(history.Info, w.invocation.Value)
	op.Error, op.CustomCode = reason, customCode
	switch {
	case p.Workload.IgnoresErrors:
		op.Exception = strings.TrimSuffix(op.Error.Name+": "+op.Error.Text, ": ")
	case op.Error.Definite(), op.F == p.Workload.Idempotent:
		op.Type = history.Fail
	}
	p.complete(now, w, op)
}

func (p *Interpreter) complete(now time.Duration, w *worker, op history.Op) {
	p.record(now, op)
	if p.phase == phaseFinalWrites {
		w.writes.record(op)
	}
	if op.Type != history.Info {
		return
	}
	w.process += p.Concurrency
	if !p.Workload.Reusable {
		p.closeClient(w)
	}
}

// injectFault records the nemesis' invocation and lets the driver carry it out.
func (p *Interpreter) injectFault(now time.Duration, f Fault) {
	if p.faultInProgress {
		p.queuedFaults = append(p.queuedFaults, f)
		return
	}
	p.faultInProgress = true
	p.recordFault(now-p.mainStart, f)
	p.record(now, history.Op{Type: history.Info, Process: history.Nemesis, F: f.F})
	p.actions = append(p.actions, Action{Fault: &f})
}

// FaultDone says that a fault was carried out.
func (p *Interpreter) FaultDone(now time.Duration, f *Fault) {
	p.faultInProgress = false
	p.record(now, history.Op{Type: history.Info, Process: history.Nemesis, F: f.F, Value: f.Value})
	if len(p.queuedFaults) > 0 {
		next := p.queuedFaults[0]
		p.queuedFaults = p.queuedFaults[1:]
		p.injectFault(now, next)
	}
}

func (p *Interpreter) record(now time.Duration, op history.Op) {
	op.Index, op.Time, op.Value = len(p.ops), now-p.mainStart, raw.Compact(op.Value)
	p.ops = append(p.ops, op)
	switch {
	case op.Process == history.Nemesis:
	case op.Type == history.Invoke:
		p.invoked++
	default:
		p.completed[op.Type]++
	}
}

// Progress says how far a run is.
type Progress struct {
	Elapsed            time.Duration // of the main phase
	Invoked            int
	OK, Failed, Unsure int
	Phase              string
}

// Progress returns how far the run is.
func (p *Interpreter) Progress(now time.Duration) Progress {
	return Progress{Elapsed: max(0, now-p.mainStart), Invoked: p.invoked, OK: p.completed[history.OK],
		Failed: p.completed[history.Fail], Unsure: p.completed[history.Info],
		Phase: [...]string{"setup", "running", "draining", "healing", "recovering", "final writes",
			"final reads", "done"}[p.phase]}
}

// History returns the operations so far.
func (p *Interpreter) History() []history.Op { return p.ops }

// Result returns the record of a run that ended at end. The driver adds its journal and its own
// findings, whose times Result changes to count from the start of the main phase.
func (p *Interpreter) Result(end time.Duration, journal history.Journal, findings []history.Finding) *history.Run {
	r := &history.Run{Nodes: p.Nodes, Ops: p.ops, Journal: journal, Findings: slices.Concat(p.findings, findings),
		Elapsed: end - p.mainStart, Interrupted: p.interrupted}
	for i := range r.Journal.Events {
		r.Journal.Events[i].Time -= p.mainStart
	}
	for i := range r.Findings {
		r.Findings[i].Time = max(0, r.Findings[i].Time-p.mainStart) // setup precedes the origin
	}
	return r
}
