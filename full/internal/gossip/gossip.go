// Package gossip replicates append-only logs between nodes that may be partitioned, slow, restarted
// or lost. Chat uses it to deliver messages between its nodes, the gateway uses it for its switches
// and releases, and maelstrom/node/broadcast.go runs it as a Maelstrom node.
//
// Every node appends to its own log and keeps a copy of all other logs. Nodes regularly send each
// other a summary of what they have, and a node that sees a gap sends the missing entries. A lost
// message, a partition or a restart therefore only delays an entry.
//
// # Where to start
//
// Read antientropy.go, which has that exchange, and then node.go, which has the API. Each of the
// other files adds one thing:
//
//	push.go         send new entries immediately, without waiting for the exchange
//	topology.go     choose the peers that get a push: all, a hub, or neighbors in a tree
//	hub.go          batch pushes through one node, to send fewer messages
//	suspicion.go    detect that the hub has failed
//	causal.go       deliver an entry only after the entries that it depends on
//	pacing.go       repair a large gap without flooding the link or sending entries twice
//	incarnation.go  never reuse a sequence number after a restart or a restored backup
//	profile.go      timings that trade messages against latency
//
// # Terms
//
//   - An origin is one node's log. Its entries have the sequence numbers 1, 2, 3 and so on.
//   - A version vector has, for each origin, the sequence number up to which a node has all entries.
//   - A digest is a message with only the sender's vector, or its hash.
//   - A repair is a message with entries that the receiver's vector lacks.
//   - An ask is a message that requests the receiver's vector, and an answer is its reply.
//   - A push is a message with new entries, sent without looking at a vector first.
//   - An entry is accepted when a node has taken it in, and persisted when it is in Storage.
//   - The driver is the code that calls a Node and does its I/O, such as package peer.
//
// # Usage
//
// The package has no clock, I/O, goroutines or randomness of its own. The driver passes in the
// time and all inputs, and sends the messages that come back:
//
//	entry := node.Append(now, data)             // accepted, but not sent yet
//	entries := node.Receive(now, from, message) // accepted: each entry once, in causal order
//	... write the accepted entries to Storage ...
//	node.Persisted(now, count)                  // now they may be sent
//	for _, e := range node.Ready(now) { ... }   // the messages to send
//	... call Ready again after every input, and no later than node.Wake() ...
//
// The method is from Demers et al., "Epidemic Algorithms for Replicated Database Maintenance"
// (1987): rumor mongering for speed, and anti-entropy for certainty. Causal delivery follows Ladin
// et al., "Providing High Availability Using Lazy Replication" (1992).
package gossip

import (
	"cmp"
	"fmt"
	"strings"
)

// MaxDataBytes is the largest payload that Append accepts.
const MaxDataBytes = 8 << 20

// Limits on what a peer can make a node store.
const (
	maxNameBytes       = 64       // length of a node name
	maxOrigins         = 1 << 14  // origins in one vector
	maxEntryBytes      = 16 << 20 // size of one encoded entry
	maxVectorTextBytes = 2 << 20
	seqLimit           = 1 << 63 // sequence numbers are less than this
)

// An Origin identifies one log: a node during one incarnation. A node that has lost its storage, or
// cannot prove that it is complete, starts a new incarnation, so that no sequence number is reused.
type Origin struct {
	Node        string
	Incarnation uint64
}

// String returns the origin as it appears in a vector's text, for example "n1.k3f9a2".
func (o Origin) String() string { return o.Node + "." + formatNumber(o.Incarnation) }

// Compare orders origins by node, then by incarnation.
func (o Origin) Compare(other Origin) int {
	if c := strings.Compare(o.Node, other.Node); c != 0 {
		return c
	}
	return cmp.Compare(o.Incarnation, other.Incarnation)
}

func (o Origin) isZero() bool { return o == Origin{} }

// ValidName returns an error unless name has 1 to 64 characters, each of which is an ASCII letter,
// a digit, '-', '_' or '.'.
func ValidName(name string) error {
	if name == "" || len(name) > maxNameBytes {
		return fmt.Errorf("gossip: a node name must have 1 to %d bytes, not %d", maxNameBytes, len(name))
	}
	for i := range len(name) {
		if !isNameByte(name[i]) {
			return fmt.Errorf("gossip: node name %q has an invalid character at byte %d; "+
				"use only letters, digits, '-', '_' and '.'", name, i)
		}
	}
	return nil
}

func isNameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
		c == '-' || c == '_' || c == '.'
}

// An Entry is one record in an origin's log.
type Entry struct {
	Origin Origin
	Seq    uint64 // 1, 2, 3, … within the origin
	// Deps lists the entries of other origins that the writer had accepted when it appended this
	// one. It may omit dependencies that an earlier entry of the same origin already lists.
	Deps Vector
	Data []byte
}
