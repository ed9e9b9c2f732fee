// This is chat's gossip, run as a Maelstrom broadcast node. Package internal/gossip delivers
// messages between chat's nodes. Here the same code delivers broadcast values, so that the harness
// can test it under partitions.
//
// The idea is the tutorial's anti-entropy: nodes regularly compare what they have, and fill each
// other's gaps. The difference is that each node numbers its values, so it can send a short summary,
// a version vector, instead of the whole set.
//
// This file only connects Maelstrom's messages to five methods of gossip.Node: Append, Receive,
// Persisted, Ready and Wake. Read internal/gossip/antientropy.go next. The broadcast_*.go files
// have the details: startup, options, the disk, size limits and the JSON encoding.

package node

import (
	"encoding/json"
	"math"
	"slices"
	"time"

	"dongne/full/internal/gossip"
)

// broadcast is a Program in which each value is one gossip entry.
type broadcast struct {
	Outbox
	id       string
	gossip   *gossip.Node
	storage  *gossip.MemoryStorage // the entries that gossip may send to peers
	messages []json.RawMessage     // the values that a read returns
	writes   writeQueue            // the entries that are not on disk yet
	startup  startupDelay

	// These are only used to detect bugs in gossip.
	nodes        []string
	incarnation  uint64
	messageBytes int
}

// Receive implements Program.
func (b *broadcast) Receive(now time.Duration, src string, data json.RawMessage) {
	b.startup.end()
	b.Handle(now, src, data, b.handle)
}

// handle returns the reply to a message, or nil if there is no immediate reply.
func (b *broadcast) handle(now time.Duration, r Request) Body {
	switch r.Type {
	case "broadcast": // a client has a new value
		value, errBody := checkValue(r, "message", r.Message)
		if errBody != nil {
			return errBody
		}
		entry := b.gossip.Append(now, value)
		b.persist(now, r, Body{"type": "broadcast_ok"}, entry)
		return nil // Persisted sends the reply

	case "gossip": // another node has sent its vector, entries, or both
		m, err := decodeGossip(r.Data)
		if err != nil {
			return nil // treat a malformed message as lost
		}
		entries := b.gossip.Receive(now, r.Src, m)
		b.persist(now, Request{}, nil, entries...) // no client is waiting for a reply
		return nil

	case "read":
		return Body{"type": "read_ok", "messages": slices.Clip(b.messages)}

	case "topology":
		if r.Topology == nil {
			return r.missing("topology")
		}
		b.gossip.SetNeighbors(r.Topology[b.id])
		return Body{"type": "topology_ok"}
	}
	return r.Unsupported()
}

// Persisted implements Program. A value is acknowledged, read and gossiped only after it is on
// disk, so killing the node cannot lose a value that a client has seen.
func (b *broadcast) Persisted(now time.Duration, count int) {
	for _, w := range b.writes.oldest(count) {
		b.deliver(w.entry)
		b.Reply(w.request, w.reply)
	}
	b.writes.remove(count)
	b.gossip.Persisted(now, count)
}

// deliver makes an entry available to readers and to gossip.
func (b *broadcast) deliver(e gossip.Entry) {
	b.storage.Append(e)
	b.messages = append(b.messages, e.Data)
}

// Ready implements Program. It returns the replies to clients, the records to write to disk, and
// the messages that gossip wants to send.
func (b *broadcast) Ready(now time.Duration) Output {
	out := b.Outbox.Ready(now)
	out.Write = b.writes.takeRecords()
	b.startup.advance(now)
	if !b.startup.over {
		return out
	}
	for _, e := range b.gossip.Ready(now) {
		b.mustBeSendable(e)
		out.Send = append(out.Send, Message{e.To, gossipBody{e.Message}})
	}
	return out
}

// Wake implements Program. It replaces the ticker of the tutorial's node.
func (b *broadcast) Wake() time.Duration {
	if !b.startup.over {
		return b.startup.endsAt
	}
	wake := b.gossip.Wake()
	if wake == math.MaxInt64 {
		return -1 // the node has no peers
	}
	return wake
}
