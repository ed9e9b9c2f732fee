//go:build maelstrom

// This node solves Gossip Glomers challenges 6a to 6c: read-committed transactions that stay
// available during a partition.
//
// A node runs each transaction on its own copy of the data, under a lock, and replicates the writes
// in the background. Two rules provide the isolation:
//
//   - Only a transaction's last write to each key is stored, so no other transaction can read an
//     intermediate value.
//   - All writes of a transaction have the same Lamport timestamp, and the higher timestamp wins.
//     Every node therefore orders two transactions the same way for every key.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const (
	replicateInterval = 50 * time.Millisecond
	replicateTimeout  = time.Second
	// maxBatchWrites keeps a message below 64 KiB, the longest line that the library reads.
	maxBatchWrites = 500
)

// A write is a value of a key, with the timestamp of its transaction. If two timestamps are equal,
// the write with the greater Node wins.
type write struct {
	Key   int    `json:"key"`
	Value any    `json:"value"`
	Time  int    `json:"time"`
	Node  string `json:"node"`
}

type server struct {
	node *maelstrom.Node

	mu     sync.Mutex    // guards the fields below
	clock  int           // the highest timestamp that this node has seen
	data   map[int]write // the winning write of each key
	writes []write       // this node's own writes, which are only ever appended
}

func main() {
	n := maelstrom.NewNode()
	s := &server{node: n, data: map[int]write{}}
	n.Handle("init", s.handleInit)
	n.Handle("txn", s.handleTxn)
	n.Handle("replicate", s.handleReplicate)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

// handleInit starts replication as soon as the peers are known. The library sends the reply.
func (s *server) handleInit(maelstrom.Message) error {
	for _, peer := range s.node.NodeIDs() {
		if peer != s.node.ID() {
			go s.replicateTo(peer)
		}
	}
	return nil
}

func (s *server) handleTxn(msg maelstrom.Message) error {
	var request struct{ Txn [][3]any } // each operation is ["r", key, null] or ["w", key, value]
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	written := map[int]write{}
	for i, op := range request.Txn {
		number, ok := op[1].(float64)
		if !ok || op[0] != "r" && op[0] != "w" {
			return maelstrom.NewRPCError(maelstrom.MalformedRequest,
				`an operation must be "r" or "w", with a number as its key`)
		}
		key := int(number)
		if op[0] == "w" {
			written[key] = write{Key: key, Value: op[2], Time: s.clock, Node: s.node.ID()}
		} else if own, ok := written[key]; ok {
			request.Txn[i][2] = own.Value
		} else {
			request.Txn[i][2] = s.data[key].Value
		}
	}
	for key, w := range written {
		s.data[key] = w
		s.writes = append(s.writes, w)
	}
	return s.node.Reply(msg, map[string]any{"type": "txn_ok", "txn": request.Txn})
}

// handleReplicate merges a peer's writes. Receiving a write twice has no effect.
func (s *server) handleReplicate(msg maelstrom.Message) error {
	var request struct{ Writes []write }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range request.Writes {
		s.clock = max(s.clock, w.Time)
		old := s.data[w.Key]
		if cmp.Or(cmp.Compare(w.Time, old.Time), cmp.Compare(w.Node, old.Node)) > 0 {
			s.data[w.Key] = w
		}
	}
	return s.node.Reply(msg, map[string]any{"type": "replicate_ok"})
}

// replicateTo sends this node's writes to a peer, and repeats each batch until it is acknowledged.
func (s *server) replicateTo(peer string) {
	acknowledged := 0
	for range time.Tick(replicateInterval) {
		s.mu.Lock()
		batch := s.writes[acknowledged:min(len(s.writes), acknowledged+maxBatchWrites)]
		s.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), replicateTimeout)
		_, err := s.node.SyncRPC(ctx, peer, map[string]any{"type": "replicate", "writes": batch})
		cancel()
		if err == nil {
			acknowledged += len(batch)
		}
	}
}
