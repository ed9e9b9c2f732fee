// This file has one run: its clock, and the turns that its goroutines take.

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	tick            = 5 * time.Millisecond
	overtimeSeconds = 20  // how long a run may exceed its time limit before it reports its progress
	beginningLines  = 300 // how many lines of the log the diagram of a valid run has
	forever         = 1e9 // in seconds
)

// A harness is one run. Its goroutines take turns: each holds mu, and releases it only to wait. So
// the code between two waits is atomic, and the workloads need no locks of their own.
type harness struct {
	options

	out     io.Writer // for the user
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
	exchange  pattern             // for the request and the reply of the call that returned last
	delivered int                 // the id of the last message to a node
	started   [maxClients]int     // by client: how many requests it has made
	finished  [maxClients]int     // by client: how many of its requests have ended

	lastStoreUser string // the node that has last called a store
	withoutStores string // the node that is cut off from the stores, if there is one

	cutOff     []string // the nodes on one side of the partition, if there is one
	maxLosses  int      // how many messages each fault of the stores must lose
	faultsOver bool
	calmSince  float64 // the time just after the latest fault

	replyCounts map[string]int // by the reply's type
	faultCounts map[string]int
	counts      map[string]int // a workload's own, which a valid run prints

	logLines  int      // how many lines the message log has
	beginning excerpt  // the first of them, for the diagram of a valid run
	updates   []update // of both stores

	operations    int // the requests of the clients' steps
	nodeMessages  int // between nodes, and between nodes and stores
	lastMessageAt float64
	latencies     []time.Duration // how long each broadcast value took to reach every node
}

func newHarness(ctx context.Context, o options, out io.Writer) *harness {
	h := &harness{
		options:   o,
		out:       out,
		processes: map[string]*process{},
		stores:    map[string]*store{"lin-kv": newStore(0), "seq-kv": newStore(maxSeqKVLag)},
		replies:   map[string]body{},
		lastReply: map[string]body{},

		beginning:   excerpt{},
		replyCounts: map[string]int{},
		faultCounts: map[string]int{},
		counts:      map[string]int{},
	}
	if slices.Contains(o.faults, "partition") {
		h.faultCounts["lost between nodes"] = 0 // A 0 reveals a useless partition.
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
			h.stop(h.silence("c0", node, "init"))
			return
		}
	}
	h.together(len(h.nodes), func(i int) { w.setup(h.nodes[i]) }) // One may wait for another.

	h.running.Go(func() { h.inTurn(h.injectFaults) })
	before := h.started
	h.together(h.clients, func(client int) { h.runClient(w, client) })
	for client := range h.clients {
		h.operations += h.started[client] - before[client]
	}
	recoveryEnd := h.now + h.recoverySeconds
	w.finish()
	if h.hasTargets() {
		h.countIdleMessages(recoveryEnd)
	}

	if h.replyCounts[entry.proof] == 0 {
		f := unknown("The run tested nothing, because no reply had the type %q.", entry.proof)
		kind := strings.TrimSuffix(entry.proof, "_ok")
		if reply := h.lastReply[kind]; reply != nil {
			f.text += fmt.Sprintf(" The last reply to %s was %.300v.", kind, reply)
			f.show(messages(anyNode, anyClient).with("error"))
		}
		h.stop(f)
	}
	if slices.ContainsFunc(h.faults, func(fault string) bool { return h.faultCounts[fault] == 0 }) {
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
	if h.ctx.Err() != nil {
		return
	}
	line := fmt.Sprintf("%.2fs %s", h.now, fmt.Sprintf(format, args...))
	fmt.Fprintln(h.log, line)
	h.logLines++
	if h.logLines <= beginningLines {
		h.beginning[h.logLines] = shorten(line)
	}
}
