package node

import (
	"encoding/json"
	"slices"
	"time"
)

func gSetSpec() Spec {
	return Spec{
		Name:     "g-set",
		Help:     "replicates a grow-only set with chat's gossip (the same arguments as broadcast)",
		Requests: []string{"add", "read", "gossip"},
		New:      startGSet,
	}
}

// gSet is a Program for a grow-only set. It broadcasts each added element, and a read returns the
// broadcast values without duplicates.
type gSet struct {
	*broadcast
	elements []json.RawMessage
	seen     map[string]bool
	applied  int // how many of the broadcast values have been added to elements or skipped
}

func startGSet(s Start) (Program, error) {
	b, err := newBroadcastFromArgs(s)
	if err != nil {
		return nil, err
	}
	return &gSet{broadcast: b, elements: []json.RawMessage{}, seen: map[string]bool{}}, nil
}

// Receive implements Program.
func (g *gSet) Receive(now time.Duration, src string, data json.RawMessage) {
	g.startup.end()
	g.Handle(now, src, data, g.handle)
}

func (g *gSet) handle(now time.Duration, r Request) Body {
	switch r.Type {
	case "add":
		value, errBody := checkValue(r, "element", r.Element)
		if errBody != nil {
			return errBody
		}
		entry := g.gossip.Append(now, value)
		g.persist(now, r, Body{"type": "add_ok"}, entry)
		return nil
	case "read":
		g.applyNewValues()
		return Body{"type": "read_ok", "value": slices.Clip(g.elements)}
	case "gossip", "topology":
		return g.broadcast.handle(now, r)
	}
	return r.Unsupported()
}

func (g *gSet) applyNewValues() {
	for _, value := range g.messages[g.applied:] {
		if !g.seen[string(value)] {
			g.seen[string(value)] = true
			g.elements = append(g.elements, value)
		}
	}
	g.applied = len(g.messages)
}
