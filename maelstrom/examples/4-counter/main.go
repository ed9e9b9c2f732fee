//go:build maelstrom

// This node solves Gossip Glomers challenge 4. It is 4-naive-counter with one change: it writes to
// seq-kv before each read.
//
// seq-kv applies a write to its newest state, and never shows a node a state that is older than
// that node's last write. The read therefore includes every add that was acknowledged before it.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const timeout = 5 * time.Second

type server struct {
	node *maelstrom.Node
	kv   *maelstrom.KV
}

func main() {
	n := maelstrom.NewNode()
	s := &server{node: n, kv: maelstrom.NewSeqKV(n)}
	n.Handle("add", s.handleAdd)
	n.Handle("read", s.handleRead)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

func (s *server) handleAdd(msg maelstrom.Message) error {
	var request struct{ Delta int }
	if err := json.Unmarshal(msg.Body, &request); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for {
		sum, err := s.readSum(ctx)
		if err != nil {
			return err
		}
		err = s.kv.CompareAndSwap(ctx, "sum", sum, sum+request.Delta, true)
		if maelstrom.ErrorCode(err) == maelstrom.PreconditionFailed {
			continue // another add came first, so nothing was written
		}
		if err != nil {
			return err // after a timeout, a retry could add the delta twice
		}
		return s.node.Reply(msg, map[string]any{"type": "add_ok"})
	}
}

func (s *server) handleRead(msg maelstrom.Message) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	// The value must be new, because seq-kv ignores a write that changes nothing.
	if err := s.kv.Write(ctx, "barrier", rand.Text()); err != nil {
		return err
	}
	sum, err := s.readSum(ctx)
	if err != nil {
		return err
	}
	return s.node.Reply(msg, map[string]any{"type": "read_ok", "value": sum})
}

// readSum returns the stored sum, or 0 before the first add.
func (s *server) readSum(ctx context.Context) (int, error) {
	sum, err := s.kv.ReadInt(ctx, "sum")
	if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
		return 0, nil
	}
	return sum, err
}
