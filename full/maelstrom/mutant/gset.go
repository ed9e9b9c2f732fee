package mutant

import (
	"encoding/json"
	"slices"
	"time"

	"dongne/full/maelstrom/node"
)

func gSetMutants() []Mutant {
	// In these helpers, an empty nemesis means that the bug shows without faults.
	mutant := func(name, description, nemesis, rule string, spec node.Spec) Mutant {
		return Mutant{name, "g-set", description, nemesis, rule, spec, correct("g-set")}
	}
	merging := func(name, description, nemesis, rule string, m mergingMistakes) Mutant {
		return Mutant{
			name, "g-set", description, nemesis, rule, mergingSetSpec(m), mergingSetSpec(mergingMistakes{}),
		}
	}
	stored := func(name, description string, m casMistakes) Mutant {
		return Mutant{name, "g-set", description, "", "lost", casSetSpec(m), casSetSpec(casMistakes{})}
	}
	return []Mutant{
		stored("g-set-read-then-write", "updates a set in seq-kv with a read and a write instead of cas",
			casMistakes{noCompare: true}),
		stored("g-set-stale", "reads a set from seq-kv without writing first", casMistakes{skipsBarrier: true}),
		stored("g-set-cached", "replies to reads with the last set that it saw", casMistakes{cached: true}),
		merging("g-set-replaces", "replaces its set with another node's instead of merging them",
			"", "lost", mergingMistakes{replaces: true}),
		merging("g-set-once", "sends each element to the other nodes once and never retries",
			"partition", "missing-final", mergingMistakes{once: true}),
		mutant("g-set-hasty", "acknowledges an element one second before it stores it", "kill", "lost",
			wrap(correct("g-set"), acknowledgeEarly)),
		mutant("g-set-refuses-late", "applies every seventh add but replies with an error",
			"", "refused",
			withFalseErrors(correct("g-set"), "add_ok", node.CodeUnavailable)),
		mutant("g-set-twice", "returns its first element twice", "", "duplicate",
			onReply(correct("g-set"), "read_ok", func(_ int, reply node.Body) bool {
				reply["value"] = repeatFirst(reply["value"].([]json.RawMessage))
				return true
			})),
	}
}

// A mergingSet is the textbook grow-only set. Each node periodically sends all its elements to the
// other nodes, and merges the elements that it receives. It has no disk.
type mergingSet struct {
	node.Outbox
	mergingMistakes
	peers    []string
	elements []json.RawMessage
	// sentCount is the number of elements that are not sent again. It stays 0 unless the mistake
	// "once" is set.
	sentCount  int
	nextSendAt time.Duration
}

type mergingMistakes struct {
	replaces bool // replaces its set with each set that it receives
	once     bool // sends each element only once
}

const sendInterval = 500 * time.Millisecond

func mergingSetSpec(m mergingMistakes) node.Spec {
	return node.Spec{
		Requests: []string{"add", "read", "join"},
		New: func(s node.Start) (node.Program, error) {
			return &mergingSet{mergingMistakes: m, peers: peersOf(s), elements: []json.RawMessage{}}, nil
		},
	}
}

// Receive implements Program.
func (p *mergingSet) Receive(now time.Duration, src string, data json.RawMessage) {
	p.Handle(now, src, data, p.handle)
}

func (p *mergingSet) handle(_ time.Duration, r node.Request) node.Body {
	switch r.Type {
	case "add":
		p.merge(r.Element)
		return node.Body{"type": "add_ok"}
	case "read":
		return node.Body{"type": "read_ok", "value": slices.Clip(p.elements)}
	case "join":
		var elements []json.RawMessage
		if err := json.Unmarshal(r.Message, &elements); err != nil {
			return node.ErrorBody(node.CodeMalformedRequest, "join: %v", err)
		}
		if p.replaces {
			p.elements = elements
		}
		p.merge(elements...)
		return nil
	}
	return r.Unsupported()
}

func (p *mergingSet) merge(elements ...json.RawMessage) {
	for _, element := range elements {
		isSame := func(e json.RawMessage) bool { return string(e) == string(element) }
		if !slices.ContainsFunc(p.elements, isSame) {
			p.elements = append(p.elements, element)
		}
	}
}

// Ready implements Program.
func (p *mergingSet) Ready(now time.Duration) node.Output {
	if p.nextSendAt == 0 {
		p.nextSendAt = now + time.Second // the other nodes may still be starting
	}
	if now >= p.nextSendAt {
		p.nextSendAt = now + sendInterval
		elements := slices.Clip(p.elements[p.sentCount:])
		if p.once {
			p.sentCount = len(p.elements)
		}
		for _, to := range p.peers {
			p.Send(to, node.Body{"type": "join", "message": elements})
		}
	}
	return p.Outbox.Ready(now)
}

// Wake implements Program.
func (p *mergingSet) Wake() time.Duration { return p.nextSendAt }
