// Counters is a g-counter node that tests whether a harness treats stale reads fairly. Its first
// argument selects a design. All designs except the last are correct.
//
//	gossip  sends its own total to the other nodes periodically, and uses no store
//	poll    reads seq-kv in the background, and replies with the latest result
//	reread  reads seq-kv many times before it replies
//	write   writes a new value to seq-kv before it reads
//	stale   reads seq-kv once
//
// The nodes tolerate partitions, but not kills or lost messages to and from the store.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log"
	"os"
	"slices"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const (
	interval = 25 * time.Millisecond // between two rounds of gossip or polling
	rereads  = 40                    // each read halves the staleness, on average
)

type counter struct {
	design string
	node   *maelstrom.Node
	kv     *maelstrom.KV

	mu     sync.Mutex
	totals map[string]int // the highest total from each source, which is a node or the store
}

func main() {
	designs := []string{"gossip", "poll", "reread", "write", "stale"}
	if len(os.Args) != 2 || !slices.Contains(designs, os.Args[1]) {
		log.Fatalf("the argument must be one of %v", designs)
	}
	n := maelstrom.NewNode()
	c := &counter{design: os.Args[1], node: n, kv: maelstrom.NewSeqKV(n), totals: map[string]int{}}
	n.Handle("init", c.handleInit)
	n.Handle("add", c.handleAdd)
	n.Handle("read", c.handleRead)
	n.Handle("gossip", c.handleGossip)
	if err := n.Run(); err != nil {
		log.Fatal(err)
	}
}

func (c *counter) handleInit(maelstrom.Message) error {
	switch c.design {
	case "gossip":
		go c.gossip()
	case "poll":
		go c.poll()
	}
	return nil
}

func (c *counter) gossip() {
	for range time.Tick(interval) {
		c.mu.Lock()
		body := map[string]any{"type": "gossip", "total": c.totals[c.node.ID()]}
		c.mu.Unlock()
		for _, peer := range c.node.NodeIDs() {
			if peer != c.node.ID() {
				c.node.Send(peer, body)
			}
		}
	}
}

func (c *counter) poll() {
	for range time.Tick(interval) {
		c.readStore()
	}
}

func (c *counter) handleGossip(msg maelstrom.Message) error {
	var body struct{ Total int }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	c.recordTotal(msg.Src, body.Total)
	return nil
}

func (c *counter) handleAdd(msg maelstrom.Message) error {
	var body struct{ Delta int }
	if err := json.Unmarshal(msg.Body, &body); err != nil {
		return err
	}
	if err := c.add(body.Delta); err != nil {
		return err
	}
	return c.node.Reply(msg, map[string]any{"type": "add_ok"})
}

func (c *counter) add(delta int) error {
	if c.design == "gossip" {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.totals[c.node.ID()] += delta
		return nil
	}
	for {
		sum := c.readStore()
		err := c.kv.CompareAndSwap(context.Background(), "sum", sum, sum+delta, true)
		if err == nil {
			c.recordTotal(maelstrom.SeqKV, sum+delta)
		}
		if maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed {
			return err
		}
	}
}

func (c *counter) handleRead(msg maelstrom.Message) error {
	switch c.design {
	case "reread":
		for range rereads {
			c.readStore()
		}
	case "write":
		if err := c.kv.Write(context.Background(), "barrier", rand.Text()); err != nil {
			return err
		}
		c.readStore()
	case "stale":
		c.readStore()
	}
	c.mu.Lock()
	sum := 0
	for _, total := range c.totals {
		sum += total
	}
	c.mu.Unlock()
	return c.node.Reply(msg, map[string]any{"type": "read_ok", "value": sum})
}

// readStore records and returns the stored sum, which is 0 before the first add.
func (c *counter) readStore() int {
	sum, err := c.kv.ReadInt(context.Background(), "sum")
	if err != nil && maelstrom.ErrorCode(err) != maelstrom.KeyDoesNotExist {
		log.Fatal(err)
	}
	c.recordTotal(maelstrom.SeqKV, sum)
	return sum
}

func (c *counter) recordTotal(source string, total int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.totals[source] = max(c.totals[source], total)
}
