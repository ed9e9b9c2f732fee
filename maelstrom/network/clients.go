package network

import (
	"bytes"
	"encoding/json"
	"slices"

	"dongne/maelstrom/edn"
)

// Clients are those that are or were in a network, by name.
type Clients map[string]*client

type client struct {
	open  bool
	asked []json.RawMessage // its last requests, askedMax at most
}

// askedMax is how many requests of a client are remembered. It waits for one at a time: what is older nobody still has in hand.
const askedMax = 64

// Open says that a client is there.
func (c Clients) Open(name string) {
	if c[name] == nil {
		c[name] = &client{}
	}
	c[name].open = true
}

// Close says that a client is gone.
func (c Clients) Close(name string) { c[name].open = false }

// Presence says whether a client is there.
func (c Clients) Presence(name string) Presence {
	switch who := c[name]; {
	case who == nil:
		return Absent
	case who.open:
		return Present
	}
	return Gone
}

// Ask notes a client's request.
func (c Clients) Ask(m *Message) {
	who := c[m.Src]
	if len(who.asked) == askedMax {
		who.asked = slices.Delete(who.asked, 0, 1)
	}
	who.asked = append(who.asked, m.Body)
}

// Asked says whether a client has made that request. Who hands it on may have written it anew.
func (c Clients) Asked(name string, request json.RawMessage) bool {
	who := c[name]
	if who == nil {
		return false
	}
	said := edn.Canonical(request)
	return slices.ContainsFunc(who.asked, func(asked json.RawMessage) bool {
		return bytes.Equal(asked, request) || edn.Canonical(asked) == said
	})
}
