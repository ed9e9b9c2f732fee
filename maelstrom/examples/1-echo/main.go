//go:build maelstrom

// This node solves Gossip Glomers challenge 1. It replies to each echo request with the same text.
package main

import (
	"encoding/json"
	"log"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	n := maelstrom.NewNode()
	n.Handle("echo", func(msg maelstrom.Message) error {
		var request struct{ Echo string }
		if err := json.Unmarshal(msg.Body, &request); err != nil {
			return err
		}
		return n.Reply(msg, map[string]any{"type": "echo_ok", "echo": request.Echo})
	})
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}
