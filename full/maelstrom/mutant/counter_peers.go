package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
)

// peerTimeout is how long the counters in this file wait for another node.
const peerTimeout = 500 * time.Millisecond

// deltaCounter sends each add to all other nodes until they acknowledge it, and ignores an add that
// it has already applied. It is correct unless it is killed or one of the mistakes is set.
type deltaCounter struct {
	node.Outbox
	deltaMistakes
	peers   []string
	ids     *node.IDs
	sum     int64
	applied map[deltaID]bool
	pending []pendingDelta
}

type deltaMistakes struct {
	silent            bool // sends nothing
	once              bool // does not retry
	appliesDuplicates bool // does not detect duplicates
}

// A deltaID identifies an add in the messages to or from one peer.
type deltaID struct {
	peer   string
	number int64
}

type pendingDelta struct {
	deltaID
	delta int64
	due   time.Duration
}

func deltaCounterSpec(m deltaMistakes) node.Spec {
	start := func(s node.Start) (node.Program, error) {
		p := &deltaCounter{deltaMistakes: m, ids: node.NewIDs(s.Incarnation), applied: map[deltaID]bool{}}
		if !m.silent {
			p.peers = peersOf(s)
		}
		return p, nil
	}
	requests := []string{"add", "read", "increment", "incremented"}
	return node.Spec{Name: "delta counter", Requests: requests, New: start}
}

// Receive implements Program.
func (p *deltaCounter) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *deltaCounter) handle(now time.Duration, r node.Request) node.Body {
	id := deltaID{r.Src, parseInt(r.Message)}
	switch r.Type {
	case "read":
		return node.Body{"type": "read_ok", "value": p.sum}
	case "add":
		delta, errBody := node.ParseDelta(r)
		if errBody != nil {
			return errBody
		}
		p.sum += delta
		for _, peer := range p.peers {
			p.pending = append(p.pending, pendingDelta{deltaID{peer, p.ids.Next()}, delta, now})
		}
		return node.Body{"type": "add_ok"}
	case "increment":
		if p.appliesDuplicates || !p.applied[id] {
			p.sum += parseInt(r.Delta)
		}
		p.applied[id] = true
		p.Send(r.Src, node.Body{"type": "incremented", "message": id.number})
		return nil
	case "incremented":
		p.pending = slices.DeleteFunc(p.pending, func(d pendingDelta) bool { return d.deltaID == id })
		return nil
	}
	return r.Unsupported()
}

// Ready implements Program.
func (p *deltaCounter) Ready(now time.Duration) node.Output {
	for i := range p.pending {
		if d := &p.pending[i]; d.due <= now {
			p.Send(d.peer, node.Body{"type": "increment", "message": d.number, "delta": d.delta})
			d.due = now + peerTimeout
		}
	}
	if p.once {
		p.pending = nil
	}
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *deltaCounter) Wake() time.Duration {
	wake := time.Duration(-1)
	for _, d := range p.pending {
		if wake < 0 || d.due < wake {
			wake = d.due
		}
	}
	return wake
}

// pollingCounter counts only its own adds, and requests the other nodes' totals for each read. If a
// node does not reply, the counter uses the highest total that this node has ever reported. If the
// field forgets is set, the counter uses 0 instead.
type pollingCounter struct {
	node.Outbox
	forgets bool
	peers   []string
	ids     *node.IDs
	own     int64
	highest map[string]int64 // by peer
	polls   []*poll          // the oldest first
}

// A poll is a client's read that is waiting for the other nodes.
type poll struct {
	request  node.Request
	id       int64
	totals   map[string]int64 // by peer
	deadline time.Duration
}

func pollingCounterSpec(forgets bool) node.Spec {
	start := func(s node.Start) (node.Program, error) {
		return &pollingCounter{forgets: forgets, peers: peersOf(s), ids: node.NewIDs(s.Incarnation),
			highest: map[string]int64{}}, nil
	}
	requests := []string{"add", "read", "get_total", "total"}
	return node.Spec{Name: "polling counter", Requests: requests, New: start}
}

// Receive implements Program.
func (p *pollingCounter) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *pollingCounter) handle(now time.Duration, r node.Request) node.Body {
	switch r.Type {
	case "add":
		delta, errBody := node.ParseDelta(r)
		if errBody != nil {
			return errBody
		}
		p.own += delta
		return node.Body{"type": "add_ok"}
	case "read":
		id := p.ids.Next()
		p.polls = append(p.polls, &poll{request: r, id: id, totals: map[string]int64{}, deadline: now + peerTimeout})
		for _, peer := range p.peers {
			p.Send(peer, node.Body{"type": "get_total", "message": id})
		}
		return nil
	case "get_total":
		p.Send(r.Src, node.Body{"type": "total", "message": parseInt(r.Message), "value": p.own})
		return nil
	case "total":
		p.highest[r.Src] = max(p.highest[r.Src], parseInt(r.Value))
		for _, q := range p.polls {
			if q.id == parseInt(r.Message) {
				q.totals[r.Src] = parseInt(r.Value)
			}
		}
		return nil
	}
	return r.Unsupported()
}

// Ready implements Program.
func (p *pollingCounter) Ready(now time.Duration) node.Output {
	var waiting []*poll
	for _, q := range p.polls {
		if len(q.totals) < len(p.peers) && now < q.deadline {
			waiting = append(waiting, q)
			continue
		}
		totals := p.highest
		if p.forgets {
			totals = q.totals
		}
		sum := p.own
		for _, peer := range p.peers {
			sum += totals[peer]
		}
		p.Reply(q.request, node.Body{"type": "read_ok", "value": sum})
	}
	p.polls = waiting
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *pollingCounter) Wake() time.Duration {
	if len(p.polls) == 0 {
		return -1 // no wake-up is needed
	}
	return p.polls[0].deadline
}
