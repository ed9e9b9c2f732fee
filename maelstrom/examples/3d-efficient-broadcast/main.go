//go:build maelstrom

// This node solves Gossip Glomers challenges 3d and 3e, which limit messages and latency.
//
// It ignores the suggested topology and forms a star with the first node as its hub, so every value
// needs at most two hops. It also batches: each neighbor gets at most one message per interval,
// with all the values that the neighbor has not acknowledged. A lost value is therefore sent again
// in the next batch.
//
// The price is that no value spreads while the hub is cut off. Retries have no backoff either, so
// a hub that falls behind gets even more work.
package main

import (
	"encoding/json"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// batchInterval trades latency for messages. A value waits up to this long before each hop.
const batchInterval = 100 * time.Millisecond

type server struct {
	node *maelstrom.Node

	mu      sync.Mutex // guards the fields below
	values  []int
	seen    map[int]bool
	pending map[string]map[int]bool // for each neighbor, the values that it has not acknowledged
}

func main() {
	n := maelstrom.NewNode()
	register(n)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

// register sets up a node. It is separate from main so that a test can call it.
func register(n *maelstrom.Node) {
	s := &server{node: n, values: []int{}, seen: map[int]bool{}, pending: map[string]map[int]bool{}}
	n.Handle("topology", s.handleTopology)
	n.Handle("broadcast", s.handleBroadcast)
	n.Handle("gossip", s.handleGossip)
	n.Handle("read", s.handleRead)
	go func() {
		for range time.Tick(batchInterval) {
			s.sendBatches()
		}
	}()
}

func (s *server) handleTopology(msg maelstrom.Message) error {
	nodes := s.node.NodeIDs()
	neighbors := nodes[:1]
	if s.node.ID() == nodes[0] {
		neighbors = nodes[1:]
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, neighbor := range neighbors {
		s.pending[neighbor] = map[int]bool{}
	}
	return s.node.Reply(msg, map[string]any{"type": "topology_ok"})
}

func (s *server) handleBroadcast(msg maelstrom.Message) error {
	var request struct{ Message int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.learn(msg.Src, []int{request.Message})
	return s.node.Reply(msg, map[string]any{"type": "broadcast_ok"})
}

func (s *server) handleGossip(msg maelstrom.Message) error {
	var request struct{ Values []int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.learn(msg.Src, request.Values)
	return s.node.Reply(msg, map[string]any{"type": "gossip_ok"})
}

func (s *server) handleRead(msg maelstrom.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.node.Reply(msg, map[string]any{"type": "read_ok", "messages": s.values})
}

// learn stores the new values, and queues them for every neighbor except their sender.
func (s *server) learn(sender string, values []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, value := range values {
		if s.seen[value] {
			continue
		}
		s.seen[value] = true
		s.values = append(s.values, value)
		for neighbor, pending := range s.pending {
			if neighbor != sender {
				pending[value] = true
			}
		}
	}
}

// sendBatches sends each neighbor its pending values. It does not wait for the replies.
func (s *server) sendBatches() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for neighbor, pending := range s.pending {
		if len(pending) == 0 {
			continue
		}
		batch := slices.Sorted(maps.Keys(pending))
		body := map[string]any{"type": "gossip", "values": batch}
		err := s.node.RPC(neighbor, body, func(reply maelstrom.Message) error {
			if err := reply.RPCError(); err != nil {
				return err
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, value := range batch {
				delete(pending, value)
			}
			return nil
		})
		if err != nil {
			log.Print(err)
		}
	}
}
