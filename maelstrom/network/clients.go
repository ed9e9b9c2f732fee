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
	open     bool
	original []json.RawMessage // its last requests, maxRememberedRequests at most
}

// maxRememberedRequests is how many requests of a client are remembered. It waits for one at a time: what is older nobody still has in hand.
const maxRememberedRequests = 64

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
	switch entry := c[name]; {
	case entry == nil:
		return Absent
	case entry.open:
		return Present
	}
	return Gone
}

// RecordRequest notes a client's request.
func (c Clients) RecordRequest(m *Message) {
	entry := c[m.Src]
	if len(entry.original) == maxRememberedRequests {
		entry.original = slices.Delete(entry.original, 0, 1)
	}
	entry.original = append(entry.original, m.Body)
}

// HasRequested says whether a client has made that request. Who hands it on may have written it anew.
func (c Clients) HasRequested(name string, request json.RawMessage) bool {
	entry := c[name]
	if entry == nil {
		return false
	}
	canonical := edn.Canonical(request)
	return slices.ContainsFunc(entry.original, func(asked json.RawMessage) bool {
		return bytes.Equal(asked, request) || edn.Canonical(asked) == canonical
	})
}
