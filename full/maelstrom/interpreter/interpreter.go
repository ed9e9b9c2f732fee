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

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/workload"
)

// Config holds the settings of an Interpreter.
type Config struct {
	Workload       workload.Workload
	Nodes          []string
	Concurrency    int             // number of workers; worker i sends to node i modulo len(Nodes)
	Rate           float64         // operations per second across all workers; may be 0
	TimeLimit      time.Duration   // duration of the main phase
	Timeout        time.Duration   // how long a client waits for a reply
	Recovery       time.Duration   // time between the end of all faults and the final operations
	Kinds          []string        // kinds of faults; if empty, there is no nemesis
	Interval       time.Duration   // mean time between two operations of the nemesis
	FirstClient    int             // the number in the name of the first client, such as 3 for c3
	Rand           *rand.Rand      // source of the random operations
	Faults         *rand.Rand      // source of the random faults
	Compat         bool            // keep a random partition even if it cuts no link, as upstream does
	Script         *Script         // if not nil, replaces the random operations and faults
	ScriptedFaults []ScriptedFault // if not nil, replaces only the random faults
	// Clients start no operations during an idle period. IdleFor is the length of that period, and
	// IdleAt is its start, measured from the start of the main phase.
	IdleAt, IdleFor time.Duration
	// FinalWrites adds two phases before the final operations. First every worker sends a few
	// writes, and then the nodes get a second recovery period.
	FinalWrites bool
	// HealAtTimeLimit ends faults without waiting for pending operations, which they may block.
	HealAtTimeLimit bool
	// ProvokeStaleReads enables Workload.LastWrite and Action.StaleReads.
	ProvokeStaleReads bool
	// ShouldRetry is called when a worker's last request of the run has timed out. It reports
	// whether to send the node another request. Retries distinguish a slow node from a stuck one.
	// If ShouldRetry is nil, there are no retries.
	ShouldRetry func(node string) bool
}

// An Action is an instruction for the driver, which is the code that calls the Interpreter. Exactly
// one field is set.
type Action struct {
	Open, Close string // the name of a client to add to or remove from the network
	Send        *network.Message
	Fault       *Fault // the driver injects it and then calls FaultDone; the run continues meanwhile
	Note        string // a line for the user that announces a new phase
	StaleReads  bool   // seq-kv must run each node's next request on the oldest allowed state
}

// A phase is a stage of a run.
type phase uint8

const (
	phaseSetup       phase = iota // clients send the workload's setup request to each node
	phaseMain                     // workers run operations while the nemesis injects faults
	phaseDrain                    // pending operations of the main phase complete
	phaseHealing                  // the nemesis ends all faults
	phaseLastWrite                // one worker runs Workload.LastWrite
	phaseRecovery                 // the nodes get time to recover
	phaseFinalWrites              // workers check that the nodes accept writes again
	phaseFinal                    // workers run their final operations
	phaseDone
)

// An Interpreter directs one run. It is not safe for concurrent use.
type Interpreter struct {
	Config
	phase           phase
	mainStart       time.Duration // start of the main phase; times in the history count from here
	nextOpAt        time.Duration
	phaseEnd        time.Duration // end of the recovery phase, or deadline of the final phase
	retryUntil      time.Duration // ShouldRetry is called only before this time
	nemesis         *nemesis
	finalRand       *rand.Rand   // source of the random final operations
	remainingOps    []ScriptedOp // operations of the script that have not been invoked yet
	injectedFaults  []ScriptedFault
	interrupted     bool    // Interrupt was called
	faultInProgress bool    // the driver is injecting a fault; as in Jepsen, only one at a time
	queuedFaults    []Fault // faults that wait for the one in progress
	workers         []*worker
	nextClient      int
	ops             []history.Op
	actions         []Action

	invoked   int
	completed [history.Info + 1]int // by history.Type
	err       error
	findings  []history.Finding
}

// A worker runs one operation at a time against one node. The setup requests are sent by temporary
// workers, whose number field is setupWorkerNumber.
type worker struct {
	number       int
	process      int
	node         string
	client       string // the current client's name, or "" if there is none
	msgID        int64
	timedOutIDs  []int64 // msg_ids of the client's requests that timed out
	busy         bool
	nodeKilled   bool // the nemesis has killed the node, and has not restarted it yet
	invocation   workload.Invocation
	replyShape   workload.Shape
	final        bool
	deadline     time.Duration // when the pending request times out
	nextFinishAt time.Duration // when to call Workload.Finish again
	finished     bool          // the worker has no more final operations
	writes       finalWrites
}

const setupWorkerNumber = -1

func (w *worker) identity() workload.Worker {
	return workload.Worker{Number: w.number, Process: w.process}
}

// newOp returns a history entry for the worker's current operation.
func (w *worker) newOp(t history.Type, value json.RawMessage) history.Op {
	return history.Op{
		Type:    t,
		Process: w.process,
		F:       w.invocation.F,
		Value:   value,
		Final:   w.final,
		Node:    w.node,
	}
}

// New returns an interpreter for a run that has not started yet.
func New(c Config) *Interpreter {
	p := &Interpreter{
		Config:     c,
		nextClient: c.FirstClient,
		finalRand:  rand.New(rand.NewPCG(c.Rand.Uint64(), c.Rand.Uint64())),
	}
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

// setupTimeout is how long a client waits for the reply to the setup request. The timeout is
// generous, because a single missing reply aborts the run.
const setupTimeout = 15 * time.Second

// Start starts the run by sending the workload's setup request, if it has one, to every node.
func (p *Interpreter) Start(now time.Duration) {
	if p.Workload.Setup != nil {
		for _, node := range p.Nodes {
			w := &worker{number: setupWorkerNumber, node: node}
			p.workers = append(p.workers, w)
			p.sendRequest(now, w, workload.Exchange{Request: p.Workload.Setup})
			w.deadline = now + setupTimeout
		}
	}
	p.advance(now)
}

// Done reports whether the run is over.
func (p *Interpreter) Done() bool { return p.phase == phaseDone }

// Interrupt ends the run as soon as all pending operations have completed or timed out, and skips
// the final operations. It returns false and does nothing if the run is still in its setup phase.
func (p *Interpreter) Interrupt() bool {
	if p.phase == phaseSetup {
		return false
	}
	if p.phase != phaseDone {
		p.phase = phaseDrain
		p.retryUntil = 0
		p.interrupted = true
	}
	return true
}

// A SetupError reports that a node rejected the setup request or did not reply to it.
type SetupError struct{ Node, Reason string }

func (e *SetupError) Error() string { return e.Node + " " + e.Reason }

// Err returns a *SetupError if the setup failed, and nil otherwise.
func (p *Interpreter) Err() error { return p.err }

// Step times out overdue requests, advances the run, and returns the actions that the driver must
// perform now.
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

// advance moves past every phase that is complete, and then does the work that is due in the
// current phase.
func (p *Interpreter) advance(now time.Duration) {
	switch {
	case p.phase == phaseSetup && !p.anyBusy():
		p.workers = p.workers[:p.Concurrency] // drop the setup workers
		p.phase = phaseMain
		p.mainStart, p.nextOpAt = now, now
		for _, plan := range p.nemesis.plans {
			plan.nextAt += now
		}
	case p.phase == phaseMain && now >= p.mainStart+p.TimeLimit:
		p.phase = phaseDrain
		p.retryUntil = now + finalRetryPeriod
		for _, plan := range p.nemesis.plans {
			if p.HealAtTimeLimit && plan.active {
				p.injectFault(now, p.nemesis.stopFault(plan.kind))
			}
		}
	case p.phase == phaseDrain && !p.anyBusy() && !p.faultInProgress:
		if p.Workload.Final.F == "" || p.interrupted {
			p.finishRun()
			return
		}
		p.phase = phaseHealing
		if !p.HealAtTimeLimit {
			for _, f := range p.nemesis.stopAllFaults() {
				p.injectFault(now, f)
			}
		}
	case p.phase == phaseHealing && !p.faultInProgress:
		p.phase = phaseLastWrite
		if p.wantsStaleReads() {
			p.invoke(now, p.workers[0], p.Workload.LastWrite, false)
		}
	case p.phase == phaseLastWrite && !p.anyBusy():
		p.announce("Waiting for recovery...")
		p.phase = phaseRecovery
		p.phaseEnd = now + p.Recovery
	case p.phase == phaseRecovery && now >= p.phaseEnd && p.FinalWrites:
		p.FinalWrites = false // the second recovery phase leads to the final phase
		p.phase = phaseFinalWrites
	case p.phase == phaseFinalWrites:
		if p.sendFinalWrites(now) {
			return
		}
		p.phase = phaseRecovery
		p.phaseEnd = now + p.Recovery
	case p.phase == phaseRecovery && now >= p.phaseEnd:
		p.phase = phaseFinal
		p.phaseEnd = now + maxFinalDuration
		p.retryUntil = now + finalRetryPeriod
		if p.wantsStaleReads() {
			p.actions = append(p.actions, Action{StaleReads: true})
		}
		for _, w := range p.workers {
			w.finished = p.Script != nil && !slices.Contains(p.Script.FinalWorkers, w.number)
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

// wantsStaleReads reports whether the run ends with a last write and stale reads. An earlier write
// must have succeeded, or the last write would make a run that tested nothing valid.
func (p *Interpreter) wantsStaleReads() bool {
	return p.ProvokeStaleReads && slices.ContainsFunc(p.ops, func(op history.Op) bool {
		return op.Type == history.OK && op.F == p.Workload.LastWrite.F
	})
}

// maxFinalDuration limits how long workers start new operations in the final phase. The phase lasts
// longer if replies are still outstanding.
const maxFinalDuration = 10 * time.Second

// finalRetryPeriod limits the retries that Config.ShouldRetry requests. It counts from the start of
// the drain phase or of the final phase.
const finalRetryPeriod = 20 * time.Second

// runFinalPhase invokes the operations that Workload.Finish generates, and ends the run when all
// workers have finished.
func (p *Interpreter) runFinalPhase(now time.Duration) {
	workRemains := p.anyBusy()
	for _, w := range p.workers {
		w.finished = w.finished || now >= p.phaseEnd
		for !w.busy && !w.finished && w.nextFinishAt <= now {
			inv, pause, more := p.Workload.Finish(p.finalRand, w.identity())
			switch {
			case !more:
				w.finished = true
			case inv.F == "": // no operation yet, so call Finish again after the pause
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

// runMainPhase injects the faults and invokes the operations that are due.
func (p *Interpreter) runMainPhase(now time.Duration) {
	for !p.faultInProgress {
		plan := p.nemesis.earliestPlan()
		if plan == nil || plan.nextAt > now {
			break
		}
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
			p.nextOpAt = now // invoke the operation as soon as a worker is free
			return
		}
		w := free[p.Rand.IntN(len(free))]
		p.invoke(now, w, p.Workload.Next(p.Rand, w.identity()), false)
		// The gaps are uniform in [0, 2/Rate) seconds, so their mean is 1/Rate.
		p.nextOpAt += time.Duration(p.Rand.Float64() * 2 / p.Rate * float64(time.Second))
	}
}

// Wake returns the latest time at which Step must be called.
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

// invoke records an invocation and sends its first request.
func (p *Interpreter) invoke(now time.Duration, w *worker, inv workload.Invocation, final bool) {
	w.invocation, w.final = inv, final
	p.record(now, w.newOp(history.Invoke, inv.Value))
	if p.Workload.NextExchange == nil {
		p.sendRequest(now, w, p.Workload.Request(inv))
	} else if err := p.continueOp(now, w, nil); err != nil {
		panic("interpreter: " + err.Error()) // NextExchange can only reject a reply, and there is none yet
	}
}

// continueOp advances an operation that consists of several requests. It passes the latest reply to
// Workload.NextExchange, and then sends the next request or completes the operation. reply is nil
// at the start of the operation. It returns an error if the reply is invalid.
func (p *Interpreter) continueOp(now time.Duration, w *worker, reply json.RawMessage) error {
	next, value, err := p.Workload.NextExchange(w.identity(), w.invocation, reply)
	op := w.newOp(history.OK, value)
	switch {
	case err != nil:
		return err
	case next != nil:
		p.sendRequest(now, w, *next)
		return nil
	case value == nil: // the operation is over, but its outcome is unknown
		op = w.newOp(history.Info, w.invocation.Value)
	}
	p.complete(now, w, op)
	return nil
}

// sendRequest sends a worker's next request. It opens a new client first if the worker has none.
func (p *Interpreter) sendRequest(now time.Duration, w *worker, exchange workload.Exchange) {
	if w.client == "" {
		w.client = fmt.Sprintf("c%d", p.nextClient)
		w.msgID, w.timedOutIDs = 0, nil
		p.nextClient++
		p.actions = append(p.actions, Action{Open: w.client})
	}
	w.msgID++
	w.busy = true
	w.deadline = now + p.Timeout
	w.replyShape = exchange.Reply
	request := &network.Message{
		Src:  w.client,
		Dest: w.node,
		Body: encodeWithMsgID(exchange.Request, w.msgID),
	}
	p.actions = append(p.actions, Action{Send: request})
}

// encodeWithMsgID encodes body as a JSON object, and adds a msg_id field.
func encodeWithMsgID(body any, id int64) json.RawMessage {
	b := rawjson.Append(nil, body)
	b = append(b[:len(b)-1], `,"msg_id":`...) // overwrites the closing brace
	return append(strconv.AppendInt(b, id, 10), '}')
}

func (p *Interpreter) closeClient(w *worker) {
	if w.client != "" {
		p.actions = append(p.actions, Action{Close: w.client})
		w.client = ""
	}
}

// Receive handles a message to a client. Only the reply to the client's pending request can
// complete an operation. A late reply, or one with an invalid in_reply_to, becomes a finding.
func (p *Interpreter) Receive(now time.Duration, m network.Message) {
	for _, w := range p.workers {
		if w.client != m.Dest {
			continue
		}
		head, members, err := network.ParseBody(m.Body)
		if !w.busy || head.InReplyTo == nil || *head.InReplyTo != w.msgID {
			switch {
			case err != nil || head.InReplyTo == nil:
				p.reportBadReply(now, w,
					fmt.Sprintf("a reply has no valid \"in_reply_to\": %.200s", m.Body), m.Body)
			case *head.InReplyTo < 1 || *head.InReplyTo > w.msgID:
				p.reportBadReply(now, w,
					fmt.Sprintf("a reply refers to a request that was never sent: \"in_reply_to\" is %s, "+
						"but the client's latest \"msg_id\" is %d", members["in_reply_to"], w.msgID), m.Body)
			case slices.Contains(w.timedOutIDs, *head.InReplyTo):
				w.timedOutIDs = slices.DeleteFunc(w.timedOutIDs, func(id int64) bool {
					return id == *head.InReplyTo
				})
				p.findings = append(p.findings, history.Finding{
					Time: now,
					Node: w.node,
					Kind: history.LateReply,
					Line: fmt.Sprintf("%.1000s", m.Body),
					Text: fmt.Sprintf("%s replied to client %s after the request had timed out.",
						w.node, w.client),
				})
			}
			return
		}
		p.handleReply(now, w, head, m.Body, members, err)
	}
}

// handleReply handles the reply to a worker's pending request. The argument err is the error from
// parsing that reply, if any.
func (p *Interpreter) handleReply(
	now time.Duration, w *worker, head network.Head, body json.RawMessage,
	members map[string]json.RawMessage, err error,
) {
	w.busy = false
	if w.number == setupWorkerNumber {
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
	if err == nil && p.Workload.NextExchange != nil {
		err = p.continueOp(now, w, op.Value)
		if err == nil {
			return
		}
	}
	if err != nil {
		op.Type = history.Info
		op.Value = w.invocation.Value
		op.Exception = err.Error()
		op.Error.Text = "indeterminate: " + err.Error()
		p.reportBadReply(now, w, err.Error(), body)
	}
	p.complete(now, w, op)
}

func (p *Interpreter) reportBadReply(now time.Duration, w *worker, text string, body json.RawMessage) {
	p.findings = append(p.findings, history.Finding{
		Time: now,
		Node: w.node,
		Kind: history.BadReply,
		Text: text,
		Line: fmt.Sprintf("%.1000s", body),
	})
}

func (p *Interpreter) handleSetupReply(w *worker, head network.Head, body json.RawMessage) {
	p.closeClient(w)
	if want := p.setupType() + "_ok"; head.Type != want {
		p.err = &SetupError{w.node, fmt.Sprintf("replied with %.200s instead of %s", body, want)}
		p.finishRun()
	}
}

func (p *Interpreter) setupType() string {
	head, _ := network.ParseHead(rawjson.Marshal(p.Workload.Setup))
	return head.Type
}

// handleErrorReply completes an operation whose reply has the type "error".
func (p *Interpreter) handleErrorReply(now time.Duration, w *worker, members map[string]json.RawMessage) {
	code, ok := rawjson.Integer(members["code"])
	if !ok && string(members["code"]) != "null" {
		op := w.newOp(history.Info, w.invocation.Value)
		op.Exception = "an error without an integer code"
		p.reportBadReply(now, w, "an error reply needs an integer \"code\" (see maelstrom doc errors)",
			members["code"])
		p.complete(now, w, op)
		return
	}
	text, _ := rawjson.Text(members["text"]) // the text is optional
	reason := history.Error{Name: history.ErrorName(int(code)), Text: text}
	// Only a code that the protocol does not define is recorded as a custom code.
	if _, named := history.ErrorCode(reason.Name); named {
		code = 0
	}
	p.completeWithError(now, w, reason, code)
}

// handleTimeout completes an operation whose reply did not arrive in time.
func (p *Interpreter) handleTimeout(now time.Duration, w *worker) {
	w.busy = false
	w.timedOutIDs = append(w.timedOutIDs, w.msgID)
	if w.number == setupWorkerNumber {
		p.err = &SetupError{w.node, fmt.Sprintf(
			"did not reply to %[1]q within %[2]v. A node must reply with %[1]s_ok even if it ignores the message",
			p.setupType(), setupTimeout)}
		p.finishRun()
		return
	}
	p.completeWithError(now, w, history.Error{Name: history.TimedOut}, 0)
	p.maybeRetry(now, w)
}

// maybeRetry invokes another operation after a timeout, if the request that timed out was the
// worker's last one of the run and Config.ShouldRetry returns true. It never retries a final
// operation that Workload.Finish generated.
func (p *Interpreter) maybeRetry(now time.Duration, w *worker) {
	inv := p.Workload.Final
	hasFinalOp := inv.F != ""
	wasLastRequest := p.phase == phaseDrain && !hasFinalOp ||
		p.phase == phaseFinal && p.Workload.Finish == nil
	if !wasLastRequest || now >= p.retryUntil || p.ShouldRetry == nil || !p.ShouldRetry(w.node) {
		return
	}
	if !hasFinalOp {
		inv = p.Workload.Next(p.Rand, w.identity())
	}
	p.invoke(now, w, inv, hasFinalOp)
}

// completeWithError completes an operation that got an error reply or timed out. The completion is
// Fail if the operation certainly had no effect, and Info (indeterminate) otherwise.
func (p *Interpreter) completeWithError(
	now time.Duration, w *worker, reason history.Error, customCode int64,
) {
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

// complete records a completion. After an indeterminate operation, the worker gets a new process
// number, as in Jepsen. That operation might still take effect, and a process must not run two
// operations at a time.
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

// injectFault records an invocation of the nemesis, and tells the driver to inject the fault. It
// queues the fault if another one is in progress.
func (p *Interpreter) injectFault(now time.Duration, f Fault) {
	if p.faultInProgress {
		p.queuedFaults = append(p.queuedFaults, f)
		return
	}
	p.faultInProgress = true
	p.recordFault(now-p.mainStart, f)
	if f.Kind == "kill" {
		p.reconnectWorkers(now, f)
	}
	p.record(now, history.Op{Type: history.Info, Process: history.Nemesis, F: f.F})
	p.actions = append(p.actions, Action{Fault: &f})
}

// reconnectWorkers tracks kills, and times out the requests to killed nodes when their restart
// begins. Otherwise no client would observe a restarted node for up to Config.Timeout. The driver
// must hold later requests for the new process.
func (p *Interpreter) reconnectWorkers(now time.Duration, f Fault) {
	for _, w := range p.workers {
		if f.Begin {
			w.nodeKilled = w.nodeKilled || slices.Contains(f.Nodes, w.node)
			continue
		}
		if w.nodeKilled && w.busy {
			w.busy = false
			p.completeWithError(now, w, history.Error{Name: history.TimedOut, Text: "node restarted"}, 0)
		}
		w.nodeKilled = false
	}
}

// FaultDone records that the driver has injected a fault, and starts the next queued one.
func (p *Interpreter) FaultDone(now time.Duration, f *Fault) {
	p.faultInProgress = false
	p.record(now, history.Op{Type: history.Info, Process: history.Nemesis, F: f.F, Value: f.Value})
	if len(p.queuedFaults) > 0 {
		next := p.queuedFaults[0]
		p.queuedFaults = p.queuedFaults[1:]
		p.injectFault(now, next)
	}
}

// record appends an operation to the history, and counts it.
func (p *Interpreter) record(now time.Duration, op history.Op) {
	op.Index = len(p.ops)
	op.Time = now - p.mainStart
	op.Value = rawjson.Compact(op.Value)
	p.ops = append(p.ops, op)
	switch {
	case op.Process == history.Nemesis:
	case op.Type == history.Invoke:
		p.invoked++
	default:
		p.completed[op.Type]++
	}
}

// Progress holds the operation counts and the phase of a run.
type Progress struct {
	Elapsed            time.Duration // since the start of the main phase
	Invoked            int
	OK, Failed, Unsure int
	Phase              string
}

// Progress returns the current progress of the run.
func (p *Interpreter) Progress(now time.Duration) Progress {
	return Progress{
		Elapsed: max(0, now-p.mainStart),
		Invoked: p.invoked,
		OK:      p.completed[history.OK],
		Failed:  p.completed[history.Fail],
		Unsure:  p.completed[history.Info],
		Phase: [...]string{
			"setup", "running", "draining", "healing", "last write", "recovering",
			"final writes", "final reads", "done",
		}[p.phase],
	}
}

// History returns the operations so far.
func (p *Interpreter) History() []history.Op { return p.ops }

// Result returns the record of a run that ended at the given time. The driver passes in the
// network's journal and the findings that the driver collected. Result shifts the times of all
// events and findings, so that they count from the start of the main phase.
func (p *Interpreter) Result(
	end time.Duration, journal history.Journal, findings []history.Finding,
) *history.Run {
	r := &history.Run{
		Nodes:       p.Nodes,
		Ops:         p.ops,
		Journal:     journal,
		Findings:    slices.Concat(p.findings, findings),
		Elapsed:     end - p.mainStart,
		Interrupted: p.interrupted,
	}
	for i := range r.Journal.Events {
		r.Journal.Events[i].Time -= p.mainStart
	}
	for i := range r.Findings {
		// Findings from the setup phase get the time 0.
		r.Findings[i].Time = max(0, r.Findings[i].Time-p.mainStart)
	}
	return r
}
