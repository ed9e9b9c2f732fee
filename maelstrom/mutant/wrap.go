package mutant

import (
	"encoding/json"
	"iter"
	"slices"
	"time"

	"dongne/internal/gossip"
	"dongne/maelstrom/node"
	"dongne/maelstrom/raw"
)

// correct returns the correct program of a workload.
func correct(workload string) node.Spec {
	spec, _ := node.Find(workload)
	return spec
}

// withMachine returns the workload's program, started with another state machine or configuration.
func withMachine[M any](workload string, start func(node.Start, M) (node.Program, error), machine func(node.Start) M) node.Spec {
	spec := correct(workload)
	spec.New = func(s node.Start) (node.Program, error) { return start(s, machine(s)) }
	return spec
}

// withStart changes what a program starts from.
func withStart(spec node.Spec, change func(*node.Start)) node.Spec {
	right := spec.New
	spec.New = func(s node.Start) (node.Program, error) {
		change(&s)
		return right(s)
	}
	return spec
}

// withArgs puts arguments before those that a program is given.
func withArgs(spec node.Spec, args ...string) node.Spec {
	return withStart(spec, func(s *node.Start) { s.Args = slices.Concat(args, s.Args) })
}

// alone hides the other nodes from a program.
func alone(s *node.Start) { s.Nodes = []string{s.ID} }

// others returns the names of the other nodes.
func others(s node.Start) []string {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(name string) bool { return name == s.ID })
}

// repeatFirst appends the first value again.
func repeatFirst(values []json.RawMessage) []json.RawMessage {
	return append(values, values[:min(1, len(values))]...)
}

// wrap returns the program with something around it.
func wrap(spec node.Spec, with func(node.Program, node.Start) node.Program) node.Spec {
	right := spec.New
	spec.New = func(s node.Start) (node.Program, error) {
		p, err := right(s)
		if err != nil {
			return nil, err
		}
		return with(p, s), nil
	}
	return spec
}

// altered changes what a program wants done.
type altered struct {
	node.Program
	alter func(*node.Output)
}

// Ready implements Program.
func (a altered) Ready(now time.Duration) node.Output {
	out := a.Program.Ready(now)
	a.alter(&out)
	return out
}

// replies yields the body of each message that is no gossip.
func replies(out node.Output) iter.Seq[node.Body] {
	return func(yield func(node.Body) bool) {
		for _, m := range out.Send {
			if b, is := m.Body.(node.Body); is && !yield(b) {
				return
			}
		}
	}
}

// onReply changes a program's replies of one type, or leaves them out where change returns false. They are counted from 1.
func onReply(spec node.Spec, kind string, change func(count int, reply node.Body) bool) node.Spec {
	return wrap(spec, func(p node.Program, _ node.Start) node.Program {
		count := 0
		return altered{p, func(out *node.Output) {
			out.Send = slices.DeleteFunc(out.Send, func(m node.Message) bool {
				b, is := m.Body.(node.Body)
				if !is || b["type"] != kind {
					return false
				}
				count++
				return !change(count, b)
			})
		}}
	})
}

// onRead changes what broadcast's reads show.
func onRead(change func([]json.RawMessage) []json.RawMessage) node.Spec {
	return onReply(correct("broadcast"), "read_ok", func(_ int, reply node.Body) bool {
		reply["messages"] = change(slices.Clone(reply["messages"].([]json.RawMessage)))
		return true
	})
}

// withoutRepair returns a gossip profile whose anti-entropy never runs.
func withoutRepair(node.Start) gossip.Profile {
	profile := gossip.Fast
	profile.Tick = time.Hour
	return profile
}

// hasty keeps each value, or add, to itself for a while before the program gets it, but acknowledges or shows it at once.
type hasty struct {
	node.Program
	acknowledges, shows bool
	held                []heldRequest
	acks                node.Outbox
}

type heldRequest struct {
	until time.Duration
	src   string
	data  json.RawMessage
	value json.RawMessage
}

const hastyDelay = time.Second

func acknowledgeEarly(p node.Program, _ node.Start) node.Program {
	return &hasty{Program: p, acknowledges: true}
}

// Receive implements Program.
func (p *hasty) Receive(now time.Duration, src string, data json.RawMessage) {
	r, errBody := node.ParseRequest(src, data)
	if errBody != nil || r.Message == nil && r.Element == nil && r.Delta == nil {
		p.Program.Receive(now, src, data)
		return
	}
	if p.acknowledges {
		p.acks.Reply(r, node.Body{"type": r.Type + "_ok"})
		data = unanswered(data)
	}
	p.held = append(p.held, heldRequest{now + hastyDelay, src, slices.Clone(data), r.Message})
}

// unanswered returns a request that wants no answer.
func unanswered(data json.RawMessage) json.RawMessage {
	members := raw.Unmarshal[map[string]json.RawMessage](data)
	delete(members, "msg_id")
	return raw.Marshal(members)
}

// Ready implements Program.
func (p *hasty) Ready(now time.Duration) node.Output {
	for len(p.held) > 0 && p.held[0].until <= now {
		p.Program.Receive(now, p.held[0].src, p.held[0].data)
		p.held = p.held[1:]
	}
	out := p.Program.Ready(now)
	for reply := range replies(out) {
		if messages, is := reply["messages"].([]json.RawMessage); is && p.shows {
			for _, h := range p.held {
				messages = append(messages, h.value)
			}
			reply["messages"] = messages
		}
	}
	out.Send = append(out.Send, p.acks.Ready(now).Send...)
	return out
}

// Wake implements Program.
func (p *hasty) Wake() time.Duration {
	wake := p.Program.Wake()
	if len(p.held) > 0 && (wake < 0 || p.held[0].until < wake) {
		return p.held[0].until
	}
	return wake
}

// lazy lets a program gossip for a moment after each value that a client brings, and at no other time.
type lazy struct {
	node.Program
	until time.Duration
}

const lazyMoment = 300 * time.Millisecond

// Receive implements Program.
func (p *lazy) Receive(now time.Duration, src string, data json.RawMessage) {
	if r, errBody := node.ParseRequest(src, data); errBody == nil && r.Type == "broadcast" {
		p.until = now + lazyMoment
	}
	p.Program.Receive(now, src, data)
}

// Ready implements Program.
func (p *lazy) Ready(now time.Duration) node.Output {
	out := p.Program.Ready(now)
	if now >= p.until {
		out.Send = slices.DeleteFunc(out.Send, func(m node.Message) bool {
			_, isReply := m.Body.(node.Body)
			return !isReply
		})
	}
	return out
}

// naive is what one writes first: it tells its neighbours of each value that is new to it, so many times a quarter of a second apart
// until they confirm. What it gave up telling, it never tells.
type naive struct {
	node.Outbox
	id        string
	neighbors []string
	tries     int
	known     map[string]bool // JSON
	messages  []json.RawMessage
	open      []telling
	// deaf: the first value that another node tells after a silence is confirmed and forgotten.
	deaf  bool
	heard map[string]time.Duration // node → when it told something last
}

// telling is a value that a neighbour has not confirmed.
type telling struct {
	to    string
	value json.RawMessage
	left  int // tries
	next  time.Duration
}

const (
	naivePause   = time.Second / 4 // between two tries
	naiveSilence = time.Second     // after which one is deaf at first
	triesEnough  = 1000            // for any run
)

func naiveSpec(tries int, deaf bool) node.Spec {
	return node.Spec{
		Requests: []string{"topology", "broadcast", "read", "tell", "told"},
		New: func(s node.Start) (node.Program, error) {
			return &naive{id: s.ID, neighbors: others(s), tries: tries, known: map[string]bool{}, messages: []json.RawMessage{}, deaf: deaf,
				heard: map[string]time.Duration{}}, nil
		},
	}
}

// Receive implements Program.
func (p *naive) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *naive) handle(now time.Duration, r node.Request) node.Body {
	switch r.Type {
	case "topology":
		p.neighbors = r.Topology[p.id]
		return node.Body{"type": "topology_ok"}
	case "broadcast":
		p.take(now, r.Src, r.Message)
		return node.Body{"type": "broadcast_ok"}
	case "read":
		return node.Body{"type": "read_ok", "messages": slices.Clip(p.messages)}
	case "tell":
		last, before := p.heard[r.Src]
		p.heard[r.Src] = now
		if awake := !before || now-last < naiveSilence; awake || !p.deaf {
			p.take(now, r.Src, r.Message)
		}
		p.Send(r.Src, node.Body{"type": "told", "message": r.Message})
		return nil
	case "told":
		p.open = slices.DeleteFunc(p.open, func(t telling) bool { return t.to == r.Src && string(t.value) == string(r.Message) })
		return nil
	}
	return r.Unsupported()
}

func (p *naive) take(now time.Duration, src string, value json.RawMessage) {
	if p.known[string(value)] {
		return
	}
	p.known[string(value)] = true
	p.messages = append(p.messages, value)
	for _, to := range p.neighbors {
		if to != src && p.tries > 0 {
			p.open = append(p.open, telling{to, value, p.tries, now})
		}
	}
}

// Ready implements Program.
func (p *naive) Ready(now time.Duration) node.Output {
	for i := range p.open {
		if t := &p.open[i]; t.next <= now {
			p.Send(t.to, node.Body{"type": "tell", "message": t.value})
			t.left, t.next = t.left-1, now+naivePause
		}
	}
	p.open = slices.DeleteFunc(p.open, func(t telling) bool { return t.left == 0 })
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *naive) Wake() time.Duration {
	wake := time.Duration(-1)
	for _, t := range p.open {
		if wake < 0 || t.next < wake {
			wake = t.next
		}
	}
	return wake
}
