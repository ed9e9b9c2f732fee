//go:build maelstrom

// This node solves Gossip Glomers challenge 2. It generates IDs that are unique in the cluster.
//
// An ID consists of the node's name, a random prefix and a counter. The name distinguishes the
// nodes, and the prefix distinguishes the restarts of one node. The nodes never contact each other,
// so partitions have no effect.
//
// IDs are strings because Reply converts numbers to float64, which rounds integers above 2^53.
package main

import (
	"crypto/rand"
	"fmt"
	"log"
	"sync/atomic"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	prefix := rand.Text()
	var count atomic.Int64 // handlers run concurrently

	n := maelstrom.NewNode()
	n.Handle("generate", func(msg maelstrom.Message) error {
		id := fmt.Sprintf("%s-%s-%d", n.ID(), prefix, count.Add(1))
		return n.Reply(msg, map[string]any{"type": "generate_ok", "id": id})
	})
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}
