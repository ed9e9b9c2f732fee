//go:build maelstrom

// This node solves Gossip Glomers challenge 3c. It is 3b-naive-broadcast with anti-entropy: twice a
// second, it sends all of its values to its neighbors. A lost message needs no special handling,
// because the next round replaces it.
//
// Each round grows with the number of values. 3d-efficient-broadcast sends only the values that a
// neighbor has not acknowledged.
package main

import (
	"encoding/json"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

type server struct {
	node *maelstrom.Node

	mu        sync.Mutex // guards the fields below, because handlers run concurrently
	neighbors []string
	values    []int
	seen      map[int]bool
}

func main() {
	n := maelstrom.NewNode()
	s := &server{node: n, values: []int{}, seen: map[int]bool{}}
	n.Handle("topology", s.handleTopology)
	n.Handle("broadcast", s.handleBroadcast)
	n.Handle("gossip", s.handleGossip)
	n.Handle("read", s.handleRead)
	go s.antiEntropy()
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

func (s *server) handleTopology(msg maelstrom.Message) error {
	var request struct{ Topology map[string][]string }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.neighbors = request.Topology[s.node.ID()]
	return s.node.Reply(msg, map[string]any{"type": "topology_ok"})
}

func (s *server) handleBroadcast(msg maelstrom.Message) error {
	var request struct{ Message int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.learn([]int{request.Message})
	return s.node.Reply(msg, map[string]any{"type": "broadcast_ok"})
}

// handleGossip receives values from a neighbor, which expects no reply.
func (s *server) handleGossip(msg maelstrom.Message) error {
	var gossip struct{ Values []int }
	if err := json.Unmarshal(msg.Body, &gossip); err != nil {
		return err
	}
	s.learn(gossip.Values)
	return nil
}

func (s *server) handleRead(msg maelstrom.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.node.Reply(msg, map[string]any{"type": "read_ok", "messages": s.values})
}

// learn stores the values that are new to this node, and passes them on.
func (s *server) learn(values []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, value := range values {
		if !s.seen[value] {
			s.seen[value] = true
			s.values = append(s.values, value)
			s.gossip([]int{value})
		}
	}
}

// gossip sends values to every neighbor. The caller must hold s.mu.
func (s *server) gossip(values []int) {
	body := map[string]any{"type": "gossip", "values": values}
	for _, neighbor := range s.neighbors {
		if err := s.node.Send(neighbor, body); err != nil {
			log.Print(err)
		}
	}
}

// antiEntropy periodically sends all values to every neighbor, which repairs any lost message.
func (s *server) antiEntropy() {
	for range time.Tick(500 * time.Millisecond) {
		s.mu.Lock()
		s.gossip(s.values)
		s.mu.Unlock()
	}
}
