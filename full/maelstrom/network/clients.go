package network

import (
	"bytes"
	"encoding/json"
	"slices"

	"dongne/full/maelstrom/edn"
)

// Clients tracks all open and closed clients of a network, by name.
type Clients map[string]*client

type client struct {
	open     bool
	requests []json.RawMessage // the client's latest requests, oldest first
}

// maxRememberedRequests limits the requests that are remembered for each client. A client waits for
// one request at a time, so no node should still be holding a request that is older than these.
const maxRememberedRequests = 64

// Open adds a client, or reopens it.
func (c Clients) Open(name string) {
	if c[name] == nil {
		c[name] = &client{}
	}
	c[name].open = true
}

// Close marks a client as gone. The client must have been opened.
func (c Clients) Close(name string) { c[name].open = false }

// Presence returns whether a client is open, closed or unknown.
func (c Clients) Presence(name string) Presence {
	switch entry := c[name]; {
	case entry == nil:
		return Absent
	case entry.open:
		return Present
	}
	return Gone
}

// RecordRequest remembers a request from a client, for HasRequested.
func (c Clients) RecordRequest(m *Message) {
	entry := c[m.Src]
	if len(entry.requests) == maxRememberedRequests {
		entry.requests = slices.Delete(entry.requests, 0, 1)
	}
	entry.requests = append(entry.requests, m.Body)
}

// HasRequested reports whether a client has recently sent this request. It compares the JSON
// values, because a node that forwards a request may encode it differently.
func (c Clients) HasRequested(name string, request json.RawMessage) bool {
	entry := c[name]
	if entry == nil {
		return false
	}
	canonical := edn.Canonical(request)
	return slices.ContainsFunc(entry.requests, func(original json.RawMessage) bool {
		return bytes.Equal(original, request) || edn.Canonical(original) == canonical
	})
}
