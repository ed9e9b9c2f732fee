//go:build maelstrom

// This node solves Gossip Glomers challenge 5a, a Kafka-style log on a single node.
//
// Each key has a slice of messages, and a message's offset is its index. Consumers commit the offset
// that they have processed, so that they can resume there.
package main

import (
	"encoding/json"
	"log"
	"sync"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

type server struct {
	node *maelstrom.Node

	mu        sync.Mutex // guards the fields below
	logs      map[string][]int
	committed map[string]int
}

func main() {
	n := maelstrom.NewNode()
	s := &server{node: n, logs: map[string][]int{}, committed: map[string]int{}}
	n.Handle("send", s.handleSend)
	n.Handle("poll", s.handlePoll)
	n.Handle("commit_offsets", s.handleCommit)
	n.Handle("list_committed_offsets", s.handleList)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

func (s *server) handleSend(msg maelstrom.Message) error {
	var request struct {
		Key string
		Msg int
	}
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	offset := len(s.logs[request.Key])
	s.logs[request.Key] = append(s.logs[request.Key], request.Msg)
	return s.node.Reply(msg, map[string]any{"type": "send_ok", "offset": offset})
}

func (s *server) handlePoll(msg maelstrom.Message) error {
	var request struct{ Offsets map[string]int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	found := map[string][][2]int{} // pairs of offset and message
	for key, from := range request.Offsets {
		for offset := max(from, 0); offset < len(s.logs[key]); offset++ {
			found[key] = append(found[key], [2]int{offset, s.logs[key][offset]})
		}
	}
	return s.node.Reply(msg, map[string]any{"type": "poll_ok", "msgs": found})
}

func (s *server) handleCommit(msg maelstrom.Message) error {
	var request struct{ Offsets map[string]int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, offset := range request.Offsets {
		s.committed[key] = max(s.committed[key], offset) // a slow consumer must not lower the offset
	}
	return s.node.Reply(msg, map[string]any{"type": "commit_offsets_ok"})
}

func (s *server) handleList(msg maelstrom.Message) error {
	var request struct{ Keys []string }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	offsets := map[string]int{}
	for _, key := range request.Keys {
		if offset, ok := s.committed[key]; ok {
			offsets[key] = offset
		}
	}
	return s.node.Reply(msg, map[string]any{"type": "list_committed_offsets_ok", "offsets": offsets})
}
