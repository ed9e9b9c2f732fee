package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
)

// naiveBroadcast is the usual first attempt at broadcast. It sends each new value to its neighbors
// every naiveRetryInterval, until they acknowledge it or it runs out of tries. After that, it never
// sends the value again.
type naiveBroadcast struct {
	node.Outbox
	id        string
	neighbors []string
	naiveOptions
	known          map[string]bool // the values, by their JSON text
	messages       []json.RawMessage
	pending        []pendingSend
	lastReceivedAt map[string]time.Duration // when each node last sent a value
}

type naiveOptions struct {
	tries int // the maximum number of times that a value is sent to a neighbor
	// If dropsAfterSilence is set, a value from a node that has sent nothing for naiveSilence is
	// acknowledged but discarded.
	dropsAfterSilence bool
	noForward         bool // sends only the values that it gets from clients
	skipsWhileBusy    bool // does not send a client's value while it is sending an earlier one
}

// pendingSend is a value that a neighbor has not acknowledged.
type pendingSend struct {
	to        string
	value     json.RawMessage
	triesLeft int
	nextTryAt time.Duration
}

const (
	naiveRetryInterval = time.Second / 4
	naiveSilence       = time.Second // see naiveOptions.dropsAfterSilence
	unlimitedTries     = 1000        // more than any run needs
)

func naiveSpec(o naiveOptions) node.Spec {
	return node.Spec{
		Requests: []string{"topology", "broadcast", "read", "tell", "told"},
		New: func(s node.Start) (node.Program, error) {
			return &naiveBroadcast{id: s.ID, neighbors: peersOf(s), naiveOptions: o,
				known: map[string]bool{}, messages: []json.RawMessage{},
				lastReceivedAt: map[string]time.Duration{}}, nil
		},
	}
}

// Receive implements Program.
func (p *naiveBroadcast) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *naiveBroadcast) handle(now time.Duration, r node.Request) node.Body {
	switch r.Type {
	case "topology":
		p.neighbors = r.Topology[p.id]
		return node.Body{"type": "topology_ok"}
	case "broadcast":
		p.learn(now, r.Src, r.Message)
		return node.Body{"type": "broadcast_ok"}
	case "read":
		return node.Body{"type": "read_ok", "messages": slices.Clip(p.messages)}
	case "tell":
		last, hasReceived := p.lastReceivedAt[r.Src]
		p.lastReceivedAt[r.Src] = now
		afterSilence := hasReceived && now-last >= naiveSilence
		if !afterSilence || !p.dropsAfterSilence {
			p.learn(now, r.Src, r.Message)
		}
		p.Send(r.Src, node.Body{"type": "told", "message": r.Message})
		return nil
	case "told":
		p.pending = slices.DeleteFunc(p.pending, func(t pendingSend) bool {
			return t.to == r.Src && string(t.value) == string(r.Message)
		})
		return nil
	}
	return r.Unsupported()
}

// learn stores a new value, and queues it for every neighbor except its sender.
func (p *naiveBroadcast) learn(now time.Duration, src string, value json.RawMessage) {
	if p.known[string(value)] {
		return
	}
	p.known[string(value)] = true
	p.messages = append(p.messages, value)
	_, fromNode := p.lastReceivedAt[src]
	notForwarded := fromNode && p.noForward
	skipped := !fromNode && p.skipsWhileBusy && len(p.pending) > 0
	if notForwarded || skipped {
		return
	}
	for _, to := range p.neighbors {
		if to != src && p.tries > 0 {
			p.pending = append(p.pending, pendingSend{to, value, p.tries, now})
		}
	}
}

// Ready implements Program.
func (p *naiveBroadcast) Ready(now time.Duration) node.Output {
	for i := range p.pending {
		if t := &p.pending[i]; t.nextTryAt <= now {
			p.Send(t.to, node.Body{"type": "tell", "message": t.value})
			t.triesLeft--
			t.nextTryAt = now + naiveRetryInterval
		}
	}
	p.pending = slices.DeleteFunc(p.pending, func(t pendingSend) bool { return t.triesLeft == 0 })
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *naiveBroadcast) Wake() time.Duration {
	wake := time.Duration(-1)
	for _, t := range p.pending {
		if wake < 0 || t.nextTryAt < wake {
			wake = t.nextTryAt
		}
	}
	return wake
}
