package maelstromtest

import (
	"fmt"
	"slices"
	"time"

	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
)

const (
	initTimeout = 10 * time.Second      // in virtual time
	startSpread = 10 * time.Millisecond // staggers the starts, and so the nodes' timers
)

// A host is a node across all its restarts.
type host struct {
	name  string
	asker string   // the client that sends init
	life  *process // nil while it is down
	wrong string   // why it failed to start or exited, if it did
	log   *nodeLog
}

// start starts the nodes that are down, and sends them init.
func (w *world) start() {
	w.initBy = w.now() + initTimeout
	for _, h := range w.hosts {
		if h.life != nil {
			continue
		}
		p := newProcess(h.log, w.woke)
		h.life, h.wrong = p, ""
		delay := time.Duration(w.luck.Int64N(int64(startSpread)))
		w.forget = append(w.forget, p.launch(func() {
			time.Sleep(delay)
			p.run(w.program)
		}))
		w.net.Start(h.name)
		w.net.Open(h.asker)
		m := w.net.SendDirect(w.now(), network.Init(h.asker, h.name, w.players.Nodes))
		p.hear(m.AppendLine(nil))
	}
}

// rising reports whether the harness is still waiting for a node's reply to init.
func (w *world) rising() bool {
	return w.now() < w.initBy && slices.ContainsFunc(w.hosts, func(h *host) bool { return h.life != nil && !w.net.Ready(h.name) })
}

// unready returns an error for the first node that has not replied to init successfully.
func (w *world) unready() error {
	for _, h := range w.hosts {
		switch {
		case w.net.Ready(h.name):
		case h.wrong != "":
			return fmt.Errorf("%s failed to start: %s", h.name, h.wrong)
		default:
			why := ""
			if unended := network.CheckUnterminated("the node", h.life.unended()); unended != nil {
				why = ": " + unended.Text
			}
			return fmt.Errorf("%s failed to start: no reply to init within %v%s", h.name, initTimeout, why)
		}
	}
	return nil
}

func (w *world) initAnswered(h *host, m network.Message) {
	switch answered, err := network.CheckInitReply(m.Body); {
	case err != nil:
		h.wrong = err.Error()
	case answered:
		w.net.Started(h.name)
		w.net.Close(h.asker)
	}
}

func (w *world) exited(h *host, err error) {
	w.stopped(h)
	h.wrong = "its function returned"
	if err != nil {
		h.wrong = "Run returned: " + err.Error()
	}
	w.find(history.Finding{Node: h.name, Kind: history.Exited, Exit: h.wrong, Tail: h.log.tail(),
		Text: fmt.Sprintf("%s exited unexpectedly: %s. A node must keep running until the harness stops it.",
			h.name, h.wrong)})
}

func (w *world) stopped(h *host) {
	h.life = nil
	w.net.Stop(h.name)
}

// strike injects or ends a fault. A restart completes later, when the nodes have replied to init.
func (w *world) strike(f *interpreter.Fault) {
	switch f.F {
	case "start-partition", "stop-partition":
		w.net.Block(f.Cut)
	case "start":
		w.start()
		w.starting = f
	}
	for _, h := range w.hosts {
		hit := h.life != nil && slices.Contains(f.Nodes, h.name)
		switch {
		case f.F == "kill" && hit:
			h.life.kill()
			w.stopped(h)
		case f.F == "pause" && hit:
			h.life.pause(true)
		case f.F == "resume" && h.life != nil:
			h.life.pause(false)
		}
	}
}
