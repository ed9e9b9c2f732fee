package maelstromtest

import (
	"fmt"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
)

const (
	initTimeout = 10 * time.Second // in virtual time
	// Nodes start at random times within this period, so that their timers do not all fire at the
	// same instant.
	startSpread = 10 * time.Millisecond
)

// A host is a node across all its restarts.
type host struct {
	name string
	// initClient is the name of the client that sends the init request to the node.
	initClient string
	proc       *process // nil while the node is down
	failure    string   // why the node failed to start or exited, or "" if it did neither
	log        *nodeLog
}

// startNodes starts the nodes that are down, and sends them init.
func (w *world) startNodes() {
	w.initDeadline = w.now() + initTimeout
	for _, h := range w.hosts {
		if h.proc != nil {
			continue
		}
		p := newProcess(h.log, w.activity)
		h.proc, h.failure = p, ""
		delay := time.Duration(w.rng.Int64N(int64(startSpread)))
		w.unregister = append(w.unregister, p.launch(func() {
			time.Sleep(delay)
			p.run(w.program)
		}))
		w.net.Start(h.name)
		w.net.Open(h.initClient)
		m := w.net.SendDirect(w.now(), network.Init(h.initClient, h.name, w.interpConfig.Nodes))
		p.writeStdin(m.AppendLine(nil))
	}
}

// awaitingInit reports whether the harness is still waiting for a node's reply to init.
func (w *world) awaitingInit() bool {
	return w.now() < w.initDeadline && slices.ContainsFunc(w.hosts, func(h *host) bool {
		return h.proc != nil && !w.net.Ready(h.name)
	})
}

// checkAllStarted returns an error for the first node that has not replied to init successfully.
func (w *world) checkAllStarted() error {
	for _, h := range w.hosts {
		switch {
		case w.net.Ready(h.name):
		case h.failure != "":
			return fmt.Errorf("%s failed to start: %s", h.name, h.failure)
		default:
			detail := ""
			unterminated := network.CheckUnterminated("the node", h.proc.unterminated())
			if unterminated != nil {
				detail = ": " + unterminated.Text
			}
			return fmt.Errorf("%s failed to start: no reply to init within %v%s", h.name, initTimeout, detail)
		}
	}
	return nil
}

func (w *world) handleInitReply(h *host, m network.Message) {
	switch isReply, err := network.CheckInitReply(m.Body); {
	case err != nil:
		h.failure = err.Error()
	case isReply:
		w.net.Started(h.name)
		w.net.Close(h.initClient)
	}
}

func (w *world) handleExit(h *host, err error) {
	w.markStopped(h)
	h.failure = "its function returned"
	if err != nil {
		h.failure = "Run returned: " + err.Error()
	}
	w.addFinding(history.Finding{Node: h.name, Kind: history.Exited, Exit: h.failure, Tail: h.log.tail(),
		Text: fmt.Sprintf("%s exited unexpectedly: %s. A node must keep running until the harness stops it.",
			h.name, h.failure)})
}

func (w *world) markStopped(h *host) {
	h.proc = nil
	w.net.Stop(h.name)
}

// applyFault injects or ends a fault. A restart completes later, when the nodes have replied to init.
func (w *world) applyFault(f *interpreter.Fault) {
	switch f.F {
	case "start-partition", "stop-partition":
		w.net.Block(f.Cut)
	case "start":
		w.startNodes()
		w.pendingRestart = f
	}
	for _, h := range w.hosts {
		targeted := h.proc != nil && slices.Contains(f.Nodes, h.name)
		switch {
		case f.F == "kill" && targeted:
			h.proc.kill()
			w.markStopped(h)
		case f.F == "pause" && targeted:
			h.proc.setPaused(true)
		case f.F == "resume" && h.proc != nil:
			h.proc.setPaused(false)
		}
	}
}
