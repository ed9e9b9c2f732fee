// Command maelstrom tests a distributed program under faults, as Jepsen's Maelstrom does.
//
// A node is a process that reads and writes JSON messages, one per line. The harness is everything
// around the nodes: their network, their key-value stores and their clients. It therefore sees
// every message, and can lose the one that hurts most.
//
// The invariant is that every reply agrees with what the clients already know. An acknowledged
// request took effect once, a rejected one did not, and one without a reply may have. The harness
// checks each reply when it arrives, and stops at the first contradiction:
//
//	c1 -> n0      add 5
//	n0 -> seq-kv  cas from 0 to 5    the store writes 5, and the harness loses its reply
//	n0 -> seq-kv  cas from 5 to 10   n0 timed out, read the 5, and tried again
//	n0 -> c1      add_ok
//	n0 -> c1      read_ok 10         INVALID, because the only add was 5
//
// Start reading at harness.run. Continue with route for the network, injectFaults for the faults,
// and store.execute for stale reads. Each workload then has its rules in a method named checkRead.
// The protocol is at https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var usage = `The command "check [` + strings.Join(checkedServices(), "|") +
	`]" builds the nodes of all these services, or of one, and tests them.
The command "test OPTIONS [-- NODE ARGUMENTS]" tests any node, and "test -h" lists the options.
For anything else, use the full harness: go run ./maelstrom in dongne's directory full.`

const (
	exitInvalid   = 1 // A node broke a rule.
	exitUnknown   = 2 // The run proves nothing.
	exitArguments = 254
	exitFailed    = 255 // The harness could not do its job.

	tick            = 5 * time.Millisecond
	timeoutSeconds  = 5   // how long a client waits for a reply that a fault may have prevented
	silenceSeconds  = 25  // how long it waits for any other reply
	maxAttempts     = 7   // for a request that fails without a fault; they span over 10 seconds
	overtimeSeconds = 20  // how long a run may exceed its time limit before it reports its progress
	forever         = 1e9 // in seconds
	maxClients      = 200
	maxQueuedLines  = 100_000
	maxMessageBytes = 64 << 20
	initMsgID       = 1 // No other request of a client has it.
)

// These error codes are from Maelstrom's resources/errors.edn.
const (
	codeTimeout      = 0
	codeNodeMissing  = 1
	codeNotSupported = 10
	codeUnavailable  = 11
	codeMalformed    = 12
	codeAbort        = 14
	codeKeyMissing   = 20
	codeKeyExists    = 21
	codePrecondition = 22
	codeConflict     = 30
)

// definiteCodes promise that a request had no effect. Any other code leaves that open.
var definiteCodes = []int{
	codeNodeMissing, codeNotSupported, codeUnavailable, codeMalformed, codeAbort,
	codeKeyMissing, codeKeyExists, codePrecondition, codeConflict,
}

// Part 1: a run.

// A workload is what the clients do, and the rules for the replies that they get.
type workload interface {
	// setup prepares a node, once all nodes have replied to their first init.
	setup(node string)
	// step makes a few requests as one client. The steps of different clients overlap.
	step(client int, node string)
	// finish makes the final reads, after all faults and steps have ended.
	finish()
}

// workloads has the names for -w. To add one, write it in a new file, as in the README's exercise 5.
var workloads = map[string]workloadEntry{
	"bank":      {create: newBank, proof: "transfer_ok"},
	"broadcast": {create: newBroadcast, proof: "broadcast_ok"},
	"g-counter": {create: newCounter, proof: "add_ok"},
}

type workloadEntry struct {
	create func(*harness) workload
	// A node that does nothing breaks no rule, so VALID needs at least one reply of this type.
	proof string
}

// checks has the runs of the command "check". Add a row for each service of your own.
var checks = []checkEntry{
	{
		service: "chat",
		rule:    "Every message reaches every node once, after its causes, and stays there.",
		// These are six rounds of faults, so one of the five nodes restarts twice.
		options: "-w broadcast --causal --concurrency 2n --latency 10 --time-limit 6 " +
			"--nemesis partition,kill",
	},
	{
		service: "pay",
		rule: "A transfer happens exactly once, and only if the money is there, " +
			`so "error" includes rightly rejected transfers.`,
		options: "-w bank --node-count 3 --concurrency 4n --time-limit 5 " +
			"--nemesis store-partition,lost-reply,kill",
	},
	{
		service: "pay",
		rule:    "Every read includes all acknowledged deposits, once.",
		options: "-w g-counter --staleness 0 --recovery 0 --time-limit 5 " +
			"--nemesis store-partition,lost-reply",
	},
}

type checkEntry struct{ service, rule, options string }

// A harness is one run. Its goroutines take turns: each holds mu, and releases it only to wait. So
// the code between two waits is atomic, and the workloads need no locks of their own.
type harness struct {
	options

	log     *os.File
	running sync.WaitGroup // the processes, and injectFaults, which starts more

	// reportProgress reads these without mu, which a node can keep busy with a flood of messages.
	ticks, routed atomic.Int64

	// The first failure cancels ctx. All waiting then ends, and later failures are ignored, so the
	// code below reports a failure with stop, and simply continues.
	ctx  context.Context
	stop context.CancelCauseFunc

	mu      sync.Mutex
	changed sync.Cond // signaled after each tick and each reply
	// now is the run's time in seconds. It counts ticks, and a busy or frozen machine skips ticks.
	// Deadlines therefore do not pass while the nodes cannot run.
	now float64

	processes map[string]*process // by node
	stores    map[string]*store   // by address
	replies   map[string]body     // by client and msg_id, until the client picks them up
	lastReply map[string]body     // by the request's type
	lastMsgID int                 // of the clients' requests
	delivered int                 // the id of the last message to a node
	finished  [maxClients]int     // by client: how many of its requests have ended

	cutOff     []string // the nodes on one side of the partition, if there is one
	maxLosses  int      // how many messages each fault of the stores must lose
	faultsOver bool
	calmSince  float64        // the time just after the latest fault
	counts     map[string]int // of the faults and replies
}

func newHarness(ctx context.Context, o options) *harness {
	h := &harness{
		options:   o,
		processes: map[string]*process{},
		stores:    map[string]*store{"lin-kv": newStore(0), "seq-kv": newStore(31)},
		replies:   map[string]body{},
		lastReply: map[string]body{},
		counts:    map[string]int{},
		lastMsgID: initMsgID,
	}
	if slices.Contains(o.faults, "partition") {
		h.counts["lost between nodes"] = 0 // A 0 reveals a useless partition.
	}
	h.changed.L = &h.mu
	h.ctx, h.stop = context.WithCancelCause(ctx)
	return h
}

// run waits for the started nodes, and lets the clients work until the faults are over.
func (h *harness) run(entry workloadEntry) {
	w := entry.create(h)
	go h.keepTime()
	// A node may reset a shared key during init, which would erase a client's earlier write.
	for _, node := range h.nodes {
		p := h.processes[node]
		h.wait(func() bool { return p.ready || h.now > silenceSeconds })
		if !p.ready {
			h.stop(silence("c0", node, "init"))
			return
		}
	}
	h.together(len(h.nodes), func(i int) { w.setup(h.nodes[i]) }) // One may wait for another.

	h.running.Go(func() { h.inTurn(h.injectFaults) })
	// A step counts as two operations, and a random pause is half of maxPause on average.
	maxPause := 4 * float64(h.clients) / h.rate
	h.together(h.clients, func(client int) {
		for h.sleep(maxPause*rand.Float64()) && !h.faultsOver {
			before := h.finished[client]
			w.step(client, h.nodes[client%len(h.nodes)])
			if h.finished[client] == before { // Without requests, injectFaults would wait forever.
				h.finished[client]++
			}
		}
	})
	w.finish()

	if h.counts[entry.proof] == 0 {
		f := unknown("The run tested nothing, because no reply had the type %q.", entry.proof)
		kind := strings.TrimSuffix(entry.proof, "_ok")
		if reply := h.lastReply[kind]; reply != nil {
			f.text += fmt.Sprintf(" The last reply to %s was %.300v.", kind, reply)
			f.show(messages(anyNode, anyClient).with("error"))
		}
		h.stop(f)
	}
	if slices.ContainsFunc(h.faults, func(fault string) bool { return h.counts[fault] == 0 }) {
		h.stop(unknown("A fault of the stores never happened, because the nodes hardly used them."))
	}
}

// keepTime advances the clock until the run ends.
func (h *harness) keepTime() {
	ticks := time.Tick(tick)
	for h.ctx.Err() == nil {
		h.inTurn(func() { h.now += tick.Seconds() })
		h.ticks.Add(1)
		h.changed.Broadcast()
		<-ticks
	}
	h.inTurn(h.changed.Broadcast)
}

// reportProgress prints a line every ten seconds while the run is overdue, until ctx is canceled.
func (h *harness) reportProgress(ctx context.Context, out io.Writer) {
	start := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(10 * time.Second):
		}
		if elapsed := time.Since(start).Seconds(); elapsed >= h.limitSeconds+overtimeSeconds {
			fmt.Fprintf(out, "Still running after %.0fs. The run's clock is at %.1fs, its time limit "+
				"is %gs, and the nodes have sent %d messages.\n",
				elapsed, float64(h.ticks.Load())*tick.Seconds(), h.limitSeconds, h.routed.Load())
		}
	}
}

// inTurn runs a task while all other goroutines wait.
func (h *harness) inTurn(task func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	task()
}

// wait lets the other goroutines run until done returns true. It reports whether the run continues.
func (h *harness) wait(done func() bool) bool {
	for h.ctx.Err() == nil && !done() {
		h.changed.Wait()
	}
	return h.ctx.Err() == nil
}

func (h *harness) sleep(seconds float64) bool {
	end := h.now + seconds
	return h.wait(func() bool { return h.now >= end })
}

// after runs a task later. Without a delay it runs it now, so that such tasks stay in order. A timer
// can fire before the run's clock has reached the end, and is then set again.
func (h *harness) after(seconds float64, task func()) {
	if seconds <= 0 {
		task()
		return
	}
	if seconds >= forever || h.ctx.Err() != nil {
		return
	}
	end := h.now + seconds
	delay := time.Duration(1+1000*seconds) * time.Millisecond
	time.AfterFunc(delay, func() {
		h.inTurn(func() { h.after(end-h.now, task) })
	})
}

// together runs task(0) to task(n-1), each in its own goroutine, and waits for all of them.
func (h *harness) together(n int, task func(int)) {
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { h.inTurn(func() { task(i) }) })
	}
	h.mu.Unlock()
	running.Wait()
	h.mu.Lock()
}

// logf adds a line to the message log, which ends at the first failure.
func (h *harness) logf(format string, args ...any) {
	if h.ctx.Err() == nil {
		fmt.Fprintf(h.log, "%.2fs %s\n", h.now, fmt.Sprintf(format, args...))
	}
}

// Part 2: processes and the network.

// The harness writes JSON from an object. It reads JSON into a body, and decodes only the fields
// that it needs.
type (
	object map[string]any
	body   map[string]json.RawMessage
)

func (o object) toBody() body {
	b := body{}
	for name, value := range o {
		b[name] = json.RawMessage(encode(value))
	}
	return b
}

func (b body) kind() string { return strings.Trim(string(b["type"]), `"`) }

// code returns an error's code. Maelstrom's Go library omits the field if it is 0.
func (b body) code() int {
	code, err := strconv.Atoi(string(b["code"]))
	if err != nil {
		return codeTimeout
	}
	return code
}

func (b body) String() string { return b.kind() + " " + encode(b) }

func encode(value any) string {
	data, _ := json.Marshal(value) // All values here are plain data.
	return string(data)
}

// A message is a line of a node's stdout.
type message struct {
	Src, Dest string
	Body      body
}

// A process is one life of a node.
type process struct {
	node   string
	inbox  chan string // lines for its stdin, so that a slow reader blocks no one
	kill   func()
	ready  bool // whether it has replied to init
	exited bool
}

// start starts a node's process. Nothing is routed while the caller holds mu, so init is the first
// message in its inbox.
func (h *harness) start(node string) {
	ctx, kill := context.WithCancel(h.ctx)
	p := &process{node: node, inbox: make(chan string, maxQueuedLines), kill: kill}
	h.processes[node] = p
	request := object{"type": "init", "msg_id": initMsgID, "node_id": node, "node_ids": h.nodes}
	h.logf("c0 -> %s init %s", node, encode(request))
	h.deliver("c0", p, request)
	h.running.Go(func() {
		err := h.runProcess(ctx, p)
		if ctx.Err() == nil { // The harness did not kill it.
			h.stop(err)
		}
		h.inTurn(func() { p.exited = true })
		close(p.inbox)
	})
}

// runProcess runs the node's program until it exits or ctx is canceled, and routes its messages.
// It mostly waits for the program, so it does not hold mu.
func (h *harness) runProcess(ctx context.Context, p *process) error {
	dir := filepath.Join(h.dir, p.node)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	stderr, err := os.OpenFile(dir+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer stderr.Close()

	cmd := exec.CommandContext(ctx, h.bin, h.args...)
	cmd.Stderr = struct{ io.Writer }{stderr} // The node gets a pipe, which Python's asyncio needs.
	cmd.WaitDelay = time.Second              // A killed script's child would keep that pipe open.
	if slices.Contains(h.faults, "kill") {   // The node's next process gets the same directory.
		cmd.Env = append(os.Environ(), "MAELSTROM_NODE_DIR="+dir)
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start %s: %w; a script needs a #! line", p.node, err)
	}
	// A killed script's child would keep stdout open. It exits when Wait closes its stdin.
	context.AfterFunc(ctx, func() { stdout.Close() })

	go func() {
		for line := range p.inbox {
			fmt.Fprintln(stdin, line) // If this fails, the node's exit or silence is reported.
		}
	}()
	h.readMessages(ctx, p, stdout)
	cmd.Wait() // Any exit is a failure, and ProcessState describes it.
	f := invalid("%s exited by itself: %v.", p.node, cmd.ProcessState)
	return f.showStderr(p.node).show(messages(anyone, p.node))
}

// readMessages routes the lines of a node's stdout until it ends, or ctx is canceled. A
// bufio.Scanner would search a long line again after each read from the pipe.
func (h *harness) readMessages(ctx context.Context, p *process, stdout io.Reader) {
	limited := &io.LimitedReader{R: stdout}
	lines := bufio.NewReader(limited)
	for {
		limited.N = maxMessageBytes + 1
		line, err := lines.ReadBytes('\n')
		switch {
		case len(line) > maxMessageBytes:
			h.stop(unknown("%s printed a line that is too long. The limit is %d MiB, and it "+
				"starts with %#.100q.", p.node, maxMessageBytes>>20, line))
			return
		case err == io.EOF || ctx.Err() != nil: // An exit can leave half a line.
			return
		case err != nil:
			h.stop(fmt.Errorf("cannot read the stdout of %s: %w", p.node, err))
			return
		}
		h.inTurn(func() { h.route(p, bytes.TrimSpace(line)) })
	}
}

// route passes a line from a node's stdout to a store, another node or a client. This is the entire
// network: a partition only means that route does not pass some messages on.
func (h *harness) route(from *process, line []byte) {
	h.routed.Add(1)
	m, err := h.parseMessage(from.node, line)
	if err != nil {
		h.stop(err)
		return
	}
	isCut := slices.Contains(h.cutOff, from.node) != slices.Contains(h.cutOff, m.Dest)
	switch {
	case h.stores[m.Dest] != nil:
		h.callStore(from, m)
	case h.processes[m.Dest] != nil && isCut:
		h.logf("%s -> %s LOST %v", from.node, m.Dest, m.Body)
		h.counts["lost between nodes"]++
	default:
		h.logf("%s -> %s %v", from.node, m.Dest, m.Body)
		h.transmit(m)
	}

	if !from.ready && isClient(m.Dest) && string(m.Body["in_reply_to"]) == encode(initMsgID) {
		from.ready = true
		if m.Body.kind() != "init_ok" {
			h.stop(wrongReply(from.node, "init", m.Body))
		}
	}
}

// parseMessage returns a failure unless the line is a message between existing addresses. The src
// need not be the node itself, as in Maelstrom's net.clj, so a node can forward a request.
func (h *harness) parseMessage(node string, line []byte) (message, error) {
	exists := func(address string) bool {
		return h.processes[address] != nil || h.stores[address] != nil || isClient(address)
	}
	var m message
	err := json.Unmarshal(line, &m)
	switch {
	case err != nil || m.Body == nil:
		return m, invalid("Each line on stdout must be one JSON object with src, dest and body, "+
			"but %s printed %#.200q. Use stderr for logs.", node, line)
	case !exists(m.Src):
		f := invalid("%s sent a message from %q, which does not exist. Did it send this before "+
			"it had the node_id from init? %.200s", node, m.Src, line)
		return m, f.show(messages(anyone, node))
	case m.Dest == "lww-kv" || m.Dest == "lin-tso":
		return m, usageError("%s uses %s, but the only stores are seq-kv and lin-kv", node, m.Dest)
	case !exists(m.Dest):
		return m, invalid("%s sent a message to %q, which does not exist: %.200s", node, m.Dest, line)
	}
	return m, nil
}

func isClient(address string) bool { return strings.HasPrefix(address, "c") }

// transmit passes a message to a node after the latency, or to a client immediately.
func (h *harness) transmit(m message) {
	if to := h.processes[m.Dest]; to != nil {
		h.after(h.latencyMillis/1000, func() { h.deliver(m.Src, to, m.Body) })
		return
	}
	id := m.Dest + " " + string(m.Body["in_reply_to"])
	if h.replies[id] == nil { // Only the first reply counts, as in Maelstrom's client.clj.
		h.replies[id] = m.Body
		h.changed.Broadcast()
	}
}

// deliver puts a message into a process's inbox, unless the process has exited.
func (h *harness) deliver(src string, to *process, content any) {
	switch {
	case to.exited:
	case len(to.inbox) == cap(to.inbox):
		h.stop(unknown("%s has %d unread messages.", to.node, cap(to.inbox)).showStderr(to.node))
	default:
		h.delivered++
		to.inbox <- fmt.Sprintf(`{"id":%d,"src":%s,"dest":%s,"body":%s}`,
			h.delivered, encode(src), encode(to.node), encode(content))
	}
}

// Part 3: faults. Jepsen calls this part the nemesis.

// injectFaults returns when the time limit has passed and all faults have happened. The options
// determine their number, so a slow machine takes longer, but tests no less.
func (h *harness) injectFaults() {
	end := h.now + h.limitSeconds
	interval := min(h.intervalSeconds, h.limitSeconds/2)
	intervals := int(h.limitSeconds / interval)
	// A round has a calm interval, and one with faults.
	for round := 0; round < intervals/2 && h.ctx.Err() == nil; round++ {
		h.letClientsWork(interval) // A bug that needs no fault is easier to understand without one.
		h.maxLosses = intervals    // This turns on the faults in callStore.

		order := rand.Perm(len(h.nodes))
		if slices.Contains(h.faults, "partition") {
			half := (len(order) + 1) / 2
			size := 1 + rand.N(half)
			for _, i := range order[:size] {
				h.cutOff = append(h.cutOff, h.nodes[i])
			}
			h.logFault("partition", "FAULT: %v cannot reach the other nodes", h.cutOff)
			h.letClientsWork(interval)
		}
		// The victim is first in order, so it is still cut off when it restarts. Otherwise its
		// peers would refill it, and hide what its disk has lost.
		if slices.Contains(h.faults, "kill") {
			victim := h.processes[h.nodes[order[0]]]
			victim.kill()
			h.wait(func() bool { return victim.exited })
			// The fault lasts until now, because a peer may have forwarded a request in the meantime.
			h.logFault("kill", "FAULT: %s is killed and restarted", victim.node)
			h.start(victim.node)
			h.letClientsWork(0)
		}
		if h.cutOff != nil {
			h.logFault("heal", "FAULT: the partition has ended")
			h.cutOff = nil
		}
	}

	h.sleep(end - h.now)
	// This needs a limit, or nodes that use no store would run forever.
	for range 20 * intervals {
		if !h.mustLose("store-partition") && !h.mustLose("lost-reply") {
			break
		}
		h.letClientsWork(0)
	}
	h.faultsOver = true
}

// letClientsWork waits until some time has passed, and each client has finished four requests. A
// client can have two in progress, which leaves at least a new read and a new write.
func (h *harness) letClientsWork(seconds float64) {
	before := h.finished
	h.sleep(seconds)
	for client := range h.clients {
		h.wait(func() bool { return h.finished[client] >= before[client]+4 })
	}
}

func (h *harness) logFault(fault, format string, args ...any) {
	h.logf(format, args...)
	h.counts[fault]++
	h.calmSince = h.now + tick.Seconds()
}

func (h *harness) mustLose(fault string) bool {
	active := slices.Contains(h.faults, fault) && !h.faultsOver && h.ctx.Err() == nil
	return active && h.counts[fault] < h.maxLosses
}

// callStore handles a node's request to a store, and may lose the request or the reply. Both look
// like a timeout to the node, but only in the second case has the write happened. Faults at random
// times would rarely hit that reply, so these are chosen by message.
func (h *harness) callStore(from *process, m message) {
	request := m.Body
	key := canonical(request["key"])
	title := fmt.Sprintf("%s -> %s %s %s:", from.node, m.Dest, request.kind(), key)
	if request.kind() == "error" || strings.HasSuffix(request.kind(), "_ok") {
		h.logf("%s ignored %s", title, encode(request)) // Replies to replies might never end.
		return
	}
	odds := 8
	if request.kind() == "read" {
		odds = 16 // A node that catches up or starts reads a lot, which would use up the losses.
	}
	if from.ready && h.mustLose("store-partition") && rand.N(odds) == 0 {
		h.logFault("store-partition", "%s FAULT, request lost %s", title, encode(request))
		return
	}
	reply, changed := h.stores[m.Dest].execute(m.Src, request)
	if changed && h.mustLose("lost-reply") && rand.N(odds) == 0 {
		h.logFault("lost-reply", "%s FAULT, written but reply lost %s", title, encode(request))
		return
	}
	if _, isStale := h.stores[m.Dest].stale[access{m.Src, key}]; isStale {
		title += " STALE"
	}
	h.logf("%s %s %s", title, encode(reply), encode(request))
	reply["in_reply_to"] = request["msg_id"]
	h.transmit(message{Src: m.Dest, Dest: m.Src, Body: reply.toBody()})
}

// Part 4: the stores.

// A store is seq-kv or lin-kv. Each change creates a new state. A sequentially consistent store may
// show a node any old state, as long as that node never goes back:
//
//	state 1  n0 writes x=1
//	state 2  n1 writes x=2    n0 may now read x=1 forever, but n1 may not
//	state 3  n0 writes y=7    n0 has seen state 3, so it reads x=2 from now on
//
// A linearizable store is the same, except that it shows only the newest state.
type store struct {
	maxLag  int               // how many states a request may be behind; Maelstrom allows 31
	values  map[string]string // the newest state
	changes []change          // Change n led from state n to state n+1.
	seen    map[string]int    // by node: the last state that it saw
	stale   map[access]int    // the state that a node last saw a key in, if its value there was old
	unlucky string            // the node whose next request gets the oldest state that is allowed
}

type (
	change struct{ key, oldValue string }
	access struct{ node, key string }
)

func newStore(maxLag int) *store {
	return &store{
		maxLag: maxLag,
		values: map[string]string{},
		seen:   map[string]int{},
		stale:  map[access]int{},
	}
}

// execute runs a read, a write or a compare-and-swap, and reports whether it changed a value.
func (s *store) execute(node string, request body) (reply object, changed bool) {
	state := max(s.seen[node], len(s.changes)-s.maxLag)
	if node == s.unlucky {
		s.unlucky = ""
	} else {
		state += rand.N(len(s.changes) - state + 1)
	}
	key := canonical(request["key"])
	value := s.values[key]
	for _, later := range slices.Backward(s.changes[state:]) { // Undo them.
		if later.key == key {
			value = later.oldValue
		}
	}

	delete(s.stale, access{node, key})
	// A request that changes nothing stays in the past, even a write of the same value.
	reply, next := apply(request, value)
	if next == value {
		s.seen[node] = state
		if value != s.values[key] {
			s.stale[access{node, key}] = state
		}
		return reply, false
	}
	// The past cannot change, so any other request runs again on the newest state.
	value = s.values[key]
	reply, next = apply(request, value)
	s.values[key] = next
	s.changes = append(s.changes, change{key, value})
	s.seen[node] = len(s.changes)
	return reply, next != value
}

// apply returns the reply to a request for a key with the given value, and the key's next value.
// A missing key has the value "". It follows Maelstrom's service.clj, also in the text for a failed
// cas, which some nodes parse.
func apply(request body, value string) (reply object, next string) {
	create := canonical(request["create_if_not_exists"])
	creates := value == "" && create != "null" && create != "false"
	kind := request.kind()
	switch {
	case kind == "write":
		return object{"type": "write_ok"}, canonical(request["value"])
	case kind == "cas" && (creates || value == canonical(request["from"])):
		return object{"type": "cas_ok"}, canonical(request["to"])
	case kind != "cas" && kind != "read":
		return errorReply(codeNotSupported, "not supported"), value
	case value == "":
		return errorReply(codeKeyMissing, "key does not exist"), ""
	case kind == "cas":
		text := fmt.Sprintf("current value %s is not %s", value, canonical(request["from"]))
		return errorReply(codePrecondition, text), value
	}
	return object{"type": "read_ok", "value": json.RawMessage(value)}, value
}

func errorReply(code int, text string) object {
	return object{"type": "error", "code": code, "text": text}
}

// canonical returns the same text for JSON values that differ only in spacing or field order.
func canonical(data json.RawMessage) string {
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.UseNumber() // A float64 would round large integers.
	var value any
	if err := decoder.Decode(&value); err != nil {
		return "null" // The field is missing.
	}
	return encode(value)
}

// Part 5: clients.

// An outcome is what a client knows about its request.
type outcome string

const (
	acknowledged outcome = "acknowledged" // It took effect.
	rejected     outcome = "rejected"     // It did not, and never will.
	open         outcome = "open"         // It may take effect, even much later.
)

// call sends a request once. Silence is never INVALID, because a busy machine can cause it. After a
// fault it leaves the outcome open, and otherwise it makes the verdict UNKNOWN.
func (h *harness) call(client int, node string, request object) (body, outcome) {
	p := h.processes[node]
	if p == nil {
		h.stop(fmt.Errorf("the workload called %q, but the nodes are %v", node, h.nodes))
		return nil, open
	}
	sent := h.now
	givesUp := func() bool {
		waited := h.now - sent
		return p.exited || waited > silenceSeconds || (waited > timeoutSeconds && h.hadFault(sent))
	}
	h.lastMsgID++
	request["msg_id"] = h.lastMsgID
	src := fmt.Sprint("c", client)
	id := fmt.Sprint(src, " ", h.lastMsgID)
	// A restarted node gets no request before its reply to init, so wait for that reply first.
	kind := "init"
	h.wait(func() bool { return p.ready || givesUp() })
	if p.ready {
		kind = fmt.Sprint(request["type"])
		h.logf("%s -> %s %s %s", src, node, kind, encode(request))
		h.deliver(src, p, request)
	}
	h.wait(func() bool { return h.replies[id] != nil || givesUp() })
	reply := h.replies[id]
	delete(h.replies, id)
	h.finished[client%h.clients]++ // A step may use client+h.clients as a second name.
	h.counts[cmp.Or(reply.kind(), "no reply")]++
	if reply != nil {
		h.lastReply[kind] = reply
	}

	switch {
	case reply == nil && h.now-sent > silenceSeconds:
		h.stop(silence(src, node, kind))
	case reply.kind() == kind+"_ok":
		return reply, acknowledged
	case reply != nil && reply.kind() != "error":
		h.stop(wrongReply(node, kind, reply))
	case slices.Contains(definiteCodes, reply.code()):
		return reply, rejected
	}
	return reply, open
}

func wrongReply(node, kind string, reply body) *failure {
	f := invalid("The reply to %s must be %[1]s_ok, but %s sent %.200v.", kind, node, reply)
	return f.showStderr(node)
}

// silence returns the failure for a node that has not replied to a client's request.
func silence(client, node, kind string) *failure {
	f := unknown("%s has not replied to %s's %s for %d seconds without faults. Is it stuck, did "+
		"it omit in_reply_to or a flush of stdout, or did it leave a line in its buffer for stdin?",
		node, client, kind, silenceSeconds)
	f.show(messages(node, anyone), messages(client, node).or(messages(node, client)))
	return f.showStderr(node)
}

// hadFault reports whether a fault may have affected a request that was sent at the given time.
func (h *harness) hadFault(sent float64) bool { return h.cutOff != nil || sent < h.calmSince }

// retry repeats a request until it succeeds, or until the bank rejects it for good. The request
// must be safe to repeat.
func (h *harness) retry(client int, node string, request object) (reply body, result outcome) {
	for failures := 0; failures < maxAttempts && h.ctx.Err() == nil; {
		sent := h.now
		reply, result = h.call(client, node, request)
		isFinal := request["type"] == "transfer" && reply.code() == codePrecondition
		if result == acknowledged || isFinal {
			return reply, result
		}
		if reply != nil && !h.hadFault(sent) {
			failures++
		}
		h.sleep(0.1 + float64(failures)/2)
	}
	f := unknown("%s keeps replying to %s with %.300v.", node, request["type"], reply)
	h.stop(f.showStderr(node))
	return nil, open
}

// A sender is call or retry.
type sender func(client int, node string, request object) (body, outcome)

// read stores one field of a node's reply in value, and reports whether the read succeeded.
func (h *harness) read(send sender, client int, node, field string, value any) bool {
	reply, result := send(client, node, object{"type": "read"})
	if result != acknowledged {
		return false
	}
	if err := json.Unmarshal(reply[field], value); err != nil {
		goType := strings.TrimPrefix(fmt.Sprintf("%T", value), "*")
		f := invalid("A read must have the field %q, of the Go type %s, but %s sent %.200v.",
			field, goType, node, reply)
		h.stop(f.show(messages(node, anyClient), messages(node, anyone).with("FAULT")))
		return false
	}
	return true
}

// Part 6: the workloads.

// A broadcast checks that every value reaches every node once. With --causal, a value's causes are
// all values that its node had returned before it was sent, like a question before its answer.
type broadcast struct {
	*harness
	outcomes map[int]outcome  // by value
	causes   map[int][]int    // by value
	returned map[string][]int // by node: the values of all its reads; only appended to
}

func newBroadcast(h *harness) workload {
	return &broadcast{
		harness:  h,
		outcomes: map[int]outcome{},
		causes:   map[int][]int{},
		returned: map[string][]int{},
	}
}

// setup suggests Maelstrom's default topology, a square grid in which neighbors have the distance 1.
func (b *broadcast) setup(node string) {
	width := int(math.Ceil(math.Sqrt(float64(len(b.nodes)))))
	neighbors := map[string][]string{node: {}}
	for i, one := range b.nodes {
		for j, other := range b.nodes {
			rows := i/width - j/width
			columns := i%width - j%width
			if rows*rows+columns*columns == 1 {
				neighbors[one] = append(neighbors[one], other)
			}
		}
	}
	b.retry(0, node, object{"type": "topology", "topology": neighbors})
}

func (b *broadcast) step(client int, node string) {
	b.checkRead(b.call, client, node)
	// Requests that arrive together expose a missing lock. They come from different addresses,
	// because a node may rely on Maelstrom's clients, which send one request at a time.
	b.together(pick(1, 2), func(i int) {
		value := 10_001 + len(b.outcomes) // In the log, a small value would look like a msg_id.
		b.causes[value] = b.returned[node]
		b.outcomes[value] = open // Other clients can read it before this one gets its reply.
		request := object{"type": "broadcast", "message": value}
		_, b.outcomes[value] = b.call(client+i*b.clients, node, request)
	})
}

// checkRead reads a node's values, and checks, records and returns them.
func (b *broadcast) checkRead(send sender, client int, node string) (values []int) {
	earlier := b.returned[node] // Reads that overlap this one may rightly have more.
	if !b.read(send, client, node, "messages", &values) {
		return nil
	}
	copies := countValues(values)
	known := countValues(b.returned[node])
	isMissing := func(value int) bool { return copies[value] == 0 }
	if i := slices.IndexFunc(earlier, isMissing); i >= 0 && b.causal {
		b.stop(invalid("A node must keep what it has returned, but %s has lost %d. It had %d values, "+
			"and now has %d.", node, earlier[i], len(earlier), len(values)).trace(node, earlier[i]))
	}
	for _, value := range values {
		switch {
		case b.outcomes[value] == "":
			f := invalid("A value must come from a client, but %s returned %d.", node, value)
			b.stop(f.show(anyLine.with(value)))
		case b.outcomes[value] == rejected:
			f := invalid("A definite error means that a request had no effect, but %s returned %d, "+
				"which was rejected.", node, value)
			b.stop(f.trace(node, value).show(messages(anyNode, anyClient).with("error")))
		case copies[value] > 1:
			b.stop(invalid("A value must be delivered once, but %s returned %d copies of %d.",
				node, copies[value], value).trace(node, value))
		case known[value] > 0:
			continue // Its causes were there in an earlier read.
		}
		if i := slices.IndexFunc(b.causes[value], isMissing); i >= 0 && b.causal {
			cause := b.causes[value][i]
			b.stop(invalid("A value must arrive after its causes, but %s returned %d without %d, "+
				"which its sender had seen.", node, value, cause).trace(node, value).trace(node, cause))
		}
		b.returned[node] = append(b.returned[node], value)
	}
	return values
}

// finish waits until each node has all values. "Eventually" needs a deadline, but this one counts
// only the reads in a row that showed no progress.
func (b *broadcast) finish() {
	const pauseSeconds = 0.1
	for _, node := range b.nodes {
		for idle := 0.0; b.sleep(pauseSeconds); idle += pauseSeconds {
			b.log.Sync() // If the disk is stalling the nodes, it stalls the harness too.
			before := len(b.returned[node])
			values := b.checkRead(b.retry, 0, node)
			f := b.findMissing(node, values)
			if f == nil {
				break
			}
			if len(b.returned[node]) > before {
				idle = 0
			} else if idle >= b.recoverySeconds {
				b.stop(b.addStaleRead(f, node, b.newestState()))
			}
		}
	}
}

// findMissing returns a failure if a read lacks a value that was acknowledged or ever returned.
func (b *broadcast) findMissing(node string, values []int) *failure {
	copies := countValues(values)
	seenOn := map[int]int{} // by value: how many nodes have returned it
	for _, returned := range b.returned {
		for _, value := range returned {
			seenOn[value]++
		}
	}
	for _, value := range slices.Sorted(maps.Keys(b.outcomes)) {
		if copies[value] == 0 && (b.outcomes[value] == acknowledged || seenOn[value] > 0) {
			f := invalid("A value must reach every node, but %s still lacks %d, which was on %d of "+
				"the nodes. It has %d of %d.", node, value, seenOn[value], len(values), len(b.outcomes))
			return f.trace(node, value).show(messages(node, anyNode)).showStderr(node)
		}
	}
	return nil
}

func countValues(values []int) map[int]int {
	counts := make(map[int]int, len(values))
	for _, value := range values {
		counts[value]++
	}
	return counts
}

// A counter checks that every read lies between the adds that must and those that may have happened.
type counter struct {
	*harness
	most         int // the sum of the adds that were sent, and not rejected
	acknowledged int
	least        int             // the sum of those that were acknowledged at least --staleness ago
	lastRead     [maxClients]int // by client
}

func newCounter(h *harness) workload { return &counter{harness: h} }

func (c *counter) setup(string) {}

func (c *counter) step(client int, node string) {
	c.checkRead(c.call, client, node)
	delta := 10_000 + rand.N(90_000) // Such deltas let a wrong sum reveal which add is at fault.
	c.most += delta
	_, result := c.call(client, node, object{"type": "add", "delta": delta})
	switch result {
	case rejected:
		c.most -= delta
	case acknowledged:
		c.acknowledged += delta
		sum := c.acknowledged
		c.after(c.stalenessSeconds, func() { c.least = max(c.least, sum) })
	}
}

// checkRead reads the sum, and checks it. Adds can overlap the read, so the lower bound is from
// before the request, and the upper bound is from after the reply.
func (c *counter) checkRead(send sender, client int, node string) {
	least := c.least
	sentIn := c.newestState()
	var value int
	if !c.read(send, client, node, "value", &value) {
		return
	}
	switch {
	case value > c.most:
		f := invalid("A read must count each add once, but %s returned %d. That is %d more than "+
			"all adds that may have happened.", node, value, value-c.most)
		c.stop(f.traceSum(node, value-c.most))
	case value < least:
		f := invalid("A read must include the acknowledged adds, but %s returned %d, which is %d "+
			"too low.", node, value, least-value)
		c.stop(c.addStaleRead(f, node, sentIn).traceSum(node, least-value))
	case value < c.lastRead[client]:
		f := invalid("A counter must not decrease, but %s returned %d and then %d to c%d.",
			node, c.lastRead[client], value, client)
		c.stop(c.addStaleRead(f, node, sentIn).show(messages(node, anyone)))
	}
	c.lastRead[client] = value
}

// finish sets a trap for a node that trusts one read of seq-kv. Only the first node sees the last
// add. The others have the entire recovery to learn of it, and then get the oldest state allowed.
func (c *counter) finish() {
	c.step(0, c.nodes[0])
	c.sleep(c.recoverySeconds)
	c.least = c.acknowledged
	for client, node := range c.nodes {
		c.stores["seq-kv"].unlucky = node
		c.checkRead(c.retry, client, node) // Polling would bring it up to date, and hide the bug.
	}
}

// A bank checks that each transfer happens once, and only if the money is there. Client n owns the
// accounts 2n and 2n+1, and retries each transfer until it knows the outcome. It therefore knows
// its exact balances, and needs no search for an order of all clients' requests.
type bank struct {
	*harness
	balances  []int                  // by account
	transfers [maxClients][]transfer // by client
}

const (
	openingBalance = 1000
	noFeesHint     = " If your ledger has a fee or a limit on transfers, turn it off in the adapter."
)

func newBank(h *harness) workload {
	return &bank{harness: h, balances: slices.Repeat([]int{openingBalance}, 2*h.clients)}
}

type transfer struct {
	id               string
	from, to, amount int
	outcome          outcome
}

func (t transfer) String() string {
	return fmt.Sprintf("%s (%d from account %d, %s)", t.id, t.amount, t.from, t.outcome)
}

// send returns the transfer with the outcome that a random node reports.
func (b *bank) send(client int, t transfer) transfer {
	from, to := strconv.Itoa(t.from), strconv.Itoa(t.to)
	request := object{"type": "transfer", "id": t.id, "from": from, "to": to, "amount": t.amount}
	_, t.outcome = b.retry(client, pick(b.nodes...), request)
	return t
}

func pick[T any](choices ...T) T { return choices[rand.N(len(choices))] }

func (b *bank) setup(node string) {
	accounts := maps.Collect(slices.All(b.balances))
	b.retry(0, node, object{"type": "open", "accounts": accounts})
}

// step lets two transfers compete for one balance, repeats a request, and reads the balances.
func (b *bank) step(client int, node string) {
	side := pick(0, 1)
	from := 2*client + side
	to := 2*client + 1 - side
	var pair [2]transfer
	b.together(len(pair), func(i int) {
		id := fmt.Sprintf("t%d-%d", client, len(b.transfers[client])+i)
		balance := max(b.balances[from], 1)
		amount := pick(balance, balance+1, 1+rand.N(balance), 1+balance/3, 1+balance/10)
		pair[i] = b.send(client, transfer{id, from, to, amount, open})
	})
	b.checkTransfers(client, pair[:])
	b.checkRead(b.retry, client, node, pair[:]...)

	first := pick(b.transfers[client]...)
	again := b.send(client, first)
	if again != first {
		b.stop(invalid("A repeated request must keep its outcome, but %v was now %s.",
			first, again.outcome).traceTransfers(first))
	}
	b.checkRead(b.retry, client, node, first)
}

// checkTransfers checks and records concurrent transfers from one account. Some order of them must
// explain the outcomes, and it is enough to try the one in which the rejected transfers are last.
func (b *bank) checkTransfers(client int, transfers []transfer) {
	b.transfers[client] = append(b.transfers[client], transfers...)
	for _, t := range transfers {
		if t.outcome == acknowledged {
			b.balances[t.from] -= t.amount
			b.balances[t.to] += t.amount
		}
	}
	for _, t := range transfers {
		left := b.balances[t.from]
		switch {
		case left < 0:
			f := invalid("A transfer must fail if the money is not there, but account %d has %d "+
				"after %v.", t.from, left, transfers)
			b.stop(f.traceTransfers(transfers...))
		case t.outcome == rejected && t.amount <= left:
			f := invalid("A transfer must succeed if the money is there, but account %d has %d "+
				"after %v. Was one applied twice, or despite its rejection?"+noFeesHint,
				t.from, left, transfers)
			f.show(messages(anyNode, fmt.Sprint("c", client)).with("error"))
			b.stop(f.traceTransfers(transfers...))
		}
	}
}

// checkRead checks a client's own balances. Other clients may be in the middle of a step, so it
// knows only the total of theirs. The client has sent the recent transfers since its last read.
func (b *bank) checkRead(send sender, client int, node string, recent ...transfer) {
	sentIn := b.newestState()
	var all map[string]struct{ Posted int }      // The node may also list accounts of its own.
	b.read(send, client, node, "balances", &all) // If retry fails, it ends the run.
	for owner := range b.clients {
		i, j := 2*owner, 2*owner+1
		got := []int{all[strconv.Itoa(i)].Posted, all[strconv.Itoa(j)].Posted}
		want := []int{b.balances[i], b.balances[j]}
		if got[0]+got[1] != 2*openingBalance {
			f := invalid("The accounts %d and %d must always have %d together, but %s shows %v."+
				noFeesHint, i, j, 2*openingBalance, node, got)
			idPrefix := fmt.Sprint("t", owner)
			b.stop(b.addStaleRead(f, node, sentIn).show(anyLine.with(idPrefix)))
		}
		if owner == client && !slices.Equal(got, want) {
			f := invalid("A transfer must happen exactly once, but %s shows %v instead of %v in the "+
				"accounts %d and %d. Their latest requests were %v.", node, got, want, i, j, recent)
			b.addStaleRead(f, node, sentIn)
			b.stop(f.show(messages(node, anyone).with("FAULT")).traceTransfers(recent...))
		}
	}
}

func (b *bank) finish() {
	for _, node := range b.nodes {
		b.together(b.clients, func(client int) { b.checkRead(b.retry, client, node) })
	}
}

// Part 7: explaining a failure.

// A failure is any result other than VALID.
type failure struct {
	text     string
	exitCode int
	patterns []pattern // for the lines of the message log that concern it
	node     string    // the node whose stderr concerns it, if any
}

func (f *failure) Error() string { return f.text }

func invalid(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("INVALID: "+format, args...), exitCode: exitInvalid}
}

func unknown(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("UNKNOWN: "+format, args...), exitCode: exitUnknown}
}

func usageError(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...) + "\n" + usage, exitCode: exitArguments}
}

// showStderr adds the end of a node's stderr to the explanation.
func (f *failure) showStderr(node string) *failure {
	f.node = node
	return f
}

// show adds the last few lines of the message log that match each pattern.
func (f *failure) show(patterns ...pattern) *failure {
	f.patterns = append(f.patterns, patterns...)
	return f
}

// trace adds a value's broadcast, and the messages that carried it to a node.
func (f *failure) trace(node string, value int) *failure {
	return f.show(messages(anyClient, anyNode).with(value), messages(anyone, node).with(value))
}

// traceSum adds a node's last messages, and any add whose delta is the difference.
func (f *failure) traceSum(node string, difference int) *failure {
	return f.show(messages(node, anyone), anyLine.with(difference))
}

// traceTransfers adds the transfers' requests, and their writes that succeeded or had a fault.
func (f *failure) traceTransfers(transfers ...transfer) *failure {
	writes := anyLine.with("cas_ok").or(anyLine.with("write_ok")).or(anyLine.with("FAULT"))
	for _, t := range transfers {
		f.show(messages(anyone, anyNode).with(t.id), writes.with(t.id))
	}
	return f
}

// newestState returns the number of seq-kv's newest state.
func (h *harness) newestState() int { return len(h.stores["seq-kv"].changes) }

// addStaleRead adds the probable cause of a read that lacks something, if the node still has an old
// value from seq-kv. The read was sent in the state sentIn, so later states lack nothing for it.
func (h *harness) addStaleRead(f *failure, node string, sentIn int) *failure {
	key := ""
	latest := -1
	for read, state := range h.stores["seq-kv"].stale {
		if read.node == node && latest < state && state < sentIn {
			key = read.key
			latest = state
		}
	}
	if key == "" {
		return f
	}
	f.text += fmt.Sprintf(" seq-kv gave %s an old value of the key %.100s, as it may do to any "+
		"read. To get the newest one, first write a unique value to another key.", node, key)
	return f.show(messages(node, "seq-kv").with(key).with("STALE"))
}

// explain adds the evidence from the logs in dir.
func (f *failure) explain(dir string) {
	if len(f.patterns) == 0 {
		f.show(messages(anyClient, anyNode), messages(anyNode, anyClient))
	}
	// The faults are first, because the last pattern that matches a line decides how to shorten it.
	patterns := append([]pattern{anyLine.with("FAULT")}, f.patterns...)
	f.text += excerpt(dir+"/messages.log", 3, patterns...)
	if f.node != "" {
		f.text += excerpt(dir+"/"+f.node+".log", 15, anyLine, goCrash)
	}
}

// A pattern is a regular expression that selects lines of a log.
type pattern string

const (
	anyLine pattern = `^`
	goCrash pattern = `^(panic|fatal error):`

	// These can replace an address in a call of messages.
	anyNode   = `n\d+`
	anyClient = `c\d+`
	anyone    = `\S+`
)

// messages selects the messages from one address to another.
func messages(src, dest string) pattern {
	return pattern(`^\S+ ` + src + ` -> ` + dest + `\b`)
}

// with selects the lines in which a word or a value follows. The value 12 does not match 123.
func (p pattern) with(value any) pattern {
	return p + pattern(`.*?\W`+regexp.QuoteMeta(fmt.Sprint(value))+`(\W|$)`)
}

func (p pattern) or(other pattern) pattern { return "(" + p + "|" + other + ")" }

// Maelstrom's Go library logs each message, which would push a node's own output out of view.
var noise = regexp.MustCompile(`^$|^\S+ \S+ (Sent|Received) \{`)

// excerpt returns the last few lines of a file that match each pattern, with their numbers. The
// stores' faults have their own limit, because a node's retries would push them out of view. It
// shortens a long line to its start and the text around the end of the match.
func excerpt(path string, limit int, patterns ...pattern) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return "\n\n" + err.Error() // The verdict stands without the evidence.
	}
	lines := strings.Split(string(data), "\n")
	chosen := make([]string, len(lines))
	for _, p := range patterns {
		compiled := regexp.MustCompile(strings.ToValidUTF8(string(p), "."))
		found := map[bool]int{} // by isStoreFault
		for i, line := range slices.Backward(lines) {
			isStoreFault := strings.Contains(line, ": FAULT, ")
			if found[isStoreFault] == limit {
				continue
			}
			match := compiled.FindStringIndex(line)
			if match == nil || noise.MatchString(line) {
				continue
			}
			if end := match[1]; end > 130 {
				line = fmt.Sprintf("%.70s ... %s", line, strings.ToValidUTF8(line[end-20:], ""))
			}
			chosen[i] = fmt.Sprintf("\n%6d  %.190s", i+1, line)
			found[isStoreFault]++
		}
	}
	return "\n\n" + path + ":" + cmp.Or(strings.Join(chosen, ""), " no matching lines")
}

// Part 8: the command line.

func main() { os.Exit(run(os.Args[1:], os.Stdout)) }

// run executes a command, and returns the exit code.
func run(args []string, out io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	line := strings.Join(args, " ")
	switch {
	case line == "check":
		err = check(ctx, checkedServices(), out)
	case len(args) == 2 && args[0] == "check" && slices.Contains(checkedServices(), args[1]):
		err = check(ctx, args[1:], out)
	case len(args) == 2 && args[0] == "check" && !strings.HasPrefix(args[1], "-"):
		err = usageError("the table checks in main.go has no row for %q", args[1])
	case len(args) > 0 && args[0] == "test":
		err = test(ctx, args[1:], out)
	case slices.Contains(args, "-h") || slices.Contains(args, "--help"):
		fmt.Fprintln(out, usage)
	default:
		err = usageError("unknown command %q", line)
	}
	if ctx.Err() != nil { // Ctrl-C also reaches the nodes, and their exit is not their fault.
		err = unknown("The run was interrupted.")
	}
	if err == nil || err == flag.ErrHelp {
		return 0
	}
	fmt.Fprintln(out, err)
	if f, ok := err.(*failure); ok {
		return f.exitCode
	}
	return exitFailed
}

// checkedServices returns the names of the services that have a row in checks.
func checkedServices() (names []string) {
	for _, c := range checks {
		if !slices.Contains(names, c.service) {
			names = append(names, c.service)
		}
	}
	return names
}

// check builds and tests the nodes of the given services.
func check(ctx context.Context, services []string, out io.Writer) error {
	for _, c := range checks {
		if !slices.Contains(services, c.service) {
			continue
		}
		fmt.Fprintf(out, "%s: %s\n", c.service, c.rule)
		bin := "bin/" + c.service + ".node" // Windows runs no file without an extension.
		if err := buildNode(ctx, "./"+c.service, bin); err != nil {
			return err
		}
		args := "--bin " + bin + " --nemesis-interval 0.5 --rate 200 " + c.options
		fmt.Fprintln(out, "$ go run ./maelstrom test", args)
		if err := test(ctx, strings.Fields(args), out); err != nil {
			return err
		}
	}
	return nil
}

// buildNode compiles a service with its adapter.
func buildNode(ctx context.Context, dir, bin string) error {
	if _, err := os.Stat(dir + "/maelstrom.go"); err != nil {
		return fmt.Errorf("%w\nRun check in the module's root directory", err)
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-tags", "maelstrom", "-o", bin, dir)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the node with %v: %w\n%s", cmd, err, output)
	}
	return nil
}

// test makes one run, and returns nil if it is valid.
func test(ctx context.Context, args []string, out io.Writer) error {
	o, err := parseOptions(args, out)
	if err != nil {
		return err
	}
	h := newHarness(ctx, o)
	latest := filepath.Join(h.dir, "latest-"+h.workloadName)
	h.dir, err = filepath.Abs(fmt.Sprint(latest, "-", rand.Uint32())) // Runs may overlap.
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	if err := os.MkdirAll(h.dir, 0o755); err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	h.log, err = os.Create(h.dir + "/messages.log")
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}

	reporting, stopReporting := context.WithCancel(ctx)
	defer stopReporting() // After a flood, even the search for evidence takes long.
	go h.reportProgress(reporting, os.Stderr)

	h.inTurn(func() {
		for _, node := range h.nodes {
			h.start(node)
		}
		h.run(workloads[h.workloadName])
	})
	verdict := context.Cause(h.ctx)
	h.stop(nil) // This kills the nodes.
	h.running.Wait()

	// The verdict stands even if these steps fail. The logs then stay in the numbered directory.
	h.log.Close()
	os.RemoveAll(latest)
	if err := os.Rename(h.dir, latest); err == nil {
		h.dir = latest
	}

	if f, ok := verdict.(*failure); ok {
		f.explain(h.dir)
	} else if verdict == nil {
		fmt.Fprintln(out, "VALID, with these replies and faults:", encode(h.counts))
	}
	return verdict
}

// options has a subset of the full harness's options, with the same defaults. parseOptions
// describes them.
type options struct {
	workloadName     string
	bin              string
	args             []string // for bin
	dir              string   // for the logs and the nodes' data
	nodes            []string
	faults           []string
	clients          int
	causal           bool
	rate             float64
	latencyMillis    float64
	limitSeconds     float64
	intervalSeconds  float64
	recoverySeconds  float64
	stalenessSeconds float64
}

var allFaults = []string{"partition", "kill", "store-partition", "lost-reply"}

// parseOptions returns the options of the command "test", or flag.ErrHelp after printing them.
func parseOptions(args []string, out io.Writer) (options, error) {
	var o options
	names := strings.Join(slices.Sorted(maps.Keys(workloads)), ", ")
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&o.workloadName, "w", "", "the `workload`: "+names)
	flags.StringVar(&o.bin, "bin", "", "the `path` of the node's program")
	flags.StringVar(&o.dir, "store", "store", "the `directory` for the logs of the latest runs")
	flags.BoolVar(&o.causal, "causal", false, "require broadcast to keep causal order and returned values")
	flags.Float64Var(&o.rate, "rate", 5, "the `number` of operations per second of all clients")
	flags.Float64Var(&o.latencyMillis, "latency", 0, "the network's delay, in `milliseconds`")
	flags.Float64Var(&o.limitSeconds, "time-limit", 60, "send requests for at least these `seconds`")
	flags.Float64Var(&o.intervalSeconds, "nemesis-interval", 10, "the `seconds` per partition")
	flags.Float64Var(&o.recoverySeconds, "recovery", 10, "the `seconds` in which nodes must converge")
	flags.Float64Var(&o.stalenessSeconds, "staleness", forever, "the `seconds` that a counter may lag")
	nodeCount := flags.Int("node-count", 5, "the `number` of nodes")
	concurrency := flags.String("concurrency", "1n", "the `number` of clients; 2n is two per node")
	nemesis := flags.String("nemesis", "", "the `faults` to inject: "+strings.Join(allFaults, ","))
	err := flags.Parse(args)
	if err == flag.ErrHelp {
		return o, err
	}
	if err != nil {
		return o, usageError("%v", err)
	}

	o.args = flags.Args()
	if len(o.args) > 0 && slices.Index(args, "--") != len(args)-len(o.args)-1 {
		return o, usageError("unexpected %q; put the node's arguments after --", o.args[0])
	}
	if _, exists := workloads[o.workloadName]; !exists {
		return o, usageError("-w %q: the only workloads are %s", o.workloadName, names)
	}
	if o.causal && o.workloadName != "broadcast" {
		return o, usageError("--causal needs -w broadcast")
	}
	o.faults = strings.Fields(strings.ReplaceAll(*nemesis, ",", " "))
	for _, fault := range o.faults {
		if !slices.Contains(allFaults, fault) {
			return o, usageError("--nemesis %q: the only faults are %v", *nemesis, allFaults)
		}
	}
	o.clients = countClients(*concurrency, *nodeCount)
	switch {
	case min(*nodeCount, o.clients) < 1 || max(*nodeCount, o.clients) > maxClients:
		return o, usageError("--node-count and --concurrency must be from 1 to %d", maxClients)
	case !(min(o.rate, o.intervalSeconds) > 0 && o.limitSeconds >= 1): // This also rejects NaN.
		return o, usageError("use --rate > 0, --nemesis-interval > 0 and --time-limit >= 1")
	case !(min(o.latencyMillis, o.recoverySeconds, o.stalenessSeconds) >= 0):
		return o, usageError("--latency, --recovery and --staleness must be at least 0")
	}
	for i := range *nodeCount {
		o.nodes = append(o.nodes, fmt.Sprint("n", i))
	}
	o.bin, err = filepath.Abs(o.bin) // Otherwise "node" would mean Node.js in PATH.
	if err != nil {
		return o, usageError("--bin: %v", err)
	}
	if _, err := exec.LookPath(o.bin); err != nil {
		return o, usageError("--bin must be the path of the node's program: %v", err)
	}
	return o, nil
}

// countClients returns the number of clients for a text such as 10 or 2n, and 0 for any other text.
func countClients(concurrency string, nodeCount int) int {
	number, perNode := strings.CutSuffix(concurrency, "n")
	clients, err := strconv.Atoi(number)
	if err != nil {
		return 0
	}
	if perNode {
		return clients * nodeCount
	}
	return clients
}
