//go:build maelstrom

// This node solves Gossip Glomers challenge 5c, a Kafka-style log that needs few messages.
//
// A hash assigns each key to one node, its owner, which holds the key's log and committed offset in
// memory. Any node accepts a request, splits it by owner, and merges the owners' replies. Each key
// has a single writer, so there is no compare-and-swap to retry.
//
// The price is that a key is unavailable while its owner is cut off, and lost if its owner is
// killed. The real Kafka replicates each log to avoid that.
package main

import (
	"context"
	"encoding/json"
	"hash/crc32"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const (
	timeout = 5 * time.Second
	// maxPollMessages keeps an owner's reply below 64 KiB, the longest line that the library reads.
	maxPollMessages = 2000
)

// A request has the fields of all four request types.
type request struct {
	Type    string         `json:"type"`
	Key     string         `json:"key,omitempty"`
	Msg     int            `json:"msg,omitempty"`
	Keys    []string       `json:"keys,omitempty"`
	Offsets map[string]int `json:"offsets,omitempty"`
}

// A reply has the fields of all four reply types. Nil fields are omitted.
type reply struct {
	Type    string              `json:"type"`
	Offset  *int                `json:"offset,omitzero"`
	Offsets map[string]int      `json:"offsets,omitzero"`
	Msgs    map[string][][2]int `json:"msgs,omitzero"` // pairs of offset and message
}

type server struct {
	node *maelstrom.Node

	mu        sync.Mutex // guards the fields below, which have only this node's keys
	logs      map[string][]int
	committed map[string]int
}

func main() {
	n := maelstrom.NewNode()
	s := &server{node: n, logs: map[string][]int{}, committed: map[string]int{}}
	for _, kind := range []string{"send", "poll", "commit_offsets", "list_committed_offsets"} {
		n.Handle(kind, s.handle)
	}
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

// handle serves clients and other nodes alike. A request from another node has only keys that this
// node owns, so it is never forwarded again.
func (s *server) handle(msg maelstrom.Message) error {
	var r request
	if err := json.Unmarshal(msg.Body, &r); err != nil {
		return err
	}
	result := reply{Type: r.Type + "_ok"}
	switch r.Type {
	case "poll":
		result.Msgs = map[string][][2]int{}
	case "list_committed_offsets":
		result.Offsets = map[string]int{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for owner, part := range s.split(r) {
		if owner == s.node.ID() {
			s.apply(part, &result)
			continue
		}
		response, err := s.node.SyncRPC(ctx, owner, part)
		if err != nil {
			return err
		}
		// Unmarshal adds entries to existing maps, which merges the replies.
		if err := json.Unmarshal(response.Body, &result); err != nil {
			return err
		}
	}
	return s.node.Reply(msg, result)
}

// split divides a request among the owners of its keys.
func (s *server) split(r request) map[string]*request {
	nodes := s.node.NodeIDs()
	parts := map[string]*request{}
	partFor := func(key string) *request {
		owner := nodes[crc32.ChecksumIEEE([]byte(key))%uint32(len(nodes))]
		if parts[owner] == nil {
			parts[owner] = &request{Type: r.Type, Offsets: map[string]int{}}
		}
		return parts[owner]
	}
	if r.Type == "send" {
		*partFor(r.Key) = r
	}
	for key, offset := range r.Offsets {
		partFor(key).Offsets[key] = offset
	}
	for _, key := range r.Keys {
		part := partFor(key)
		part.Keys = append(part.Keys, key)
	}
	return parts
}

// apply executes a request for this node's keys, and adds the outcome to result.
func (s *server) apply(r *request, result *reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Type {
	case "send":
		result.Offset = new(len(s.logs[r.Key]))
		s.logs[r.Key] = append(s.logs[r.Key], r.Msg)
	case "poll":
		count := 0
		for key, from := range r.Offsets {
			messages := s.logs[key]
			for i := max(from, 0); i < len(messages) && count < maxPollMessages; i++ {
				result.Msgs[key] = append(result.Msgs[key], [2]int{i, messages[i]})
				count++
			}
		}
	case "commit_offsets":
		for key, offset := range r.Offsets {
			s.committed[key] = max(s.committed[key], offset)
		}
	case "list_committed_offsets":
		for _, key := range r.Keys {
			if offset, ok := s.committed[key]; ok {
				result.Offsets[key] = offset
			}
		}
	}
}
